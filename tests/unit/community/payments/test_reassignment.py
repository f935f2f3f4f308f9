"""A person's decisions book the entry that was meant, or ask which one that is."""

import pytest
from tests.support.sepa_office import ADA_IBAN
from tests.unit.community.payments.test_reconciliation import (
    ADA_JULY,
    ADA_JUNE,
    BEN_JULY,
    BEN_JUNE,
    JUNE_DEBITS,
    SUN_JUNE,
    add,
    key_of,
    list_bookings,
    reject,
    row,
)

from gridpact.community.banking import Batch, BatchItem
from gridpact.community.database.bank import CASH, State
from gridpact.community.payments.reassignment import (
    assign,
    assign_references,
    ignore,
    mark_duplicate,
    select,
)
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.core.text.translation import Money
from gridpact.core.units import NANO_PER_CENT

ONE_DEBIT = Batch("DD-july", JUNE_DEBITS.day, (BatchItem(BEN_JULY, 96, "M-3"),))


def euros(cents):
    return Money(cents * NANO_PER_CENT, "EUR")


@pytest.fixture
def books(shared_july):
    return Reconciliation(shared_july, [JUNE_DEBITS, ONE_DEBIT])


def read(books, *rows):
    """Add unmatched entries from pairs of cents and a text, at the lines a:1, a:2 and so on."""
    for line, (cents, text) in enumerate(rows, 1):
        add(books, State.UNMATCHED, row(cents, text, place=f"a:{line}"))


def choose(books, *names, may_move=True):
    return assign_references(books, names, list(books.entries), may_move=may_move)


def test_a_line_stands_for_its_pending_entries_or_else_for_all(books):
    for state in (State.IGNORED, State.UNMATCHED, State.UNDONE, State.DUPLICATE, State.WRITE_OFF):
        add(books, state, row(5))
    places = {"a:1": [1, 2, None, 2, 3], "a:2": [1, 4], "a:3": [None]}
    assert [select(books, places, name) for name in ("a:1", "a:2", "E4")] == [[2, 3], [1, 4], [4]]
    for name in ("a:3", "a:4", "E5", "E6"):
        assert reject(select, books, places, name) == (name, {})


@pytest.mark.parametrize(
    ("cents", "targets", "parts", "batch"),
    [
        (50, ["2026-0001", ADA_JUNE], {ADA_JUNE: 50}, ""),
        (192, [ADA_JULY, BEN_JULY], {ADA_JULY: 96, BEN_JULY: 96}, ""),
        (100, [ADA_JULY, ADA_JUNE], {ADA_JUNE: 96, ADA_JULY: 4}, ""),
        (192, [JUNE_DEBITS.id], {ADA_JUNE: 96, BEN_JUNE: 96}, JUNE_DEBITS.id),
    ],
)
def test_an_assignment_divides_the_entry_and_can_be_repeated(books, cents, targets, parts, batch):
    read(books, (cents, ""), (7, ""))
    assign(books, "a:1", [1], targets)
    assign(books, "a:1", [2, 1], targets)
    assert list_bookings(books) == [(State.BOOKED, parts), (State.UNMATCHED, {})]
    assert books.entries[1].payment.batch == batch


def test_an_entry_that_is_assigned_again_no_longer_counts_as_paid(books):
    add(books, State.BOOKED, row(192), ADA_JUNE)
    assign(books, "E1", [1], [ADA_JUNE, ADA_JULY])
    assert list_bookings(books) == [(State.BOOKED, {ADA_JUNE: 96, ADA_JULY: 96})]


def test_a_line_with_two_entries_is_not_assigned(books):
    read(books, (96, ""), (96, ""))
    assert reject(assign, books, "a:1", [1, 2], [ADA_JUNE]) == ("a:1", {})


@pytest.mark.parametrize(
    ("targets", "open_cents"), [([ADA_JUNE, BEN_JULY], 192), ([JUNE_DEBITS.id, SUN_JUNE], -160)]
)
def test_amounts_that_do_not_add_up_are_both_named(books, targets, open_cents):
    add(books, State.UNMATCHED, row(181, charge_cents=-10))
    assert reject(assign, books, "E1", [1], targets) == (
        "E1",
        {"references": ", ".join(targets), "open": euros(open_cents), "amount": euros(191)},
    )


def test_a_return_without_a_payment_names_its_invoice(books):
    read(books, (-96, ""))
    where, parameters = reject(assign, books, "E1", [1], ["2026-0001"])
    assert (where, parameters["reference"]) == ("E1", ADA_JUNE)


@pytest.mark.parametrize(
    ("decide", "state"), [(ignore, State.IGNORED), (mark_duplicate, State.DUPLICATE)]
)
def test_any_booking_but_a_batch_of_several_payments_can_be_decided_again(books, decide, state):
    read(books, (192, ""), (96, ""), (50, ""))
    for entry_id, target in enumerate([JUNE_DEBITS.id, ONE_DEBIT.id, ADA_JULY], 1):
        assign(books, "", [entry_id], [target])
    assert reject(decide, books, 1) == ("E1", {})
    decide(books, 2)
    decide(books, 3)
    assert list_bookings(books)[1:] == [(state, {})] * 2
    assert books.matcher.items[BEN_JULY].open_cents == 96


