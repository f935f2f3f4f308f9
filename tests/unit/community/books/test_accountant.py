"""After an import, the accountant's program has the balances and the VAT of the office's books."""

import shutil
import tomllib
from dataclasses import replace
from datetime import UTC, date, datetime

import pytest
from tests.support.accountant_books import (
    PROGRAMS,
    REVERSE_CHARGE_KEYS,
    compare_with_books,
    save_table,
)
from tests.support.accountant_programs import import_bmd, import_datev
from tests.support.clock import restore_clock
from tests.support.sales_market import ADA_TO_SOL, BEN_TO_SOL, market
from tests.unit.apps.web.office_client import clicking, press
from tests.unit.community.books.conftest import ADA_IBAN, MEMBERS, Community, build, join

import gridpact
from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.payments.bank import RecordCashPayment
from gridpact.community.database.invoices import find_account
from gridpact.community.database.journal import Account, JournalRow
from gridpact.community.invoicing.types import Vat
from gridpact.community.office import Office
from gridpact.community.views.books.accountant import datev
from gridpact.community.views.books.accountant.export import export_bookings
from gridpact.community.views.books.accountant.table import POSTED_ACCOUNTS, read_chart
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.result import RESULT_ACCOUNTS
from gridpact.community.views.books.reverse_charge import derive_postings, list_reverse_charges
from gridpact.community.views.books.statements import compute_account_statements
from gridpact.core.errors import InputError

__all__ = ["market"]


@pytest.fixture(scope="module")
def german_template(tmp_path_factory):
    """The community of `conftest.py` with 19 % VAT, a cancelled credit note and other entries."""
    with restore_clock():
        community = Community(tmp_path_factory.mktemp("german") / "c")
        members = MEMBERS.replace("=Ben #Kern", '"=Ben; ""ČЖ"" Größ ' + "long" * 12 + '"')
        build(community, members=members, options=("--country", "DE"))
        community.today = date(2024, 12, 20)
        community.run("cancel", "2024-0004")
        enter_others(community, 2024, 19, 7)
    return community.folder


@pytest.fixture
def german(german_template, tmp_path):
    return Community(shutil.copytree(german_template, tmp_path / "c"))


def enter_others(community, year, rate, reduced_rate):
    texts = "Advice;+119,03", "Software;-35,71", "Tax office;-8,00", "Undone;-9,99", "Who?;+1,11"
    community.import_statement(*(f"15.12.{year};{text}" for text in texts))
    vouchers = {row["text"]: row["voucher"] for row in community.json("entry list")["entries"]}
    community.run("entry categorize", vouchers["Advice"], "Advice", "--vat", reduced_rate)
    for text in ("Advice", "Software", "Undone"):
        community.run("entry categorize", vouchers[text], text, "--vat", rate)
    community.run("entry categorize", vouchers["Tax office"], "Tax", "--neutral")
    community.run("bank undo", vouchers["Undone"])
    for amount in ("12.50", "3"):
        day = ("--date", f"{year}-12-16")
        community.run("entry add", "Post", "--cost", amount, "--vat", reduced_rate, *day)
    community.run("entry reverse", "C2")


def replace_lines(records, number, nets, vat):
    """Return records with one document only, whose lines have these net amounts and this VAT."""
    item = records.documents[number]
    lines = zip(item.document.lines, nets, strict=True)
    lines = tuple(replace(line, net_cents=cents, vat=vat) for line, cents in lines)
    document = replace(item.document, lines=lines)
    is_sale = document.kind == "invoice"
    amounts = [(find_account(document, line), line.net_cents) for line in lines]
    tax = Account.OUTPUT_VAT if is_sale else Account.INPUT_VAT
    journal = [
        JournalRow(0, document.issued, *pair, cents, number, document.reference, item.member, "")
        for account, cents in [*amounts, (tax, document.total_cents - document.net_cents)]
        for pair in [(Account.MEMBERS, account) if is_sale else (account, Account.MEMBERS)]
    ]
    journal += derive_postings(list_reverse_charges(records.settings, [document], ()))
    return replace(records, journal=journal, documents={number: item._replace(document=document)})


def list_codes(folder, program, period):
    try:
        file = gridpact.Community(folder).export_bookings(program, period)
    except InputError as error:
        return [problem.code for problem in error.problems]
    return [finding.code for finding in file.findings]


@pytest.mark.parametrize("chart", PROGRAMS)
def test_each_included_table_has_every_account_of_the_journal(chart):
    accounts = tomllib.loads(read_chart(PROGRAMS[chart], chart))["accounts"]
    assert set(accounts) == set(POSTED_ACCOUNTS)
    assert set(Account) - set(accounts) == {"output_vat", "input_vat", "retained_result"}


