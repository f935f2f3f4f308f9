"""Corrections of written-off invoices, and of the status that decides on input VAT."""

from datetime import date
from functools import cache
from random import Random
from shutil import copytree

import pytest
from tests.support.accountant_books import compare_with_books
from tests.support.clock import clock_at, move_clock
from tests.support.community_folder import day_file, new_office, take
from tests.support.tariff_settings import edit_settings
from tests.unit.community.actions.corrections.test_past_periods import (
    DAYS,
    DECEMBER,
    NOVEMBER,
    Books,
    write_table,
)

from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod, LockYear
from gridpact.community.actions.payments.bank import RecordCashPayment, UndoBookings, WriteOff
from gridpact.community.actions.payments.reminders import Remind
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.connection import write_database
from gridpact.community.payments.balances import account_items
from gridpact.community.views.books.accountant.bookings import list_bookings
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.result import compute_result
from gridpact.core.units import NANO_PER_CENT

STANDARD, SMALL = '"standard"', '"small_business"'
ADA = "2026-0001"


@pytest.fixture(scope="module")
def bill_once(tmp_path_factory):
    """A function that builds the community of `start`, once for each VAT status."""

    @cache
    def bill(status):
        parent = tmp_path_factory.mktemp("november")
        office = new_office(parent, write_table(status="standard"))
        office = edit_settings(office, fee_per_month=5, vat=status)
        take(office, *(day_file(parent, day) for day in DAYS))
        books = Books(office.folder)
        books.close(NOVEMBER)
        return books

    return bill


@pytest.fixture
def start(bill_once, tmp_path, monkeypatch):
    """Bill November in 2026: 6.92 net to Ada, 5.00 to Sun, and 1.60 with 0.32 of VAT from Sun."""

    def bill(status):
        move_clock(date(2026, 12, 3))
        billed = bill_once(status)
        books = Books(copytree(billed.folder, tmp_path / "c"))
        books.new, books.codes = list(billed.new), list(billed.codes)
        move_clock(date(2027, 2, 3))
        return books

    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    return bill


