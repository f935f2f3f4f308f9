"""The period of supply and the opening balances in the files, and the accountant's numbers."""

import sqlite3
import tomllib
from contextlib import closing
from datetime import date

import pytest
from tests.support.accountant_books import GERMAN_CODES, compare_with_books, save_table
from tests.support.accountant_programs import import_bmd, import_datev
from tests.support.questions import apply_as_person
from tests.unit.apps.web.office_client import clicking, press
from tests.unit.community.books.test_accountant import german, german_template, list_codes

import gridpact
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.payments.bank import RecordCashPayment
from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
from gridpact.community.database.connection import write_database
from gridpact.community.database.opening_balances import make_opening_reference
from gridpact.community.database.year_lock import save_locked_year
from gridpact.community.office import Office
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.result import compute_result

__all__ = ["german", "german_template"]
PATH = "/office/reports/accountant"
NUMBERS = {"consultant": "29098", "client": "55", "first_month": "1", "account_length": "4"}


def export(community, program, period=2024):
    content = gridpact.Community(community.folder).export_bookings(program, period).content
    return (import_datev if program == "datev" else import_bmd)(content)


def list_supplies(books, number):
    """Return Beleginfo, Leistungsdatum and the date of the tax period of a voucher's bookings."""
    return {(row[21], row[114], row[115]) for row in books.rows if row[13].startswith(number)}


def test_datev_has_output_vat_in_the_month_of_supply_and_input_vat_in_that_of_the_document(german):
    books, november = export(german, "datev"), "01.11.2024-30.11.2024"
    assert list_supplies(books, "2024-0001") == {(november, "30112024", "30112024")}
    assert list_supplies(books, "2024-0004") == {(november, "30112024", "02122024")}
    assert list_supplies(books, "2024-0005") == {(november, "30112024", "20122024")}
    assert list_supplies(books, "E") == {("", "", "")}


def test_a_stored_choice_of_supply_dates_is_dropped(german):
    save_table(german.folder, "skr03")
    rows, stored = export(german, "datev").rows, german.folder / "accountant/datev.toml"
    stored.write_text(f"supply_dates = false  # Leistungsdatum\n{stored.read_text()}")
    assert export(german, "datev").rows == rows
    assert "supply_dates" not in german.run("accountant table", "datev")


def list_sales_vat(community):
    """Return the VAT on sales in 2024 and 2025, after comparing the reports with both exports."""
    records = read_records(Office.open(community.folder))
    codes = GERMAN_CODES | {("vat", "purchases_7", "key"): 2}
    for year in (2024, 2025):
        compare_with_books(community.folder, "skr03", year)
        compare_with_books(community.folder, "ekr", year, codes)
    totals = (compute_result(records, year).vat for year in (2024, 2025))
    return [sum(row.vat_cents for row in rows if row.side == "sales") for rows in totals]


def lock(community, year):
    with write_database(community.folder) as db:
        save_locked_year(db, year)


def close_december(community):
    """Invoice December in January, and return the year's VAT on sales before that."""
    rows = compute_result(read_records(Office.open(community.folder)), 2024).vat
    community.today = date(2025, 1, 3)
    community.run("close", "2024-11", "--date", "2025-01-03")  # It replaces the credit note.
    apply_as_person(community.folder, ClosePeriod("2024-12"), "unusual_total")
    return sum(row.vat_cents for row in rows if row.side == "sales")


DECEMBER_VAT = 1715 + 3412 + 19
"""19 % of the net amounts of December's invoices in `conftest.py`."""


def test_german_vat_counts_in_the_year_of_supply_until_that_is_locked(german):
    november = close_december(german)
    assert list_sales_vat(german) == [november + DECEMBER_VAT, 0]
    lock(german, 2024)
    (ada,) = (n for n, row in german.invoices().items() if row["net_cents"] == 9028)
    german.run("cancel", ada)
    assert list_sales_vat(german) == [november + DECEMBER_VAT, -1715]


@pytest.mark.parametrize("locked_year", [2023, 2024])
def test_the_years_that_format_11_has_locked_keep_their_vat(german, locked_year):
    november = close_december(german)
    lock(german, locked_year)
    with closing(sqlite3.connect(german.folder / "office.sqlite")) as db:
        db.executescript(
            "DROP VIEW voucher_list; ALTER TABLE bank_entries DROP balance_cents;"
            "CREATE VIEW voucher_list AS SELECT * FROM bank_entries;"
            "ALTER TABLE invoices DROP locked_year; PRAGMA user_version = 11;"
            "UPDATE office SET revision = revision + 1"
        )
    expected = [november, DECEMBER_VAT] if locked_year == 2024 else [november + DECEMBER_VAT, 0]
    assert list_sales_vat(german) == expected


def test_austrian_vat_has_the_tax_period_of_the_invoice(community):
    rates = {
        ("vat", f"{side}_20", "key"): key for side, key in (("sales", 901), ("purchases", 902))
    }
    save_table(community.folder, "skr03", rates)
    content = gridpact.Community(community.folder).export_bookings("datev", 2025).content
    rows = [line.split(";") for line in content.decode("cp1252").splitlines()[2:]]
    assert {(row[114], row[115]) for row in rows if row[9] == "0301"} == {("31122024", "03012025")}


