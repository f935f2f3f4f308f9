"""Restoring a community in the setup wizard, from a target's copy or from a backup's ZIP file."""

import re
import shutil
import time
from contextlib import closing
from datetime import UTC, datetime
from html import unescape
from threading import Event
from types import SimpleNamespace

import pytest
from structlog.testing import capture_logs
from tests.support import trading_community
from tests.support.clock import clock_at
from tests.support.community_folder import ADA, BEN, TABLE, join, new_office
from tests.support.node_runs import wait_until
from tests.support.waiting import HANG_S
from tests.support.web_forms import read_errors, read_form, submit
from tests.support.wizard_client import PASSPHRASE, PASSWORD, SECRETS, answer, serve
from tests.unit.apps.web.office_client import ended, press, send_files, words_of

from gridpact.apps.web.credentials import accounts, passwords
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.setup import restore_pages, restorer
from gridpact.apps.web.setup.wizard import Wizard
from gridpact.community.actions.backups.archives import stream_archive
from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.backups.office_key import new_code
from gridpact.community.actions.backups.target_copier import (
    attach_target,
    create_folders,
    update_target,
)
from gridpact.community.backups.restore import read_restore
from gridpact.community.backups.targets.local_state import Choice, read_target_status
from gridpact.community.backups.targets.types import Target
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, Office
from gridpact.node.duty_key import DUTY_KEY

NAME, MEMBER_PASSWORD = 'Sonne <i>"Süd"</i>', "ada's own password"
NO, YES = "No, restore", "Yes, restore and hold back"
DAY_S = 86_400
pytestmark = pytest.mark.usefixtures("quick_keys")


@pytest.fixture
def wizard(tmp_path):
    """The wizard of a new computer, on which nothing else is."""
    (tmp_path / "computer").mkdir()
    return Wizard(tmp_path / "computer" / "restored")


@pytest.fixture
def lost(tmp_path):
    """A community without logins, whose copy has two members three days ago and three today."""
    office, usb = new_office(tmp_path), tmp_path / "usb"
    usb.mkdir()
    code, earlier_s = new_code(office.folder / KEY, None), time.time() - 3 * DAY_S
    create_folders(choice := Choice(Target(str(usb)), office.genesis_hash))
    attach_target(office.folder, choice)
    with clock_at(earlier_s):
        update_target(office.folder)
    join(office, f"{TABLE}Ben Kern;{BEN};Verbrauch;\n")
    update_target(office.folder)
    return SimpleNamespace(folder=office.folder, fields={"target_address": str(usb), "code": code})


@pytest.fixture
def gate(monkeypatch):
    """Holds each staging of a copy until it is opened, and counts them."""
    gate, stage_copy = SimpleNamespace(opened=Event(), calls=[]), restorer.stage_copy

    def stage(*arguments):
        gate.calls.append(arguments)
        assert gate.opened.wait(HANG_S)
        return stage_copy(*arguments)

    monkeypatch.setattr(restorer, "stage_copy", stage)
    monkeypatch.setattr(restore_pages, "FIRST_S", 0.01)
    return gate


def open_restore(client, wizard):
    assert 'href="/setup/restore"' in client.get(wizard.link).text
    return client.get("/setup/restore")


def check_copy(client, wizard, **fields):
    return submit(client, open_restore(client, wizard), "Check the copy", **fields)


def upload(client, wizard, content):
    open_restore(client, wizard)
    return ended(
        client, client.post("/setup/restore/upload", files={"archive": ("b.zip", content)})
    )


def zip_backup(folder):
    backup, _ = back_up(folder, folder.parent / "backups", datetime.now(UTC))
    return b"".join(stream_archive(backup))


def list_findings(page):
    return re.findall(r'data-finding="(\w+)"', page.text)


def list_files(wizard):
    return list(wizard.folder.parent.iterdir())


def sign_in(client, name, password):
    client.cookies.clear()
    return client.post("/sign-in", data={"name": name, "password": password}).url.path


def create_community(client, wizard):
    """Return the recovery code, and the page that follows it."""
    page = answer(client, client.get(wizard.link), {"name": NAME}, {}, {}, {}, SECRETS)
    page = submit(client, page, "Create community")
    return re.findall(r'class="recovery-code">(.*?)<', page.text)[0], answer(client, page, {})


