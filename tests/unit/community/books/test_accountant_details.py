"""The period of supply and the opening balances in the files, and the accountant's numbers."""

import tomllib
from datetime import date

import pytest
from tests.support.accountant_books import compare_with_books, save_table
from tests.support.accountant_programs import import_bmd, import_datev
from tests.unit.apps.web.office_client import clicking, press
from tests.unit.community.books.test_accountant import german, german_template, list_codes

import gridpact
from gridpact.community.actions.payments.bank import RecordCashPayment
from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
from gridpact.community.database.opening_balances import make_opening_reference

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
    save_table(german.folder, "skr03", {("supply_dates",): False})
    assert list_supplies(export(german, "datev"), "2024-0001") == {(november, "", "")}


@pytest.mark.parametrize("is_old_table", [False, True])
def test_opening_balances_go_against_the_carry_forward_account(german, is_old_table):
    api = gridpact.Community(german.folder)
    api.apply(SetOpeningBalances("m1;40,00\nm3;-2,50", date(2024, 1, 1)))
    api.apply(RecordCashPayment(make_opening_reference("m1"), 4000, date(2024, 1, 9)))
    if is_old_table:
        save_table(german.folder, "skr03", {("carry_forward",): None, ("supply_dates",): None})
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
        assert (table["categories"], table["supply_dates"]) == ({"Post": "091000"}, False)
        assert table["vat"]["sales_19"]["accounts"]["energy_sales"] == 840000
        books = export(german, "datev", "2024-11")
        assert books.header[10:14] == ["29098", "55", "20240101", "6"]
        assert "datev_numbers_missing" not in list_codes(german.folder, "datev", 2024)
        assert "consultant = 29098" in client.get(f"{PATH}/datev?year=2024&chart=skr04").text
        outdated = press(client, page, "Save the numbers", **NUMBERS)
        assert 'data-finding="plan_outdated"' in outdated.text
        press(client, saved, "Save the numbers", **NUMBERS, supply_dates="on")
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