def list_cents(outcome, code, name):
    values = (item.values[name] for item in outcome.findings if item.code == code)
    return [value["amount_nano"] // NANO_PER_CENT for value in values]


def list_results(books):
    return [compute_result(read_records(books.office), year) for year in (2026, 2027)]


def sum_output_vat(books):
    rows = (row for result in list_results(books) for row in result.vat)
    return sum(row.vat_cents for row in rows if row.side == "sales")


@pytest.mark.parametrize("is_replaced", [False, True])
@pytest.mark.parametrize(("old", "new", "sign"), [(STANDARD, SMALL, -1), (SMALL, STANDARD, 1)])
def test_input_vat_follows_a_corrected_status_in_the_open_year(start, old, new, sign, is_replaced):
    books = start(old)
    books.apply(LockYear(2026), accept=["statement_needed"])
    locked = list_results(books)[0]
    days = date(2026, 1, 1), date(2026, 12, 31)
    bookings = list_bookings(read_records(books.office), *days)
    edit_settings(books.office, vat=new)
    receipt = books.apply(CorrectPeriod(NOVEMBER, ["vat"]))
    assert list_cents(receipt, "input_vat_changed", "amount") == [32]
    if is_replaced:
        books.apply(CancelDocument(ADA))
        books.close(NOVEMBER)
        assert "input_vat_changed" in books.codes
    books.close(DECEMBER)
    assert ("input_vat_changed" in books.codes) != is_replaced
    before, after = list_results(books)
    assert (before.rows, before.vat_payable_cents) == (locked.rows, locked.vat_payable_cents)
    assert list_bookings(read_records(books.office), *days) == bookings
    assert (after.vat_payable_cents, after.result_cents) == (sign * (138 + 100 - 32), sign * 32)
    compare_with_books(books.folder, "ekr", 2027)


def test_the_announced_input_vat_includes_earlier_corrections_of_the_period(start):
    books = start(STANDARD)
    take(books.office, day_file(books.folder.parent, DAYS[0], sun=0.5))
    books.close(DECEMBER)
    edit_settings(books.office, vat=SMALL)
    receipt = books.apply(CorrectPeriod(NOVEMBER, ["vat"]))
    assert list_cents(receipt, "input_vat_changed", "amount") == [32 - 8]


def test_a_later_credit_note_follows_the_status_of_the_days_that_it_corrects(start):
    books = start(STANDARD)
    edit_settings(books.office, vat='{2026-01-01 = "small_business", 2026-12-01 = "standard"}')
    books.apply(CorrectPeriod(NOVEMBER, ["vat"]))
    take(books.office, day_file(books.folder.parent, DAYS[0], sun=0.5))
    assert books.close(DECEMBER)["Sun", "self_billed"] == -48
    assert sum(result.vat_payable_cents for result in list_results(books)) == 0
    compare_with_books(books.folder, "ekr", 2027)


def write_off_all(books):
    items = [item for item in account_items(books.office) if item.member.name == "Ada"]
    return books.apply(WriteOff([item.reference for item in items]), accept=["large_write_off"])


def correct(books, fact, setting):
    if setting:
        edit_settings(books.office, **setting)
        return books.apply(CorrectPeriod(NOVEMBER, [fact]))
    return take(books.office, day_file(books.folder.parent, DAYS[0], sun=0.5))


corrections = pytest.mark.parametrize(
    ("fact", "setting", "credit_cents", "others_cents"),
    [
        ("vat", {"vat": SMALL}, 138, 0),
        ("fees", {"fee_per_month": 3}, 240, 60),
        ("prices", {"shared": 10}, 38, 100),
        ("readings", {}, 58, 100),
    ],
)
"""A correction, its credit for Ada, and the VAT that remains on Sun's fee."""


@corrections
def test_a_written_off_invoice_is_corrected_by_its_replacement(
    start, fact, setting, credit_cents, others_cents
):
    books = start(STANDARD)
    books.apply(WriteOff([ADA]), accept=["large_write_off"])
    receipt = correct(books, fact, setting)
    if setting:
        assert list_cents(receipt, "corrects_write_off", "amount") == [830]
    plan = books.plan(ClosePeriod(DECEMBER))
    assert list_cents(plan, "corrects_write_off", "credit") == [credit_cents]
    books.apply(CancelDocument(ADA))
    books.close(NOVEMBER)
    write_off_all(books)
    assert ("Ada", "invoice") not in books.close(DECEMBER)
    assert "corrects_write_off" not in books.codes
    assert sum_output_vat(books) == others_cents


@corrections
@pytest.mark.parametrize("is_written_off_first", [False, True])
def test_a_correction_and_a_write_off_take_the_vat_back_once(
    start, fact, setting, credit_cents, others_cents, is_written_off_first
):
    books = start(STANDARD)
    if is_written_off_first:
        books.apply(WriteOff([ADA]), accept=["large_write_off"])
    correct(books, fact, setting)
    assert books.close(DECEMBER)["Ada", "invoice"] == -credit_cents
    if is_written_off_first:
        assert sum_output_vat(books) == pytest.approx(others_cents, abs=1)
    write_off_all(books)
    assert sum_output_vat(books) == pytest.approx(others_cents, abs=1)
    compare_with_books(books.folder, "ekr", 2027)


def test_a_correction_leaves_the_write_off_of_a_locked_year(start):
    books = start(STANDARD)
    with clock_at(date(2026, 12, 30)):
        books.apply(WriteOff([ADA]), accept=["large_write_off"])
    books.apply(LockYear(2026), accept=["statement_needed"])
    rows = compare_with_books(books.folder, "ekr", 2026).rows
    correct(books, "fees", {"fee_per_month": 3})
    books.close(DECEMBER)
    assert compare_with_books(books.folder, "ekr", 2026).rows == rows
    compare_with_books(books.folder, "ekr", 2027)
    assert sum_output_vat(books) == 60
    books.apply(UndoBookings(["E1"]))
    compare_with_books(books.folder, "ekr", 2027)
    assert sum_output_vat(books) == 60 + 98


def test_unpaid_vat_that_was_billed_late_is_still_due_on_the_paid_part(start):
    books = start(SMALL)
    books.apply(RecordCashPayment(ADA, 692, date(2027, 2, 3)))
    correct(books, "vat", {"vat": STANDARD})
    assert books.close(DECEMBER)["Ada", "invoice"] == 138
    write_off_all(books)
    assert sum_output_vat(books) == 100 + 115


@pytest.mark.parametrize("seed", range(10, 14))
def test_the_remaining_vat_is_that_within_the_members_payments(start, seed):
    books, rng, paid_cents = start(STANDARD), Random(seed), 0
    today = date(2027, 6, 3)
    move_clock(today)
    fees = rng.sample([1, 2, 3, 7, 9], 4)
    for period, fee in zip([DECEMBER, "2027-01", "2027-02", "2027-03"], fees, strict=True):
        for item in account_items(books.office):
            if item.member.name != "Ada" or rng.random() < 0.3:
                continue
            if item.open_cents > 0 and rng.random() < 0.4:
                paid_cents += (cents := min(item.open_cents, rng.randint(1, 1200)))
                books.apply(RecordCashPayment(item.reference, cents, today))
            books.apply(WriteOff([item.reference]), accept=["large_write_off"])
        if rng.random() < 0.5:
            books.apply(AddManualRow("Ada", rng.randrange(1, 600), "Service"))
        correct(books, "fees", {"fee_per_month": fee})
        if rng.random() < 0.4:
            own = [item for item in issued_documents(books.office) if item.member == "m1"]
            earlier, _, document = rng.choice(own)
            books.apply(CancelDocument(document.reference))
            books.close(earlier, accept=["setting_differs"])
        books.close(period)
    write_off_all(books)
    assert sum_output_vat(books) == pytest.approx(20 * fees[-1] + paid_cents / 6, abs=2)
    compare_with_books(books.folder, "ekr", 2027)


@pytest.mark.parametrize(
    ("old", "new", "vat_cents"), [(SMALL, STANDARD, 175), (STANDARD, SMALL, 0)]
)
def test_a_credit_that_is_written_off_has_the_corrected_rate(start, old, new, vat_cents):
    books = start(old)
    books.apply(RecordCashPayment(ADA, books.new[0].total_cents, date(2027, 2, 3)))
    edit_settings(books.office, vat=new, fee_per_month=3)
    books.apply(CorrectPeriod(NOVEMBER, ["vat", "fees"]))
    assert books.close(DECEMBER)["Ada", "invoice"] < 0
    write_off_all(books)
    assert sum_output_vat(books) == vat_cents  # a sixth of Ada's 6.92, and 0.60 on Sun's fee


@pytest.mark.parametrize(
    ("old", "new", "cost_cents"), [(SMALL, STANDARD, 24), (STANDARD, SMALL, 0)]
)
def test_input_vat_on_a_correction_follows_the_corrected_days(start, old, new, cost_cents):
    books = start(old)
    edit_settings(books.office, vat=f"{{2026-01-01 = {old}, 2026-12-01 = {new}}}")
    books.apply(AddManualRow("Ada", 500, "Service"))
    correct(books, "readings", {})
    books.close(DECEMBER)
    assert "input_vat_changed" not in books.codes
    rows = [row for result in list_results(books) for row in result.rows]
    assert -sum(row.cents for row in rows if row.account == "input_vat") == cost_cents
    compare_with_books(books.folder, "ekr", 2027)


@pytest.mark.parametrize(("index", "vat_cents"), [(0, 10), (2, -8)])
def test_a_written_off_balance_of_a_smaller_replacement_keeps_its_vat(start, index, vat_cents):
    books = start(STANDARD)
    for item in books.new:
        books.apply(RecordCashPayment(item.number, item.total_cents, date(2027, 2, 3)))
    books.apply(CancelDocument(books.new[index].number))
    correct(books, "readings", {})
    books.close(NOVEMBER)
    before_cents = list_results(books)[1].vat_payable_cents
    books.apply(WriteOff([books.new[0].number]))
    assert list_results(books)[1].vat_payable_cents - before_cents == vat_cents
    compare_with_books(books.folder, "ekr", 2027)


def test_the_next_year_opens_with_the_result_after_lost_input_vat(start):
    first, second = list_results(start(SMALL))
    opening = {row.account: row.opening_cents for row in second.balances}
    assert (opening["retained_result"], opening.get("input_vat", 0)) == (-first.result_cents, 0)


def test_a_taxed_correction_does_not_make_an_exempt_period_deductible(start):
    books = start(STANDARD)
    edit_settings(books.office, vat=f"{{2026-01-01 = {STANDARD}, 2026-12-01 = {SMALL}}}")
    books.apply(AddManualRow("Sun", 500, "Rent", on_credit_note=True))
    correct(books, "readings", {})
    books.close(DECEMBER)
    assert [row.cents for row in list_results(books)[1].rows if row.account == "input_vat"] == [
        -100
    ]
    compare_with_books(books.folder, "ekr", 2027)


def test_the_debt_from_a_smaller_replacement_of_a_credit_note_is_reminded(start):
    books = start(STANDARD)
    for item in books.new:
        books.apply(RecordCashPayment(item.number, item.total_cents, date(2027, 2, 3)))
    books.apply(CancelDocument(books.new[-1].number))
    correct(books, "readings", {})
    books.close(NOVEMBER)
    letters = Remind().plan(books.office, date(2027, 4, 1)).preview.letters
    assert [letter.cents for letter in letters] == [48]


def test_input_vat_follows_invoices_that_are_replaced_on_their_own_day(start):
    books = start(STANDARD)
    move_clock(date(2026, 12, 3))
    for invoice in books.new[:2]:
        books.apply(CancelDocument(invoice.number))
    edit_settings(books.office, vat=SMALL)
    books.close(NOVEMBER, accept=["setting_adopted"])
    assert list_results(books)[0].vat_payable_cents == 0


@pytest.mark.parametrize(("old", "new"), [(SMALL, STANDARD), (STANDARD, SMALL)])
def test_a_replacement_keeps_a_status_that_changed_within_the_period(start, old, new):
    books = start(f"{{2026-01-01 = {old}, 2026-11-30 = {new}}}")
    original = books.new[0]
    assert books.list_facts() == []
    books.apply(CancelDocument(ADA))
    books.close(NOVEMBER)
    assert books.new[0].vat_totals == original.vat_totals


def bill_only_a_credit_note(books):
    """Close December in 2027 with 1.00 of VAT on a rent and no sales, and move on to 2028."""
    books.apply(AddManualRow("Sun", 500, "Rent", on_credit_note=True))
    assert books.close(DECEMBER) == {("Sun", "self_billed"): 600}
    move_clock(date(2028, 2, 3))


def list_payable(books):
    return [
        compute_result(read_records(books.office), year).vat_payable_cents for year in (2027, 2028)
    ]


@pytest.mark.parametrize("has_facts", [True, False])
@pytest.mark.parametrize(
    ("old", "new", "first_cents", "change_cents"),
    [(STANDARD, SMALL, -100, 100), (SMALL, STANDARD, 0, -100)],
)
def test_input_vat_of_a_period_without_sales_changes_only_on_the_day_of_a_correction(
    start, old, new, first_cents, change_cents, has_facts
):
    bill_only_a_credit_note(books := start(old))
    if not has_facts:  # Version 0.2 stored none.
        with write_database(books.folder) as db:
            db.execute("DELETE FROM period_facts")
    books.apply(LockYear(2027), accept=["statement_needed"])
    edit_settings(books.office, vat=new)
    assert list_payable(books) == [first_cents, 0]
    receipt = books.apply(CorrectPeriod(DECEMBER, ["vat"]))
    assert list_cents(receipt, "input_vat_changed", "amount") == [100]
    assert list_payable(books) == [first_cents, change_cents]
    for year in (2027, 2028):
        compare_with_books(books.folder, "ekr", year)
    edit_settings(books.office, vat=old)
    books.apply(CorrectPeriod(DECEMBER, ["vat"]))
    assert list_payable(books) == [first_cents, 0]


def test_the_first_sales_of_a_corrected_period_leave_its_earlier_year_alone(start):
    bill_only_a_credit_note(books := start(STANDARD))
    edit_settings(books.office, vat=SMALL)
    books.apply(CorrectPeriod(DECEMBER, ["vat"]))
    books.apply(AddManualRow("Ada", 500, "Service", period=DECEMBER))
    books.close("2027-01")
    assert list_payable(books) == [-100, 100]
