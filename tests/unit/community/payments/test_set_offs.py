"""A member's credits settle its oldest debts, within one account and to the cent."""

from dataclasses import replace
from datetime import date

import pytest
from tests.support.document_cases import INVOICE, MEMBER, SELF_BILLED

from gridpact.community.payments.set_offs import Position, Transfer, set_off, sum_transfers


def december(day):
    return date(2026, 12, day)


def position(reference, cents, day=1, document=INVOICE):
    return Position(reference, cents, document, december(day))


def test_the_oldest_credit_pays_the_oldest_debt_from_the_day_when_both_exist():
    amounts = [("a", 100, 1), ("x", -30, 2), ("paid", 0, 3), ("y", -100, 4), ("b", 50, 5)]
    transfers = set_off(position(*amount) for amount in [*amounts, ("c", 10, 6)])
    assert transfers == [
        Transfer("a", "x", 30, december(2)),
        Transfer("a", "y", 70, december(4)),
        Transfer("b", "y", 30, december(5)),
    ]
    assert sum_transfers(transfers) == {"a": 100, "b": 30, "x": -30, "y": -100}


@pytest.mark.parametrize(("debt_cents", "credit_cents"), [(1, -5), (5, -1)])
def test_a_single_cent_is_set_off(debt_cents, credit_cents):
    positions = [position("a", debt_cents), position("x", credit_cents)]
    assert set_off(positions) == [Transfer("a", "x", 1, december(1))]


@pytest.mark.parametrize(
    "change", [{"buyer": replace(MEMBER, id="18")}, {"number": "2026-m4-0001"}]
)
def test_a_credit_pays_no_debt_of_another_member_or_to_another_seller(change):
    other = position("other", 50, document=replace(INVOICE, **change))
    positions = [other, position("own", 20), position("x", -50)]
    assert set_off(positions) == [Transfer("own", "x", 20, december(1))]


@pytest.mark.parametrize(
    ("debt", "credit", "credit_days", "cents"),
    [
        (INVOICE, SELF_BILLED, (24, 31), []),
        (INVOICE, SELF_BILLED, (25, 31), [30]),
        (INVOICE, SELF_BILLED, (1, 10), []),
        (INVOICE, SELF_BILLED, (1, 9), [30]),
        (INVOICE, INVOICE, (10, 24), [30]),
        (SELF_BILLED, SELF_BILLED, (10, 24), [30]),
        (SELF_BILLED, INVOICE, (10, 24), [30]),
    ],
)
def test_an_invoice_and_a_credit_note_are_paid_separately_until_one_is_overdue(
    debt, credit, credit_days, cents
):
    issued, due = map(december, credit_days)
    positions = [
        position("a", 50, document=replace(debt, issued=december(10), due=december(24))),
        position("x", -30, document=replace(credit, issued=issued, due=due)),
    ]
    assert [transfer.cents for transfer in set_off(positions)] == cents
