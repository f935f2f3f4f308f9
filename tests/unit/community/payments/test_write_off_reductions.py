"""A correction of a written-off document lowers the write-off, and not the next payment."""

from datetime import date
from functools import partial

import pytest
from tests.support.accountant_books import compare_with_books
from tests.support.community_folder import day_file, take
from tests.support.document_rules import broken_rules
from tests.support.sepa_office import Run, book_entries, close_month, configure
from tests.unit.community.payments import test_accounts
from tests.unit.community.payments.test_accounts import (
    ADA,
    BEN,
    LATE,
    SUN,
    list_documents,
    list_open,
    pay,
    pay_cash,
    plan,
)

from gridpact import Community
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.payments import bookings
from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
from gridpact.community.database.write_offs import insert_write_off
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.labels import list_prepayments
from gridpact.community.office import KEY, Office
from gridpact.community.payments import write_offs
from gridpact.community.payments.balances import entries_of, sum_write_offs
from gridpact.community.views.books.records import read_records
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Translator
from gridpact.core.units import NANO_PER_CENT
from gridpact.node.signer.keyfile import unlock

folder, close_june = test_accounts.folder, test_accounts.close_june
JUNE, JULY = "2026-06", "2026-07"


def write_off(office, number):
    write_offs.write_off(office, [number], unlock(office.folder / KEY), date(2026, 7, 30))


def lower_fee(office, fee):
    """Correct June's fee, and close July with the same one."""
    Community(configure(office, fee_per_month=fee).folder).apply(CorrectPeriod(JUNE, ["fees"]))
    close_month(office := Office.open(office.folder), 7)
    return office


def read_state(office, member):
    """Return the written-off and the open cents, after comparing them with books and ledger."""
    office = Office.open(office.folder)
    open_cents, lost_cents = list_open(office, member), sum(sum_write_offs(office).values())
    balance_nano = office.entries[f"account/{member}"].value.available_nano
    rows = [row for row in read_records(office).journal if row.member == member]
    assert sum(row.change_of("write_offs") for row in rows) == lost_cents
    assert sum(row.change_of("members") for row in rows) == sum(open_cents)
    assert balance_nano == -sum(open_cents) * NANO_PER_CENT
    compare_with_books(office.folder, "ekr", 2026)
    return lost_cents, open_cents


def sum_vat_taken_back(office):
    return sum(row.total.vat_cents for row in read_records(office).reductions)


@pytest.fixture
def office(close_june):
    """Write off Ben's invoice for June: 0.96 for energy, a fee of 5.00, and 1.19 of VAT."""
    office = close_june(fee_per_month=5, vat='"standard"')
    write_off(office, list_documents(office, BEN)[0].number)
    return office


@pytest.mark.parametrize(
    ("fee", "cents", "lost_cents", "vat_cents"),
    # With a fee of 2.03, the cent from rounding the VAT once goes to the write-off.
    [(4, 595, 595, 99), (2.03, 359, 358, 60), (0, 115, 115, 19)],
)
def test_the_next_invoice_asks_for_its_own_rows_in_full(office, fee, cents, lost_cents, vat_cents):
    office = lower_fee(office, fee)
    july = list_documents(office, BEN)[1]
    assert july.due_cents == cents
    assert read_state(office, BEN) == (lost_cents, [0, cents])
    assert sum_vat_taken_back(office) == vat_cents
    assert [row[1] for row in list_prepayments(july, Translator("en"))] == [lost_cents - 715]
    assert not broken_rules(write_xml(july))
    assert not list_documents(office, ADA)[1].write_off_reductions


def test_a_further_charge_leaves_the_write_off(office):
    assert read_state(lower_fee(office, 6), BEN) == (715, [0, 955])


def test_an_invoice_with_a_negative_total_is_debited_and_can_be_returned(close_june):
    office = close_june(fee_per_month=5, payout_after_collection="true")
    write_off(office, list_documents(office, ADA)[0].number)
    july = list_documents(office := lower_fee(office, 0), ADA)[1]
    assert (july.total_cents, july.due) == (-404, date(2026, 8, 17))
    assert plan(office, ADA, date(2026, 8, 10))[0] == [96]
    Run(office, 8, 10)
    for day, cents, open_cents in (("2026-08-17", 96, 0), ("2026-08-20", -99, 96)):
        book_entries(office, day, [(cents, f"For {july.reference}", july.member.iban)])
        assert read_state(office, ADA) == (96, [0, open_cents])
    with pytest.raises(InputError):  # The return is no payout, so it needs its debit.
        bookings.undo(office, ["E2"], unlock(office.folder / KEY), LATE)


