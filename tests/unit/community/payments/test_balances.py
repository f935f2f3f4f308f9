"""Open amounts: the order of set-offs, refunds that need a confirmation, and the status lines."""

from datetime import date

from tests.support.sepa_office import (
    BEN_IBAN,
    SUN_IBAN,
    Run,
    book_entries,
    close_month,
    edit_members,
)
from tests.unit.community.payments.test_accounts import (
    ADA,
    BEN,
    LATE,
    SUN,
    close_june,
    folder,
    list_documents,
    list_open,
    pay,
    pay_cash,
    plan,
    set_opening,
    take_back_june,
    write_off,
)

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.payments import bookings
from gridpact.community.database.connection import read_database
from gridpact.community.database.opening_balances import make_opening_reference
from gridpact.community.office import KEY
from gridpact.community.payments.bad_debts import describe_late_payment, list_write_off_labels
from gridpact.community.payments.balance_report import open_lines
from gridpact.community.payments.balances import (
    booked_until,
    dues,
    paid_and_sent,
    sum_write_offs,
    unconfirmed_refunds,
)
from gridpact.node.signer.keyfile import unlock

__all__ = ["close_june", "folder"]


def list_references(office, member):
    return [document.reference for document in list_documents(office, member)]


def list_lines(office, name, today=LATE):
    return [line for line in open_lines(office, today) if line.startswith(name)]


def test_only_decided_bank_entries_show_how_far_the_statements_are_booked(close_june):
    office = close_june()
    path, key = office.folder.parent / "bank.csv", unlock(office.folder / KEY)
    path.write_text("Buchungstag;Verwendungszweck;Betrag\n20.07.2026;Spende;5,00\n")
    bookings.book(office, [path], key, LATE)
    pay_cash(office, "2026-0001", 90, date(2026, 8, 1))
    write_off(office, list_documents(office, ADA)[0])
    assert booked_until(office) is None
    pay(office, BEN, 96, "2026-07-10")
    assert booked_until(office) == date(2026, 7, 10)
    bookings.book(office, [], key, LATE, ignored=["E1"])
    assert booked_until(office) == date(2026, 7, 20)


def read_transfers(office):
    with read_database(office.folder) as db:
        rows = db.execute("SELECT debt, credit, cents, day FROM set_offs").fetchall()
    return [(*row[:3], date.fromisoformat(row["day"])) for row in rows]


def test_a_credit_settles_the_debt_that_has_been_open_longest(close_june):
    pay(office := close_june(), BEN, 96)
    close_month(office, 7)
    june, july = list_references(office, BEN)
    book_entries(office, "2026-08-10", [(96, june, BEN_IBAN)], "AM04")
    office, credit = set_opening(office, "Ben Kern;-1.00"), make_opening_reference(BEN)
    # Each set-off has the day from which both of its sides were open.
    assert read_transfers(office) == [
        (july, credit, 96, date(2026, 8, 3)),
        (june, credit, 4, date(2026, 8, 10)),
    ]


def test_a_payment_beside_a_direct_debit_is_set_off_only_once_that_is_booked(close_june):
    run = Run(office := close_june(), 7, 3)
    close_month(office, 7)
    pay(office, ADA, 1)
    june, july = list_references(office, ADA)
    assert [due[1:] for due in dues(office) if due.item.reference == june] == [
        (96, date(2026, 7, 17), "2026-07-03-0900-collection.xml", "", False, None, False, False),
        (-1, None, "", "", False, None, False, True),
    ]
    assert (paid_and_sent(office, june), paid_and_sent(office, july)) == ((1, 96), (0, 0))
    assert read_transfers(office) == []
    book_entries(office, "2026-08-04", run.entries())
    assert paid_and_sent(office, june) == (97, 0)
    assert read_transfers(office) == [(july, june, 1, date(2026, 8, 4))]


def test_the_payment_of_a_cancelled_invoice_is_kept_for_its_replacement(close_june):
    pay(office := close_june(), BEN, 96)
    close_month(office, 7)
    cancel(office, "2026-0003", key := unlock(office.folder / KEY), LATE)
    assert (list_open(office, BEN), unconfirmed_refunds(office)) == ([-96, 96], {})
    close(office, "2026-06", key, LATE)
    assert list_open(office, BEN) == [0, 96]
    cancel(office, "2026-0008", key, LATE)
    assert "2026-0009, cancels 2026-0008" in "".join(open_lines(office, LATE))


