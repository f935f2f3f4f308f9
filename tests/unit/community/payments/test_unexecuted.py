"""A direct debit or payout that the bank leaves out of a file."""

from datetime import date

import pytest
from tests.support.monthly_run import open_session
from tests.support.questions import perform
from tests.support.sepa_office import (
    BEN_IBAN,
    NEW_IBAN,
    Run,
    book_entries,
    close_month,
    configure,
    edit_members,
)

from gridpact.community.actions.payments.bookings import book
from gridpact.community.actions.payments.unexecuted import MarkNotExecuted
from gridpact.community.actions.requests import Request
from gridpact.community.office import KEY
from gridpact.community.payments.balances import batches_of, dues, unconfirmed_refunds
from gridpact.community.payments.unexecuted import count_unexecuted
from gridpact.community.views.payments.bank_files import check_files, list_missed_payments
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock

ADA, SUN, BEN = "2026-0001", "2026-0002", "2026-0003"
DUE, LATER = date(2026, 7, 17), date(2026, 7, 24)


def mark(office, invoice, day=LATER):
    session = open_session(office.folder, day)
    return perform(MarkNotExecuted(invoice), session, Request("web", "office"))


def list_debts(office):
    """Return each open amount of the two consumers, and whether it is with the bank."""
    own = (due for due in dues(office) if due.item.documents[0] != SUN)
    return [(due.item.documents[0], due.cents, bool(due.sent)) for due in own]


def book_row(office, day, text, amount):
    path = office.folder.parent / "row.csv"
    path.write_text(f"Buchungsdatum;Text;Betrag\n{day}.07.2026;{text};+{amount}\n")
    return book(office, [path], unlock(office.folder / KEY), date(2026, 8, 1))


@pytest.fixture
def debits(june):
    """Ada's and Ben's debits, of which the bank has booked only the first."""
    entries = Run(june, 7, 3).entries()
    book_entries(june, DUE, entries[:1])
    return entries


def test_the_debit_is_repeated_as_a_first_one_and_holds_no_payout(june):
    office = configure(june, payout_after_collection="true")
    ada, ben = Run(office, 7, 3).entries()
    assert list_missed_payments(office, LATER) == []
    book_entries(office, DUE, [ada])
    assert [due.item.documents for due in list_missed_payments(office, LATER)] == [(BEN,)]
    assert Run(office, 7, 24).written == {}
    mark(office, BEN)
    assert list_debts(office) == [(BEN, 96, False)]
    run = Run(office, 7, 24)
    assert (run.entries(), run.texts("SeqTp")) == ([(96, f"{ben[1]}-R2", BEN_IBAN)], ["FRST"])
    assert len(run.entries("payout")) == 1
    mark(office, SUN, date(2026, 7, 28))
    assert len(Run(office, 7, 28).entries("payout")) == 1  # while Ben's repetition is pending
    book_entries(office, "2026-07-30", run.entries())
    assert (list_debts(office), count_unexecuted(office).total()) == ([], 2)


def test_entries_with_their_own_ids_settle_debits_and_payouts_before_the_due_date(june):
    run = Run(june, 7, 3)
    ada, ben = run.entries()
    book_entries(june, "2026-07-04", [ada, ben, *run.entries("payout")])
    assert not any(due.sent for due in dues(june))
    book_entries(june, "2026-07-06", [ben], "AM04")
    assert list_debts(june) == [(BEN, 96, False)]
    assert Run(june, 7, 24).entries() == [(96, f"{ben[1]}-R2", BEN_IBAN)]


def test_an_entry_with_the_id_of_a_debit_but_another_amount_waits(june):
    _, (cents, name, account) = Run(june, 7, 3).entries()
    with pytest.raises(AssertionError, match="unmatched"):
        book_entries(june, DUE, [(cents - 10, name, account)])
    assert list_debts(june)[1] == (BEN, 96, True)


def test_an_earlier_transfer_with_the_reference_as_its_id_settles_no_debit(june):
    reference = next(due.item.reference for due in dues(june) if BEN in due.item.documents)
    book_entries(june, "2026-07-02", [(48, reference, BEN_IBAN)])
    assert Run(june, 7, 3).entries()[1] == (48, f"{reference}-R1", BEN_IBAN)
    assert list_debts(june)[1] == (BEN, 48, True)


