"""A member's credits settle its oldest debts, within one account and to the cent."""

from datetime import date

import pytest

from gridpact.community.banking.set_offs import Position, SetOff, Terms, choose_set_offs


def december(day):
    return date(2026, 12, day)


def position(reference, cents, day=1, parties=("m1", ""), terms=None):
    terms = terms or Terms("invoice", december(10), december(24))
    return Position(reference, cents, parties, terms, december(day))


def choose(positions, stored=()):
    return list(choose_set_offs(positions, stored))


def test_the_oldest_credit_pays_the_oldest_debt_from_the_day_when_both_exist():
    amounts = [("a", 100, 1), ("x", -30, 2), ("paid", 0, 3), ("y", -100, 4), ("b", 50, 5)]
    assert choose([position(*amount) for amount in [*amounts, ("c", 10, 6)]]) == [
        SetOff("a", "x", 30, december(2)),
        SetOff("a", "y", 70, december(4)),
        SetOff("b", "y", 30, december(5)),
    ]


@pytest.mark.parametrize(("debt_cents", "credit_cents"), [(1, -5), (5, -1)])
def test_a_single_cent_is_set_off(debt_cents, credit_cents):
    positions = [position("a", debt_cents), position("x", credit_cents)]
    assert choose(positions) == [SetOff("a", "x", 1, december(1))]


@pytest.mark.parametrize("parties", [("m2", ""), ("m1", "m4")])
def test_a_credit_pays_no_debt_of_another_member_or_to_another_seller(parties):
    positions = [position("other", 50, parties=parties), position("own", 20), position("x", -50)]
    assert choose(positions) == [SetOff("own", "x", 20, december(1))]


def test_a_stored_set_off_stays_although_another_debt_is_older():
    positions = [position("a", 50), position("b", 50), position("x", -30)]
    assert choose(positions, [SetOff("b", "x", 30, december(1))]) == []


@pytest.mark.parametrize(
    ("debt_cents", "credit_cents", "changes"),
    [
        (10, -30, [("b", "x", -20), ("a", "x", 20)]),
        (50, -5, [("b", "x", -25)]),
        (50, 5, [("b", "x", -30)]),
    ],
)
def test_a_set_off_shrinks_with_either_amount(debt_cents, credit_cents, changes):
    positions = [position("a", 50), position("b", debt_cents), position("x", credit_cents)]
    stored = [SetOff("b", "x", 30, december(1))]
    assert [change[:3] for change in choose(positions, stored)] == changes


@pytest.mark.parametrize(
    ("debt", "credit", "credit_days", "cents"),
    [
        ("invoice", "self_billed", (24, 31), []),
        ("invoice", "self_billed", (25, 31), [30]),
        ("invoice", "self_billed", (1, 10), []),
        ("invoice", "self_billed", (1, 9), [30]),
        ("invoice", "invoice", (10, 24), [30]),
        ("self_billed", "self_billed", (10, 24), [30]),
        ("self_billed", "invoice", (10, 24), [30]),
    ],
)
def test_an_invoice_and_a_credit_note_are_paid_separately_until_one_is_overdue(
    debt, credit, credit_days, cents
):
    positions = [
        position("a", 50, terms=Terms(debt, december(10), december(24))),
        position("x", -30, terms=Terms(credit, *map(december, credit_days))),
    ]
    assert [change.cents for change in choose(positions)] == cents
