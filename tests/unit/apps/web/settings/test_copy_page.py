"""The copy in the browser: its target and state, and decisions about held and damaged files."""

import shutil
import threading
from datetime import timedelta

import pytest
from lxml import html
from tests.support.community_folder import KEY, set_email
from tests.support.waiting import HANG_S
from tests.support.web_forms import read_errors, submit
from tests.unit.apps.web.launch.conftest import list_done
from tests.unit.apps.web.office_client import clicking, ended
from tests.unit.apps.web.settings.test_backups import NIGHT, NO_COPY, PATH, list_titles, schedule

from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.office.settings.target_form import ADDRESS, PASSWORD, USER, read_target
from gridpact.community.actions.backups import target_copier
from gridpact.community.actions.backups.office_key import new_code
from gridpact.community.actions.backups.target_copier import update_target
from gridpact.community.backups.targets.local_state import (
    CHOICE,
    UNDELETED,
    Choice,
    open_local_store,
    read_choice,
    read_target_status,
)
from gridpact.community.backups.targets.types import Target
from gridpact.community.demo_guard import DEMO
from gridpact.node.office_copy import status

SAVE, SECRET = "Test and save", "blue heron 5"
SERVER = Target("https://cloud.example/dav", "anna", SECRET)
INVOICE = "documents/2026-11/2026-0001.pdf"
EXPORTS = [
    f"/office/reports/{name}"
    for name in (
        *("2026/books.zip", "2026/accounts/m1.pdf", "2026/producers/m2.pdf"),
        "accountant/bmd/file?year=2026",
    )
]


@pytest.fixture(autouse=True)
def _recovery_code(own):
    new_code(own / KEY, None)


@pytest.fixture
def usb(office, tmp_path):
    """The folder that the office has chosen as its target."""
    choose(office, tmp_path / "usb")
    return tmp_path / "usb"


def choose(office, address):
    return submit(office, office.get(PATH), SAVE, **{ADDRESS: str(address)})


def press(office, button, **fields):
    return submit(office, office.get(PATH), button, **fields)


def select(page, xpath):
    return html.fromstring(page.text).xpath(xpath)


def read_state(office):
    """Return the state of the copy, and the cards that ask for a decision."""
    return select(office.get(PATH), "//@data-state | //*[@id='held' or @id='damage']/@id")


def list_codes(page):
    return set(select(page, "//@data-finding"))


def take_over(own, tmp_path):
    """Let another folder continue the copy."""
    other = shutil.copytree(own, tmp_path / "other")
    set_email(other, "m1", "other@example.org")
    update_target(other)
    return read_target_status(other).confirmed


def test_a_target_is_chosen_copied_to_and_removed(own, office, tmp_path):
    assert (list_titles(office), "backups" in list_done(office)) == ([NO_COPY], False)
    page = choose(office, tmp_path / "usb")
    assert list_codes(page) == {"target_on_same_disk", "keep_recovery_code"}
    assert (read_state(office), list_titles(office)) == (["current"], [])
    set_email(own, "m1", "new@example.org")
    # The server is about to copy this change, so nothing asks for a person.
    assert (read_state(office), list_titles(office)) == (["behind"], [])
    assert "backups" in list_done(office)
    press(office, "Copy now")
    assert read_state(office) == ["current"]
    assert "2 versions" in office.get(PATH).text
    assert list_codes(press(office, "Remove the copy destination")) == {"earlier_records_remain"}
    assert (read_choice(own), list_titles(office)) == (None, [NO_COPY])
    assert office.post(f"{PATH}/copy").status_code == 422


def test_an_unusable_target_is_an_error_of_its_field(own, office, usb, tmp_path):
    (tmp_path / "file").touch()
    for address in ("", "usb", "a\0", own / "in", tmp_path / "no/parent", tmp_path / "file"):
        page = choose(office, address)
        assert (page.status_code, list(read_errors(page))) == (422, [ADDRESS])
        assert select(page, "//details[@open]//input[@id='target_address']")
    assert read_choice(own).target == Target(str(usb))


@pytest.mark.parametrize(
    ("address", "user", "password", "expected"),
    [
        (SERVER.address, "anna", "", SECRET),
        (SERVER.address + "/", "anna", "", SECRET),
        (SERVER.address, "anna", " new ", " new "),
        (SERVER.address, "ben", "", ""),
        (SERVER.address + "/other", "anna", "", ""),
        ("http://cloud.example/dav", "anna", "", ""),
        ("https://anna:typed@cloud.example/dav", "", "", "typed"),
    ],
)
def test_only_the_same_address_and_user_keep_the_password(address, user, password, expected):
    form = Form({ADDRESS: address, USER: user, PASSWORD: password})
    assert read_target(form, SERVER).password == expected
    assert "typed" not in form.values[ADDRESS]


def test_the_stored_password_is_in_no_page(own, office):
    choice = Choice(SERVER, bytes(32))
    open_local_store(own, choice).write_state(CHOICE, choice)  # Showing it contacts no server.
    page = office.get(PATH)
    assert select(page, "//input[@id='target_user']/@value") == ["anna"]
    rejected = submit(office, page, SAVE, **{ADDRESS: f"ftp://a:{SECRET}@b", PASSWORD: SECRET})
    assert SECRET not in page.text + rejected.text + office.get("/office").text


