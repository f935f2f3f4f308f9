"""Statements with one sum per batch, when the bank executes what was withdrawn or marked."""

import shutil
from datetime import date

import pytest
from tests.support.sepa_office import Run, book_entries, edit_members
from tests.unit.community.payments.test_accounts import pay_cash
from tests.unit.community.payments.test_unexecuted import ADA, BEN, book_row, list_debts, mark

from gridpact.community.actions.payments.bookings import book, list_unmatched, undo
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import batches_of, dues, entries_of, unconfirmed_refunds
from gridpact.community.payments.batches import take_back
from gridpact.community.payments.unexecuted import count_unexecuted
from gridpact.community.views.payments.bank_files import check_files
from gridpact.node.signer.keyfile import unlock

TODAY = date(2026, 8, 20)


def book_sums(office, day, *sums):
    """Book a CAMT.053 with a sum for each pair of a batch id and cents."""
    xml = "".join(
        f'<Ntry><Amt Ccy="EUR">{abs(cents) / 100:.2f}</Amt>'
        f"<CdtDbtInd>{'CRDT' if cents > 0 else 'DBIT'}</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts>"
        f"<BookgDt><Dt>2026-07-{day}</Dt></BookgDt><AcctSvcrRef>B{day}{name[-4:]}</AcctSvcrRef>"
        f"<NtryDtls><Btch><PmtInfId>{name}</PmtInfId></Btch></NtryDtls>"
        "<AddtlNtryInf>SEPA Sammler</AddtlNtryInf></Ntry>\n"
        for name, cents in sums
    )
    path = office.folder.parent / "sums.xml"
    path.write_text(
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><Stmt>\n'
        f"{xml}</Stmt></BkToCstmrStmt></Document>"
    )
    return book(office, [path], unlock(office.folder / KEY), TODAY)


def assign(office, label, *targets):
    book(office, [], unlock(office.folder / KEY), TODAY, paid={label: ",".join(targets)})


def replace_file(office, kind="collection"):
    """Write a file, withdraw it and write it again; return both batches."""
    name = Run(office, 7, 3).paths[kind].name
    (old,) = (batch for batch in batches_of(office) if batch.file == name)
    take_back(office, name)
    Run(office, 7, 6)
    return old, batches_of(office)[-1]


def list_credits(office):
    return sorted(unconfirmed_refunds(office).values())


def list_settled(office):
    return [entry.payment.batch for entry in entries_of(office).values()]


@pytest.mark.parametrize("second_day", [None, 17, 20])
def test_a_withdrawn_batch_and_its_replacement_are_both_booked(june, second_day):
    old, new = replace_file(june)
    if second_day:
        book_sums(june, 17, (old.id, 192))
        findings = check_files(june)
        assert {name: {f.code for f in own} for name, own in findings.items()} == {
            new.file: {"payment_settled"}
        }
        book_sums(june, second_day, (new.id, 192))
    else:
        book_sums(june, 17, (old.id, 192), (new.id, 192))
    book_sums(june, 17, (old.id, 192))
    book_row(june, 18, old.id, "1,92")  # another format, with the value date
    assert (list_settled(june), list_credits(june)) == ([old.id, new.id], [96, 96])
    assert not count_unexecuted(june)


def test_undoing_the_booking_makes_a_batch_withdrawn_again(june):
    old, new = replace_file(june)
    before = batches_of(june), dues(june)
    book_sums(june, 17, (old.id, 192))
    undo(june, ["E1"], unlock(june.folder / KEY), TODAY)
    assert (batches_of(june), dues(june)) == before
    assert list_unmatched(june)[0].batches == (old,)
    assign(june, "E1", new.id)  # as earlier versions booked it
    assert len(book_sums(june, 20, (new.id, 192)).unmatched) == 1


def test_a_withdrawn_batch_pays_a_member_whom_the_replacement_lacks(june):
    name = Run(june, 7, 3).paths["collection"].name
    old = batches_of(june)[0]
    edit_members(june, ("M-3;11.01.2026", ";"))
    take_back(june, name)
    Run(june, 7, 6)
    book_sums(june, 17, (old.id, 192), (batches_of(june)[-1].id, 96))
    assert list_debts(june) == [(ADA, -96, False)]


