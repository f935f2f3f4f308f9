"""Direct debits and payouts that wait, or are lowered, because of the member's account."""

from datetime import date, datetime, time

import pytest
from tests.support.sepa_office import SUN_IBAN, Run, book_entries, close_month
from tests.unit.community.payments.test_accounts import (
    ADA,
    LATE,
    SUN,
    close_june,
    euros,
    folder,
    list_documents,
    list_problems,
    pay,
    pay_cash,
    plan,
    set_opening,
    write_off,
)

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.payments import bookings
from gridpact.community.office import KEY
from gridpact.community.payments.batches import files_for_bank, take_back
from gridpact.community.payments.holds import find_suggested_members
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.node.signer.keyfile import unlock

__all__ = ["close_june", "folder"]
SUNS_MANDATE = (f"{SUN_IBAN};;", f"{SUN_IBAN};M-2;11.01.2026")
SUNS_FEE, SUNS_CREDIT = "2026-0002", "2026-0003"
"""The numbers of Sun's documents for June if there is a fee."""


def list_left_out(office, code, today=LATE):
    problems = files_for_bank(office, datetime.combine(today, time())).left_out
    return list_problems(problem for problem in problems if problem.code == code)


def list_held(office, today=LATE):
    """Return the amount of each payout that waits, and the document that it waits for."""
    return [
        (values["amount"], values["reason"].parameters["number"])
        for _, values in list_left_out(office, "payout_held", today)
    ]


def test_an_unmatched_entry_holds_its_best_suggestion_and_the_holder_of_its_iban(close_june):
    office = close_june()
    path, key = office.folder.parent / "bank.csv", unlock(office.folder / KEY)
    path.write_text(
        "Buchungstag;IBAN;Verwendungszweck;Betrag\n"
        "05.07.2026;;Ada Moser und Kern;0,90\n"  # Half of Ben's name is the weaker suggestion.
        f"06.07.2026;{SUN_IBAN};Strom;5,00\n"
        "07.07.2026;;Ada Moser;0,80\n"
    )
    bookings.book(office, [path], key, LATE)
    assert find_suggested_members(Reconciliation(office)) == {ADA: "E1", SUN: "E2"}
    assert list_left_out(office, "member_has_unmatched_entry") == [
        ("Ada Moser, RF3120260001", {"entry": "E1"}),
        ("Sun GmbH, RF0420260002", {"entry": "E2"}),
    ]
    bookings.book(office, [], key, LATE, ignored=["E1"])
    assert find_suggested_members(Reconciliation(office)) == {ADA: "E3", SUN: "E2"}


def test_a_carried_credit_is_paid_at_once_when_it_is_released(close_june):
    office = close_june(minimum_amount=5)
    bookings.confirm_refunds(office, ["2026-0002"])
    assert [plan(office, member, LATE) for member in (ADA, SUN)] == [([], []), ([-160], [])]


def test_all_debits_for_an_invoice_stay_within_what_it_announces(close_june):
    office = set_opening(close_june(), "Ada Moser;-0.97")
    close_month(office, 7)
    run = Run(office, 8, 5)
    assert [cents for cents, *_ in run.entries()] == [95]
    office = set_opening(office, "Ada Moser;-0.96")
    excess = [(f"Ada Moser, {list_documents(office, ADA)[1].reference}", {"amount": euros(1)})]
    assert (plan(office, ADA, LATE)[0], list_left_out(office, "debit_not_announced")) == (
        [],
        excess,
    )
    book_entries(office, "2026-08-17", run.entries())
    assert plan(office, ADA, LATE) == ([], ["debit_not_announced"])
    book_entries(office, "2026-08-20", run.entries(), "AM04")
    assert plan(office, ADA, LATE) == ([95], ["debit_not_announced"])


@pytest.mark.parametrize("is_booked", [False, True])
def test_a_replacement_with_a_set_off_is_debited_again_after_a_return(close_june, is_booked):
    office = set_opening(close_june(), "Ada Moser;-0.30")
    key, run = unlock(office.folder / KEY), Run(office, 7, 3)
    if is_booked:
        book_entries(office, "2026-07-17", run.entries())
    cancel(office, "2026-0001", key, LATE)
    close(office, "2026-06", key, LATE)
    new = list_documents(office, ADA)[-1]
    assert (new.account_cents, new.paid_cents + new.sent_cents, new.due_cents) == (30, 66, 0)
    if not is_booked:
        book_entries(office, "2026-07-17", run.entries())
    book_entries(office, "2026-09-02", run.entries(), "AM04")
    assert plan(office, ADA, date(2026, 9, 3)) == ([66], [])


