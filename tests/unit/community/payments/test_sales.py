"""Invoices in sellers' names: direct ones bypass the books, the others are held for the seller."""

import csv
import json
from dataclasses import replace
from datetime import date

import pytest
from tests.support.community_folder import join
from tests.support.contract_market import person
from tests.support.sales_market import ADA_TO_SOL, BEN_TO_ROSA, BEN_TO_SOL, GIFT, market
from tests.support.seller_invoices import PERIOD, TABLE, import_all
from tests.support.sepa_office import Run, book_entries, configure
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close, end_days
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.payments.bookings import (
    book,
    confirm_refunds,
    list_questions,
    undo,
)
from gridpact.community.banking import Payment
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.bank import State
from gridpact.community.database.journal import Account
from gridpact.community.database.sales import make_sales_reference
from gridpact.community.office import KEY
from gridpact.community.payments.balance_report import open_lines
from gridpact.community.payments.balances import account_items, dues, paid_and_sent
from gridpact.community.payments.cash import record_cash_payment
from gridpact.community.payments.direct import mark_paid, read_direct_items, unmark_paid
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.write_offs import write_off
from gridpact.community.views.books.cash_report import compute_cash_report
from gridpact.community.views.books.invoice_list import list_invoices
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.result import compute_result
from gridpact.community.views.books.sales import compute_sales_statements
from gridpact.community.views.books.statements import compute_account_statements
from gridpact.community.views.members.export import export_member
from gridpact.community.views.payments.reminders import plan_reminders
from gridpact.core.errors import InputError
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger import kernel
from gridpact.node.signer.keyfile import unlock

__all__ = ["market"]
SOL, SOL_IBAN = make_sales_reference("m5"), "AT026000000001349870"
LATER = date(2027, 1, 5)


def key_of(office):
    return unlock(office.folder / KEY)


def reference_of(office, number):
    return next(d.reference for _, _, d in issued_documents(office) if d.number == number)


def book_day(office, day, entries, reason=""):
    book_entries(office, date(2026, 12, day), entries, reason, today=LATER)


def pay_cash(office, number, cents, day=18):
    return record_cash_payment(office, number, cents, date(2026, 12, day), "", key_of(office))


def debit_ada(office):
    entries = Run(office, 12, 4).entries()
    assert [cents for cents, *_ in entries] == [288]
    book_day(office, 17, entries)
    return entries


def pay_out(office, day):
    """Write and book the payouts, and return their cents."""
    entries = Run(office, 12, day).entries("payout")
    if entries:
        book_day(office, day, entries)
    return [-cents for cents, *_ in entries]


def check_books(office, **expected_cents):
    """Compare the members' debts in the open items and the journal, and return the ledger's."""
    records, debts = read_records(office), {}
    for item in account_items(office):
        name = item.member.name
        debts[name] = debts.get(name, 0) + item.open_cents
    assert {name: cents for name, cents in debts.items() if cents} == expected_cents
    accounts = compute_account_statements(records, 2027).values()
    assert {a.name: a.closing_cents for a in accounts if a.closing_cents} == expected_cents
    for year in (2026, 2027):
        result = compute_result(records, year)
        assert (result.rows, result.vat, result.billed_later_cents) == ([], [], 0)
    cash = compute_cash_report(office, records, 2026)
    assert cash.income_cents - cash.expenses_cents == cash.closing_cents
    assert {row.purpose for row in cash.income} <= {"collected", "suspense"}
    assert {row.purpose for row in cash.expenses} <= {"sellers", "suspense"}
    # Whatever is not collected yet is owed to the seller on the ledger, but not by the organiser.
    uncollected = -sum(row.change_of(Account.SELLERS) for row in records.journal)
    assert uncollected == sum(
        max(item.open_cents, 0) for item in account_items(office) if not item.is_sales_account
    )
    for member, party in records.parties.items():
        balance_nano = office.value(kernel.account_key(member), kernel.Account).available_nano
        cents = uncollected * (party.name == "Sol") - expected_cents.get(party.name, 0)
        assert balance_nano == cents * NANO_PER_CENT, party.name