@pytest.mark.parametrize(("paid_cents", "state"), [(300, (96, [0, 396])), (550, (0, [0, 242]))])
def test_only_the_part_of_a_credit_that_was_paid_is_refunded(close_june, paid_cents, state):
    (june,) = list_documents(office := close_june(fee_per_month=5), BEN)
    pay_cash(office, june.number, paid_cents)
    write_off(office, june.number)
    office = lower_fee(office, 3)
    assert read_state(office, BEN) == state
    cancel(office, list_documents(office, BEN)[1].number, unlock(office.folder / KEY), LATE)
    assert read_state(office, BEN) == (596 - paid_cents, [0, 0])


def test_a_write_off_that_has_fallen_to_zero_can_be_undone(close_june):
    (june,) = list_documents(office := close_june(fee_per_month=5), BEN)
    pay_cash(office, june.number, 550)
    write_off(office, june.number)
    bookings.undo(office := lower_fee(office, 3), ["E2"], unlock(office.folder / KEY), LATE)
    cancel(office, list_documents(office, BEN)[1].number, unlock(office.folder / KEY), LATE)
    assert (read_state(office, BEN), entries_of(office)[2].payment.parts) == ((0, [46, 0]), ())


@pytest.mark.parametrize("is_paid_first", [False, True])
def test_a_member_who_pays_after_all_gets_the_credit(office, is_paid_first):
    if is_paid_first:
        pay(office, BEN, 715, "2026-07-31")
    office = lower_fee(office, 4)
    assert list_documents(office, BEN)[1].due_cents == (475 if is_paid_first else 595)
    if not is_paid_first:
        pay(office, BEN, 715, "2026-08-10")
    bookings.undo(office, ["E1"], unlock(office.folder / KEY), LATE)
    assert (read_state(office, BEN), sum_vat_taken_back(office)) == ((0, [0, 475]), 0)


def test_a_replacement_of_the_correcting_invoice_lowers_the_write_off_once(office):
    office, key = lower_fee(office, 4), unlock(office.folder / KEY)
    cancel(office, list_documents(office, BEN)[1].number, key, LATE)
    assert (read_state(office, BEN), sum_vat_taken_back(office)) == ((715, [0, 0]), 119)
    close(office, JULY, key, LATE)
    assert (read_state(office, BEN), sum_vat_taken_back(office)) == ((595, [0, 595]), 99)
    assert [item.due_cents for item in list_documents(office, BEN)[1:]] == [595, -475, 595]


def test_a_replacement_of_the_written_off_invoice_asks_for_the_corrected_amount(office):
    office, key = lower_fee(office, 4), unlock(office.folder / KEY)
    june, july = list_documents(office, BEN)
    write_offs.write_off(office, [july.number], key, LATE)
    assert sum_vat_taken_back(office) == 2 * 99
    cancel(office, june.number, key, LATE)
    close(office, JUNE, key, LATE)
    assert read_state(office, BEN) == (595, [595, 0])
    assert list_documents(office, BEN)[-1].due_cents == 595


def test_a_producer_does_not_repay_what_was_never_paid_out(close_june):
    (june,) = list_documents(office := close_june(), SUN)
    write_off(office, june.number)
    take(office, day_file(office.folder.parent, date(2026, 6, 30), ben=True, sun=0))
    close_month(office, 7)
    assert read_state(office, SUN) == (0, [0, -160])
    assert plan(office, SUN, LATE)[0] == [-160]


def test_the_credit_is_not_also_set_off_against_another_debt(office):
    Community(office.folder).apply(SetOpeningBalances("Ben Kern;10", date(2026, 6, 1)))
    july = list_documents(lower_fee(office, 0), BEN)[1]
    assert (july.due_cents, [item.cents for item in july.brought_forward]) == (1115, [1000])


def test_an_overpayment_of_the_correcting_invoice_leaves_the_vat_of_the_write_off(office):
    july = list_documents(office := lower_fee(office, 0), BEN)[1]
    book_entries(office, "2026-08-10", [(200, f"For {july.reference}", july.member.iban)])
    assert (read_state(office, BEN), sum_vat_taken_back(office)) == ((115, [0, -85]), 19)


def test_corrections_of_two_periods_leave_no_cent_to_pay_out(close_june):
    close_month(office := close_june(fee_per_month=2.03, vat='"standard"'), 7)
    key = unlock(office.folder / KEY)
    write_offs.write_off(office, [item.number for item in list_documents(office, BEN)], key, LATE)
    for period in (JUNE, JULY):
        Community(configure(office, fee_per_month=0).folder).apply(CorrectPeriod(period, ["fees"]))
    close(Office.open(office.folder), "2026-08", key, LATE)
    assert read_state(office, BEN) == (2 * 359 - 487, [0, 0, 0])


