"""The saving of days whose energy a correction moves to hours with another supplier's price."""

import pytest
from tests.support.peak_readings import DECEMBER, NOVEMBER, import_peaks, invoice_november
from tests.support.trading_community import run
from tests.support.trading_invoices import close_december, list_documents

from gridpact import Community

NOON_CENTS, EVENING_CENTS = 14 - 5 - 12, 36 - 5 - 12
"""Ada's saving on a kWh."""


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    return invoice_november(tmp_path)


def read_saving(folder):
    return Community(folder).summarize_money("m1").saved_cents


@pytest.mark.parametrize("kwh", [1, 2, 3])
def test_the_next_invoice_states_the_change_even_if_the_days_sums_stay(folder, kwh):
    import_peaks(folder, NOVEMBER, 19, 1000 * kwh)
    assert read_saving(folder) == 10 * NOON_CENTS
    import_peaks(folder, DECEMBER, 12, 1000)
    close_december(folder)
    november, december = list_documents(folder, "m1")
    assert (november.saved_cents, december.revalued_days) == (10 * NOON_CENTS, NOVEMBER)
    expected = 5 * kwh * EVENING_CENTS + NOON_CENTS
    assert november.saved_cents + december.saved_cents == read_saving(folder) == expected

    run("community", "supplier", folder, "m1", "--retail-windows", "18:00-20:00 40")
    assert read_saving(folder) == 5 * kwh * (40 - 5 - 12) + EVENING_CENTS
