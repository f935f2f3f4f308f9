"""Corrections of a VAT status that changes within the days of an invoiced row.

Each test compares the corrected documents with those that the right status gives at once.
"""

from collections import Counter
from datetime import date
from functools import cache
from shutil import copytree

import pytest
from tests.support import seller_invoices, trading_invoices
from tests.support.accountant_books import compare_with_books
from tests.support.clock import clock_at
from tests.support.community_folder import ADA, SUN, day_file, join, new_office, take
from tests.support.ended_days import end_period
from tests.support.rehearsal_dates import date_rehearsals_by_wall_clock
from tests.support.tariff_settings import edit_settings
from tests.unit.community.actions.corrections.test_past_periods import (
    DECEMBER,
    JANUARY,
    NOVEMBER,
    Books,
)

from gridpact.community.actions.billing.documents import CancelDocument
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.backups.origin import ORIGIN
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.connection import write_database
from gridpact.community.database.manual_rows import ManualRow, insert_manual_row
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.result import compute_result
from gridpact.community.views.corrections.pending import list_waiting_rows

SMALL, STANDARD = '"small_business"', '"standard"'
METER_FEE = '[fees.meter]\ntext = "Meter"\nper = "meter-month"\namount = {2026-01-01 = 30}'
ADA_ROW = f"Ada;{ADA};Verbrauch;27.11.2026;30.11.2026"
HANDOVER = f"Ada;{ADA};Verbrauch;01.10.2026;01.10.2026", ADA_ROW.replace("Ada", "Ben", 1)


def change_on(day, old=SMALL, new=STANDARD):
    return f"{{2026-01-01 = {old}, 2026-11-{day} = {new}}}"


def write_table(status="standard", consumers=(ADA_ROW,)):
    address = "Weg 1;4020;Linz;ATU12345675"
    rows = [f"{row};{address};" for row in consumers]
    rows.append(f"Sun;{SUN};Erzeugung;27.11.2026;30.11.2026;{address};{status}")
    return "\n".join(["Name;Zählpunkt;Richtung;von;bis;Straße;PLZ;Ort;UID;USt-Status", *rows, ""])


@pytest.fixture(scope="module", autouse=True)
def february():
    with clock_at(date(2027, 2, 3)), pytest.MonkeyPatch.context() as patch:
        patch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
        yield


@pytest.fixture(scope="module")
def settled(tmp_path_factory, february):
    """Ada buys 8, 2, 6 and 4 kWh from 27 to 30 November at 1.20, and Sun sells them at 1.00."""
    home = tmp_path_factory.mktemp("settled")
    office = new_office(home, write_table())
    office = edit_settings(
        office, METER_FEE, fee_per_month=5, shared=120, delivered=100, retail=200
    )
    suns = {27: 1, 28: 0.25, 29: 0.75, 30: 0.5}
    take(office, *(day_file(home, date(2026, 11, day), sun=sun) for day, sun in suns.items()))
    return office.folder


@pytest.fixture(scope="module")
def bill(settled, tmp_path_factory):
    """A function that returns a copy in which November is closed with some statuses."""

    def copy(folder):
        return Books(copytree(folder, tmp_path_factory.mktemp("billed") / "c"))

    @cache
    def close(vat, table):
        books = copy(settled)
        edit_settings(books.office, vat=vat)
        if table:
            join(books.office, table)
        books.close(NOVEMBER)
        return books.folder

    return lambda vat, table=None: copy(close(vat, table))


def correct(books, vat=None):
    if vat:
        edit_settings(books.office, vat=vat)
    books.apply(CorrectPeriod(NOVEMBER, books.list_facts()))


def sum_november(books):
    """Return the net cents of November's days on all documents, by seller, buyer and VAT rate."""
    sums = Counter()
    for _, _, document in issued_documents(books.office):
        for line in document.lines:
            if (line.first_day or document.first_day).month == 11:
                key = document.seller.name, document.buyer.name, line.vat.rate_permille
                sums[key] += -line.net_cents if document.cancels else line.net_cents
    return {key: cents for key, cents in sums.items() if cents}


