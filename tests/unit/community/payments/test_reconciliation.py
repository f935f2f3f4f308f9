"""Reading bank rows into the books, matching them, and undoing an import."""

from dataclasses import asdict, replace
from datetime import date

import pytest
from tests.support.sepa_office import ADA_IBAN, BEN_IBAN, NEW_IBAN, edit_members

from gridpact.community.banking import BankRow, Batch, BatchItem, Payment
from gridpact.community.database.bank import CASH, State, import_payments
from gridpact.community.database.connection import write_database
from gridpact.community.invoicing.references import make_reference
from gridpact.community.office import KEY
from gridpact.community.payments.balances import entries_of
from gridpact.community.payments.imports import undo_import
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.write_offs import write_off
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock

ADA_JUNE, SUN_JUNE, BEN_JUNE, ADA_JULY, SUN_JULY, BEN_JULY = (
    make_reference(f"2026-000{serial}") for serial in range(1, 7)
)
JUNE_DEBITS = Batch(
    "DD-june", date(2026, 7, 17), (BatchItem(ADA_JUNE, 96, "M-1"), BatchItem(BEN_JUNE, 96, "M-3"))
)


def row(cents, text="", day=17, **fields):
    return BankRow(date(2026, 7, day), cents, text, **fields)


def add(books, state, bank_row, reference=None, similar_id=None):
    parts = ((reference, bank_row.cents),) if reference else ()
    return books.add(state, Payment(bank_row, parts), similar_id)


def key_of(office):
    return unlock(office.folder / KEY)


def store_payments(office, *parts):
    """Book pairs of a reference and cents."""
    books = Reconciliation(office)
    for reference, cents in parts:
        add(books, State.BOOKED, row(cents, reference), reference)
    books.commit(key_of(office))


def list_bookings(books):
    return [(entry.state, dict(entry.payment.parts)) for entry in books.entries.values()]


def reject(function, *arguments, **options):
    """Return the location and the message's parameters of the one problem that a call raises."""
    with pytest.raises(InputError) as error:
        function(*arguments, **options)
    (problem,) = error.value.problems
    return problem.where, problem.message_source.parameters


@pytest.fixture
def books(shared_july):
    return Reconciliation(shared_july)


def test_an_invoice_is_found_by_its_number_or_its_reference_as_printed(books):
    for name in ("2026-0001", "RF3120260001", "rf31 2026 0001"):
        assert books.find_reference(name) == ADA_JUNE
    assert reject(books.find_reference, "2026-0007") == ("2026-0007", {})


def test_an_entry_is_found_by_its_id_in_any_spelling(books):
    entry = add(books, State.UNMATCHED, row(5))
    assert [books.find_entry(label) for label in ("E1", "e1", "1")] == [entry] * 3
    for label in ("E2", "E", "EE1", "E-1", "E" + "1" * 5000):
        assert books.find_entry(label) is None


def test_a_second_format_adds_missing_details_and_replaces_none(books):
    first = row(-396, ADA_JUNE, place="a.csv:2")
    details = {"bank_id": "T1", "reason": "AM04", "iban": ADA_IBAN, "batch_id": "B1"}
    second = row(-396, f"Retour {ADA_JUNE}", place="b.xml:9", charge_cents=-300, **details)
    third = replace(second, reason="MS03", batch_id="B2", charge_cents=-100)
    assert [books.read([bank_row]) for bank_row in (first, second, first, third)] == [[1]] * 4
    assert asdict(books.entries[1].row) == asdict(replace(first, charge_cents=-300, **details))


def test_a_second_format_does_not_change_the_charge_of_a_booked_entry(books):
    add(books, State.BOOKED, row(90, ADA_JUNE), ADA_JUNE)
    assert books.read([row(90, ADA_JUNE, bank_id="T1", charge_cents=-6)]) == [1]
    entry = books.entries[1]
    assert (entry.row.bank_id, entry.row.charge_cents) == ("T1", 0)
    assert list_bookings(books) == [(State.BOOKED, {ADA_JUNE: 90})]


def test_details_that_a_second_format_adds_are_stored(july):
    for bank_row in (row(50, ADA_JUNE), row(50, ADA_JUNE, iban=ADA_IBAN)):
        books = Reconciliation(july)
        books.read([bank_row])
        books.commit(key_of(july))
    assert [entry.row.iban for entry in entries_of(july).values()] == [ADA_IBAN]


