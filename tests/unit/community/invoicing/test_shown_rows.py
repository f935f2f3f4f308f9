"""The sums in which a document shows the lines of its correction."""

from dataclasses import replace
from datetime import date, timedelta
from random import Random

import pytest
from msgspec import UNSET
from tests.support.document_cases import INVOICE, SMALL
from tests.support.document_rules import broken_rules

from gridpact.community.invoicing import Line, Vat, round_to_cents
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.invoicing.shown_rows import list_shown_rows, round_lines
from gridpact.community.invoicing.tax_profile import get_shipped_profile
from gridpact.community.invoicing.types import Adjustment
from gridpact.community.views.billing.document_texts import translate_document

TAXED = Vat("S", 200)
APRIL, MAY = date(2025, 4, 1), date(2025, 5, 1)
ENERGY = "Correction: Energy from the community"


def make_line(what, quantity_milli, price_micro, day, vat=SMALL, **fields):
    return Line(
        what=what,
        quantity_milli=quantity_milli,
        price_micro=price_micro,
        net_cents=0,
        vat=vat,
        first_day=day,
        last_day=day,
        **fields,
    )


def reprice(first_day, count, old_micro, new_micro, vat=SMALL, energy_wh=3500):
    days = [first_day + timedelta(days=number) for number in range(count)]
    return [
        make_line(ENERGY, sign * energy_wh, price_micro, day, vat)
        for day in days
        for sign, price_micro in ((1, new_micro), (-1, old_micro))
    ]


def make_invoice(*corrections):
    lines = [make_line("Energy from the community", 96_000, 135_000, None), *corrections]
    cents = round_to_cents([line.quantity_milli * line.price_micro for line in lines])
    lines = [replace(line, net_cents=net) for line, net in zip(lines, cents, strict=True)]
    return replace(INVOICE, language="en", lines=tuple(lines), layout=2)


def list_amounts(document):
    lines = (row.line for row in list_shown_rows(document) if row.label)
    return [(line.quantity_milli, line.price_micro, line.net_cents) for line in lines]


def test_a_new_price_for_two_months_takes_two_rows_that_can_be_recomputed():
    invoice = make_invoice(*reprice(APRIL, 60, 153_000, 135_000))
    assert sum(line.net_cents for line in invoice.lines[1::2]) != 2835  # Each day is rounded.
    assert list_amounts(invoice) == [(-210_000, 153_000, -3213), (210_000, 135_000, 2835)]
    xml = write_xml(invoice)
    assert (xml.count(b"<ram:IncludedSupplyChainTradeLineItem>"), broken_rules(xml)) == (3, [])


def test_a_document_of_the_first_layout_keeps_a_row_for_each_line():
    invoice = replace(make_invoice(*reprice(APRIL, 2, 153_000, 135_000, TAXED)), layout=UNSET)
    page = page_of(invoice, with_payment=False)
    assert [row.line for row in list_shown_rows(invoice)] == list(invoice.lines)
    assert (page["correction"], "%" in str(page["rows"])) == (None, False)


def test_a_price_that_is_new_in_one_month_and_old_in_the_next_is_not_netted():
    invoice = make_invoice(*reprice(APRIL, 2, 160_000, 140_000), *reprice(MAY, 2, 140_000, 120_000))
    assert [amounts[:2] for amounts in list_amounts(invoice)] == [
        *((-7000, 160_000), (-7000, 140_000)),
        *((7000, 140_000), (7000, 120_000)),
    ]


def test_new_readings_take_one_row_for_each_price_by_time_of_day():
    invoice = make_invoice(
        *(make_line(ENERGY, 3000, 120_000, APRIL), make_line(ENERGY, -1000, 120_000, MAY)),
        make_line(f"{ENERGY}, Midday", -500, 80_000, APRIL),
        make_line(f"{ENERGY}, Midday", 2500, 80_000, MAY),
    )
    assert list_amounts(invoice) == [(2000, 120_000, 24), (2000, 80_000, 16)]


@pytest.mark.parametrize(
    ("new_micro", "expected"),
    [
        (100_000, [(2000, 100_000, 20)]),
        (110_000, [(-7000, 100_000, -70), (9000, 110_000, 99)]),
    ],
)
def test_a_market_shows_the_old_amount_only_if_the_mean_price_has_changed(new_micro, expected):
    text = "Correction of April 2025: Energy bought ({} amount)"
    invoice = make_invoice(
        make_line(text.format("old"), -7000, 100_000, APRIL, item="energy"),
        make_line(text.format("new"), 9000, new_micro, APRIL + timedelta(days=1), item="energy"),
    )
    assert list_amounts(invoice) == expected


