"""Rows at mean prices agree with their own amounts and with the ledger's lines."""

from dataclasses import replace
from datetime import date
from random import Random

import pytest
from tests.support.document_cases import COMMUNITY, INVOICE
from tests.support.document_rules import broken_rules

from gridpact.community.billing.market_rows import sum_market_rows
from gridpact.community.invoicing import Line, Vat
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.validation import check_document
from gridpact.community.settings.billing_calendar import BillingCalendar
from gridpact.core.model import BillLine, LineKind
from gridpact.core.text.translation import Translator
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.days.types import midnight_s

STANDARD = Vat("S", 200)


def line(day, energy_wh, amount_nano, correction=0, kind=LineKind.PURCHASE, part="traded"):
    reference = f"community.{day}.{part}"
    return BillLine(midnight_s(day), kind, correction, reference, energy_wh, 0, amount_nano)


def sum_rows(*lines, get_vat=lambda _: STANDARD, purpose="invoice"):
    calendar, translator = BillingCalendar("month"), Translator("en", "AT")
    return sum_market_rows(lines, purpose, "2026-11", calendar, translator, get_vat)


def test_quantity_times_price_is_the_amount_and_within_a_cent_of_the_ledger():
    rng = Random(38)
    for _ in range(2000):
        energy_wh = rng.choice([0, 1, rng.randrange(10**6), rng.randrange(10**10)])
        amount_nano = rng.randrange(-50_000, 400_000) * energy_wh + rng.randrange(10**9)
        rows = sum_rows(line("2026-11-05", energy_wh, -amount_nano))
        assert sum(row.quantity_milli for row in rows if row.unit == "kWh") == energy_wh
        assert abs(sum(row.amount_nano for row in rows) - amount_nano) < NANO_PER_CENT
        for row in rows:
            assert row.price_micro >= 0
            assert 2 * abs(row.amount_nano - row.price_micro * row.quantity_milli) <= NANO_PER_CENT


def test_a_correction_names_its_period_and_omits_versions_that_were_never_invoiced():
    rows = sum_rows(
        line("2026-11-01", 3000, -400_000_000),
        line("2026-10-30", 7000, 900_000_000, -1),
        line("2026-10-30", 9000, -1_000_000_000, 1),
        line("2026-10-30", 9000, 1_000_000_000, -2),
        line("2026-10-30", 7000, -950_000_000, 2),
    )
    assert [row[:3] for row in rows] == [
        ("Energy bought, from your orders", 3000, 133_333),
        ("Correction of October 2026: Energy bought (old amount)", -7000, 128_571),
        ("Correction of October 2026: Energy bought (new amount)", 7000, 135_714),
    ]
    day = date(2026, 10, 30)
    assert [(row.first_day, row.last_day, row.vat, row.item) for row in rows] == [
        (None, None, STANDARD, "energy"),
        *[(day, day, STANDARD, "energy")] * 2,
    ]


@pytest.mark.parametrize(("energy_wh", "price_micro"), [(2, 100_001), (3, 100_000)])
def test_a_corrected_sale_is_reversed_at_the_price_at_which_it_was_credited(energy_wh, price_micro):
    amount_nano = 100_000 * energy_wh + 1
    rows = sum_rows(
        line("2026-10-30", energy_wh, amount_nano, 0, LineKind.SALE),
        line("2026-10-31", energy_wh, -amount_nano, -1, LineKind.SALE),
        purpose="self_billed",
    )
    assert [row[1:3] for row in rows] == [(-energy_wh, price_micro), (energy_wh, price_micro)]


@pytest.mark.parametrize(
    ("amount_nano", "expected"),
    [
        (4_999_999, []),
        (5_000_000, [(-1000, 10_000)]),
        (-5_000_000, [(1000, 10_000)]),
        (-123_450_000_000, [(1000, 123_450_000)]),
    ],
)
def test_fees_and_penalties_are_lump_sums_in_whole_cents(amount_nano, expected):
    for kind, purpose, item in (
        (LineKind.HANDLING_FEE, "invoice", "handling-fee"),
        (LineKind.DAMAGES, "penalties", "penalty"),
    ):
        rows = sum_rows(line("2026-11-02", 5000, amount_nano, kind=kind), purpose=purpose)
        assert [row[1:3] for row in rows] == expected
        assert all((row.unit, row.vat, row.item) == ("piece", STANDARD, item) for row in rows)


def test_energy_shared_after_metering_has_its_own_mean_price():
    rows = sum_rows(
        line("2026-11-02", 1000, -80_000_000, part="shared.midday"),
        line("2026-11-02", 1000, -120_000_000, part="shared"),
        line("2026-11-03", 3000, -600_000_000),
    )
    assert [row[1:3] for row in rows] == [(3000, 200_000), (2000, 100_000)]


def test_a_change_of_the_vat_rate_splits_the_rows():
    lines = (line(f"2026-11-{day}", 1000, -(10**8)) for day in (14, 15, 16))
    rows = sum_rows(*lines, get_vat=lambda day: Vat("S", 200 if day.day < 16 else 100))
    assert [(row.quantity_milli, row.vat.rate_permille) for row in rows] == [
        (2000, 200),
        (1000, 100),
    ]
    assert (rows[0].last_day, rows[1].first_day) == (date(2026, 11, 15), date(2026, 11, 16))


@pytest.mark.parametrize("kind", [LineKind.NETWORK_FEE, LineKind.GRID_IMPORT, LineKind.PREMIUM])
def test_other_items_are_valid_lines_and_count_as_no_energy(kind):
    rows = sum_rows(
        line("2026-11-02", 5000, 70_000_000), line("2026-11-02", 5000, -123_456_789, kind=kind)
    )
    lines = [Line(**row._asdict(), net_cents=row.amount_nano // NANO_PER_CENT) for row in rows]
    document = replace(INVOICE, seller=COMMUNITY, lines=tuple(lines))
    assert ([item.net_cents for item in lines], document.energy_wh) == ([0, -7, 12], 5000)
    check_document(document)
    assert broken_rules(write_xml(document)) == []