def test_a_bank_row_is_no_duplicate_of_a_cash_payment(books):
    add(books, State.BOOKED, row(40, ADA_JUNE, place=CASH), ADA_JUNE)
    assert books.read([row(40, ADA_JUNE)]) == [2]
    assert books.entries[2].state is State.UNMATCHED


@pytest.mark.parametrize(
    ("link", "state", "total", "part"),
    [
        ("T1", State.UNMATCHED, (State.DUPLICATE, 3), (State.UNMATCHED, None)),
        ("", State.UNMATCHED, (State.POSSIBLE_DUPLICATE, 3), (State.UNMATCHED, None)),
        ("T1", State.IGNORED, (State.IGNORED, None), (State.POSSIBLE_DUPLICATE, 1)),
        ("", State.IGNORED, (State.IGNORED, None), (State.POSSIBLE_DUPLICATE, 1)),
    ],
)
def test_parts_take_the_place_of_their_total_unless_that_is_decided(
    books, link, state, total, part
):
    rows = [
        row(146, "Sammler", bank_id="T1"),
        row(96, ADA_JUNE, batch_id=link),
        row(50, BEN_JUNE, batch_id=link),
    ]
    add(books, state, rows[0])
    assert books.read(rows[1:]) == [2, 3]
    entries = books.entries.values()
    assert [(entry.state, entry.similar_id) for entry in entries] == [total, part, part]
    assert [entry.payment for entry in entries] == [Payment(bank_row) for bank_row in rows]


def test_a_total_adds_no_entry_after_its_parts(books):
    books.read([row(96, ADA_JUNE, batch_id="T1"), row(50, BEN_JUNE, batch_id="T1")])
    assert books.read([row(146, "Sammler", bank_id="T1"), row(7, "Zinsen")]) == [None, 3]


def test_a_similar_row_does_not_displace_an_unmatched_entry(books):
    assert books.read([row(96, "Strom")]) + books.read([row(96, "Gutschrift")]) == [1, 2]
    entries = [(entry.state, entry.similar_id) for entry in books.entries.values()]
    assert entries == [(State.UNMATCHED, None), (State.POSSIBLE_DUPLICATE, 1)]


def test_matching_books_a_payment_before_its_return_and_skips_what_a_person_undid(books):
    add(books, State.UNDONE, row(96, BEN_JUNE, 1))
    books.read(
        [
            row(-96, ADA_JUNE, 20, reason="AM04"),
            row(96, ADA_JUNE),
            row(-250, "Entgelt", charge_cents=-250),
            row(50, BEN_JULY),
            row(-96, BEN_JULY, reason="AM04"),
        ]
    )
    books.match(books.entries)
    assert list_bookings(books) == [
        (State.UNDONE, {}),
        (State.BOOKED, {ADA_JUNE: -96}),
        (State.BOOKED, {ADA_JUNE: 96}),
        (State.BOOKED, {}),
        (State.UNMATCHED, {}),
        (State.UNMATCHED, {}),
    ]


def test_a_member_is_recognised_by_the_present_and_the_invoiced_account(july):
    edit_members(july, (ADA_IBAN, NEW_IBAN))
    books = Reconciliation(july)
    books.match(books.read([row(96, iban=NEW_IBAN), row(96, day=18, iban=ADA_IBAN)]))
    assert list_bookings(books) == [(State.BOOKED, {ADA_JUNE: 96}), (State.BOOKED, {ADA_JULY: 96})]


def test_only_batches_and_returns_are_matched_again_later(july):
    store_payments(july, (ADA_JULY, 40), (BEN_JULY, 30))
    books = Reconciliation(july, [JUNE_DEBITS])
    add(books, State.BOOKED, row(1, day=1), SUN_JUNE)
    waiting = {
        row(192, JUNE_DEBITS.id): {ADA_JUNE: 96, BEN_JUNE: 96},
        row(-96, BEN_JUNE, 20): {BEN_JUNE: -96},
        row(-1, SUN_JUNE, 20): {SUN_JUNE: -1},
        row(-40, ADA_JULY, 20, reason="AM04"): {ADA_JULY: -40},
        row(-30, BEN_JULY, 20): {},  # Nothing new is known about this invoice.
        row(-160, SUN_JULY): {},
        row(1, BEN_JUNE, iban=BEN_IBAN): {},
    }
    for bank_row in waiting:
        add(books, State.UNMATCHED, bank_row)
    books.match_waiting()
    assert [parts for _, parts in list_bookings(books)[3:]] == list(waiting.values())


