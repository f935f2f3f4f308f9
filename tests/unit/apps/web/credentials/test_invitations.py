"""Invitations with `gridpact community invite`, which must not change other accounts."""

from shutil import copytree, ignore_patterns

import pytest
from tests.unit.apps.web.conftest import PASSWORD, join
from typer.testing import CliRunner

from gridpact.apps.cli import app as cli
from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import FILE, Accounts, Role
from gridpact.apps.web.credentials.invitations import invite
from gridpact.community.members.directory import read_people
from gridpact.core.errors import InputError


@pytest.fixture
def people(folder):
    return read_people(folder)


@pytest.fixture
def accounts(tmp_path):
    store = Accounts(tmp_path / "accounts.sqlite")
    yield store
    store.close()


@pytest.mark.parametrize("name", ["m1", "ada moser", " Ada Moser "])
def test_a_member_is_invited_by_any_of_its_names(accounts, people, name):
    sign_in_name, path = invite(accounts, people, name, Role.MEMBER, 0)
    account = passwords.accept(accounts, path.rpartition("/")[2], PASSWORD, 0)
    assert (account.name, account.member) == (sign_in_name, "m1")


def test_a_member_whose_name_is_taken_gets_another(accounts, people):
    join(accounts, "ada moser", Role.AUDITOR)
    assert invite(accounts, people, "m1", Role.MEMBER, 0)[0] == "Ada Moser m1"
    assert invite(accounts, people, "m1", Role.MEMBER, 0)[0] == "Ada Moser m1"
    assert {(account.name, account.role) for account in accounts.list_all()} == {
        ("ada moser", Role.AUDITOR),
        ("Ada Moser m1", Role.MEMBER),
    }


def test_an_invitation_changes_no_account_of_another_kind(accounts, people):
    join(accounts, "office", Role.OPERATOR)
    before = accounts.list_all()
    for name, role in (("Office", Role.AUDITOR), ("nobody", Role.MEMBER), (" ", Role.AUDITOR)):
        with pytest.raises(InputError):
            invite(accounts, people, name, role, 0)
    assert accounts.list_all() == before


@pytest.mark.parametrize(("role", "home"), [("office", Role.OPERATOR), ("auditor", Role.AUDITOR)])
def test_the_command_invites_operators_and_auditors(folder, tmp_path, role, home):
    # An invitation enters the history, and other tests share the folder.
    folder = copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.sqlite*"))
    command = ["invite", str(folder), f"new {role}", "--role", role, "--url", "https://a.example/"]
    said = CliRunner().invoke(cli, ["community", *command]).stdout
    link, _, token = said.split()[-1].rpartition("/")
    assert link == "https://a.example/invitation"
    accounts = Accounts(folder / FILE)
    account = passwords.find_invited(accounts, token, 0)
    assert account is not None
    assert (account.name, account.role, account.member) == (f"new {role}", home, "")
    accounts.close()
