"""Each row of the bank counts once, for the documents that it names, and nothing is guessed."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import date, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.unit.community.banking.books import COMMUNITY, IBANS, document, mandate, member

from gridpact.community.banking import (
    BankRow,
    Batch,
    BatchItem,
    Payment,
    match,
    open_items,
    sepa_files,
)
from gridpact.community.banking.matching import Matches
from gridpact.community.invoicing import Document
from gridpact.core.errors import InputError

Matcher = Callable[[Sequence[BankRow], Sequence[Document], Sequence[Payment]], Matches]

DAY = date(2026, 6, 20)
ONE = document("R-2026-0001", member(1), 4210)
TWO = document("R-2026-0002", member(2), 1999)
NEXT = document("R-2026-0012", member(2), 1999, due=date(2026, 7, 15))
CREDIT = document("GR-2026-0001", member(3), 2500, kind="self_billed")
ALL = [ONE, TWO, NEXT, CREDIT]


def row(cents: int, text: str, **given: object) -> BankRow:
    return replace(BankRow(DAY, cents, text), **given)


@pytest.mark.parametrize(
    ("cents", "text", "parts"),
    [
        (4210, "Rechnung R-2026-0001", [("R-2026-0001", 4210)]),
        (4210, "RECHNUNG r2026 0001 DANKE", [("R-2026-0001", 4210)]),
        (4210, "SVWZ+R-2026-00 01 ABWA+", [("R-2026-0001", 4210)]),  # a line of the bank ended
        (1000, "R-2026-0001 Rate", [("R-2026-0001", 1000)]),
        (5000, "R-2026-0001", [("R-2026-0001", 5000)]),
        (4210, IBANS[0], [("R-2026-0001", 4210)]),
        (1999, IBANS[1], [("R-2026-0002", 1999)]),  # the one that is due first
        (3998, IBANS[1], [("R-2026-0002", 1999), ("R-2026-0012", 1999)]),
        (6209, "R-2026-0001, R-2026-0002", [("R-2026-0001", 4210), ("R-2026-0002", 1999)]),
        (5000, "R-2026-0001, R-2026-0002", []),  # a person decides what is left open
        (1710, "R-2026-0001 - GR-2026-0001", [("GR-2026-0001", -2500), ("R-2026-0001", 4210)]),
        (-2500, "Gutschrift GR-2026-0001", [("GR-2026-0001", -2500)]),
        (4210, "Jörg Groß", []),
        (4211, IBANS[0], []),
        (4210, "R-2026-00011", []),
        (4210, "XR-2026-0001", []),
        (-4210, "R-2026-0001", []),  # nothing was paid that could come back
        (2500, "GR-2026-0001", []),  # may be the payout itself, without its minus sign
    ],
)
def test_a_row_pays_what_it_names(cents: int, text: str, parts: list[tuple[str, int]]) -> None:
    found = match([row(cents, text)], ALL)
    assert sorted(part for payment in found.payments for part in payment.parts) == parts
    assert len(found.payments) + len(found.unmatched) == 1


def test_unmatched_rows_come_with_the_nearest_items() -> None:
    (left,) = match([row(4000, "Ueberweisung Jörg Groß Strom Mai")], ALL).unmatched
    assert [item.reference for item in left.candidates] == ["R-2026-0001"]
    (left,) = match([row(2000, IBANS[1])], ALL).unmatched
    assert [item.reference for item in left.candidates] == ["R-2026-0002", "R-2026-0012"]
    (left,) = match([row(-750, "Kontoführung")], ALL).unmatched
    assert not left.candidates


def test_the_same_file_twice_changes_nothing() -> None:
    rows = [row(4210, "R-2026-0001"), row(1000, "R-2026-0002"), row(1000, "R-2026-0002")]
    first = match(rows, ALL)
    assert len(first.payments) == 3  # two equal rows of one file are two payments
    again = match(rows, ALL, first.payments)
    assert (again.payments, again.unmatched, again.known) == ((), (), 3)
    more = match([*rows, row(5, "R-2026-0002")], ALL, first.payments)
    assert [payment.row.cents for payment in more.payments] == [5]


def test_files_that_are_read_together_may_overlap() -> None:
    june = [row(1000, "R-2026-0002", place="a.csv:2"), row(7, "Danke", place="a.csv:3")]
    july = [replace(one, place=f"b.csv:{line}") for line, one in enumerate(june, 2)]
    found = match([*june, *july], ALL)
    assert (len(found.payments), len(found.unmatched), found.known) == (1, 1, 2)


def test_the_same_row_in_another_download_is_known() -> None:
    booked = match([row(4210, f"Jörg Groß | {IBANS[0]} | R-2026-0001")], ALL).payments
    elsewhere = row(4210, "SEPA-Gutschrift R-2026-0001 Joerg Gross", bank_id="B7")
    assert match([elsewhere], ALL, booked).known == 1
    assert match([elsewhere, elsewhere], ALL, booked).known == 1
    with_id = [replace(payment, row=replace(payment.row, bank_id="B6")) for payment in booked]
    assert match([elsewhere], ALL, with_id).known == 0
    assert match([replace(elsewhere, cents=4211)], ALL, booked).known == 0


def test_what_people_matched_or_set_aside_stays_so() -> None:
    by_hand = Payment(row(4210, "Danke!"), (("R-2026-0001", 4210),))
    fee = Payment(row(-750, "Kontoführung"))
    found = match([by_hand.row, fee.row], ALL, [by_hand, fee])
    assert found.known == 2
    assert open_items(ALL, [by_hand, fee])["R-2026-0001"].open_cents == 0


def test_a_collection_is_booked_as_one_row_and_may_come_back_with_a_fee() -> None:
    invoices = [
        document("R-2026-0001", member(1), 4210, mandate=mandate(1)),
        document("R-2026-0002", member(2), 1999, mandate=mandate(2)),
    ]
    created = datetime(2026, 6, 3, 9)  # noqa: DTZ001 - banks want local time without a zone
    (batch,) = sepa_files(COMMUNITY, invoices, [], [], created).batches
    booked = row(6209, "Sammellastschrift", day=batch.day)
    back = row(-4510, "Rücklastschrift R-2026-0001", day=batch.day, reason="AM04")
    found = match([back, booked], invoices, [], [batch])
    assert [payment.parts for payment in found.payments] == [
        (("R-2026-0001", 4210), ("R-2026-0002", 1999)),
        (("R-2026-0001", -4210),),
    ]
    items = open_items(invoices, found.payments)
    assert [item.open_cents for item in items.values()] == [4210, 0]
    for wrong in (replace(booked, cents=6208), replace(booked, day=date(2026, 7, 20))):
        assert not match([wrong], invoices, [], [batch]).payments
    assert not match([booked], invoices, found.payments[:1], [batch]).payments
    besides = match([row(1999, "R-2026-0002", day=batch.day), booked], invoices, [], [batch])
    assert open_items(invoices, besides.payments)["R-2026-0002"].open_cents == -1999


def test_who_pays_from_a_shared_account_is_not_guessed() -> None:
    both = [ONE, document("R-2026-0003", member(2, iban=IBANS[0]), 4210)]
    assert not match([row(4210, IBANS[0])], both).payments
    assert match([row(4210, f"{IBANS[0]} R-2026-0003")], both).payments


def test_numbers_that_look_alike_are_not_looked_for() -> None:
    both = [document("2026-1-12", member(1), 100), document("2026-11-2", member(2), 100)]
    assert not match([row(100, "2026-1-12")], both).payments


def test_a_batch_is_known_by_its_id() -> None:
    batch = Batch("C20260615-0a1b", DAY, (BatchItem("R-2026-0001", 4210, "M-1"),))
    assert match([row(4210, "PMTINF C202606150a1b")], ALL, [], [batch]).payments


def test_a_cancellation_settles_what_it_takes_back() -> None:
    cancelled = replace(ONE, number="R-2026-0013", cancels=ONE.number, reference="R-2026-0013")
    (item,) = open_items([ONE, cancelled]).values()
    assert (item.open_cents, item.documents) == (0, ("R-2026-0001", "R-2026-0013"))
    paid = match([row(4210, "R-2026-0001")], [ONE, cancelled]).payments
    assert open_items([ONE, cancelled], paid)["R-2026-0001"].open_cents == -4210


def test_a_reference_has_one_member() -> None:
    with pytest.raises(InputError, match="reference 'R-2026-0001' is already used by member m1"):
        open_items([ONE, replace(TWO, reference=ONE.reference)])


def check_overlapping_files(matcher: Matcher, rows: list[BankRow], cut: int) -> None:
    """Every row is booked once or listed, and no more is booked than the bank moved."""
    first = matcher(rows[:cut], ALL, ())
    second = matcher(rows, ALL, first.payments)
    booked = [*first.payments, *second.payments]
    assert len(booked) + len(second.unmatched) == len(rows)
    assert len({payment.row.bank_id for payment in booked}) == len(booked)
    for payment in booked:
        assert abs(sum(cents for _, cents in payment.parts)) <= abs(payment.row.cents)
    assert not matcher(rows, ALL, booked).payments


@given(
    st.lists(
        st.tuples(
            st.integers(-5000, 5000).filter(bool),
            st.sampled_from([*(document.number for document in ALL), *IBANS, "Danke"]),
        ),
        max_size=12,
    ),
    st.integers(0, 12),
)
def test_files_that_overlap_book_what_one_file_books(
    drawn: list[tuple[int, str]], cut: int
) -> None:
    rows = [row(cents, text, bank_id=str(i)) for i, (cents, text) in enumerate(drawn)]
    check_overlapping_files(match, rows, cut)


def test_that_check_finds_a_matcher_that_forgets() -> None:
    rows = [row(4210, "R-2026-0001", bank_id="1")]
    check_overlapping_files(match, rows, 1)
    with pytest.raises(AssertionError):
        check_overlapping_files(lambda rows, documents, _: match(rows, documents), rows, 1)