def figures(office, seller, period=PERIOD):
    (statement,) = compute_sales_statements(office, period, seller)
    rows = {
        sale.number: (sale.total_cents, sale.received_cents, sale.paid_out_cents, sale.open_cents)
        for sale in statement.sales
    }
    return rows, statement.held_cents


def test_only_invoices_through_the_organiser_are_in_its_books(market):
    check_books(market, Ada=288, Ben=192)
    records = read_records(market)
    rows = list_invoices(market, records, LATER)
    assert [(r.number, r.net_cents, r.vat_cents, r.total_cents, r.seller) for r in rows] == [
        (ADA_TO_SOL, 0, 0, 288, "m5"),
        (BEN_TO_SOL, 0, 0, 192, "m5"),
    ]
    assert {row.voucher for row in records.journal} == {ADA_TO_SOL, BEN_TO_SOL}
    (reminder,) = plan_reminders(market, records, LATER, 14).reminders
    assert [(item.number, item.cents) for item in reminder.items] == [(BEN_TO_SOL, 192)]
    with pytest.raises(InputError, match="payable directly to Rosa"):
        pay_cash(market, BEN_TO_ROSA, 144)


def test_the_seller_gets_only_what_was_collected(market):
    assert pay_out(market, 3) == []
    book_day(market, 17, [(288, reference_of(market, ADA_TO_SOL), "DE89370400440532013000")])
    pay_cash(market, BEN_TO_SOL, 100)
    check_books(market, Ben=92, Sol=-388)
    run = Run(market, 12, 18)
    assert run.entries("payout") == [(-388, SOL, SOL_IBAN)]
    assert not Run(market, 12, 18).written
    book_day(market, 18, run.entries("payout"))
    pay_cash(market, BEN_TO_SOL, 92, day=20)
    assert figures(market, "m5") == (
        {ADA_TO_SOL: (288, 288, 288, 0), BEN_TO_SOL: (192, 192, 100, 0)},
        92,
    )
    assert pay_out(market, 21) == [92]
    check_books(market)
    lines = compute_account_statements(read_records(market), 2026)["m5"].lines
    assert [(line.kind, line.cents) for line in lines] == [
        *(("sales", -288), ("sales", -100), ("payout", 388), ("sales", -92), ("payout", 92))
    ]


def test_a_returned_debit_is_deducted_from_the_next_payouts(market):
    debit = debit_ada(market)
    assert pay_out(market, 18) == [288]
    book_day(market, 20, debit, "MD06")
    pay_cash(market, BEN_TO_SOL, 192, day=21)
    check_books(market, Ada=288, Sol=96)
    assert "Sol owes 0.96 EUR, sales, deducted from the next payouts" in open_lines(market, LATER)
    assert pay_out(market, 22) == []
    pay_cash(market, ADA_TO_SOL, 288, day=23)
    assert pay_out(market, 24) == [192]
    check_books(market)


def test_a_sellers_repayment_does_not_stop_later_payouts(market):
    debit = debit_ada(market)
    assert pay_out(market, 18) == [288]
    book_day(market, 20, debit, "MD06")
    book_day(market, 21, [(288, SOL, SOL_IBAN)])
    check_books(market, Ada=288, Ben=192)
    pay_cash(market, ADA_TO_SOL, 288, day=23)
    assert pay_out(market, 24) == [288]


def test_a_returned_payout_is_owed_again_and_not_repeated(market):
    pay_cash(market, BEN_TO_SOL, 96, day=4)
    assert pay_out(market, 4) == [96]
    pay_cash(market, BEN_TO_SOL, 96)
    payout = Run(market, 12, 18).entries("payout")  # Only its id differs from the first one.
    book_day(market, 18, payout)
    book_day(market, 20, payout, "AC04")
    book_day(market, 21, [(288, reference_of(market, ADA_TO_SOL), "DE89370400440532013000")])
    check_books(market, Sol=-384)
    run = Run(market, 12, 22)
    assert not run.written
    assert "Enter another IBAN" in run.problems


def test_a_returned_payout_is_sent_again_once_new_money_comes_in(market):
    office = configure(market, payout_after_collection="true")  # Ada's debit delays no seller.
    pay_cash(office, BEN_TO_SOL, 96, day=4)
    payout = Run(office, 12, 18).entries("payout")
    book_day(office, 18, payout)
    book_day(office, 20, payout, "AC06")
    pay_cash(office, BEN_TO_SOL, 6, day=19)
    assert pay_out(office, 21) == []
    pay_cash(office, BEN_TO_SOL, 10, day=20)
    assert pay_out(office, 21) == [112]


