"""The fees that are due, their difference from invoiced ones, and the fees that invoices show."""

from datetime import date

import pytest
from tests.support.document_cases import INVOICE, MEMBER

from gridpact.community.billing.drafts import Row, fee_rows
from gridpact.community.billing.fees import (
    infer_schedule,
    list_charges,
    list_fee_differences,
    list_one_off_fees,
    subtract_fees,
)
from gridpact.community.billing.series import BilledLine
from gridpact.community.database.period_facts import FeeSchedule
from gridpact.community.invoicing import Line, Vat
from gridpact.community.invoicing.types import Adjustment
from gridpact.community.member_types import Holding, Member
from gridpact.community.tariffs.fees import Fee

DAYS = [date(2026, 11, day) for day in range(1, 31)]
FIRST, MIDDLE, LAST, DECEMBER = DAYS[0], DAYS[15], DAYS[-1], date(2026, 12, 1)
VAT, EURO = Vat("S", 200), 1_000_000


def get_vat(day):
    return VAT if day < DECEMBER else Vat("S", 100)


def make_member(*spans):
    holdings = (
        Holding(point=point, first_day=first, last_day=last) for point, first, last in spans
    )
    return Member(MEMBER, tuple(holdings))


def make_row(text, quantity_milli, euros, first=FIRST, last=LAST, **fields):
    unit = "piece" if "one_off_fee" in fields else "month"
    return Row(
        text, quantity_milli, euros * EURO, first, last, unit, get_vat(first or FIRST), **fields
    )


def bill(*rows):
    lines = (Line(**row._asdict(), net_cents=0) for row in rows)
    return [
        BilledLine(line, line.first_day, line.last_day, "2026-11", INVOICE, True) for line in lines
    ]


WHOLE = ("A", FIRST, LAST)
LEVY = make_row("Levy", 1000, 10, MIDDLE, MIDDLE, one_off_fee="levy")


@pytest.mark.parametrize(
    ("per", "since", "spans", "rows"),
    [
        ("meter-month", FIRST, [WHOLE], [make_row("Fee", 1000, 3, None, None)]),
        ("meter-month", FIRST, [("A", MIDDLE, MIDDLE)], [make_row("Fee", 33, 3, MIDDLE, MIDDLE)]),
        (
            "meter-month",
            MIDDLE,
            [WHOLE, ("B", LAST, DECEMBER)],
            [make_row("Fee, A", 500, 3, MIDDLE), make_row("Fee, B", 33, 3, LAST)],
        ),
        ("member-month", MIDDLE, [WHOLE, ("B", FIRST, LAST)], [make_row("Fee", 500, 3, MIDDLE)]),
        ("once", LAST, [WHOLE], [make_row("Fee", 1000, 3, LAST, one_off_fee="fee")]),
        ("once", DECEMBER, [("A", FIRST, DECEMBER)], []),
        ("once", FIRST, [("A", MIDDLE, LAST)], []),
        ("joining", FIRST, [], []),
        (
            "joining",
            FIRST,
            [("A", LAST, LAST), ("B", MIDDLE, LAST)],
            [make_row("Fee", 1000, 3, MIDDLE, MIDDLE, one_off_fee="fee")],
        ),
    ],
)
def test_a_fee_is_due_only_for_days_on_which_the_member_takes_part(per, since, spans, rows):
    schedule = FeeSchedule("Membership", 0, {"fee": Fee("Fee", per, {since: 3})})
    charges = list_charges(make_member(*spans), schedule, DAYS, ())
    assert fee_rows(charges, (FIRST, LAST), get_vat) == rows


def test_whole_months_are_split_where_the_vat_changes():
    member, days = make_member(("A", MIDDLE, DECEMBER)), [*DAYS, DECEMBER]
    charges = list_charges(member, FeeSchedule("Fee", {FIRST: 2, LAST: 5}, {}), days, ())
    end = date(2026, 12, 31)
    assert fee_rows(charges, (date(2026, 10, 1), end), get_vat) == [
        make_row("Fee", 1000, 2),
        make_row("Fee", 1000, 5, DECEMBER, end),
    ]