def test_a_payment_after_a_write_off_is_neither_refunded_nor_set_off(close_june):
    close_month(office := close_june(), 7)
    invoice, (june, july) = list_documents(office, BEN)[0], list_references(office, BEN)
    pay(office, BEN, 95)
    write_off(office, invoice)
    assert describe_late_payment(office, june).parameters == {"command": "community bank undo E2"}
    book_entries(office, "2026-07-20", [(95, june, BEN_IBAN)], "AM04")
    write_off(office, invoice)
    assert sum_write_offs(office) == {june: 96}
    assert [list_write_off_labels(office, name) for name in (june, july)] == [["E2", "E4"], []]
    remedy = describe_late_payment(office, june)
    assert remedy.parameters == {"command": "community bank undo E2 E4"}
    assert describe_late_payment(office, july) is None
    pay(office, BEN, 50, "2026-09-02")
    assert (list_open(office, BEN), unconfirmed_refunds(office)) == ([-50, 96], {june: 50})
    pay(office, BEN, 47, "2026-09-03")  # One cent more than was written off.
    assert (list_open(office, BEN), unconfirmed_refunds(office)) == ([-96, 95], {june: 96})
    (line,) = [line for line in open_lines(office, LATE) if invoice.number in line]
    assert "bank undo" in line


def test_a_credit_that_was_written_off_is_not_set_off_later(close_june):
    pay(office := close_june(), BEN, 104)
    write_off(office, invoice := list_documents(office, BEN)[0])
    assert (sum_write_offs(office), unconfirmed_refunds(office)) == ({invoice.reference: -8}, {})
    pay(office, BEN, 1, "2026-07-20")
    assert unconfirmed_refunds(office) == {invoice.reference: 1}
    assert describe_late_payment(office, invoice.reference) is None
    assert "bank refund" in list_lines(office, "Ben")[0]
    close_month(office, 7)
    assert list_open(office, BEN) == [0, 95]


def test_the_payment_of_an_invoice_that_was_netted_is_an_overpayment(close_june):
    office = close_june(fee_per_month=0.6, netting="true")
    invoice, credit_note = list_documents(office, SUN)
    pay(office, SUN, 60)
    assert unconfirmed_refunds(office) == {invoice.reference: 60}
    assert plan(office, SUN, LATE)[0] == [-100]
    write_off(office, credit_note)
    assert unconfirmed_refunds(office) == {invoice.reference: 60}


def test_a_producer_who_repays_more_than_a_correction_gets_the_excess_on_confirmation(close_june):
    office = close_june()
    book_entries(office, "2026-07-17", Run(office, 7, 3).entries("payout"))
    take_back_june(office)
    correction = list_references(office, SUN)[1]
    book_entries(office, "2026-08-10", [(170, correction, SUN_IBAN)])
    assert unconfirmed_refunds(office) == {correction: 10}


def test_a_carried_amount_is_listed_as_such_until_it_is_overpaid(close_june):
    office = close_june(minimum_amount=1)
    invoice = list_documents(office, BEN)[0]
    assert list_lines(office, "Ben") == [
        "Ben Kern owes 0.96 EUR, 2026-0003, carried forward to the next document"
    ]
    pay(office, BEN, 97)
    assert dues(office)[-1][1:] == (-1, None, "", "", True, None, False, False)
    assert "bank refund" in list_lines(office, "Ben")[0]
    bookings.confirm_refunds(office, [invoice.number])
    assert plan(office, BEN, LATE) == ([-1], [])


def test_the_lines_have_current_names_and_nothing_is_late_on_its_due_date(close_june):
    Run(office := close_june(), 7, 3)
    edit_members(office, ("Nr;", "Mitgliedsnummer;"), ("Ben Kern", "Ada Moser"))
    assert list(open_lines(office, date(2026, 7, 17))) == [
        "Ada Moser (no. 1) owes 0.96 EUR, 2026-0001, direct debit on 2026-07-17",
        "Sun GmbH gets 1.60 EUR, 2026-0002, payout on 2026-07-17",
        "Ada Moser (no. 3) owes 0.96 EUR, 2026-0003, due on 2026-07-17",
    ]