def test_not_one_cent_of_a_returned_payment_can_be_undone(july):
    store_payments(july, (ADA_JUNE, 95), (ADA_JUNE, 1), (ADA_JUNE, -96), (ADA_JUNE, 5))
    books = Reconciliation(july)
    books.change(4, State.UNDONE)
    books.commit(key_of(july))
    books = Reconciliation(july)
    books.change(2, State.UNDONE)
    assert reject(books.commit, key_of(july)) == (ADA_JUNE, {})
    assert entries_of(july) == books.stored


def test_an_excessive_return_of_an_early_version_blocks_no_other_booking(july):
    with write_database(july.folder) as db:
        import_payments(db, [Payment(row(-300), ((ADA_JUNE, -300),))])
    store_payments(july, (BEN_JUNE, 96))
    store_payments(july, (ADA_JUNE, 96))
    assert len(entries_of(july)) == 3


def test_undoing_an_import_reopens_only_the_entries_that_depend_on_it(july):
    books = Reconciliation(july)
    cases = [
        (State.BOOKED, ADA_JUNE, None, State.UNMATCHED),  # matched by the import
        (State.IGNORED, None, None, State.IGNORED),  # matched by it, but decided otherwise since
        (State.BOOKED, BEN_JUNE, 7, State.BOOKED),
        (State.DUPLICATE, None, 3, State.DUPLICATE),
        (State.DUPLICATE, None, 7, State.UNMATCHED),
        (State.POSSIBLE_DUPLICATE, None, 8, State.UNMATCHED),
        (State.BOOKED, ADA_JULY, None, State.VOID),
        (State.UNMATCHED, None, None, State.VOID),
        (State.WRITE_OFF, BEN_JULY, None, State.WRITE_OFF),
    ]
    for state, reference, similar_id, _ in cases[:-1]:
        add(books, state, row(10), reference, similar_id)
    books.commit(key := key_of(july))
    (entry,) = write_off(july, [BEN_JULY], key, row(10).day)
    books.entries[entry.id] = entry
    assert reject(undo_import, july, range(1, 8), (), key) == ("", {})
    assert entries_of(july) == books.entries
    assert [undo_import(july, range(7, 9), [1, 2], key) for _ in range(2)] == [2, 0]
    assert [entry.state for entry in entries_of(july).values()] == [case[-1] for case in cases]


@pytest.mark.parametrize(
    ("files", "entry_count", "doubtful"),
    [
        (["a p", "p z"], 4, ["p"]),
        (["p a", "p"], 3, ["p"]),
        (["a p", "p z", "p z", "a p", "a p p z"], 4, ["p"]),
        (["p b z", "y a p"], 6, ["p"]),
        (["y a p", "y a p b z", "y a p", "z"], 5, []),
        (["y a p z", "y a", "a p z"], 4, []),
        (["a", "p", "p", "a"], 2, []),
    ],
)
@pytest.mark.parametrize("name", ["download.csv", "{}.csv"])
def test_an_equal_row_in_a_part_of_a_day_waits_for_a_decision(
    july, name, files, entry_count, doubtful
):
    days = {"y": 16, "z": 18}
    for number, file in enumerate(files):
        books = Reconciliation(july)
        books.read(
            [
                row(ord(text), text, days.get(text, 17), place=f"{name.format(number)}:{line}")
                for line, text in enumerate(file.split(), 2)
            ]
        )
        books.commit(key_of(july))
    entries = entries_of(july).values()
    assert len(entries) == entry_count
    assert [item.row.text for item in entries if item.state is State.POSSIBLE_DUPLICATE] == doubtful


def test_a_bank_id_identifies_a_row_in_a_part_of_a_day(books):
    payment = row(5, "p", bank_id="7", place="a.csv:3")
    _, known = books.read([row(4, "a", place="a.csv:2"), payment])
    assert books.read([replace(payment, place="b.csv:2")]) == [known]
