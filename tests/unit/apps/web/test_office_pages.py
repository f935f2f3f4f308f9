"""What the office's pages say and refuse, on a community with one invoiced month."""

from __future__ import annotations

import re
from datetime import UTC, date, datetime, time
from html import unescape
from pathlib import Path
from shutil import copytree, ignore_patterns

import pytest
from tests.support.community_folder import (
    ADA,
    BEN,
    KEY,
    SUN,
    TODAY,
    day_file,
    take,
    unlock,
)
from tests.unit.apps.web.conftest import PASSWORD
from tests.unit.apps.web.office_client import clicking, ended, press, send_files, words_of

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.data import uploads
from gridpact.community.backup import back_up
from gridpact.community.ledger_days import settled_day
from gridpact.community.membership.directory import read_people
from gridpact.community.office import Office
from gridpact.community.periods.cancellation import cancel


@pytest.fixture
def own(folder, tmp_path) -> Path:
    """A copy that a test may change, without accounts."""
    return Path(copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.sqlite*")))


@pytest.fixture
def office(own):
    with clicking(own) as client:
        yield client


def table(folder: Path, *rows: str) -> Path:
    path = folder / "members.csv"
    path.write_text("\n".join(["Name;Zählpunkt;Richtung;Status", *rows]) + "\n", encoding="utf-8")
    return path


OLD = (f"Ada Moser;{ADA};Verbrauch;aktiv", f"Sun GmbH;{SUN};Erzeugung;aktiv")


def test_the_first_page_says_what_to_do(office):
    said = words_of(office.get("/office"))
    assert "Since 2 December 2026, all readings are missing" in said
    assert "Last complete day 1 December 2026" in said


@pytest.mark.parametrize(("day", "is_old"), [(date(2026, 11, 20), True), (TODAY, False)])
def test_the_first_page_knows_the_last_backup(own, office, tmp_path, day, is_old):
    assert "Last backup none yet" in words_of(office.get("/office"))
    back_up(own, tmp_path / "usb", datetime.combine(day, time(2), UTC))
    page = office.get("/office")
    assert f"Last backup {day.day} " in words_of(page)
    assert ('"loss"' in page.text) == is_old


def test_months_without_readings_are_one_line(own):
    with clicking(own, today=date(2028, 6, 1)) as office:
        said = words_of(office.get("/office/closing"))
    assert "1 December 2026 to 31 May 2028 waits for readings" in said
    assert said.count("waits") == 1


def test_nothing_to_do(own):
    with clicking(own, today=date(2026, 12, 2)) as office:
        assert "November 2026: 2 documents not handed over yet" in words_of(office.get("/office"))
        page = office.get("/office/closing/2026-11")
        assert "2 documents noted" in words_of(press(office, page, "Note as handed over"))
        assert "There is nothing to do today" in words_of(office.get("/office"))
        assert "not handed over" not in words_of(office.get("/office/closing/2026-11"))


def test_only_operators_see_the_pages(own, ada):
    assert ada.get("/office").status_code == 403
    assert ada.get("/office/members").status_code == 403
    ada.post("/sign-out")
    assert ada.get("/office/gains", follow_redirects=False).headers["location"].startswith("/sign")


def test_without_the_key_pages_say_how_to_get_it(own, tmp_path):
    before = Office.open(own).entries
    with clicking(own, can_write=False) as office:
        assert "gridpact serve c --passphrase-file" in words_of(office.get("/office"))
        page = send_files(office, "/office/readings", day_file(tmp_path, date(2026, 12, 2)))
        page = press(office, page, "Apply")
        assert page.status_code == 422
        assert "--passphrase-file" in words_of(page)
    assert Office.open(own).entries == before


def test_a_correction_is_shown_before_it_is_made(own, office, tmp_path):
    before = Office.open(own).entries
    page = send_files(office, "/office/readings", day_file(tmp_path, date(2026, 11, 3), sun=0.5))
    assert "Ada Moser gets €0.48 for energy (3 November 2026), on the next document" in words_of(
        page
    )
    assert Office.open(own).entries == before
    applied = words_of(press(office, page, "Apply"))
    assert "New readings Applied." in applied
    assert "Ada Moser gets €0.48" in applied
    assert "There is nothing new in them" in words_of(
        send_files(office, "/office/readings", tmp_path / "2026-11-03.csv")
    )


def test_a_day_that_never_comes_is_filled_on_request(own, office, tmp_path):
    """Readings go to the first of December; the file is of the third."""
    page = send_files(office, "/office/readings", day_file(tmp_path, date(2026, 12, 3)))
    assert "2 December 2026: all readings are missing" in words_of(page)
    link = re.search(r'href="([^"]*estimates=true)"', page.text)
    assert link is not None
    page = office.get(unescape(link[1]))
    assert "2 December 2026: all values of all members are estimated" in words_of(page)
    assert "2 days are complete with them" in words_of(press(office, page, "Apply"))
    assert settled_day(Office.open(own), date(2026, 12, 2)) is not None


def test_files_with_mistakes_change_nothing(own, office, tmp_path, monkeypatch):
    before = Office.open(own).entries
    bad = tmp_path / "<b>notes.csv"
    bad.write_text("hello\n")
    office.headers["referer"] = "http://testserver.local/office/readings"
    page = send_files(office, "/office/readings", bad)
    assert 'href="/office/readings">Back' in page.text
    assert (page.status_code, "<b>" in page.text) == (422, False)
    later = day_file(tmp_path, date(2027, 11, 3))
    assert "which is to come" in words_of(send_files(office, "/office/readings", later))
    assert "No file was chosen" in words_of(office.post("/office/readings", files={"x": b"1"}))
    monkeypatch.setattr(uploads, "FILE_BYTES_MAX", 100)
    assert "larger than 0 MB" in words_of(send_files(office, "/office/readings", later))
    assert Office.open(own).entries == before


def test_other_addresses_take_a_megabyte(office, tmp_path):
    large = tmp_path / "large.csv"
    large.write_bytes(b"x" * 2**20 * 2)
    assert send_files(office, "/office/readings", large).status_code == 422
    assert office.post("/office/settings", data={"text": "x" * 2**21}).status_code == 413


def test_members_are_shown_and_changed(own, office, tmp_path):
    page = send_files(
        office, "/office/members", table(tmp_path, *OLD, f"Ben Kern;{BEN};Verbrauch;angefragt")
    )
    assert "New Ben Kern (requested)" in words_of(page)
    assert len(read_people(own)) == 2
    assert "Member table Applied. New Ben Kern" in words_of(press(office, page, "Apply"))
    assert f"{BEN} requested" in words_of(office.get("/office/members"))
    assert "1 metering point awaits consent" in words_of(office.get("/office"))


def test_an_invitation_is_for_one_member(own, office):
    page = press(office, office.get("/office/members"), "Invite")
    link = page.text.partition("/invitation/")[2].partition("<")[0]
    office.cookies.clear()
    answer = office.post(f"/invitation/{link}", data={"password": PASSWORD})
    assert "Ada Moser" in answer.text


def test_an_auditor_is_invited(own, office):
    page, name = office.get("/office/members"), "anna@example.org"
    shown = press(office, page, "Invite to audit", name=name)
    assert f"With this link {name} chooses a password" in words_of(shown)
    assert f"Invited: {name}" in words_of(office.get("/office/members"))
    press(office, page, "Invite")
    accounts = office.app.state.site.accounts
    before = accounts.everyone()
    assert {one.name: one.role for one in before}[name] is Role.AUDITOR
    for taken, said in (("ada moser", "signs in as member m1"), (" ", "is empty")):
        assert said in words_of(press(office, page, "Invite to audit", name=taken))
    assert accounts.everyone() == before
    link = shown.text.partition("/invitation/")[2].partition("<")[0]
    office.cookies.clear()
    office.post(f"/invitation/{link}", data={"password": PASSWORD})
    assert [office.get(path).status_code for path in ("/record", "/office")] == [200, 403]


def test_a_cancelled_document_gets_another_in_its_place(own, office):
    page = office.get("/office/documents/2026-0001/cancel")
    assert "for Ada Moser over €28.80" in words_of(page)
    assert "2026-0001 is taken back by 2026-0003" in words_of(
        press(office, page, "Cancel the document")
    )
    page = office.get("/office")
    assert "a cancelled document has none in its place yet" in words_of(page)
    page = office.get("/office/closing/2026-11/preview")
    assert "1 document: members pay €28.80" in words_of(page)
    assert "Done: 1 document" in words_of(press(office, page, "Close"))
    assert office.get("/office/documents/2026-0099/cancel").status_code == 404


def test_only_what_was_seen_is_closed(own, office, tmp_path):
    """Somebody else may have changed amounts meanwhile."""
    cancel(Office.open(own), "2026-0001", unlock(own / KEY), TODAY)
    page = office.get("/office/closing/2026-11/preview")
    take(Office.open(own), day_file(tmp_path, date(2026, 11, 3), sun=0.5))
    before = Office.open(own).entries
    said = press(office, page, "Close")
    assert "Amounts have changed meanwhile" in words_of(said)
    assert Office.open(own).entries == before


def test_what_cannot_be_closed_says_why(office):
    answer = office.get("/office/closing/2026-12/preview")
    assert (answer.status_code, "The period ends on 31" in words_of(answer)) == (422, True)
    answer = ended(office, office.post("/office/closing/2026-12"))
    assert "The period ends on 31" in words_of(answer)
    assert "Billing" in words_of(office.get("/office/closing/2026-12"))


def test_documents_in_one_file(office):
    archive = office.get("/office/closing/2026-11/documents.zip")
    assert archive.content.startswith(b"PK")
    assert office.get("/office/closing/2026-11/print.pdf").content.startswith(b"%PDF")
    for name in ("2026-12", "2026-10", "..", "x"):
        assert office.get(f"/office/closing/{name}/print.pdf").status_code == 404


def test_a_restored_backup_stops_closing_cancelling_and_bank_files(own, tmp_path):
    copy, _ = back_up(own, tmp_path / "usb", datetime.combine(TODAY, time(2), UTC))
    with clicking(copy) as office:
        pages = [
            office.get("/office/closing/2026-11/preview"),
            ended(office, office.post("/office/closing/2026-11")),
            ended(office, office.post("/office/documents/2026-0001/cancel")),
            ended(office, office.post("/office/payments/files")),
        ]
    for page in pages:
        assert "Last document: 2026-0002" in words_of(page)