def test_a_payout_is_recognised_by_the_sellers_new_account(market):
    pay_cash(market, BEN_TO_SOL, 96)
    join(market, TABLE.replace(SOL_IBAN, "NL91ABNA0417164300"))
    book_day(market, 20, [(-96, "NOTPROVIDED", "NL91ABNA0417164300")])
    check_books(market, Ada=288, Ben=96)


def test_the_fee_is_the_organisers_only_income(market):
    office = configure(market, fee_per_month=1)
    close(office, "2026-12", key_of(office), LATER)
    pay_cash(office, BEN_TO_SOL, 192)
    result = compute_result(read_records(office), 2027)
    assert [(row.account, row.cents) for row in result.rows] == [(Account.FEES, 500)]
    assert sorted(due.cents for due in dues(office) if due.item.member.name == "Sol") == [-192, 100]


def test_an_overpayment_goes_back_to_the_buyer_and_a_write_off_is_the_sellers_loss(market):
    book_day(market, 17, [(300, reference_of(market, ADA_TO_SOL), "DE89370400440532013000")])
    cash = pay_cash(market, BEN_TO_SOL, 150)
    (written_off,) = write_off(market, [BEN_TO_SOL], key_of(market), date(2026, 12, 19))
    check_books(market, Ada=-12, Sol=-438)
    assert compute_sales_statements(market, "2026", "m5")[0].written_off == {BEN_TO_SOL: 42}
    undo(market, [written_off.label, cash.label], key_of(market), LATER)
    check_books(market, Ada=-12, Ben=192, Sol=-288)
    confirm_refunds(market, [ADA_TO_SOL])
    assert sorted(pay_out(market, 20)) == [12, 288]
    check_books(market, Ben=192)


def test_a_correction_of_a_written_off_invoice_lowers_the_sellers_loss(market):
    write_off(market, [BEN_TO_SOL], key_of(market), date(2026, 12, 19))
    import_all(market, Ben=0.5)
    close(market, "2026-12", key_of(market), LATER)
    # Ben has used a quarter of the energy that was billed at 1.92.
    assert compute_sales_statements(market, "2026", "m5")[0].written_off == {BEN_TO_SOL: 48}
    assert not any(any(row[1:3]) for row in figures(market, "m5")[0].values())
    check_books(market, Ada=288)


def test_a_smaller_replacement_refunds_the_buyer_at_the_sellers_expense(market):
    debit_ada(market)
    assert pay_out(market, 18) == [288]
    cancel(market, ADA_TO_SOL, key_of(market), date(2026, 12, 20))
    check_books(market, Ada=-288, Ben=192, Sol=288)
    assert pay_out(market, 20) == []
    import_all(market, Ada=0.5)
    close(market, PERIOD, key_of(market), date(2026, 12, 20))
    assert sorted(due.cents for due in dues(market)) == [-144, 144, 192]
    pay_cash(market, BEN_TO_SOL, 192, day=21)
    assert sorted(-cents for cents, *_ in Run(market, 12, 22).entries("payout")) == [48, 144]
    rows, held_cents = figures(market, "m5")
    assert [row[:2] for row in rows.values()] == [(288, 0), (-288, 0), (144, 144), (192, 192)]
    assert (sum(row[2] for row in rows.values()), held_cents) == (288, 48)
    close(market, "2026-12", key_of(market), LATER)  # Its bill has the lines of the correction.
    check_books(market, Ada=-144, Sol=-48)


def test_a_negative_correction_reduces_the_payout_before_it_is_refunded(market):
    debit_ada(market)
    import_all(market, Ada=0.5)
    close(market, "2026-12", key_of(market), LATER)
    check_books(market, Ada=-144, Ben=192, Sol=-144)
    assert sorted(due.cents for due in dues(market) if not due.needs_confirmation) == [
        *(-144, -144, 192)
    ]
    assert list(figures(market, "m5", "2026-12")[0].values()) == [(-144, -144, -144, 0)]
    (year,) = compute_sales_statements(market, "2026", "m5")
    assert (year.total("energy_wh"), year.total("vat_cents")) == (24_000, 56)