def assert_alike(books, expected, cents=0):
    actual, wanted = sum_november(books), sum_november(expected)
    assert actual == pytest.approx(wanted, abs=cents)
    assert not list_waiting_rows(books.office)


def list_corrections(books, name):
    (document,) = (
        item for item in books.new if item.member.name == name and item.kind == "invoice"
    )
    return [
        (line.first_day.day, line.last_day.day, line.vat.rate_permille, line.net_cents)
        for line in document.lines
        if line.is_supply
    ]


@pytest.mark.parametrize("has_ended", [False, True])
def test_energy_is_divided_by_its_amounts_and_fees_as_a_new_invoice_would(bill, has_ended):
    books = bill(SMALL)
    if has_ended:
        end_period(books.folder, NOVEMBER)
        assert books.office.open_days() == []
    correct(books, change_on(28))
    # 12 kWh and three days of the meter's fee get VAT. The monthly fee has that of the 27th.
    assert books.close(DECEMBER) == {("Ada", "invoice"): 288 + 60, ("Sun", "invoice"): 60}
    assert list_corrections(books, "Ada") == [(28, 30, 0, -1440), (28, 30, 200, 1440)]
    assert_alike(books, bill(change_on(28)), cents=1)


def test_a_monthly_fee_has_the_vat_of_the_members_first_day(bill):
    books = bill(SMALL)
    correct(books, change_on(15))
    books.close(DECEMBER)
    assert sum_november(books) == sum_november(bill(STANDARD))


def test_repeated_corrections_bill_only_the_days_that_change_and_can_be_taken_back(bill):
    books = bill(SMALL)
    steps = [
        (change_on(29), DECEMBER, [(29, 30, 0, -1200), (29, 30, 200, 1200)]),
        (change_on(30), JANUARY, [(29, 29, 200, -720), (29, 29, 0, 720)]),
        (STANDARD, "2027-02", [(1, 29, 0, -1920), (1, 29, 200, 1920)]),
        (SMALL, "2027-03", [(1, 30, 200, -2400), (1, 30, 0, 2400)]),
    ]
    with clock_at(date(2027, 4, 3)):
        for vat, period, rows in steps:
            correct(books, vat)
            books.close(period)
            assert list_corrections(books, "Ada") == rows
            assert_alike(books, bill(vat), cents=int(vat != SMALL))


def test_corrected_readings_before_and_after_get_the_vat_of_their_days(bill):
    books, expected = bill(SMALL), bill(change_on(29))
    for own in (books, expected):
        take(own.office, day_file(own.folder.parent, date(2026, 11, 29), sun=0.25))
        own.close(DECEMBER)
    correct(books, change_on(29))
    for own in (books, expected):
        take(own.office, day_file(own.folder.parent, date(2026, 11, 30), sun=1))
        own.close(JANUARY)
    assert_alike(books, expected, cents=1)


@pytest.mark.parametrize(
    ("day", "first"), [(15, "right"), (15, "corrected"), (29, "corrected"), (29, "waiting")]
)
def test_a_handover_takes_fees_back_with_the_vat_that_they_have(bill, day, first):
    books = bill(change_on(day) if first == "right" else SMALL)
    if first != "right":
        correct(books, change_on(day))
    if first == "corrected":
        books.close(DECEMBER)
    join(books.office, table := write_table(consumers=HANDOVER))
    books.close(JANUARY if first == "corrected" else DECEMBER)
    actual = {key: cents for key, cents in sum_november(books).items() if abs(cents) > 1}
    assert actual == pytest.approx(sum_november(bill(change_on(day), table)), abs=1)
    assert not list_waiting_rows(books.office)


def test_a_replacement_offsets_the_correction_of_its_days(bill):
    books = bill(SMALL)
    correct(books, change_on(29))
    books.close(DECEMBER)
    books.apply(CancelDocument("2027-0001"))
    books.close(NOVEMBER)
    assert_alike(books, bill(change_on(29)), cents=1)