def test_a_withdrawn_payout_that_is_executed_too_is_owed_back(june):
    old, new = replace_file(june, "payout")
    book_sums(june, 17, (old.id, -160))
    assert list(check_files(june)) == [new.file]
    book_sums(june, 20, (new.id, -160))
    assert [due.cents for due in dues(june) if not due.sent] == [160]


def test_single_rows_of_a_withdrawn_batch_are_no_parts_of_its_replacement(june):
    old, new = replace_file(june)
    rows = [(item.cents, item.end_to_end_id, item.iban) for item in old.items]
    book_entries(june, "2026-07-17", rows)
    assert list(check_files(june)) == [new.file]
    book_sums(june, 17, (new.id, 192))
    book_sums(june, 17, (old.id, 192))  # the same money as the single rows
    assert list_credits(june) == [96, 96]
    book_entries(june, "2026-07-22", rows[1:], "AM05")
    assert list_debts(june) == [(ADA, -96, False)]


@pytest.mark.parametrize(("day", "by_id"), [(17, True), (20, False), (28, True)])
def test_a_second_sum_without_an_id_waits_for_the_withdrawn_batch(june, day, by_id):
    old, new = replace_file(june)
    book_row(june, 17, "Sammler 4711", "1,92")
    (question,) = book_row(june, day, "Sammler 4712", "1,92").unmatched
    assert question.batches == (old,)
    assign(june, "E2", *([old.id] if by_id else [ADA, BEN]))
    assert (list_settled(june), list_credits(june)) == ([new.id, old.id], [96, 96])


def test_a_part_of_a_withdrawn_batch_is_assigned_to_its_members(june):
    pay_cash(june, ADA, 30)
    old, new = replace_file(june)
    (question,) = book_sums(june, 17, (old.id, 96)).unmatched
    assign(june, question.entry.label, BEN)
    assert [finding.code for finding in check_files(june)[new.file]] == ["payment_settled"]


def test_a_sum_of_a_batch_that_a_backup_lacks_is_not_booked_on_another(june, tmp_path):
    name = Run(june, 7, 3).paths["collection"].name
    copy = Office.open(shutil.copytree(june.folder, tmp_path / "copy"))
    take_back(june, name)
    Run(june, 7, 6)
    new = batches_of(june)[-1]
    assert len(book_sums(copy, 17, (new.id, 192)).unmatched) == 1
    take_back(copy, name)
    book_sums(copy, 17, (new.id, 192))
    assert (list_settled(copy), list_debts(copy)) == ([new.id], [])


@pytest.mark.parametrize("cash_cents", [0, 30])
def test_a_late_sum_of_a_marked_debit_and_its_repetition_both_count(june, cash_cents):
    if cash_cents:  # Otherwise the rest of the batch has the amount of the marked debit.
        pay_cash(june, ADA, cash_cents)
    Run(june, 7, 3)
    first = batches_of(june)[0]
    questions = book_sums(june, 17, (first.id, 96 - cash_cents)).unmatched
    assert [BEN in str(question.note) for question in questions] == [bool(cash_cents)]
    mark(june, BEN)
    Run(june, 7, 24)
    retry = batches_of(june)[-1]
    for _ in range(2):
        assert not book_sums(june, 30, (first.id, 96)).unmatched
    assert (list(check_files(june)), count_unexecuted(june)) == ([retry.file], {})
    book_sums(june, 31, (retry.id, 96))
    assert list_debts(june) == [(BEN, -96, False)]


@pytest.mark.parametrize("is_sum_first", [True, False])
def test_rows_without_ids_that_may_be_a_withdrawn_batch_wait_for_a_person(june, is_sum_first):
    _, new = replace_file(june)
    path = june.folder.parent / "rows.csv"
    rows = "".join(f"17.07.2026;{reference};0,96\n" for reference in (ADA, BEN))
    path.write_text(f"Buchungsdatum;Text;Betrag\n{rows}", "utf-8")
    steps = [
        lambda: book_sums(june, 17, (new.id, 192)),
        lambda: book(june, [path], unlock(june.folder / KEY), TODAY),
    ]
    for step in steps if is_sum_first else reversed(steps):
        step()
    assert sum(question.entry.row.cents for question in list_unmatched(june)) == 192