def test_a_lost_community_returns_from_its_copy_with_all_passwords(tmp_path, wizard):
    first, usb, table = Wizard(tmp_path / "lost"), tmp_path / "usb", tmp_path / "members.csv"
    usb.mkdir()
    table.write_text(f"Name;Zählpunkt;Richtung\nAda Moser;{ADA};Verbrauch\n", "utf-8")
    with serve(first) as client:
        code, page = create_community(client, first)
        submit(client, page, "Test and save", target_address=str(usb))
        press(client, send_files(client, "/office/members", table), "Import the table")
        token = client.sites[0].accounts.invite("ada", Role.MEMBER, "m1", int(time.time()))
        client.post(f"/invitation/{token}", data={"password": MEMBER_PASSWORD})
        update_target(first.folder)  # The server's thread does this within a minute.
    shutil.rmtree(first.folder)

    with serve(wizard) as client:
        question = check_copy(client, wizard, target_address=str(usb), code=code.lower())
        assert (NAME in words_of(question), wizard.folder.exists()) == (True, False)
        page = submit(client, question, NO, answer="no")
        assert (page.status_code, list_findings(page)) == (200, [])
        assert "/invitation/" not in page.text
        assert not any(text in question.text + page.text for text in ("<i>", code, code.lower()))
        # A second click, and the link in a new tab, lead to the same result.
        assert submit(client, question, YES, answer="yes").text == page.text
        assert client.get(wizard.link).text == page.text
        assert sign_in(client, "ada", MEMBER_PASSWORD) == "/me"
        assert client.get("/setup/restore/state").url.path == "/sign-in"
        assert sign_in(client, "office", PASSWORD) == "/office"
        assert client.get("/office/unlock").url.path == "/office"
        assert "Ada Moser" in client.get("/office/members").text
    update_target(wizard.folder)
    assert read_target_status(wizard.folder).holders == [str(usb)]
    assert (read_restore(wizard.folder).is_confirmed, list_files(wizard)) == (True, [wizard.folder])


def test_a_downloaded_backup_is_restored_with_or_without_its_passphrase(tmp_path):
    first = Wizard(tmp_path / "lost")
    with serve(first) as client:
        create_community(client, first)
        ended(client, client.post("/office/settings/backups/run"))
        page = client.get("/office/settings/backups")
        link = re.findall(r'href="(/office/settings/backups/stored/[^"]+)"', page.text)[0]
        archive = client.get(unescape(link)).content

    for name, passphrase in (("same", PASSPHRASE.encode()), ("other", b"another passphrase")):
        wizard = Wizard(tmp_path / name, passphrase)
        with serve(wizard) as client:
            page = submit(client, upload(client, wizard, archive), NO, answer="no")
            assert list_findings(page) == ["repeat_decisions"]
            assert sign_in(client, "office", PASSWORD) == "/office"
            jobs = client.sites[0].folder.community.jobs
            assert jobs.can_write == (name == "same")
            if name == "other":
                client.post("/office/unlock", data={"passphrase": PASSPHRASE})
                assert jobs.can_write
        assert read_restore(wizard.folder).is_confirmed


def test_a_trading_community_runs_its_node_with_the_sealed_duty_key(tmp_path, wizard):
    folder = trading_community.init(tmp_path)
    with closing(accounts.Accounts(folder / accounts.FILE)) as store:
        store.invite("kassa", Role.OPERATOR, "", int(time.time()))  # never accepted
    with serve(wizard) as client:
        page = submit(client, upload(client, wizard, zip_backup(folder)), NO, answer="no")
        assert "overdue" in client.get("/health").json()
        (token,) = re.findall(r'href="/invitation/([^"]+)"', page.text)
        assert passwords.find_invited(client.sites[0].accounts, token, 0).name == "kassa"
    assert (wizard.folder / DUTY_KEY).read_bytes() == (folder / DUTY_KEY).read_bytes()