def test_exports_wait_for_an_absent_target_until_they_are_released(own, office, usb, monkeypatch):
    set_email(own, "m1", "first@example.org")
    assert office.get(EXPORTS[1]).headers["content-type"] == "application/pdf"
    assert read_state(office) == ["current"]  # The export has copied the change.
    shutil.move(usb, usb.with_name("unplugged"))
    set_email(own, "m1", "second@example.org")
    assert [list_codes(office.get(path)) for path in EXPORTS] == [{"copy_unconfirmed"}] * 4
    assert list_codes(press(office, "Copy now")) == {"copy_behind"}
    assert (read_state(office), "backups" in list_done(office)) == (["behind", "held"], False)
    assert list_titles(office) == []
    monkeypatch.setattr(status, "STALE_AFTER_S", -1)
    assert list_titles(office) == ["The copy is out of date"]
    press(office, "Send without a copy")
    assert all("content-disposition" in office.get(path).headers for path in EXPORTS)
    assert (read_state(office), usb.exists()) == (["behind"], False)


def test_a_held_file_is_a_task_until_the_target_is_back(own, office, usb):
    unplugged = usb.rename(usb.with_name("unplugged"))
    (own / "payments").mkdir(exist_ok=True)
    (own / "payments/debits.xml.held").write_text("<debits/>")
    update_target(own)
    assert list_titles(office) == ["Files are waiting for the copy"]
    assert office.get("/office/payments/files/debits.xml").is_error
    unplugged.rename(usb)
    press(office, "Copy now")
    assert office.get("/office/payments/files/debits.xml").text == "<debits/>"
    assert (list_titles(office), (own / "payments/debits.xml").exists()) == ([], True)


def test_a_changed_invoice_is_got_back_or_kept(own, office, usb):
    original = (own / INVOICE).read_bytes()
    (own / INVOICE).write_bytes(b"changed")
    assert list_codes(press(office, "Copy now")) == {"files_damaged"}
    assert read_state(office) == ["current", "damage"]
    assert list_titles(office) == ["Files are damaged"]
    press(office, "Get the files back")
    assert ((own / INVOICE).read_bytes(), read_state(office)) == (original, ["current"])
    (own / INVOICE).write_bytes(b"changed")
    update_target(own)
    assert press(office, "Keep the changes").status_code == 422
    press(office, "Keep the changes", confirmed="on")
    assert ((own / INVOICE).read_bytes(), read_state(office)) == (b"changed", ["current"])


def test_another_folders_copy_is_replaced_only_by_a_person_who_has_seen_it(
    own, office, usb, tmp_path
):
    content = (own / INVOICE).read_bytes()
    (own / INVOICE).unlink()
    update_target(own)
    page = office.get(PATH)
    foreign = take_over(own, tmp_path)
    assert list_codes(submit(office, page, "Keep the changes", confirmed="on")) == {"plan_outdated"}
    assert (read_state(office)[0], read_target_status(own).confirmed) == ("diverged", foreign)
    assert list_titles(office)[0] == "The copy has other data"
    (own / INVOICE).write_bytes(content)
    assert press(office, "Replace the copy").status_code == 422
    press(office, "Replace the copy", confirmed="on")
    assert (read_state(office), list_titles(office)) == (["current"], [])


def test_with_a_target_only_a_failed_backup_is_a_task(own, office, usb, tmp_path):
    submit(office, schedule(office, tmp_path / "backups"), "Back up now")
    assert list_titles(office, NIGHT + timedelta(400)) == []
    shutil.rmtree(tmp_path / "backups")
    press(office, "Back up now")
    assert list_titles(office) == ["The backup failed"]


def test_a_locked_server_follows_a_later_target_and_changes_no_choice(own, tmp_path, monkeypatch):
    copied = threading.Event()

    def update(folder):
        update_target(folder)
        if (state := read_target_status(folder)) and state.state == "current":
            copied.set()

    monkeypatch.setattr(target_copier, "POLL_S", 0.01)
    monkeypatch.setattr(target_copier, "update_target", update)
    before = set(threading.enumerate())
    with clicking(own, can_write=False) as office:
        (thread,) = (item for item in set(threading.enumerate()) - before if item.name == "target")
        assert choose(office, tmp_path / "usb").status_code == 422
        (tmp_path / "usb").mkdir()  # The rejected form has not created it.
        choice = Choice(Target(str(tmp_path / "usb")), bytes(32))
        target_copier.create_folders(choice)
        target_copier.attach_target(own, choice)
        assert copied.wait(HANG_S)
        assert list_codes(press(office, "Copy now")) == set()
        for name in ("target/remove", "repair", "replace"):
            assert office.post(f"{PATH}/{name}", data={"confirmed": "on"}).status_code == 422
    thread.join(HANG_S)
    assert (thread.is_alive(), read_choice(own)) == (False, choice)


def test_the_demo_reaches_no_target(own, office, usb, tmp_path):
    (own / DEMO).touch()
    set_email(own, "m1", "new@example.org")
    data = {ADDRESS: str(tmp_path / "other"), "confirmed": "on"}
    for name in ("target", "target/remove", "copy", "repair", "replace"):
        assert ended(office, office.post(f"{PATH}/{name}", data=data)).status_code == 422
    assert (read_target_status(own).state, (tmp_path / "other").exists()) == ("behind", False)
    before = set(threading.enumerate())
    with clicking(shutil.copytree(own, tmp_path / "demo", ignore=shutil.ignore_patterns("acc*"))):
        assert "target" not in {item.name for item in set(threading.enumerate()) - before}


def test_an_overdue_deletion_is_a_task_until_it_succeeds(office, own, usb):
    (path := next(usb.glob("*/parts/0")) / ("0" * 64)).mkdir()  # A folder cannot be unlinked.
    deadlines = {path.relative_to(usb).as_posix(): "2020-01-01"}
    open_local_store(own, read_choice(own)).write_state(UNDELETED, deadlines)
    assert list_codes(press(office, "Copy now")) == {"deletion_overdue"}
    assert len(list_titles(office)) == 1
    path.rmdir()
    assert (list_codes(press(office, "Copy now")), list_titles(office)) == (set(), [])
