"""Input VAT by the day of supply, and VAT under reverse charge, in the result and in both files.

A German community buys from Sun at 10.00 EUR in total: for 2.00 on 29 November, and for 8.00 on 30
November. The VAT of 19 % is 38 cents for the first day, and 152 for the second.
"""

from datetime import date, timedelta
from functools import cache
from random import Random
from shutil import copytree

import pytest
from tests.support.accountant_books import GERMAN_CODES, REVERSE_CHARGE_KEYS, compare_with_books
from tests.support.clock import move_clock
from tests.support.community_folder import day_file, join, take, with_sender
from tests.support.tariff_settings import edit_settings
from tests.unit.apps.cli.small_run import call
from tests.unit.community.actions.billing.test_correction_checks import list_cents
from tests.unit.community.actions.corrections.test_past_periods import (
    DAYS,
    DECEMBER,
    NOVEMBER,
    Books,
    write_table,
)

from gridpact.community.actions.billing.documents import CancelDocument
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod, LockYear
from gridpact.community.actions.payments.bank import RecordCashPayment, UndoBookings, WriteOff
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import Office
from gridpact.community.payments.balances import account_items
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.reports import tabulate_vat
from gridpact.community.views.books.result import compute_result

ALWAYS, NEVER = '"standard"', '"small_business"'
STARTS = f"{{2026-01-01 = {NEVER}, 2026-11-30 = {ALWAYS}}}"
ENDS = f"{{2026-01-01 = {ALWAYS}, 2026-11-30 = {NEVER}}}"
LOST_CENTS = {ALWAYS: 0, STARTS: 38, ENDS: 152, NEVER: 190}
FEBRUARY = date(2027, 2, 3)
producers = pytest.mark.parametrize("producer", ["standard", "reseller"])


@pytest.fixture(scope="module")
def bill_once(tmp_path_factory):
    @cache
    def bill(status, producer):
        folder = tmp_path_factory.mktemp("november") / "c"
        call("community", "init", folder, "--name", "Sonnfeld", "--unsealed", "--country", "DE")
        path = folder / "community.toml"
        text = with_sender(path.read_text("utf-8"))
        path.write_text(text.replace("[sender]", '[sender]\nvat_id = "DE136695976"'), "utf-8")
        office = edit_settings(
            Office.open(folder), vat=status, shared=150, delivered=100, retail=200
        )
        join(office, write_table(status=producer))
        suns = zip(DAYS, (0.25, 1), strict=True)
        take(office, *(day_file(folder.parent, day, sun=sun) for day, sun in suns))
        Books(folder).close(NOVEMBER)
        return folder

    return bill


@pytest.fixture
def start(bill_once, tmp_path, monkeypatch):
    """Bill November in 2026, and move on to February."""

    def bill(status, producer):
        move_clock(date(2026, 12, 3))
        books = Books(copytree(bill_once(status, producer), tmp_path / "c"))
        move_clock(FEBRUARY)
        return books

    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    return bill


def check_year(books, year):
    """Compare a year's result, its table of VAT and both files; return the lost VAT."""
    records = read_records(books.office)
    result = compute_result(records, year)
    if result.rows or result.vat:
        compare_with_books(books.folder, "skr03", year)
        compare_with_books(books.folder, "ekr", year, GERMAN_CODES | REVERSE_CHARGE_KEYS)
    owed = sum(row.side == "sales" for row in result.vat) + len(result.reverse_charge)
    cents = [row[-1].cents for row in tabulate_vat(result).rows]
    lost_cents = cents.pop() if any(row.account == "input_vat" for row in result.rows) else 0
    assert sum(cents[:owed]) - sum(cents[owed:]) + lost_cents == result.vat_payable_cents
    return lost_cents


def find_credit_note(books):
    documents = (item.document for item in issued_documents(books.office))
    return [item for item in documents if item.kind == "self_billed"][-1]


@producers
@pytest.mark.parametrize("status", LOST_CENTS, ids=["always", "starts", "ends", "never"])
def test_only_the_vat_of_the_taxed_days_is_deducted(start, status, producer):
    books = start(status, producer)
    assert check_year(books, 2026) == LOST_CENTS[status]
    result = compute_result(read_records(books.office), 2026)
    output_cents = sum(row.vat_cents for row in result.vat if row.side == "sales")
    owed_cents = 190 if producer == "reseller" else 0
    assert sum(row.vat_cents for row in result.reverse_charge) == owed_cents
    assert result.vat_payable_cents == output_cents + owed_cents - (190 - LOST_CENTS[status])
    assert result.result_cents == 1500 - 1000 - LOST_CENTS[status]
    following = compute_result(read_records(books.office), 2027).balances
    opening = {row.account: row.opening_cents for row in following}
    assert opening["retained_result"] == -result.result_cents
    assert opening.get("output_vat", 0) + opening.get("input_vat", 0) == -result.vat_payable_cents


