"""Amounts of a document add up, whatever their signs."""

from dataclasses import replace
from datetime import date

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gridpact.community.invoicing import Document, Line, Party, Vat, round_to_cents
from gridpact.community.invoicing.types import Adjustment, CarriedAmount, SetOff
from gridpact.community.invoicing.write_offs import split_write_offs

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


@pytest.mark.parametrize(
    ("amounts", "cents"),
    [
        ([CENT // 2 - 1], [0]),
        ([CENT // 2], [1]),
        ([-CENT // 2], [0]),
        ([CENT + 3_000_000, 4_000_000, 4_000_000], [1, 1, 0]),
    ],
)
def test_half_a_cent_rounds_up_and_goes_to_the_largest_remainder(amounts, cents) -> None:
    assert round_to_cents(amounts) == cents


@pytest.mark.parametrize(("net", "vat"), [(499, 0), (500, 1), (-500, 0), (-501, -1)])
def test_half_a_cent_of_vat_rounds_up(net, vat) -> None:
    assert document(line(net, Vat("S", 1))).total_cents == net + vat


@pytest.mark.parametrize(
    ("changes", "row_type", "flags", "energy_wh"),
    [
        ({}, "energy", "energy on_ledger supply", 1000),
        ({"item": "energy", "unit": "piece"}, "energy", "energy on_ledger supply", 0),
        ({"item": "certificates"}, "certificates", "on_ledger supply", 0),
        ({"item": "grid-energy"}, "grid-energy", "on_ledger supply", 0),
        ({"item": "network-fee"}, "network-fee", "on_ledger", 0),
        ({"unit": "month"}, "recurring-fee", "fee", 0),
        ({"one_off_fee": "levy"}, "one-off-fee", "fee", 0),
        (
            {"unit": "month", "adjustment": Adjustment("fee", "supply", "")},
            "recurring-fee",
            "fee",
            0,
        ),
        ({"adjustment": Adjustment("manual", "1", "")}, "manual", "", 0),
        ({"adjustment": Adjustment("vat", "supply", "2026")}, "vat-correction", "supply", 0),
        ({"adjustment": Adjustment("vat", "other", "2026")}, "vat-correction", "", 0),
    ],
)
def test_a_line_is_classified_by_what_it_bills(changes, row_type, flags, energy_wh) -> None:
    row = replace(line(10, STANDARD), **changes)
    names = [
        name for name in ("energy", "fee", "on_ledger", "supply") if getattr(row, f"is_{name}")
    ]
    assert (row.type, names, row.energy_wh) == (row_type, flags.split(), energy_wh)
    assert document(row).energy_cents == (12 if row_type == "energy" else 0)


def test_the_amount_due_is_the_total_less_all_that_is_settled() -> None:
    invoice = replace(document(line(1000, STANDARD)), set_off=SetOff("2", 1), account_cents=20)
    assert replace(invoice, paid_cents=300, sent_cents=4000).due_cents == 1200 - 4321
    note, replacement = replace(invoice, kind="self_billed"), replace(invoice, replaces="0")
    assert [item.netted_cents for item in (invoice, note, replacement)] == [1, -1, 0]


ORGANISER = Party(id="9", name="Organiser")


@pytest.mark.parametrize(
    ("changes", "names"),
    [
        ({}, "Seller Seller Seller Buyer"),
        ({"kind": "self_billed"}, "Buyer Buyer Buyer Seller"),
        ({"organiser": ORGANISER}, "Organiser Seller Seller Buyer"),
        ({"organiser": ORGANISER, "account_holder": "Holder"}, "Organiser Seller Holder Buyer"),
        ({"organiser": ORGANISER, "through_organiser": True}, "Organiser Seller Organiser Buyer"),
    ],
)
def test_the_writer_the_issuer_the_payee_and_the_addressee(changes, names) -> None:
    parties = {"seller": Party(id="0", name="Seller"), "buyer": Party(id="1", name="Buyer")}
    bill = replace(document(), **parties, **changes)
    roles = bill.community, bill.issuer, bill.payee, bill.member
    assert [party.name for party in roles] == names.split()


MIXED = document(line(1000, STANDARD), line(700, Vat("E")), line(1000, REDUCED))
"""Gross amounts of 12, 7 and 11 euros."""


@pytest.mark.parametrize(
    ("bill", "cents", "parts"),
    [
        (MIXED, 1500, [(200, 500, 100), (100, 500, 50)]),
        (MIXED, 3001, [(200, 1000, 200), (100, 1000, 100)]),
        (MIXED, 10, [(200, 3, 1)]),
        (MIXED, 1, []),  # The cent falls on the exempt line.
        (MIXED, -1500, []),
        (replace(MIXED, kind="self_billed"), -1500, [(200, 500, 100), (100, 500, 50)]),
        (replace(MIXED, kind="self_billed"), 1500, []),
        (document(line(0, STANDARD)), 5, []),
        (document(line(1, STANDARD)), 1, []),
        (document(line(100, STANDARD)), 3, [(200, 2, 1)]),
        (document(line(-100, STANDARD)), -3, [(200, -2, -1)]),
        (document(line(-100, STANDARD)), -500, [(200, -100, -20)]),
        (document(line(10**5, STANDARD)), 60_000, [(200, 50_000, 10_000)]),
    ],
)
def test_a_write_off_takes_back_vat_in_proportion_to_the_gross_amounts(bill, cents, parts) -> None:
    totals = [total for _, total in split_write_offs([bill], {bill.reference: cents}, 0)]
    assert [(item.vat.rate_permille, item.net_cents, item.vat_cents) for item in totals] == parts


@pytest.mark.parametrize(("source", "vat_cents"), [("small", 220), ("opening-m1", 200)])
def test_an_amount_that_was_brought_forward_has_the_vat_of_its_source(source, vat_cents) -> None:
    small = replace(document(line(100, STANDARD)), reference="small")
    later = replace(document(line(1000, STANDARD)), brought_forward=(CarriedAmount(source, 120),))
    parts = split_write_offs([small, later], {later.reference: 1320}, 0)
    assert sum(total.vat_cents for _, total in parts) == vat_cents