@pytest.mark.parametrize("is_old_table", [False, True])
def test_opening_balances_go_against_the_carry_forward_account(german, is_old_table):
    api = gridpact.Community(german.folder)
    api.apply(SetOpeningBalances("m1;40,00\nm3;-2,50", date(2024, 1, 1)))
    api.apply(RecordCashPayment(make_opening_reference("m1"), 4000, date(2024, 1, 9)))
    if is_old_table:
        save_table(german.folder, "skr03", {("carry_forward",): None})
        save_table(
            german.folder, "ekr", {("carry_forward",): None, ("reverse_charge_percent",): 20}
        )
    else:
        compare_with_books(german.folder, "skr03", 2024)
    assert [(*row[:2], *row[6:8], row[10]) for row in export(german, "datev", "2024-01").rows] == [
        ("40,00", "S", "10000", "9008", "opening-m1"),
        ("2,50", "H", "10000", "9008", "opening-m3"),
        ("40,00", "H", "10000", "1000", "opening-m1"),  # The payment clears the open item.
    ]
    books = export(german, "bmd", "2024-01")
    assert (books.balances["9800"], books.balances["2880"]) == (-3750, 0)
    assert [row["belegnr"] for row in books.rows[:2]] == ["opening-m1", "opening-m3"]
    assert "opening_balances_exported" in list_codes(german.folder, "bmd", "2024-01")


def test_the_bank_opens_with_the_balance_of_its_first_statement(empty):
    empty.run("init", "--name", "Sonnfeld", "--unsealed")
    path = empty.folder.parent / "statement.csv"
    rows = "02.12.2024;Spende;5,00;505,00", "03.12.2024;Post;-20,00;485,00"
    path.write_text("\n".join(["Buchungsdatum;Text;Betrag;Saldo", *rows]), "utf-8")
    empty.run("bank import", path)
    for program, bank, carry_forward in (("datev", "1200", "9000"), ("bmd", "2800", "9800")):
        balances = export(empty, program).balances
        assert (balances[bank], balances[carry_forward]) == (48500, -50000)
        assert len(balances) == 3  # The third is the suspense account.
        assert export(empty, program, 2025).rows == []
    assert "opening_balance_repeated" not in list_codes(empty.folder, "bmd", "2024")
    empty.run("entry add", "Start", "--income", 500, "--neutral", "--date", "2024-12-01")
    assert "opening_balance_repeated" in list_codes(empty.folder, "bmd", "2024")


def test_the_form_stores_the_numbers_and_keeps_the_rest_of_the_table(german):
    save_table(german.folder, "skr03", {("categories", "Post"): "0910"})
    stored = german.folder / "accountant/datev.toml"
    with clicking(german.folder) as client:
        page, before = client.get(f"{PATH}/datev?year=2024"), stored.read_text("utf-8")
        for name, text in (("consultant", "1000"), ("client", "5x"), ("account_length", "")):
            rejected = press(client, page, "Save the numbers", **NUMBERS | {name: text})
            assert (rejected.status_code, stored.read_text("utf-8")) == (422, before)
            assert f'aria-invalid="true" aria-describedby="{name}-help"' in rejected.text
        saved = press(client, page, "Save the numbers", **NUMBERS | {"account_length": "6"})
        table = tomllib.loads(stored.read_text("utf-8"))
        assert table["categories"] == {"Post": "091000"}
        assert table["vat"]["sales_19"]["accounts"]["energy_sales"] == 840000
        books = export(german, "datev", "2024-11")
        assert books.header[10:14] == ["29098", "55", "20240101", "6"]
        assert "datev_numbers_missing" not in list_codes(german.folder, "datev", 2024)
        assert "consultant = 29098" in client.get(f"{PATH}/datev?year=2024&chart=skr04").text
        outdated = press(client, page, "Save the numbers", **NUMBERS)
        assert 'data-finding="plan_outdated"' in outdated.text
        press(client, saved, "Save the numbers", **NUMBERS)
        numbers = {"consultant": 29098, "client": 55}
        assert tomllib.loads(stored.read_text("utf-8")) == tomllib.loads(before) | numbers
        stored.write_text("bank =", "utf-8")
        assert 'id="consultant"' not in client.get(f"{PATH}/datev?year=2024").text


def test_the_form_stores_the_codes_of_bmd(german):
    with clicking(german.folder) as client:
        page = client.get(f"{PATH}/bmd?year=2024")
        wrong = press(client, page, "Save the numbers", purchases_reverse_charge="1")
        assert wrong.status_code == 422  # This is the code of sales.
        saved = press(client, page, "Save the numbers", purchases_reverse_charge="901")
        assert 'value="901"' in saved.text
    table = tomllib.loads((german.folder / "accountant/bmd.toml").read_text("utf-8"))
    assert table["vat"]["purchases_reverse_charge"] == {"key": 901}