def test_bmd_gets_two_years_with_a_return_and_a_cancellation(community):
    community.today = date(2025, 12, 20)
    enter_others(community, 2025, 20, 10)
    first = compare_with_books(community.folder, "ekr", 2024)
    text = "2024-0001 Ada Moser 01.11.2024-30.11.2024"
    assert [";".join(row.values()) for row in first.rows if row["konto"] == "200000"][:2] == [
        f"0;200000;4000;2024-0001;02.12.2024;02.12.2024;AR;1;20;1;3,46;-0,58;{text};",
        f"0;200000;4005;2024-0001;02.12.2024;02.12.2024;AR;1;20;1;1,20;-0,20;{text};",
    ]
    assert [row["ausz-belegnr"] for row in first.rows if row["belegnr"] == "E1"] == ["2024-0001"]
    second = compare_with_books(community.folder, "ekr", 2025, {("account_per_member",): True})
    for member, item in compute_account_statements(
        read_records(Office.open(community.folder)), 2025
    ).items():
        assert second.balances[f"20000{member[1:]}"] == item.closing_cents - item.opening_cents
    # The undone and the reversed entry leave nothing on the accounts of costs.
    costs = [row["betrag"] for row in second.rows if row["konto"] == "7990"]
    assert costs == ["29,76", "11,36"]


@pytest.mark.parametrize("chart", ["skr03", "skr04"])
def test_datev_books_the_vat_once_on_automatic_and_other_accounts(german, chart):
    books = compare_with_books(german.folder, chart, 2024)
    assert {row[8] for row in books.rows} == {"", "3", "8", "9"}
    assert books.header[10:16] == ["1001", "1", "20240101", "4", "20240101", "20241231"]
    assert any(row[13].startswith("2024-0002 =Ben,'C?' Größ long") for row in books.rows)
    plain = compare_with_books(german.folder, chart, 2024, {("vat", "sales_19", "accounts"): None})
    assert plain.rows[0][8] == "3"


@pytest.mark.parametrize("nets", [(2, 2), (103, 103), (-503, 3), (103, -103), (288, 100)])
def test_the_vat_of_a_document_with_two_accounts_is_exact(german, nets):
    records = read_records(Office.open(german.folder))
    records = replace_lines(records, "2024-0001", nets, Vat("S", 190))
    books = compare_with_books(german.folder, "skr03", 2024, records=records)
    assert (-books.balances["8400"], -books.balances["8401"]) == nets


@pytest.mark.parametrize("chart", PROGRAMS)
@pytest.mark.parametrize("status", ["standard", "small_business"])
def test_purchases_by_the_status_of_both_parties(german, chart, status):
    german.edit_settings('vat = "standard"', f'vat = "{status}"')
    records, is_bmd = read_records(Office.open(german.folder)), chart == "ekr"
    records = replace(records, facts={})  # Without facts and sales, the settings give the status.
    changes = REVERSE_CHARGE_KEYS if is_bmd else {("reverse_charge_case",): 123}
    for vat in (Vat("S", 130 if is_bmd else 190), Vat("E"), Vat("O"), Vat("AE")):
        changed = replace_lines(records, "2024-0004", [720], vat)
        books = compare_with_books(german.folder, chart, 2024, changes, changed)
    category = "AE" if status == "standard" else "AE without deduction"
    assert books.bases == {("purchases", category, 0): 720}
    assert books.owed_cents == 137
    assert is_bmd or books.rows[0][42] == "123"


@pytest.mark.parametrize("chart", PROGRAMS)
def test_sales_of_a_small_business_have_no_vat(german, chart):
    records = replace_lines(read_records(Office.open(german.folder)), "2024-0001", (9, 5), Vat("E"))
    books = compare_with_books(german.folder, chart, 2024, records=records)
    assert books.bases == {("sales", "E", 0): -14}


def test_money_held_for_sellers_is_neither_income_nor_taxed(market):
    community = gridpact.Community(market.folder)
    for number, cents in ((ADA_TO_SOL, 288), (BEN_TO_SOL, 100)):
        community.apply(RecordCashPayment(number, cents, date(2026, 12, 3)))
    for chart, base in (("skr03", 10000), ("ekr", 200000)):
        books = compare_with_books(market.folder, chart, 2026, {("account_per_member",): True})
        table = tomllib.loads(read_chart(PROGRAMS[chart], chart))["accounts"]
        assert not books.bases
        assert not any(books.balances[str(table[name])] for name in RESULT_ACCOUNTS)
        assert (books.balances[str(base + 5)], books.balances[str(table["sellers"])]) == (-388, -92)


def test_months_add_up_to_the_year_and_a_file_has_one_fiscal_year(german, monkeypatch):
    folder, community = german.folder, gridpact.Community(german.folder)
    assert list_codes(folder, "datev", 2024) == [
        *("export_provisional", "default_accounts", "datev_numbers_missing")
    ]
    year = import_datev(community.export_bookings("datev", 2024).content)
    save_table(folder, "skr03", {("first_month",): 7, ("consultant",): 29098, ("client",): 55})
    assert list_codes(folder, "datev", 2024) == ["two_fiscal_years"]
    assert list_codes(folder, "datev", "2024-11") == []
    month = import_datev(community.export_bookings("datev", "2024-12").content)
    assert (month.rows, month.header[10:13]) == (year.rows, ["29098", "55", "20240701"])
    monkeypatch.setattr(datev, "ROWS_MAX", len(year.rows) - 1)
    assert list_codes(folder, "datev", "2024-12") == ["too_many_bookings"]