def test_rows_that_correct_ended_days_are_divided_by_the_energy_of_these_days(bill):
    books = bill(SMALL)
    join(books.office, write_table(consumers=[ADA_ROW, "Ben;AT9;Verbrauch;01.10.2026;01.10.2026"]))
    days = date(2026, 11, 27), date(2026, 11, 30)
    with write_database(books.folder) as db:
        for member, cents in (("m1", -1000), ("m3", 1000)):
            insert_manual_row(
                db, ManualRow(0, member, "invoice", "Energy", cents, NOVEMBER, True, days)
            )
    books.close(DECEMBER)
    correct(books, change_on(28))
    books.close(JANUARY)
    assert list_corrections(books, "Ada")[1] == (28, 30, 200, 1440 - 600)
    assert list_corrections(books, "Ben")[1] == (28, 30, 200, 600)


def test_a_manual_row_keeps_the_vat_of_its_last_day(bill):
    books = bill(SMALL)
    books.apply(AddManualRow("Ada", 1000, "Repair", period=NOVEMBER))
    books.close(DECEMBER)
    correct(books, change_on(30))
    assert books.close(JANUARY)["Ada", "invoice"] == (1000 + 480 + 100) // 5


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ((SMALL, "standard"), (change_on(29), "standard")),
        ((STANDARD, "standard"), (change_on(28, STANDARD, SMALL), "standard")),
        ((change_on(30), "private"), (change_on(30), "private, standard from 2026-11-28")),
    ],
)
def test_the_books_have_the_output_and_input_vat_of_the_right_statuses(bill, old, new):
    books, expected = (bill(vat, write_table(status)) for vat, status in (old, new))
    join(books.office, write_table(new[1]))
    correct(books, new[0])
    books.close(DECEMBER)
    assert_alike(books, expected, cents=1)
    actual, wanted = (compute_result(read_records(own.office), 2027) for own in (books, expected))
    assert actual.vat_payable_cents == pytest.approx(wanted.vat_payable_cents, abs=1)
    compare_with_books(books.folder, "ekr", 2027)


def test_a_sellers_invoice_is_divided_by_the_days_of_its_contract(tmp_path):
    office = seller_invoices.make_market(tmp_path)
    seller_invoices.import_all(office, date(2026, 11, 30), 1, Sol=1)
    books, expected = Books(office.folder), Books(copytree(office.folder, tmp_path / "right"))
    table = seller_invoices.TABLE.replace("standard", "standard, small_business from 2026-11-30")
    books.close(NOVEMBER)
    for own in (books, expected):
        join(own.office, table)
    expected.close(NOVEMBER)
    correct(books)
    books.close(DECEMBER)
    assert sum_november(books)["Sol", "Ada", 200] > sum_november(books)["Sol", "Ada", 0]
    assert_alike(books, expected)


@date_rehearsals_by_wall_clock()
def test_a_markets_rows_are_divided_by_the_amounts_of_their_slots(tmp_path):
    folder = trading_invoices.start(tmp_path, "auction", "--certificates", "granular")
    trading_invoices.offer_premium(folder)
    trading_invoices.trade(folder, 30, 12)
    trading_invoices.report(folder, 29)
    trading_invoices.catch_up(folder, 32, 1)
    books, expected = Books(folder), Books(copytree(folder, tmp_path / "right"))
    (tmp_path / "right" / ORIGIN).unlink()  # The twin stands for another community.
    edit_settings(expected.office, vat=change_on(30))
    for own in (books, expected):
        own.close(NOVEMBER, accept=["market_estimates", "retail_without_vat"])
    correct(books, change_on(30))
    trading_invoices.trade(folder, 33, 1)
    books.close(DECEMBER, accept=["market_estimates"])
    assert_alike(books, expected, cents=2)  # Each row of a market is rounded by itself.