def test_a_mark_counts_towards_the_replacement_and_can_be_undone(market):
    reference = reference_of(market, BEN_TO_ROSA)
    mark_paid(market, "m1", BEN_TO_ROSA, 144, date(2026, 12, 10))
    assert paid_and_sent(market, reference) == (144, 0)
    import_all(market, Ben=1)
    cancel(market, BEN_TO_ROSA, key_of(market), date(2026, 12, 20))
    assert read_direct_items(market)[reference].open_cents == 0
    close(market, PERIOD, key_of(market), date(2026, 12, 20))
    item = read_direct_items(market)[reference]
    assert (item.document.total_cents, item.document.paid_cents, item.open_cents) == (72, 144, -72)
    mark_paid(market, "m1", item.document.number, -72, date(2026, 12, 21))
    assert read_direct_items(market)[reference][1:3] == (72, date(2026, 12, 21))
    unmark_paid(market, "m1", item.document.number, 72)
    with pytest.raises(InputError, match=r"paid amount of this invoice is now €1\.44"):
        unmark_paid(market, "m1", item.document.number, 72)
    assert read_direct_items(market)[reference] == item
    assert len(read_records(market).journal) == 2


def test_a_paid_direct_invoice_that_nothing_replaces_is_owed_back(market):
    reference, day = reference_of(market, BEN_TO_ROSA), date(2026, 12, 20)
    mark_paid(market, "m1", BEN_TO_ROSA, 144, day)
    path, _ = cancel(market, BEN_TO_ROSA, key_of(market), day)
    import_all(market, Ben=0)
    close(market, PERIOD, key_of(market), day)
    assert read_direct_items(market)[reference].open_cents == -144
    assert figures(market, "m1")[0][path.stem] == (-144, 144, 0, -144)
    mark_paid(market, "m1", path.stem, -144, day)
    assert figures(market, "m1")[0][path.stem] == (-144, 0, 0, 0)


def test_only_the_seller_marks_the_open_amount_of_a_direct_invoice(market):
    before = read_direct_items(market)
    for seller, number, cents, reason in (
        ("m3", BEN_TO_ROSA, 144, "not a current invoice"),
        ("m5", BEN_TO_SOL, 192, "not a current invoice"),
        ("m1", BEN_TO_ROSA, 143, r"is now €1\.44"),
        ("m1", GIFT, 0, r"is now €0\.00"),
    ):
        with pytest.raises(InputError, match=reason):
            mark_paid(market, seller, number, cents, LATER)
    assert read_direct_items(market) == before


def test_erasing_a_buyer_leaves_its_sellers_balances(market):
    pay_cash(market, BEN_TO_SOL, 192)
    header, *rows = TABLE.splitlines()
    join(market, "\n".join([f"{header};bis", *(f"{row};30.11.2026" for row in rows)]))
    end_days(market, key_of(market), date(2028, 6, 1))
    forget(market, "Ben", key_of(market))
    pay_cash(market, ADA_TO_SOL, 100)
    for seller, cents in (("m1", 0), ("m5", 480)):
        account = market.value(kernel.account_key(seller), kernel.Account)
        assert account.available_nano == cents * NANO_PER_CENT
    assert figures(market, "m5")[1] == 292
    with pytest.raises(InputError, match="is owed €"):
        forget(market, "Sol", key_of(market))
    assert {path.stem for path in forget(market, "Rosa", key_of(market)).documents} == {
        *(BEN_TO_ROSA, GIFT)
    }


def test_a_sellers_export_has_its_sales_and_payouts(market):
    debit_ada(market)
    pay_out(market, 18)
    data = export_member(market, person(market, "Sol"))
    assert [payment["cents"] for payment in data["payments"]] == [-288]
    assert [document["number"] for document in data["documents"]] == [ADA_TO_SOL, BEN_TO_SOL]