def bill_row(office, cents, period, closed, day=LATE):
    Community(office.folder).apply(AddManualRow("Ben Kern", cents, "Correction", period=period))
    close(office := Office.open(office.folder), closed, unlock(office.folder / KEY), day)
    return office


@pytest.mark.parametrize(("unpaid_cents", "lowered"), [(100, [596]), (101, [596, 101])])
def test_a_credit_reaches_another_period_last_and_spares_its_remainder(
    close_june, unpaid_cents, lowered
):
    close_month(office := close_june(fee_per_month=5), 7)
    june, july = list_documents(office, BEN)
    pay_cash(office, june.number, 596 - unpaid_cents)
    Community(office.folder).apply(SetOpeningBalances("Ben Kern;10", date(2026, 7, 1)))
    office, key = Office.open(office.folder), unlock(office.folder / KEY)
    write_offs.write_off(office, [june.number, july.number, "opening-m3"], key, LATE)
    august = list_documents(bill_row(office, -900, JULY, "2026-08"), BEN)[2]
    assert [item.cents for item in august.write_off_reductions] == lowered


def test_nobody_repays_a_refund_that_was_written_off(close_june):
    (june,) = list_documents(office := close_june(fee_per_month=0, vat='"standard"'), BEN)
    pay_cash(office, june.number, 115)
    office = bill_row(office, -596, JUNE, JULY)
    key = unlock(office.folder / KEY)
    write_offs.write_off(office, [list_documents(office, BEN)[1].number], key, LATE)
    office = bill_row(office, 596, JUNE, "2026-08")
    assert (read_state(office, BEN), sum_vat_taken_back(office)) == ((0, [0, 0, 115]), 0)
    cancel(office, list_documents(office, BEN)[2].number, key, LATE)
    assert (read_state(office, BEN), sum_vat_taken_back(office)) == ((-600, [0, 0, 0]), -100)


def test_a_lowered_write_off_moves_no_earlier_set_off(close_june):
    close_month(office := close_june(fee_per_month=5), 7)
    office = bill_row(office, 100, "", "2026-08")
    june, _, august = list_documents(office, BEN)
    book_entries(office, "2026-09-01", [(300, f"For {august.reference}", june.member.iban)])
    write_offs.write_off(office, [june.number], unlock(office.folder / KEY), LATE)
    office = bill_row(office, -150, JUNE, "2026-09", date(2026, 10, 1))
    assert read_state(office, BEN) == (246, [0, 596, 0, 0])


def test_a_negative_invoice_that_is_due_keeps_its_set_off(close_june):
    (june,) = list_documents(office := close_june(), BEN)
    office = bill_row(office, 900, "", JULY, date(2026, 8, 3))
    write_offs.write_off(
        office, [list_documents(office, BEN)[1].number], unlock(office.folder / KEY), LATE
    )
    Community(office.folder).apply(AddManualRow("Ben Kern", 200, "Service"))
    office = bill_row(office, -900, JULY, "2026-08")
    pay(office, BEN, june.total_cents + 200, "2026-09-01")
    office = bill_row(office, 300, "", "2026-09", date(2026, 10, 1))
    assert read_state(office, BEN) == (96, [0, 0, 0, 300])


def test_two_periods_share_the_write_off_onto_which_they_were_carried(close_june):
    close_month(office := close_june(fee_per_month=2, minimum_amount=5), 7)
    july, key = list_documents(office, BEN)[1], unlock(office.folder / KEY)
    pay_cash(office, july.number, 292, LATE)
    write_offs.write_off(office, [july.number], key, LATE)
    for period in (JUNE, JULY):
        Community(configure(office, fee_per_month=0).folder).apply(CorrectPeriod(period, ["fees"]))
    close(office := Office.open(office.folder), "2026-08", key, LATE)
    reductions = list_documents(office, BEN)[2].write_off_reductions
    assert [(item.period, item.cents) for item in reductions] == [(JUNE, 200), (JULY, 100)]
    assert read_state(office, BEN) == (0, [0, 0, -100])


def test_a_write_off_of_an_earlier_release_still_takes_back_no_vat(close_june, monkeypatch):
    office = close_june(fee_per_month=5, vat='"standard"')
    with monkeypatch.context() as patch:
        patch.setattr(write_offs, "insert_write_off", partial(insert_write_off, with_vat=False))
        write_off(office, list_documents(office, BEN)[0].number)
    office = lower_fee(office, 4)
    assert (read_state(office, BEN), sum_vat_taken_back(office)) == ((595, [0, 595]), 0)
