"""Shared energy gets a row for each price and VAT rate, and for each corrected day."""

from datetime import date

from gridpact.community.billing.shared_rows import sum_shared_rows
from gridpact.community.invoicing import Vat
from gridpact.core.model import BillLine, LineKind
from gridpact.core.text.translation import Translator
from gridpact.ledger.days.types import midnight_s

DAYS = [date(2026, 11, day) for day in range(1, 31)]
OCTOBER = date(2026, 10, 31)
STANDARD, REDUCED = Vat("S", 200), Vat("S", 100)


def line(day, energy_wh, cents=12, correction=0, part="shared"):
    start_s, reference = midnight_s(str(day)), f"community.{day}.{part}"
    return BillLine(start_s, LineKind.PURCHASE, correction, reference, energy_wh, 20_000 * cents, 0)


def sum_rows(*lines, get_vat=lambda _: STANDARD):
    return sum_shared_rows(lines, "invoice", Translator("en"), DAYS, get_vat, {"noon": "Midday"})


def test_a_change_of_the_vat_rate_splits_the_period_and_a_correction_keeps_its_own_rate():
    rows = sum_rows(
        *(line(DAYS[index], 1000) for index in (3, 14, 15)),
        line(OCTOBER, 700, correction=-1),
        line(OCTOBER, 500, correction=1),
        get_vat=lambda day: STANDARD if DAYS[0] <= day <= DAYS[14] else REDUCED,
    )
    assert [(*row[1:5], row.vat) for row in rows] == [
        (1000, 120_000, DAYS[15], DAYS[29], REDUCED),
        (2000, 120_000, DAYS[0], DAYS[14], STANDARD),
        (-200, 120_000, OCTOBER, OCTOBER, REDUCED),
    ]
    assert [row.what.startswith("Correction") for row in rows] == [False, False, True]


def test_a_price_that_was_reversed_has_no_row_and_splits_no_other():
    day = DAYS[4]
    rows = sum_rows(line(day, 900, 20), line(day, 900, 20, -1), line(day, 900, 12, 1))
    assert [row[1:5] for row in rows] == [(900, 120_000, DAYS[0], DAYS[29])]


def test_only_rows_whose_price_has_changed_name_their_days():
    rows = sum_rows(
        *(line(DAYS[index], 1000, cents) for index, cents in ((1, 12), (4, 12), (20, 14))),
        line(DAYS[1], 300, 8, part="shared.noon"),
        line(DAYS[1], 200, 7, part="shared.night"),
    )
    days = Translator("en").format_period
    assert [(row.what.partition(", ")[2], *row[1:5]) for row in rows] == [
        (days(DAYS[20], DAYS[20]), 1000, 140_000, DAYS[20], DAYS[20]),
        (days(DAYS[1], DAYS[4]), 2000, 120_000, DAYS[1], DAYS[4]),
        ("Midday", 300, 80_000, DAYS[0], DAYS[29]),
        ("night", 200, 70_000, DAYS[0], DAYS[29]),
    ]