def test_a_direct_invoice_that_was_paid_to_the_organiser_is_explained(market, tmp_path):
    # Ada's IBAN and the amount also fit her invoice from Sol.
    path, reference = tmp_path / "bank.csv", reference_of(market, BEN_TO_ROSA)
    path.write_text(
        "Buchungstag;Betrag;IBAN;Verwendungszweck\n"
        f"17.12.2026;2,88;DE89370400440532013000;{reference}\n18.12.2026;-1,00;;Porto\n"
    )
    question = book(market, [path], key_of(market), LATER).unmatched[0]
    assert f"{BEN_TO_ROSA} is payable directly to Rosa" in str(question.note)
    assert not question.candidates
    books = Reconciliation(market)
    for text in (f"Rechnung {BEN_TO_ROSA}", " ".join(reference.lower())):
        assert books.explain_direct(text).parameters == {"number": BEN_TO_ROSA, "seller": "Rosa"}
    assert books.explain_direct(ADA_TO_SOL) is None
    row = replace(question.entry.row, text=f"{reference} {BEN_TO_SOL}")
    (both,) = list_questions(books, [books.add(State.UNMATCHED, Payment(row)).id])
    assert [item.documents for item in both.candidates] == [(BEN_TO_SOL,)]
    assert (
        "Forward or return" in call("community", "bank", "list", market.folder, "--unmatched").out
    )
    with clicking(market.folder, today=LATER) as client:
        assert "Forward or return" in client.get("/office/payments/unmatched").text


def test_the_office_marks_a_direct_invoice_for_its_seller(market):
    def sales(*options):
        outcome = call("community", "sales", market.folder, PERIOD, *options)
        return outcome.code, figures(market, "m1")[0][BEN_TO_ROSA][-1]

    assert "`community sales`" in call("community", "invoices", market.folder).out
    assert sales("--paid", BEN_TO_ROSA, "--paid", BEN_TO_SOL) == (2, 144)
    assert sales("--paid", BEN_TO_ROSA) == sales("--paid", BEN_TO_ROSA) == (0, 0)
    assert sales("--unpaid", BEN_TO_ROSA) == (0, 144)


def test_the_command_prints_and_writes_the_statements(market, tmp_path):
    def sales(*arguments):
        return call("community", "sales", market.folder, *arguments)

    outcome = sales(PERIOD, "--seller", "Rosa", "--out", tmp_path / "out")
    assert f"{GIFT} Cyd 8.000 kWh" in " ".join(outcome.out.split())
    assert "Sol" not in outcome.out
    assert (tmp_path / "out/sales-m1-2026-11.pdf").read_bytes().startswith(b"%PDF")
    lines = (tmp_path / "out/sales-m1-2026-11.csv").read_text("utf-8-sig").splitlines()
    assert [row[:2] + row[5:11] for row in csv.reader(lines[1:], delimiter=";")] == [
        ["Ben", BEN_TO_ROSA, "Direkt", "16,000", "0,000", "1,44", "0,00", "1,44"],
        ["Cyd", GIFT, "Geschenk", "0,000", "8,000", "0,00", "0,00", "0,00"],
    ]
    statements = json.loads(sales("2026", "--json").out)["statements"]
    assert {item["seller"]: len(item["sales"]) for item in statements} == {"m1": 2, "m5": 2}
    closed = json.loads(call("community", "close", market.folder, PERIOD, "--json").out)
    assert {row["number"]: row["state"] for row in closed["invoices"]}[BEN_TO_ROSA] == "direct"
    assert "neither a month" in sales("2026-1").err


def test_the_years_books_have_each_sellers_statement(market, tmp_path):
    for _ in range(2):  # The second export replaces the first.
        assert call("community", "books", market.folder, 2026, "--out", tmp_path / "b").code == 0
    assert len(list((tmp_path / "b/sellers").iterdir())) == 4


@pytest.mark.parametrize("cents", [0, 100])
def test_the_payout_of_a_returned_debit_stays_on_its_invoice(market, cents):
    debit = debit_ada(market)
    assert pay_out(market, 18) == [288]
    book_day(market, 20, debit, "MD06")
    cancel(market, BEN_TO_SOL, key_of(market), date(2026, 12, 21))
    close(market, PERIOD, key_of(market), date(2026, 12, 21))
    if cents:
        pay_cash(market, BEN_TO_SOL, cents, day=22)
    assert [row[2] for row in figures(market, "m5")[0].values()] == [288 - cents, 0, 0, cents]
