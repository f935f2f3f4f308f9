"""A contract without readings does not keep the others from being billed."""

from datetime import date

import pytest
from tests.support.clock import move_clock
from tests.support.community_folder import take
from tests.support.contract_market import new_market, sign_contract
from tests.support.questions import apply_after_stop
from tests.support.seller_invoices import FIRST_DAY, LAST_DAYS, PERIOD, TABLE, write_readings

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.readings.meter_files import FillGaps, ImportReadings
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import Office
from gridpact.core.errors import InputError


def list_totals(folder):
    documents = (row.document for row in issued_documents(Office.open(folder)))
    return sorted((item.seller.name, item.buyer.name, item.total_cents) for item in documents)


def make_market(folder, *, without=None):
    """Import two days for two contracts, without the column of a metering point."""
    folder.mkdir()
    office = new_market(folder, TABLE)
    sign_contract(office, "Ben", 25, 9, **LAST_DAYS)
    sign_contract(office, "Ada", 12.5, 15, seller="Sol", **LAST_DAYS)
    path = write_readings(office, FIRST_DAY, 2)
    rows = [line.split(";") for line in path.read_text("utf-8").splitlines()]
    lines = (";".join(cell for n, cell in enumerate(row) if n != without) for row in rows)
    path.write_text("\n".join(lines), "utf-8")
    take(office, path)
    return office, Community(office.folder), path


@pytest.mark.parametrize(
    ("column", "fill"),
    [
        pytest.param(2, lambda _: FillGaps(FIRST_DAY, LAST_DAYS["last_day"]), id="the buyer's"),
        pytest.param(5, lambda path: ImportReadings([path], estimate=True), id="the seller's"),
    ],
)
def test_its_energy_is_billed_when_the_readings_arrive(tmp_path, monkeypatch, column, fill):
    move_clock(date(2027, 1, 3))
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    complete, community, _ = make_market(tmp_path / "complete")
    community.apply(ClosePeriod(PERIOD))
    bens, adas = list_totals(complete.folder)

    office, community, path = make_market(tmp_path / "partial", without=column)
    with pytest.raises(InputError):
        community.plan(ClosePeriod(PERIOD))
    community.apply(fill(path))
    apply_after_stop(office.folder, ClosePeriod(PERIOD), "contract_without_readings")
    assert list_totals(office.folder) == [bens]

    community.apply(ImportReadings([write_readings(office, FIRST_DAY, 2)]))
    community.apply(ClosePeriod("2026-12"))
    assert list_totals(office.folder) == [bens, adas]