@producers
@pytest.mark.parametrize("status", [STARTS, ENDS])
def test_a_cancellation_and_a_correction_follow_their_days(start, status, producer):
    books = start(status, producer)
    books.apply(CancelDocument(find_credit_note(books).number))
    assert check_year(books, 2027) == -LOST_CENTS[status]
    books.close(NOVEMBER)
    assert check_year(books, 2027) == 0
    take(books.office, day_file(books.folder.parent, DAYS[0], sun=0.5))  # 2.00 more
    books.close(DECEMBER)
    assert check_year(books, 2027) == (38 if status == STARTS else 0)
    assert check_year(books, 2026) == LOST_CENTS[status]


@producers
@pytest.mark.parametrize("status", [STARTS, ENDS])
@pytest.mark.parametrize("parts", [1, 2])
def test_a_write_off_lowers_both_parts_in_proportion(start, status, parts, producer):
    books = start(status, producer)
    reference = find_credit_note(books).reference
    if parts == 2:
        books.apply(RecordCashPayment(reference, 595 if producer == "standard" else 500, FEBRUARY))
    books.apply(WriteOff([reference]), accept=["large_write_off"])
    assert check_year(books, 2027) == -LOST_CENTS[status] // parts
    books.apply(UndoBookings([read_records(books.office).reductions[0].voucher]))
    assert compute_result(read_records(books.office), 2027).vat_payable_cents == 0


@producers
@pytest.mark.parametrize(("old", "new"), [(NEVER, STARTS), (STARTS, ENDS), (ENDS, ALWAYS)])
def test_a_corrected_day_of_change_leaves_the_locked_year_alone(start, old, new, producer):
    books = start(old, producer)
    books.apply(LockYear(2026), accept=["statement_needed"])
    rows = compare_with_books(books.folder, "skr03", 2026).rows
    edit_settings(books.office, vat=new)
    receipt = books.apply(CorrectPeriod(NOVEMBER, ["vat"]))
    change_cents = LOST_CENTS[new] - LOST_CENTS[old]
    assert list_cents(receipt, "input_vat_changed", "amount") == [abs(change_cents)]
    books.apply(CancelDocument("2026-0001"))
    books.close(NOVEMBER)
    books.close(DECEMBER)
    assert check_year(books, 2027) == change_cents
    assert compare_with_books(books.folder, "skr03", 2026).rows == rows


def test_a_corrected_status_of_the_producer_is_divided_like_its_energy(start):
    books = start(STARTS, "standard")
    join(books.office, write_table(status="private"))
    books.apply(CorrectPeriod(NOVEMBER, ["vat:m2"]))
    books.close(DECEMBER)
    assert check_year(books, 2027) == -38


def test_a_row_without_energy_is_divided_by_its_days(start):
    books = start(f"{{2026-01-01 = {NEVER}, 2026-12-22 = {ALWAYS}}}", "standard")
    books.apply(AddManualRow("Sun", 3100, "Rent", on_credit_note=True))
    books.close(DECEMBER)
    assert check_year(books, 2027) == 21 * 19


@pytest.mark.parametrize("seed", range(3))
def test_the_books_and_the_files_agree_after_any_changes(start, seed):
    rng, today = Random(seed), date(2027, 6, 3)
    status, producer = rng.choice([STARTS, ENDS]), rng.choice(["standard", "reseller"])
    books, is_written_off = start(status, producer), False
    suns = [rng.randrange(1, 999) / 1000 for _ in DAYS]
    for day, sun in zip(DAYS, suns, strict=True):
        take(books.office, day_file(books.folder.parent, day, sun=sun))
    for period in (DECEMBER, "2027-01", "2027-02"):
        today += timedelta(days=1)
        move_clock(today)
        if (new := rng.choice(list(LOST_CENTS))) != status:
            edit_settings(books.office, vat=(status := new))
            books.apply(CorrectPeriod(NOVEMBER, ["vat"]))
        if rng.random() < 0.6:
            own = [item for item in issued_documents(books.office) if item.member == "m2"]
            earlier, _, document = rng.choice(own)
            books.apply(CancelDocument(document.reference))
            books.close(earlier)
        books.close(period)
        items = [item for item in account_items(books.office) if item.member.name == "Sun"]
        if rng.random() < 0.2 and (unpaid := [x.reference for x in items if x.open_cents]):
            books.apply(WriteOff(unpaid), accept=["large_write_off"])
            is_written_off = True
    lost_cents = check_year(books, 2026) + check_year(books, 2027)
    untaxed = {ALWAYS: [], STARTS: suns[:1], ENDS: suns[1:], NEVER: suns}[status]
    assert is_written_off or lost_cents == pytest.approx(152 * sum(untaxed), abs=3)