def test_a_one_off_fee_that_was_taken_back_counts_as_not_billed():
    refund = LEVY._replace(quantity_milli=-1000)
    assert list_one_off_fees(bill(LEVY, refund, make_row("Fee", 1000, 2))) == set()
    assert list_one_off_fees(bill(LEVY, refund, LEVY)) == {"levy"}


@pytest.mark.parametrize(
    ("span", "billed", "rows"),
    [
        (WHOLE, [], [make_row("Fee", 1000, 2)]),
        (WHOLE, [make_row("Fee", 1000, 2), LEVY], []),
        (WHOLE, [make_row("Fee", 1000, 5)], [make_row("Fee", -1000, 5), make_row("Fee", 1000, 2)]),
        (
            ("A", FIRST, FIRST),
            [make_row("Fee", 1000, 2), LEVY],
            [LEVY._replace(quantity_milli=-1000)],
        ),
        (
            ("A", DECEMBER, DECEMBER),
            [
                make_row("Fee", 1000, 2),
                make_row("Entry", 1000, 20, FIRST, FIRST, one_off_fee="entry"),
            ],
            [
                make_row("Fee", -1000, 2),
                make_row("Entry", -1000, 20, FIRST, FIRST, one_off_fee="entry"),
                make_row("Entry", 1000, 20, DECEMBER, DECEMBER, one_off_fee="entry"),
            ],
        ),
    ],
)
def test_a_correction_turns_the_invoiced_fees_into_those_that_are_due(span, billed, rows):
    fees = {
        "levy": Fee("Levy", "once", {MIDDLE: 10}),
        "entry": Fee("Entry", "joining", {FIRST: 20}),
    }
    schedule = FeeSchedule("Fee", 2, fees)
    assert list_fee_differences(make_member(span), schedule, DAYS, bill(*billed), get_vat) == rows


@pytest.mark.parametrize(("milli", "is_billed"), [(4, False), (5, True), (-4, False), (-5, True)])
def test_a_difference_is_billed_from_half_a_cent(milli, is_billed):
    correction = make_row(
        "Correction: Fee", -500, 1, adjustment=Adjustment("fee", "Fee", "2026-11")
    )
    billed = bill(make_row("Fee", 1000, 1), correction)
    rows = subtract_fees([make_row("Fee", 500 + milli, 1)], billed, get_vat)
    assert rows == ([make_row("Fee", milli, 1)] if is_billed else [])


def test_invoices_show_the_fees_with_which_a_period_was_billed():
    present = {
        "unbilled": Fee("New", "member-month", {FIRST: 1}),
        "meter": Fee("Meter", "meter-month", {FIRST: 9}),
        "service": Fee("Service, basic", "member-month", {FIRST: 4, DECEMBER: 6}),
        "levy": Fee("Renamed", "once", {MIDDLE: 12}),
    }
    lines = bill(
        make_row("Beitrag", 1000, 2),
        make_row("Meter, A", 500, 3),
        make_row("Meter, B", 500, 5, MIDDLE),
        make_row("Service, basic", 1000, 4),
        LEVY,
        make_row("Meter", 1000, 50, LAST, one_off_fee="installation"),
        make_row("Beitrag", 1000, 60, LAST, one_off_fee="deposit"),
    )
    others = {
        "meter": Fee("Meter", "meter-month", {FIRST: 3, MIDDLE: 5}),
        "service": present["service"],
        "levy": Fee("Renamed", "once", {MIDDLE: 10}),
    }
    for per_month, expected in ((2, 2), (7, {FIRST: 2}), (0, {FIRST: 2})):
        schedule = infer_schedule(FeeSchedule("Fee", per_month, present), {"Beitrag"}, lines)
        assert schedule == FeeSchedule("Beitrag", expected, others)


@pytest.mark.parametrize("per_month", [0, 2])
def test_a_fee_with_the_text_of_the_membership_fee_is_not_mistaken_for_it(per_month):
    present = FeeSchedule("Fee", per_month, {"own": Fee("Fee", "member-month", {FIRST: 2})})
    assert infer_schedule(present, {"Fee"}, bill(make_row("Fee", 1000, 2))) == present
    assert infer_schedule(present, {"Fee"}, []) == FeeSchedule("Fee", 0, {})
