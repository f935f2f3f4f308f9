"""Amounts of a document add up, whatever their signs."""

from datetime import date

from hypothesis import given
from hypothesis import strategies as st

from gridpact.community.invoicing import Document, Line, Party, Vat, round_to_cents

CENT = 10_000_000
STANDARD, REDUCED = Vat("S", 200), Vat("S", 100)


def line(net_cents: int, vat: Vat) -> Line:
    return Line(what="Strom", quantity_milli=1000, price_micro=1, net_cents=net_cents, vat=vat)


def document(*lines: Line, cancels: str = "") -> Document:
    day = date(2026, 11, 30)
    return Document(
        number="1",
        kind="invoice",
        cancels=cancels,
        issued=day,
        due=day,
        first_day=day,
        last_day=day,
        seller=Party(id="0", name="Community"),
        buyer=Party(id="1", name="Member"),
        lines=lines,
        reference="1",
    )


@given(st.lists(st.integers(-(10**15), 10**15)))
def test_rounded_lines_add_up_to_the_rounded_sum(amounts: list[int]) -> None:
    cents = round_to_cents(amounts)
    assert abs(2 * (sum(cents) * CENT - sum(amounts))) <= CENT
    assert all(
        abs(cent * CENT - amount) < CENT for cent, amount in zip(cents, amounts, strict=True)
    )


def test_vat_is_rounded_once_for_each_rate() -> None:
    bill = document(line(13, STANDARD), line(12, STANDARD), line(5, REDUCED))
    assert [(t.net_cents, t.vat_cents) for t in bill.vat_totals] == [(25, 5), (5, 1)]
    assert (bill.net_cents, bill.total_cents, bill.owed_cents) == (30, 36, 36)


def test_seller_owes_what_a_cancellation_takes_back() -> None:
    assert document(line(10, STANDARD), cancels="7").owed_cents == -12
