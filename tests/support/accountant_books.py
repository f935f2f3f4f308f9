"""The comparison of an imported export with the office's own reports."""

import tomllib
from collections import Counter

from tests.support.accountant_programs import Books, import_bmd, import_datev

import gridpact
from gridpact.community.actions.books.account_tables import SaveAccountTable
from gridpact.community.actions.settings.settings_file import edit_settings
from gridpact.community.database.journal import Account
from gridpact.community.office import Office
from gridpact.community.views.books.accountant.export import export_bookings
from gridpact.community.views.books.accountant.table import CHARTS, read_chart
from gridpact.community.views.books.money_accounts import list_money_accounts
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.result import compute_result

IMPORTS = {"datev": import_datev, "bmd": import_bmd}
PROGRAMS = {chart: program for program, charts in CHARTS.items() for chart in charts}
GERMAN_CODES = {("vat", "sales_19", "key"): 1, ("vat", "purchases_19", "key"): 2}
REVERSE_CHARGE_KEYS = {
    ("vat", "purchases_reverse_charge", "key"): 901,
    ("vat", "purchases_reverse_charge_no_deduction", "key"): 902,
}


def save_table(folder, chart, changes=()):
    text = edit_settings(read_chart(PROGRAMS[chart], chart), dict(changes))
    gridpact.Community(folder).apply(SaveAccountTable(PROGRAMS[chart], text))
    return tomllib.loads(text)


def compare_with_books(folder, chart, year, changes=(), records=None):
    """Import a year, compare it with the office's reports, and return the program's books."""
    table, program = save_table(folder, chart, changes), PROGRAMS[chart]
    office = Office.open(folder)
    records = records or read_records(office)
    books = IMPORTS[program](export_bookings(office, records, program, str(year)).content)
    result = compute_result(records, year)
    expected = Counter({r.account: r.closing_cents - r.opening_cents for r in result.balances})
    lost_cents = -sum(row.cents for row in result.rows if row.account == Account.INPUT_VAT)
    expected[Account.ENERGY_PURCHASES] += lost_cents
    expected[Account.INPUT_VAT] -= lost_cents
    # Accounts that share a number in the table are compared as one.
    sections = [table["accounts"], *(case.get("accounts", {}) for case in table["vat"].values())]
    main = {name: str(number) for name, number in table["accounts"].items()}
    main |= {"fees": main["energy_sales"]} if chart != "ekr" else {}
    if any(records.documents[x.number].document.kind == "self_billed" for x in records.reductions):
        main["write_offs"] = main["energy_purchases"]  # Each may have a part of the lost VAT.
    owners = {str(number): main[name] for part in sections for name, number in part.items()}
    owners |= {str(number): main["neutral"] for number in table["carry_forward"].values()}
    for money in list_money_accounts(office, records):
        if money.start.year == year:  # The journal has no opening balances of the bank.
            expected.update({money.account: money.opening_cents, "neutral": -money.opening_cents})
    actual = Counter()
    for number, cents in books.balances.items():
        actual[main["members"] if len(number) > 4 else owners[number]] += cents
    for (side, *_), cents in books.vat.items():
        actual["output_vat" if side == "sales" else "input_vat"] += cents
    for account, cents in expected.items():
        actual[main.get(account, account)] -= cents
    assert books.rows
    assert not any(actual.values()), actual
    postings, taxed = books.postings, Books()
    if result.is_vat_by_supply:  # Next year's file has the invoices for this year's last period.
        following = export_bookings(office, records, program, str(year + 1)).content
        postings = [*postings, *IMPORTS[program](following).postings]
    for posting in postings:
        if posting[0] == year:
            taxed.post(*posting)
    assert -sum(taxed.vat.values()) == result.vat_payable_cents
    assert taxed.owed_cents == sum(row.vat_cents for row in result.reverse_charge)
    for row in result.vat:
        case, sign = (row.side, row.category, row.rate_permille), -1 if row.side == "sales" else 1
        if case[:2] in {("sales", "S"), ("sales", "E")} or (row.category == "S" and not lost_cents):
            assert (taxed.bases[case], taxed.vat[case]) == (
                sign * row.net_cents,
                sign * row.vat_cents,
            )
    return books