def test_an_earlier_generation_with_later_documents_stays_unconfirmed(lost, wizard):
    with serve(wizard) as client:
        newest = check_copy(client, wizard, **lost.fields)
        earlier = submit(client, newest, "Check this daily version")
        # Neither the page of the other generation nor a missing answer installs this one.
        submit(client, newest, NO, answer="no")
        submit(client, earlier, NO)
        assert not wizard.folder.exists()
        page = submit(client, earlier, YES, answer="yes")
        assert "restore_unconfirmed" in list_findings(page)
        (invitation,) = re.findall(r'href="(/invitation/[^"]+)"', page.text)
        assert client.post(invitation, data={"password": PASSWORD}).url.path == "/office"
    assert (len(read_people(wizard.folder)), read_restore(wizard.folder).is_confirmed) == (2, False)
    assert list_files(wizard) == [wizard.folder]


def test_a_failure_is_shown_at_its_field_without_the_secrets(lost, wizard, tmp_path):
    fields = lost.fields | {"target_password": "dav secret"}
    attempts = [
        ("code", {"code": "AAAA-BBBB"}),
        ("code", {"code": ""}),
        ("target_address", {"target_address": str(tmp_path / "empty")}),
        ("target_address", {"target_address": "ftp://anna:dav secret@localhost"}),
    ]
    with serve(wizard) as client, capture_logs() as logs:
        for name, changes in attempts:
            client.get(wizard.link)
            page = submit(
                client, client.get("/setup/restore"), "Check the copy", **fields | changes
            )
            assert (page.status_code, list(read_errors(page))) == (422, [name])
            secrets = ("AAAA", fields["code"], "dav secret")
            assert not any(secret in page.text + repr(logs) for secret in secrets)
        assert list(read_errors(upload(client, wizard, b"no archive"))) == ["archive"]
        assert list(read_errors(client.post("/setup/restore/upload"))) == ["archive"]
        too_large = {"content-length": str(2**31 + 1)}
        page = client.post("/setup/restore/upload", files={"archive": b"x"}, headers=too_large)
        assert list(read_errors(page)) == ["archive"]
        assert list_files(wizard) == []


def test_an_upload_without_the_link_is_not_read(wizard, monkeypatch):
    monkeypatch.setattr("litestar.Request.stream", lambda _: pytest.fail("The body was read."))
    with serve(wizard) as client:
        assert client.post("/setup/restore/upload", files={"archive": b"x"}).status_code == 403


def test_a_double_click_stages_once_while_the_page_reloads(lost, wizard, gate):
    with serve(wizard) as client:
        open_restore(client, wizard)
        pages = [client.post("/setup/restore", data=lost.fields) for _ in range(2)]
        gate.opened.set()
        assert all("refresh" in page.headers for page in pages)
        assert read_form(ended(client, pages[1]), NO)[0] == "/setup/restore/install"
    assert (len(gate.calls), list_files(wizard)) == (1, [])


@pytest.mark.parametrize("is_going_back", [False, True])
def test_a_staging_that_outlasts_its_attempt_leaves_nothing(lost, wizard, gate, is_going_back):
    with serve(wizard) as client:
        open_restore(client, wizard)
        client.post("/setup/restore", data=lost.fields)
        if is_going_back:
            client.get("/setup/restore")
            assert client.get("/setup/restore/state").url.path == "/setup/restore"
        gate.opened.set()
    assert (len(gate.calls), list_files(wizard)) == (1, [])


def test_a_new_community_replaces_staged_records(lost, wizard):
    with serve(wizard) as client:
        check_copy(client, wizard, **lost.fields)
        assert list_files(wizard)
        answer(client, client.get("/setup/community"), {"name": "Neu"}, {}, {}, {}, SECRETS)
        client.post("/setup/review")
        wait_until(lambda: list_files(wizard) == [wizard.folder])
    assert Office.open(wizard.folder).settings.name == "Neu"


def test_a_folder_that_has_filled_meanwhile_is_left_alone(lost, wizard):
    with serve(wizard) as client:
        page = check_copy(client, wizard, **lost.fields)
        wizard.folder.mkdir()
        (wizard.folder / "notes.txt").touch()
        assert submit(client, page, NO, answer="no").status_code == 422
    assert [path.name for path in wizard.folder.parent.rglob("*")] == ["restored", "notes.txt"]
