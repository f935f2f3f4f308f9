"""What the office's pages say and refuse, on a community with one invoiced month."""

from __future__ import annotations

from datetime import UTC, date, datetime, time
from pathlib import Path
from shutil import copytree, ignore_patterns

import pytest
from tests.support.community_folder import (
    ADA,
    SUN,
    TODAY,
    day_file,
)
from tests.unit.apps.web.office_client import clicking, ended, press, send_files, words_of

from gridpact.community.backup import back_up
from gridpact.community.office import Office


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


def test_other_addresses_take_a_megabyte(office, tmp_path):
    large = tmp_path / "large.csv"
    large.write_bytes(b"x" * 2**20 * 2)
    assert send_files(office, "/office/readings", large).status_code == 422
    assert office.post("/office/settings", data={"text": "x" * 2**21}).status_code == 413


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