def test_only_a_write_off_of_more_than_one_euro_holds_payouts(close_june):
    office = close_june(fee_per_month=1.01)
    (entry,) = write_off(office, invoice := list_documents(office, SUN)[0])
    assert list_held(office) == [(euros(160), SUNS_FEE)]
    bookings.undo(office, [entry.label], unlock(office.folder / KEY), LATE)
    pay_cash(office, SUNS_FEE, 1)
    write_off(office, invoice)
    assert plan(office, SUN, LATE) == ([-160], [])


def test_a_returned_debit_holds_payouts_until_its_last_cent_is_paid(close_june):
    run = Run(office := close_june(SUNS_MANDATE, fee_per_month=0.6), 7, 3)
    take_back(office, run.paths["payout"].name)
    assert plan(office, SUN, LATE) == ([-160], [])  # The debit is at the bank, so is not overdue.
    book_entries(office, "2026-07-17", run.entries())
    book_entries(office, "2026-07-20", run.entries()[1:2], "AM04")
    pay_cash(office, SUNS_FEE, 59, LATE)
    assert plan(office, SUN, LATE) == ([1], ["payout_held"])
    assert list_held(office) == [(euros(160), SUNS_FEE)]
    pay_cash(office, SUNS_FEE, 1, LATE)
    assert plan(office, SUN, LATE) == ([-160], [])


def test_one_overdue_cent_holds_what_was_not_released(close_june):
    office = close_june(fee_per_month=0.6)
    pay_cash(office, SUNS_FEE, 59)
    cash = pay_cash(office, SUNS_CREDIT, 1)
    assert list_held(office) == [(euros(159), SUNS_FEE)]
    bookings.confirm_refunds(office, [SUNS_CREDIT])
    assert [cents for cents, *_ in Run(office, 9, 1).entries("payout")] == [-159]
    bookings.undo(office, [cash.label], unlock(office.folder / KEY), LATE)
    assert list_held(office) == [(euros(1), SUNS_FEE)]


def test_a_cancelled_invoice_holds_payouts_until_it_is_paid(close_june):
    pay(office := close_june(fee_per_month=0.6), SUN, 59)
    pay(office, ADA, 156)
    for number in ("2026-0001", SUNS_FEE):
        cancel(office, number, unlock(office.folder / KEY), LATE)
    assert list_held(office) == [(euros(160), SUNS_FEE)]
    pay(office, SUN, 1, "2026-07-11")
    assert plan(office, SUN, LATE) == ([-160], [])


def test_cancelled_documents_whose_money_is_at_the_bank_hold_no_payout(close_june):
    Run(office := close_june(SUNS_MANDATE, fee_per_month=0.6), 7, 3)
    close_month(office, 7)
    for number in (SUNS_FEE, SUNS_CREDIT):
        cancel(office, number, unlock(office.folder / KEY), date(2026, 8, 3))
    assert plan(office, SUN, date(2026, 8, 5)) == ([-160, 60], [])


def test_an_opening_debt_holds_payouts_but_a_carried_invoice_does_not(close_june):
    office = close_june(fee_per_month=0.6, minimum_amount=1)
    assert plan(office, SUN, LATE) == ([-160], [])
    office = set_opening(office, "Sun GmbH;0.50", date(2026, 7, 10), ["opening_after_invoice"])
    assert list_held(office, date(2026, 7, 10)) == []
    assert list_held(office, date(2026, 7, 11)) == [(euros(160), "opening-m2")]


def test_a_debtor_with_a_closed_account_is_held_instead_of_paid_by_hand(close_june):
    run = Run(office := close_june(SUNS_MANDATE, fee_per_month=1.01), 7, 3)
    take_back(office, run.paths["payout"].name)
    book_entries(office, "2026-07-17", run.entries())
    book_entries(office, "2026-07-20", run.entries()[1:2], "AC04")
    write_off(office, list_documents(office, SUN)[0])
    assert plan(office, SUN, LATE) == ([], ["payout_held"])
    bookings.confirm_refunds(office, [SUNS_CREDIT])
    assert plan(office, SUN, LATE) == ([], [])  # The closed account still stops it.
