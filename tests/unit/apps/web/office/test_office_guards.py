"""Guards of the office's pages, on a community with one invoiced month."""

from datetime import UTC, date, datetime, time
from pathlib import Path
from shutil import copytree, ignore_patterns

import pytest
from tests.support.community_folder import (
    TODAY,
    day_file,
)
from tests.unit.apps.web.office_client import clicking, ended, send_files, words_of

from gridpact.community.actions.backups.folders import back_up
from gridpact.community.office import Office


@pytest.fixture
def own(folder, tmp_path) -> Path:
    """A copy that a test may change, without accounts."""
    return Path(copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.sqlite*")))


@pytest.fixture
def office(own):
    with clicking(own) as client:
        yield client


def test_only_operators_see_the_pages(own, ada):
    assert ada.get("/office").status_code == 403
    assert ada.get("/office/members").status_code == 403
    ada.post("/sign-out")
    assert ada.get("/office/gains", follow_redirects=False).headers["location"].startswith("/sign")


def test_without_the_key_pages_say_how_to_get_it(own, tmp_path):
    before = Office.open(own).entries
    with clicking(own, can_write=False) as office:
        assert "without the passphrase" in words_of(office.get("/office"))
        page = send_files(office, "/office/readings", day_file(tmp_path, date(2026, 12, 2)))
        page = ended(office, office.post(page.url.path))
        assert page.status_code == 422
        assert "it cannot change anything" in words_of(page)
    assert Office.open(own).entries == before


def test_other_routes_accept_at_most_a_megabyte(office, tmp_path):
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