def test_fees_vat_and_manual_rows_of_several_months_are_added_up():
    lines = []
    for day in (APRIL, MAY):
        fee, vat, manual = (
            Adjustment(kind, "1", f"{day:%Y-%m}") for kind in ("fee", "vat", "manual")
        )
        lines += [
            make_line("Correction: Fee", -1000, 2_000_000, day, unit="month", adjustment=fee),
            make_line("Correction: Fee", 1000, 3_000_000, day, unit="month", adjustment=fee),
            make_line("As invoiced", -1000, day.month * 10**6, day, unit="piece", adjustment=vat),
            make_line(
                "With VAT", 1000, day.month * 10**6, day, TAXED, unit="piece", adjustment=vat
            ),
            make_line("Refund", -1000, day.month * 10**5, day, unit="piece", adjustment=manual),
        ]
    invoice = make_invoice(*lines)
    assert [cents for *_, cents in list_amounts(invoice)] == [-400, 600, -900, 900, -90]
    page = page_of(invoice, with_payment=False)
    rates = ["20%" in "".join(row) for row in page["correction"]["rows"]]
    assert (rates, "0% VAT" in page["rows"][0][1]) == ([False, False, False, True, False], True)
    assert "€2.90" in page["correction"]["effect"]  # 2.00 of fees and 1.80 of VAT, less 0.90
    assert broken_rules(write_xml(invoice)) == []


def test_the_sums_keep_the_net_amount_of_each_rate_and_stay_within_a_cent_of_their_product():
    rng, rounding_rows = Random(3), 0
    for _ in range(60):
        old_micro, new_micro, *energies = (rng.randrange(1000, 200_000) for _ in range(4))
        invoice = make_invoice(
            *reprice(APRIL, 30, old_micro, new_micro, SMALL, energies[0]),
            *reprice(MAY, 31, old_micro, new_micro, TAXED, energies[1]),
        )
        rows = list_shown_rows(invoice)
        shown = replace(invoice, lines=tuple(row.line for row in rows))
        assert (shown.vat_totals, shown.energy_wh) == (invoice.vat_totals, invoice.energy_wh)
        for line in shown.lines:
            assert abs(line.net_cents * 10**7 - line.quantity_milli * line.price_micro) < 10**7
        rounding_rows += sum(not row.parts for row in rows)
    assert rounding_rows


@pytest.mark.parametrize("seed", range(40))
def test_each_shown_row_is_rounded_once(seed):
    rng = Random(seed)
    old_micro, new_micro, *energies = (rng.randrange(1000, 200_000) for _ in range(5))
    draft = make_invoice(
        make_line("Energy from the community, Midday", energies[2], new_micro, None),
        *reprice(APRIL, 30, old_micro, new_micro, SMALL, energies[0]),
        *reprice(MAY, 31, old_micro, new_micro, TAXED, energies[1]),
    )
    lines, is_shifted = round_lines(draft)
    rows = list_shown_rows(replace(draft, lines=lines))
    assert all(row.parts for row in rows)  # A row for rounding has none.
    for line in (*lines, *(row.line for row in rows)):
        assert abs(line.net_cents * 10**7 - line.quantity_milli * line.price_micro) < 10**7
    alone = [(row.line.quantity_milli * row.line.price_micro + 5 * 10**6) // 10**7 for row in rows]
    shifts = [row.line.net_cents - cents for row, cents in zip(rows, alone, strict=True)]
    # Rows differ from their own rounding only as far as the total requires.
    assert (sum(map(abs, shifts)), any(shifts)) == (abs(sum(shifts)), is_shifted)


def test_a_correction_in_a_market_takes_back_the_cents_that_were_invoiced():
    text = "Correction of April 2025: Network fee ({} amount)"
    draft = make_invoice(
        make_line(text.format("old"), -410, 175_000, APRIL, item="network-fee"),
        make_line(text.format("new"), 205, 175_000, APRIL, item="network-fee"),
    )
    lines, _ = round_lines(draft)
    # Rounding the difference of -3.59 cents would leave 3 cents paid for 3.59.
    assert [line.net_cents for line in lines[1:]] == [-7, 4]
    _, correction = list_shown_rows(replace(draft, lines=lines))
    assert correction.line.net_cents == -3


def test_the_rows_are_the_same_in_another_language():
    invoice = make_invoice(*reprice(APRIL, 60, 153_000, 135_000))
    german = translate_document(invoice, "de", get_shipped_profile("AT"))
    assert list_amounts(german) == list_amounts(invoice)
    assert "Energy" not in str(page_of(german, with_payment=False)["correction"])
