"""The time for corrections, which begins with the invoice and which an erasure can cut short."""

from datetime import date, timedelta
from shutil import copytree

import pytest
from tests.support.community_folder import ADA, BEN, SUN, day_file, join, new_office, take
from tests.support.tariff_settings import edit_settings
from tests.support.web_forms import submit
from tests.unit.apps.web.office_client import clicking

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.members.erasure import forget
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.connection import write_database
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, Office
from gridpact.core.errors import InputError
from gridpact.ledger.kernel.archive import archive_key
from gridpact.node.signer.keyfile import unlock

QUARTER, DAYS = "2026-q1", [date(2026, 1, 1), date(2026, 1, 2)]
INVOICED = date(2026, 7, 1)
"""The days are twice as old as `correction_days` by then."""
TABLE = f"""\
Name;Zählpunkt;Richtung;von;bis;Preis ct/kWh
Ada;{ADA};Verbrauch;01.01.2026;02.01.2026;
Ben;{BEN};Verbrauch;01.01.2026;01.01.2026;0
Sun;{SUN};Erzeugung;01.01.2026;02.01.2026;
"""
"""Ben pays nothing, so only his open day stands in the way of his erasure."""


@pytest.fixture(autouse=True)
def _skip_pdfs(monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")


@pytest.fixture(scope="module")
def settled(tmp_path_factory):
    home = tmp_path_factory.mktemp("quarter")
    office = edit_settings(new_office(home, TABLE), billing='"quarter"', shared=21)
    take(office, day_file(home, DAYS[0], ben=True), day_file(home, DAYS[1]))
    return office.folder


@pytest.fixture
def folder(settled, tmp_path):
    return copytree(settled, tmp_path / "c")


def run_close(folder, days_later, issue_date=None):
    """Close the quarter, and return the days that are still open."""
    office, today = Office.open(folder), INVOICED + timedelta(days=days_later)
    close(office, QUARTER, unlock(folder / KEY), today, issue_date=issue_date)
    return office.open_days()


def cancel_first(folder):
    cancel(Office.open(folder), "2026-0001", unlock(folder / KEY), INVOICED)


def test_a_replacement_on_the_day_of_the_invoice_gets_the_right_price(folder):
    run_close(folder, 0)
    cancel_first(folder)
    join(edit_settings(Office.open(folder), shared=12), TABLE)
    run_close(folder, 0)
    documents = [row.document for row in issued_documents(Office.open(folder))]
    assert (documents[0].total_cents, documents[-1].total_cents) == (16 * 21, 16 * 12)


@pytest.mark.parametrize("issue_date", [None, date(2026, 4, 1)])
def test_days_end_and_are_archived_after_the_real_day_of_the_close(folder, issue_date):
    assert run_close(folder, 0, issue_date) == DAYS
    assert run_close(folder, 90) == DAYS
    assert archive_key(QUARTER) not in Office.open(folder).entries
    assert run_close(folder, 91) == []
    assert archive_key(QUARTER) in Office.open(folder).entries


def test_the_close_of_an_earlier_version_counts_from_its_documents(folder):
    run_close(folder, 0)
    with write_database(folder) as db:
        db.execute("DELETE FROM period_facts")
    assert (run_close(folder, 90), run_close(folder, 91)) == (DAYS, [])


def test_days_wait_for_a_replacement_and_count_from_it(folder):
    run_close(folder, 0)
    cancel_first(folder)
    office = Office.open(folder)
    close(office, "2026-q2", unlock(folder / KEY), INVOICED + timedelta(days=100))
    assert office.open_days() == DAYS
    assert [run_close(folder, later) for later in (100, 190, 191)] == [DAYS, DAYS, []]


def test_a_period_does_not_end_before_an_earlier_one(folder):
    later, office, key = date(2026, 4, 1), Office.open(folder), unlock(folder / KEY)
    rows = f"Ada;{ADA};Verbrauch;{later};{later};\nSun;{SUN};Erzeugung;{later};{later};\n"
    join(office, TABLE + rows)
    take(office, day_file(folder.parent, later))
    close(office, "2026-q2", key, INVOICED)
    assert [run_close(folder, days) for days in (10, 95, 101)] == [[*DAYS, later]] * 2 + [[]]


def test_an_erasure_ends_no_later_days_and_its_page_says_so(folder):
    run_close(folder, 0)
    with clicking(folder, today=INVOICED) as client:
        page = client.get("/office/members/m2/erase")
        assert 'data-finding="erasure_ends_days"' in page.text
        submit(client, page, "Erase permanently", number="2")
    assert read_people(folder)[1].is_forgotten
    assert Office.open(folder).open_days() == DAYS[1:]


@pytest.mark.parametrize("obstacle", ["not invoiced", "recent", "cancelled", "stale"])
def test_a_rejected_erasure_ends_no_day(folder, obstacle):
    if obstacle != "not invoiced":
        run_close(folder, 0)
    if obstacle == "recent":
        edit_settings(Office.open(folder), correction_days=(INVOICED - DAYS[0]).days)
    elif obstacle == "cancelled":
        cancel_first(folder)
    elif obstacle == "stale":
        with write_database(folder) as db:
            db.execute("UPDATE metering_points SET percent = 50 WHERE member_id = 'm1'")
    office = Office.open(folder)
    with pytest.raises(InputError) as error:
        forget(office, "Ben", unlock(folder / KEY), INVOICED)
    assert {problem.code for problem in error.value.problems} == {"erasure_blocked"}
    assert Office.open(folder).open_days() == DAYS
