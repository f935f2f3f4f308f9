"""Logins with two roles, and the invitation of a cash auditor. `test_access` has their routes."""

import pytest
from lxml import html
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.logins.conftest import ACCESS

from gridpact.apps.web.credentials import passwords, read_tokens
from gridpact.apps.web.credentials.accounts import Role
from gridpact.community.database.requests import select_requests
from gridpact.core.errors import InputError


@pytest.fixture
def treasurer(browser):
    """The member Ada has been given the office's role, and Tina is signed in."""
    browser.sign_in("tina")
    browser.post(f"{ACCESS}/promote", login="ada", new_role="operator")
    assert browser.find("ada")[2:] == (Role.OPERATOR, "m1")
    return browser


def list_links(page):
    return html.fromstring(page.text).xpath("//a/@href")


def test_the_page_decides_the_role_and_the_history_names_the_person(treasurer):
    assert "/me" in list_links(treasurer.sign_in("ada"))
    treasurer.post(ACCESS, name="carl", role="cash-auditor")
    assert [row.author for row in select_requests(treasurer.folder)[:2]] == ["ada", "tina"]
    assert "/me/export" not in list_links(treasurer.get("/account"))
    assert "/office" in list_links(treasurer.get("/me"))
    assert "/me/export" in list_links(treasurer.get("/account"))
    assert treasurer.opens("/office/members")
    assert "/office/members" in list_links(treasurer.get("/account"))


def test_a_members_invitation_never_reaches_an_office_login(browser):
    accounts = browser.accounts
    earlier = accounts.invite("ada", Role.MEMBER, "m1", browser.now_s)
    browser.sign_in("tina")
    browser.post(f"{ACCESS}/promote", login="ada", new_role="operator")
    assert passwords.find_invited(accounts, earlier, browser.now_s) is None
    before = accounts.list_states(browser.now_s)
    assert browser.post("/office/members/m1/invitation").status_code == 422
    with pytest.raises(InputError):
        accounts.invite("TINA", Role.MEMBER, "m2", browser.now_s)
    assert accounts.list_states(browser.now_s) == before
    assert accounts.invite_member("m2", ["ada", "", "Sun"], browser.now_s, 60)[0] == "Sun"
    assert accounts.list_states(browser.now_s)[2][1:] == (False, browser.now_s + 60, None)


def test_removing_the_role_keeps_the_members_login(treasurer):
    treasurer.change("ada", "/remove", staff_role="yes")
    assert treasurer.sign_in("ada").url.path == "/me"
    assert treasurer.get("/office").status_code == 403


@pytest.mark.parametrize("is_erased", [False, True])
def test_removing_the_member_keeps_the_office_login(treasurer, is_erased):
    token = read_tokens.create_token(treasurer.accounts, treasurer.find("ada"), treasurer.now_s)
    if is_erased:
        treasurer.accounts.remove_member("m1")
    else:
        treasurer.change("ada", "/remove")
    assert read_tokens.find_token_holder(treasurer.accounts, token) is None
    assert treasurer.sign_in("ada").url.path == "/office"
    assert treasurer.get("/me").status_code == 403


def test_rejected_changes_leave_no_trace(browser):
    browser.sign_in("tina")
    before = browser.accounts.list_all(), select_requests(browser.folder)
    for name, role, member in [
        ("tina", "auditor", ""),  # the user's own role
        ("olga", "operator", "m1"),  # a member who has a login
        ("olga", "operator", "m99"),
        ("olga", "member", ""),
    ]:
        assert browser.change(name, role=role, member=member).status_code == 422
    assert browser.post(f"{ACCESS}/promote", login="olga", new_role="auditor").status_code == 422
    assert (browser.accounts.list_all(), select_requests(browser.folder)) == before


def test_two_office_users_cannot_remove_each_other(browser):
    browser.accounts.change_access(browser.find("olga"), Role.MEMBER, "")
    with pytest.raises(InputError):
        browser.accounts.change_access(browser.find("tina"), Role.MEMBER, "")
    assert browser.find("tina").role is Role.OPERATOR


def test_the_command_invites_a_cash_auditor_who_reads_names(browser):
    result = call("community", "invite", browser.folder, "carl", "--role", "cash-auditor")
    assert select_requests(browser.folder)[0].channel == "command"
    token = result.out.strip().rpartition("/")[2]
    passwords.accept(browser.accounts, token, "a long password", 0)
    assert browser.sign_in("carl", "a long password").url.path == "/office/reports"
    assert "Ada Moser" in browser.get("/office/closing/2026-11").text
    assert browser.get("/documents/2026-0001.pdf").status_code == 200
