"""A month by clicks: the same ledger and documents as by commands."""

from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from shutil import copytree

from tests.support.community_folder import (
    DAYS,
    FIRST,
    KEY,
    TODAY,
    bill,
    day_file,
    month,
    new_office,
    unlock,
)
from tests.unit.apps.web.office_client import clicking, press, send_files, words_of

from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.billing.issue_log import DOCUMENTS, read_bills
from gridpact.community.invoicing import Document
from gridpact.community.office import Office


def test_a_month_by_clicks_is_the_same_as_by_commands(tmp_path):
    typed = new_office(tmp_path)
    clicked = Office.open(Path(copytree(typed.folder, tmp_path / "clicked")))
    month(typed)
    close(typed, "2026-11", unlock(typed.folder / KEY), TODAY)
    files = [day_file(tmp_path, FIRST + timedelta(days=n)) for n in range(DAYS)]
    with clicking(clicked.folder) as office:
        assert "No readings yet" in words_of(office.get("/office/closing"))
        assert "No readings in this month" in words_of(office.get("/office/readings"))
        page = send_files(office, "/office/readings", *files)
        assert "Days that become complete 30 November 2026" in words_of(page)
        assert "Fill gaps" not in words_of(page)
        assert not clicked.open_days()
        press(office, page, "Import readings")
        assert "November 2026 is ready to bill" in words_of(office.get("/office/closing"))
        page = office.get("/office/closing/2026-11/preview")
        assert "Members pay €28.80 1 invoice · 240 kWh Members receive €24.00" in words_of(page)
        assert "Total of 2 documents \N{EN DASH} €4.80" in words_of(page)
        assert office.get("/office/closing/2026-11/preview/1").content.startswith(b"%PDF")
        assert office.get("/office/closing/2026-11/preview/2").status_code == 404
        assert not (clicked.folder / DOCUMENTS).exists()
        assert "2 documents issued." in press(office, page, "Issue 2 documents").text
        assert office.get("/documents/2026-0002.pdf").content.startswith(b"%PDF")
    clicked.read()
    for member in ("m1", "m2"):
        assert bill(clicked, member) == bill(typed, member)
    assert documents(clicked) == documents(typed)


def documents(office: Office) -> list[Document]:
    """Return November's, without the code, which depends on the time of blocks."""
    bills = read_bills(office, "2026-11")
    return [replace(document, check_code="") for item in bills for document in item.documents]