def test_an_amendment_is_repeated(june, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    book_entries(june, DUE, Run(june, 7, 3).entries())
    edit_members(june, (BEN_IBAN, NEW_IBAN))
    close_month(june, 7)
    book_entries(june, "2026-08-17", Run(june, 8, 3).entries()[:1])
    mark(june, "2026-0006", date(2026, 8, 18))
    run = Run(june, 8, 18)
    assert (run.texts("SeqTp"), run.texts("AmdmntInd")) == (["RCUR"], ["true"])


@pytest.mark.parametrize(
    ("invoice", "day", "code"), [(BEN, DUE, "not_due_yet"), (ADA, LATER, "not_at_bank")]
)
def test_only_an_unbooked_payment_past_its_date_is_marked(june, debits, invoice, day, code):
    before = dues(june)
    with pytest.raises(InputError) as error:
        mark(june, invoice, day)
    assert ([problem.code for problem in error.value.problems], dues(june)) == ([code], before)


def test_a_day_without_a_statement_gets_a_warning(june):
    def list_codes():
        return [finding.code for finding in MarkNotExecuted(BEN).plan(june, LATER).findings]

    entries = Run(june, 7, 3).entries()
    assert list_codes() == ["not_executed", "statement_needed"]
    book_entries(june, DUE, entries[:1])
    assert list_codes() == ["not_executed"]


def test_a_late_booking_pays_the_invoice_and_its_return_counts(june, debits):
    mark(june, BEN)
    book_entries(june, "2026-07-27", debits[1:])
    assert (list_debts(june), count_unexecuted(june), Run(june, 7, 28).written) == ([], {}, {})
    book_entries(june, "2026-07-29", debits[1:], "AC04")
    assert (list_debts(june), Run(june, 7, 30).written) == ([(BEN, 96, False)], {})


def test_a_late_booking_is_not_taken_for_the_repetition(june, debits):
    mark(june, BEN)
    run = Run(june, 7, 24)
    book_entries(june, "2026-07-30", debits[1:])
    (finding,) = check_files(june)[run.paths["collection"].name]
    assert finding.code == "payment_settled"
    book_entries(june, "2026-07-30", run.entries())
    assert unconfirmed_refunds(june) == {debits[1][1]: 96}


@pytest.mark.parametrize("is_marked_first", [False, True])
def test_the_total_without_the_debit_pays_the_others_only(june, is_marked_first):
    _, ben = Run(june, 7, 3).entries()
    batch = batches_of(june)[0].id
    if is_marked_first:
        mark(june, BEN)
    assert bool(book_row(june, 17, batch, "0,96").unmatched) != is_marked_first
    if not is_marked_first:
        mark(june, BEN)
    assert list_debts(june) == [(BEN, 96, False)]
    book_row(june, 27, f"{batch} {ben[1]}", "0,96")  # It is no part of the total.
    assert (list_debts(june), unconfirmed_refunds(june)) == ([], {})


@pytest.mark.parametrize("has_id", [True, False])
def test_a_short_total_shows_only_the_payment_that_it_lacks(june, has_id):
    reference = next(due.item.reference for due in dues(june) if BEN in due.item.documents)
    book_entries(june, "2026-07-02", [(48, reference, BEN_IBAN)])
    Run(june, 7, 3)
    book_row(june, 17, batches_of(june)[0].id if has_id else "Sammler", "0,96")
    book_row(june, 31, "Spende", "5,00")
    missed = list_missed_payments(june, date(2026, 8, 1))
    assert {due.item.documents for due in missed} == {(BEN,), (SUN,)}
    mark(june, BEN, date(2026, 8, 1))
    assert list_debts(june) == [(BEN, 48, False)]


def test_an_entry_of_another_day_is_no_short_total(june):
    reference = next(due.item.reference for due in dues(june) if BEN in due.item.documents)
    book_entries(june, "2026-07-02", [(48, reference, BEN_IBAN)])
    Run(june, 7, 3)
    book_row(june, 17, "Spende", "5,00")
    book_row(june, 31, "Sammler", "0,96")
    missed = list_missed_payments(june, date(2026, 8, 1))
    assert {due.item.documents for due in missed} == {(ADA,), (BEN,), (SUN,)}


def test_the_whole_total_overrules_the_mark(june):
    Run(june, 7, 3)
    mark(june, BEN)
    book_row(june, 17, batches_of(june)[0].id, "1,92")
    assert (list_debts(june), count_unexecuted(june)) == ([], {})
