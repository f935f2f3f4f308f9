"""Typed entries, their allocations, the states of SEPA orders, and payments on account."""

import shutil
from datetime import date, datetime

import pytest
from tests.properties.account_invariants import AccountChecker
from tests.support.sepa_office import ADA_IBAN, Run, book_entries, close_month
from tests.unit.community.payments.test_accounts import (
    ADA,
    BEN,
    LATE,
    SUN,
    close_june,  # noqa: F401 - a fixture
    folder,  # noqa: F401 - a fixture
    list_documents,
    list_open,
    pay,
    pay_cash,
    write_off,
)

from gridpact import Community
from gridpact.community.actions.payments import bookings
from gridpact.community.actions.payments.bank import WriteOff
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.payments.reminders import Remind
from gridpact.community.banking import BankRow
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.opening_balances import make_account_reference
from gridpact.community.database.year_lock import save_locked_year
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import account_items, dues, unconfirmed_refunds
from gridpact.community.payments.batches import files_for_bank, take_back
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock

NOW = "2026-09-01T09:00"


@pytest.fixture
def june(close_june):  # noqa: F811
    office = close_june()
    checker = AccountChecker(office.folder)
    checker.check()
    yield office
    checker.check()


def select(office, query, *values):
    with read_database(office.folder) as db:
        return [tuple(row) for row in db.execute(query, values)]


def list_entries(office, member):
    query = (
        "SELECT type, cents, open_cents FROM open_entries"
        " JOIN payment_references USING (reference) WHERE member_id = ? ORDER BY id"
    )
    return select(office, query, member)


def list_states(office, member):
    query = "SELECT state, booking_id, return_id FROM order_states WHERE reference = ? ORDER BY id"
    return select(office, query, list_documents(office, member)[0].reference)


def undo(office, label):
    bookings.undo(office, [label], unlock(office.folder / KEY), LATE)


def import_unmatched(office, day, cents):
    path = office.folder.parent / "statement.csv"
    path.write_text(f"Date,Amount,Text\n{day},{cents / 100:+.2f},Advance\n")
    assert bookings.book(office, [path], unlock(office.folder / KEY), LATE).unmatched


def assign(office, label, target):
    return bookings.book(office, [], unlock(office.folder / KEY), LATE, paid={label: target})


def list_planned(office):
    files = files_for_bank(office, datetime.fromisoformat(NOW))
    return {item.reference: item.cents for batch in files.batches for item in batch.items}


def test_each_kind_of_booking_is_an_entry_of_its_type(june):
    (invoice,) = list_documents(june, BEN)
    pay(june, BEN, 50)
    pay_cash(june, invoice.number, 40)
    write_off(june, invoice)
    assert list_entries(june, BEN) == [
        ("document", 96, 0),
        ("payment", -50, 0),
        ("cash", -40, 0),
        ("write_off", -6, 0),
    ]
    assert select(june, "SELECT id FROM bank_entries") == [(1,), (2,)]


def test_undoing_adds_a_reversal_and_reopens_what_the_entry_had_settled(june):
    close_month(june, 7)
    pay(june, BEN, 100)
    assert list_open(june, BEN) == [0, 92]
    undo(june, "E1")
    assert list_entries(june, BEN) == [
        ("document", 96, 96),
        ("document", 96, 96),
        ("payment", -100, 0),
        ("payment", 100, 0),
    ]


@pytest.mark.parametrize("table", ["account_entries", "allocations"])
@pytest.mark.parametrize("statement", ["DELETE FROM {}", "UPDATE {} SET cents = 1"])
def test_entries_and_allocations_cannot_be_changed(june, table, statement):
    pay(june, BEN, 96)
    with pytest.raises(InputError, match="append-only"), write_database(june.folder) as db:
        db.execute(statement.format(table))


def test_an_order_keeps_each_state_with_the_entry_that_caused_it(june):
    reference = list_documents(june, ADA)[0].reference
    Run(june, 7, 3)
    book_entries(june, "2026-07-17", [(96, reference, ADA_IBAN)])
    book_entries(june, "2026-07-20", [(96, reference, ADA_IBAN)], "AM04")
    assert list_entries(june, ADA)[-1] == ("return", 96, 96)
    undo(june, "E2")
    assert list_states(june, ADA) == [
        ("written", None, None),
        ("booked", 1, None),
        ("returned", 1, 2),
        ("booked", 1, None),
    ]


