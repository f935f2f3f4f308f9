"""Limits on a seller's payouts, and the office's marks on invoices that are paid directly."""

from datetime import date, datetime, time

import pytest
from tests.support.sales_market import ADA_TO_SOL, BEN_TO_ROSA, BEN_TO_SOL, GIFT, market
from tests.support.seller_invoices import import_all
from tests.support.sepa_office import SUN_IBAN, Run, book_entries, configure
from tests.unit.community.payments.test_accounts import euros, list_problems, pay_cash

from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.payments.bookings import book, confirm_refunds
from gridpact.community.database.sales import make_sales_reference
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY
from gridpact.community.payments.balances import account_items, unconfirmed_refunds
from gridpact.community.payments.batches import files_for_bank, prepare
from gridpact.community.payments.direct import mark_for_sellers, read_direct_items, unmark_paid
from gridpact.community.views.books.records import read_records
from gridpact.community.views.payments.reminders import list_overdue
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock

__all__ = ["market"]
SOL, PAID, LATER = make_sales_reference("m5"), date(2026, 12, 18), date(2027, 1, 5)
NOW = datetime.combine(LATER, time())


def plan_sols_payouts(office):
    items = (item for batch in files_for_bank(office, NOW).batches for item in batch.items)
    return [-item.cents for item in items if item.reference == SOL]


def list_marks(office):
    items = read_direct_items(office).values()
    return {item.document.number: (item.paid_cents, item.marked) for item in items}


def test_proceeds_wait_until_they_reach_the_minimum_or_are_released(market):
    office = configure(market, minimum_amount=1)
    pay_cash(office, BEN_TO_SOL, 99, PAID)
    (account,) = (item for item in account_items(office) if item.is_sales_account)
    assert (account.member.name, account.documents, account.due) == ("Sol", (SOL,), PAID)
    assert plan_sols_payouts(office) == []
    pay_cash(office, BEN_TO_SOL, 1, PAID)
    assert plan_sols_payouts(office) == [100]
    office = configure(office, minimum_amount=5)
    assert plan_sols_payouts(office) == []
    confirm_refunds(office, [SOL])
    assert plan_sols_payouts(office) == [100]


def test_a_seller_is_not_paid_the_money_that_is_on_its_way_back_to_a_buyer(market, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    debit = Run(market, 12, 4).entries()
    book_entries(market, "2026-12-17", debit, today=LATER)
    import_all(market, Ada=0.5)
    close(market, "2026-12", unlock(market.folder / KEY), LATER)
    written, _ = prepare(configure(market, minimum_amount=5), NOW)  # Sol's proceeds wait.
    assert list(written.values()) == ["1 payout, 1.44 EUR together"]
    office = configure(market, minimum_amount=0)
    assert plan_sols_payouts(office) == [288 - 144]
    book_entries(office, LATER, debit, "MD06", today=LATER)
    # Sol gets all that was received, less Ada's refund.
    for number, cents, payouts in (
        (BEN_TO_SOL, 100, []),
        (BEN_TO_SOL, 45, [1]),
        (ADA_TO_SOL, 200, [201]),
        (ADA_TO_SOL, 87, [288]),
    ):
        pay_cash(office, number, cents, LATER)
        assert plan_sols_payouts(office) == payouts


def test_money_from_a_seller_that_was_paid_nothing_waits_for_a_confirmation(market):
    pay_cash(market, BEN_TO_SOL, 100, PAID)
    path, key = market.folder.parent / "bank.csv", unlock(market.folder / KEY)
    path.write_text(f"Datum;Betrag;Verwendungszweck;IBAN\n20.12.2026;0,01;{SOL};{SUN_IBAN}")
    (question,) = book(market, [path], key, LATER).unmatched
    book(market, [], key, LATER, paid={question.entry.label: SOL})
    assert (unconfirmed_refunds(market), plan_sols_payouts(market)) == ({SOL: 101}, [])


def test_the_office_marks_only_the_named_invoices_and_all_or_none_of_them(market):
    unmarked = {BEN_TO_ROSA: (0, None), GIFT: (0, None)}
    for paid, unpaid, rejected in (
        ([BEN_TO_ROSA, BEN_TO_SOL], [ADA_TO_SOL], [BEN_TO_SOL, ADA_TO_SOL]),
        ([BEN_TO_ROSA, GIFT], [GIFT], [GIFT]),
    ):
        with pytest.raises(InputError) as error:
            mark_for_sellers(market, paid, unpaid, PAID)
        assert [problem.where for problem in error.value.problems] == rejected
    with pytest.raises(InputError) as error:
        unmark_paid(market, "m1", BEN_TO_ROSA, 0)
    assert list_problems(error.value.problems) == [(BEN_TO_ROSA, {"amount": euros(0)})]
    mark_for_sellers(market, [GIFT], [BEN_TO_ROSA], PAID)
    assert list_marks(market) == unmarked
    mark_for_sellers(market, [BEN_TO_ROSA], [], PAID)
    mark_for_sellers(market, [], [GIFT], LATER)
    assert list_marks(market) == unmarked | {BEN_TO_ROSA: (144, PAID)}
    mark_for_sellers(market, [], [BEN_TO_ROSA], LATER)
    assert list_marks(market) == unmarked


def test_a_payment_on_account_holds_a_reminder_until_it_is_divided(market):
    def list_reasons():
        overdue = list_overdue(market, read_records(market), LATER)
        return [reason for row, reason in overdue if row.number == BEN_TO_SOL]

    path, key = market.folder.parent / "bank.csv", unlock(market.folder / KEY)
    path.write_text(f"Date,Amount,Text\n{PAID},+10.00,Advance\n")
    (ben,) = (person.id for person in read_people(market.folder) if "Ben" in person.member.name)
    book(market, [path], key, LATER, paid={"bank.csv:2": ben})
    assert (list_reasons(), plan_sols_payouts(market)) == (["paid_on_account"], [])
    book(market, [], key, LATER, paid={"E1": f"{ben},{BEN_TO_SOL}"})
    assert (list_reasons(), plan_sols_payouts(market)) == ([], [192])
    assert [item.open_cents for item in account_items(market) if item.balance_type] == [-808]
    assert unconfirmed_refunds(market) == {}