@pytest.mark.parametrize(
    ("changes", "place"),
    [
        ({("accounts", "suspense"): None}, "accounts.suspense"),
        ({("accounts", "suspense"): 1200}, "accounts.suspense"),
        ({("vat", "purchases_7"): None}, "vat.purchases_7"),
        ({("categories", "Post"): 3400}, "categories.Post"),
        ({("accounts", "members"): 99998, ("account_per_member",): True}, "accounts.members"),
    ],
)
def test_a_booking_that_the_table_cannot_place_stops_the_export(german, changes, place, tmp_path):
    save_table(german.folder, "skr03", changes)
    result = german.call("accountant export", "datev", 2024, "--out", tmp_path / "out")
    assert (result.code, (tmp_path / "out").exists()) == (2, False)
    assert f"datev.toml, {place}:" in result.err
    assert "[account_table_incomplete]" in result.err


def test_vat_that_belongs_to_no_amount_stops_the_export(german):
    office = Office.open(german.folder)
    records = read_records(office)
    row = records.journal[0]._replace(debit=Account.OUTPUT_VAT, credit=Account.WRITE_OFFS)
    with pytest.raises(InputError) as error:
        export_bookings(office, replace(records, journal=[*records.journal, row]), "datev", "2024")
    assert error.value.problems[0].code == "vat_unexplained"


@pytest.mark.parametrize(
    ("chart", "path", "value"),
    [
        ("skr03", "accounts.energy_sales", 8400),  # It would add VAT to sales that have none.
        ("skr03", "vat.sales_exempt.accounts.fees", 8405),
        ("skr03", "vat.sales_19.key", 9),
        ("skr03", "vat.sales_19.key", 40),
        ("skr03", "accounts.bank", 120),
        ("skr03", "accounts.bank", "12;0"),
        ("skr03", "accounts.members", 1400),
        ("skr03", "accounts.bnak", 1200),
        ("skr03", "consultant", 5),
        ("skr03", "vat.sale_19", {}),
        ("ekr", "vat.purchases_20.key", 1),
        ("ekr", "vat.sales_20.automatic", ["4000"]),
        ("ekr", "symbols.bank", None),
    ],
)
def test_a_wrong_table_is_rejected_with_its_key(community, chart, path, value):
    with pytest.raises(InputError) as error:
        save_table(community.folder, chart, {tuple(path.split(".")): value})
    (problem,) = error.value.problems
    assert path in str(problem)
    assert not (community.folder / "accountant").exists()


def test_command_page_and_python_give_the_same_file_from_a_table_in_the_backup(community, tmp_path):
    (edited := tmp_path / "table.toml").write_text(
        community.run("accountant table", "bmd").replace("bank = 2800", "bank = 2810"), "utf-8"
    )
    community.run("accountant table", "bmd", "--save", edited)
    copy, _ = back_up(community.folder, tmp_path / "backups", datetime(2025, 2, 1, tzinfo=UTC))
    content = gridpact.Community(copy).export_bookings("bmd", 2024).content
    assert import_bmd(content).balances["2810"] == -278
    community.run("accountant export", "bmd", 2024, "--out", tmp_path)
    assert (tmp_path / "BMD_2024.csv").read_bytes() == content
    path = "/office/reports/accountant"
    with clicking(community.folder) as client:
        assert client.get(f"{path}/bmd/file?year=2024&period=2024").content == content
        # The included table for DATEV has no key for Austria's rate.
        page = client.get(f"{path}/datev/file?year=2024")
        assert 'data-finding="account_table_incomplete"' in page.text
        page = client.get(f"{path}/bmd?year=2024")
        assert press(client, page, "Save", text="bank = ").status_code == 422
        save_table(community.folder, "ekr")
        page = press(client, page, "Save", text=edited.read_text("utf-8"))
        assert 'data-finding="plan_outdated"' in page.text
        for missing in ("x", "x/file", "bmd?chart=skr03", "bmd/file?period=2024-13"):
            assert client.get(f"{path}/{missing}").status_code == 404


def test_replacements_and_new_names_leave_a_locked_year_alone(german):
    def export(year):
        file = gridpact.Community(german.folder).export_bookings("datev", year)
        return file.content.decode("cp1252").splitlines()[1:]  # The header has the time.

    reference = german.invoices()["2024-0001"]["reference"]
    german.import_statement(f"16.12.2024;{reference} {ADA_IBAN};1,00")
    german.today = date(2025, 1, 20)
    german.run("lock", "2024", "--accept", "unmatched_entries", "--accept", "statement_needed")
    before = export("2024")
    join(Office.open(german.folder), MEMBERS.replace("Ada Moser", "Ada Berg"))
    german.run("cancel", "2024-0001")
    german.run("close", "2024-11", "--date", "2025-01-20")
    german.import_statement(f"20.01.2025;{reference} {ADA_IBAN};2,00")
    assert export("2024") == before
    (payment,) = (line for line in export("2025") if "2,00;" in line)
    assert "2025-0007" in payment  # the replacement
    assert "Ada Berg" in payment