def test_a_withdrawn_order_frees_its_amount_without_changing_a_locked_year(june):
    file = Run(june, 7, 3).paths["collection"].name
    close_month(june, 7)
    pay(june, ADA, 100)
    assert list_open(june, ADA) == [-4, 96]
    with write_database(june.folder) as db:
        save_locked_year(db, 2026)
    take_back(june, file)
    assert list_states(june, ADA) == [("written", None, None), ("withdrawn", None, None)]
    assert select(june, "SELECT cents, day FROM set_offs") == [(4, "2027-01-01")]


def test_a_member_without_an_invoice_can_pay_on_account(folder, tmp_path):  # noqa: F811
    office = Office.open(shutil.copytree(folder, tmp_path / "c"))
    import_unmatched(office, "2026-06-10", 150)
    assign(office, "E1", "Ada Moser")
    assert list_entries(office, ADA) == [("payment_on_account", -150, -150)]
    assert (unconfirmed_refunds(office), list_planned(office)) == ({}, {})
    close_month(office, 6)
    close_month(office, 7)
    assert [document.due_cents for document in list_documents(office, ADA)] == [0, 42]
    assert list_open(office, ADA) == [0, 42]
    balance = Office.open(office.folder).entries[f"account/{ADA}"].value.available_nano
    assert balance == -42 * 10**7
    AccountChecker(office.folder).check()


@pytest.mark.parametrize("has_left", [False, True])
def test_a_payment_on_account_is_paid_back_on_release_or_after_the_last_bill(june, has_left):
    import_unmatched(june, "2026-07-10", 500)
    assign(june, "E1", "Sun GmbH")
    reference = make_account_reference(SUN)
    assert reference not in list_planned(june)
    if has_left:
        close_month(june, 7)
        assert not any(document.brought_forward for document in list_documents(june, SUN))
    else:
        bookings.confirm_refunds(june, [f"account-{SUN}"])
    assert list_planned(june)[reference] == -500


def test_a_payment_on_account_can_be_moved_to_an_invoice(june):
    import_unmatched(june, "2026-07-10", 30)
    assign(june, "E1", "Ada Moser")
    assign(june, "E1", list_documents(june, BEN)[0].number)
    assert (list_open(june, ADA), list_open(june, BEN)) == ([96], [66])
    assert not any(due.item.balance_type for due in dues(june))


@pytest.mark.parametrize(("reason", "target"), [("AM04", "Ada Moser"), ("", "Nobody")])
def test_neither_a_return_nor_a_strangers_money_is_a_payment_on_account(june, reason, target):
    books = Reconciliation(june)
    books.read([BankRow(date(2026, 7, 10), -30, "Advance", reason=reason)])
    books.commit(unlock(june.folder / KEY))
    before = account_items(june)
    with pytest.raises(InputError):
        assign(june, "E1", target)
    assert account_items(june) == before


@pytest.mark.parametrize(
    ("member", "cents", "due_cents", "rest_cents"),
    [(SUN, 100, 60, 0), (SUN, 500, 0, 340), (ADA, 100, 196, 0)],
)
def test_an_advance_lowers_credit_notes_or_is_collected(
    folder,  # noqa: F811
    tmp_path,
    member,
    cents,
    due_cents,
    rest_cents,
):
    office = Office.open(shutil.copytree(folder, tmp_path / "c"))
    checker, reference = AccountChecker(office.folder), make_account_reference(member)
    import_unmatched(office, "2026-06-10", -cents)
    assign(office, "E1", member)
    assert list_entries(office, member) == [("payment_on_account", cents, cents)]
    close_month(office, 6)
    (document,) = list_documents(office, member)
    assert document.due_cents == abs(list_planned(office).get(document.reference, 0)) == due_cents
    assert reference not in list_planned(office)
    assert sum(due.cents for due in dues(office) if due.carried_from) == rest_cents
    checker.check()
    undo(office, "E1")
    assert list_open(office, member) == [document.sign * document.total_cents]
    checker.check()


def test_the_rest_of_an_advance_is_due_when_the_member_has_left(june):
    import_unmatched(june, "2026-07-10", -500)
    assign(june, "E1", SUN)
    close_month(june, 7)
    community = Community(june.folder)

    def list_codes():
        return [finding.code for finding in community.plan(CreateBankFiles()).findings]

    assert "debit_not_announced" in list_codes()
    letters = community.apply(Remind()).result
    assert [letter.cents for letter in letters if letter.member == SUN] == [180]
    assert "debit_not_announced" not in list_codes()
    community.apply(WriteOff([f"account-{SUN}"]), accept=["large_write_off"])
    assert not any(due.item.balance_type for due in dues(june))