def test_an_entry_that_pays_two_invoices_can_be_moved(books):
    read(books, (100, ""))
    assign(books, "", [1], [ADA_JUNE, ADA_JULY])
    assign(books, "", [1], [BEN_JUNE])
    assert list_bookings(books) == [(State.BOOKED, {BEN_JUNE: 100})]


@pytest.mark.parametrize(
    ("rows", "names", "parts"),
    [
        # the one entry with the total of all invoices
        ([(192, ""), (50, ADA_JULY)], [ADA_JULY, BEN_JULY], [{ADA_JULY: 96, BEN_JULY: 96}, {}]),
        # Two entries have that total, so their texts decide.
        (
            [(192, ADA_JULY), (192, BEN_JULY)],
            [ADA_JULY, BEN_JULY],
            [{ADA_JULY: 192}, {BEN_JULY: 192}],
        ),
        # instalments up to the open amount
        ([(90, ADA_JUNE), (6, ADA_JUNE)], ["2026-0001"], [{ADA_JUNE: 90}, {ADA_JUNE: 6}]),
        ([(-100, SUN_JUNE), (-60, SUN_JUNE)], [SUN_JUNE], [{SUN_JUNE: -100}, {SUN_JUNE: -60}]),
        # a payment and its return
        ([(-40, ADA_JULY), (40, ADA_JULY)], [ADA_JULY], [{ADA_JULY: -40}, {ADA_JULY: 40}]),
        # The better suggestion wins.
        (
            [(50, f"Ada Moser {ADA_JULY}"), (40, ADA_JUNE)],
            [ADA_JUNE, ADA_JULY],
            [{ADA_JULY: 50}, {ADA_JUNE: 40}],
        ),
        # the only entry in the invoice's direction
        ([(-5, ""), (50, "")], [ADA_JUNE, "2026-0001"], [{}, {ADA_JUNE: 50}]),
        ([(-5, ""), (50, "")], [SUN_JUNE], [{SUN_JUNE: -5}, {}]),
    ],
)
def test_named_invoices_are_booked_on_the_entries_that_fit(books, rows, names, parts):
    read(books, *rows)
    assert choose(books, *names) == []
    assert [booked for _, booked in list_bookings(books)] == parts


@pytest.mark.parametrize(
    ("rows", "names", "may_move", "line"),
    [
        ([(6, ADA_JUNE), (91, ADA_JUNE)], [ADA_JUNE], True, "a:2"),  # more than is open
        ([(50, "Ada Moser")], [ADA_JUNE, ADA_JULY], True, "a:1"),  # two equal suggestions
        ([(10, ""), (90, ""), (200, "")], [ADA_JUNE], True, "a:2"),
        ([(10, ""), (90, "")], [ADA_JUNE], True, "a:2"),
        ([(50, "")], [ADA_JUNE], False, "a:1"),
    ],
)
def test_a_doubtful_choice_proposes_the_nearest_amount(books, rows, names, may_move, line):
    read(books, *rows)
    question = reject(choose, books, *names, may_move=may_move)
    assert question == (ADA_JUNE, {"entry": line, "reference": ADA_JUNE})
    assert list_bookings(books) == [(State.UNMATCHED, {})] * len(rows)


def test_a_possible_duplicate_is_booked_only_by_its_id(july):
    books = Reconciliation(july)
    add(books, State.POSSIBLE_DUPLICATE, row(96, ADA_JUNE, iban=ADA_IBAN, place="a:1"))
    books.commit(key_of(july))
    question = reject(choose, Reconciliation(july), ADA_JUNE)
    assert question == (ADA_JUNE, {"entry": "E1", "reference": ADA_JUNE})


def test_a_booked_entry_is_moved_only_on_request_and_never_a_batch_or_cash(books):
    read(books, (192, ""))
    assign(books, "", [1], [JUNE_DEBITS.id])
    add(books, State.BOOKED, row(5, place=CASH), BEN_JULY)
    assert reject(choose, books, ADA_JULY) == (ADA_JULY, {})
    add(books, State.BOOKED, row(1), BEN_JULY)
    assert reject(choose, books, ADA_JULY, may_move=False) == (ADA_JULY, {})
    assert choose(books, ADA_JUNE, ADA_JULY, BEN_JUNE) == [ADA_JUNE, BEN_JUNE]
    assert list_bookings(books)[1:] == [
        (State.BOOKED, {BEN_JULY: 5}),
        (State.BOOKED, {ADA_JULY: 1}),
    ]


def test_an_entry_is_chosen_only_while_a_cent_is_open(books):
    read(books, (1, ""))
    add(books, State.BOOKED, row(96), ADA_JUNE)
    add(books, State.BOOKED, row(95), BEN_JUNE)
    assert reject(assign_references, books, [ADA_JUNE], [1], may_move=True) == (ADA_JUNE, {})
    assert assign_references(books, [BEN_JUNE], [1], may_move=True) == []
    assert books.entries[1].payment.parts == ((BEN_JUNE, 1),)
