"""Write the books of a year into one folder."""

import re
from functools import cache, partial
from typing import TYPE_CHECKING

from gridpact.community.views.books import reports
from gridpact.community.views.books.cash_report import compute_cash_report
from gridpact.community.views.books.entries import list_entries
from gridpact.community.views.books.invoice_list import list_invoices
from gridpact.community.views.books.journal_table import tabulate_journal
from gridpact.community.views.books.letters import (
    compose_account_statement,
    compose_producer_statement,
)
from gridpact.community.views.books.pdf import Letter, write_pdf
from gridpact.community.views.books.result import compute_result
from gridpact.community.views.books.sales import compute_sales_statements
from gridpact.community.views.books.sales_letter import compose_sales_statement, write_sales_csv
from gridpact.community.views.books.shares import list_holders, tabulate_holders
from gridpact.community.views.books.statements import (
    AccountStatement,
    compute_account_statements,
    compute_producer_statements,
)
from gridpact.community.views.books.tables import Table, mark_rehearsal, write_csv, write_workbook
from gridpact.community.views.summary.service import MoneyView
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically
from gridpact.core.output_files import list_unhashed, replace_output, require_output_folder
from gridpact.core.text.translation import Message, Translator

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import date
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.community.views.books.records import Records


def export_year(
    office: Office,
    records: Records,
    year: int,
    out: Path,
    today: date,
    progress: Callable[[int, int], None] = lambda *_: None,
) -> list[str]:
    """Write the year's books in place of any earlier ones, and return the names of the files.

    Raises:
        InputError: `out` contains files but no earlier books, or a PDF cannot be rendered.
    """
    # One file of such a name could be the user's own.
    require_output_folder(out, {"books.xlsx", "journal.csv"})
    files = list_files(office, records, year, today)
    with replace_output(out, "books", unlisted=list_unhashed(out)) as aside:
        for done, (name, render) in enumerate(files.items(), start=1):
            make_folder((aside / name).parent)
            write_atomically(aside / name, render(), OWNER_ONLY)
            progress(done, len(files))
    return list(files)


def list_files(
    office: Office, records: Records, year: int, today: date
) -> dict[str, Callable[[], bytes]]:
    """Return the names of the year's files, each with the function that renders it."""
    settings = office.settings
    translator = Translator(settings.language, settings.country)
    cash = compute_cash_report(office, records, year)
    summary = reports.describe_year(cash, compute_result(records, year), settings.currency)
    title = Message("Annual accounts {year}", year=str(year))
    accounts, holders = list_active_accounts(records, year), list_holders(office, records, year)

    @cache
    def list_sheets() -> list[Table]:
        invoices = [row for row in list_invoices(office, records, today) if row.day.year == year]
        paid, money, *others = (part for part in summary if isinstance(part, Table))
        sheets = [
            tabulate_journal(records, year),
            reports.tabulate_invoices(invoices),
            reports.tabulate_entries(
                [row for row in list_entries(records) if row.day.year == year]
            ),
            reports.tabulate_member_balances(accounts),
            *(*others, paid, money),  # Released sheets keep their positions.
            *([tabulate_holders(holders)] if holders else []),
        ]
        return list(map(mark_rehearsal, sheets)) if office.is_rehearsal else sheets

    files: dict[str, Callable[[], bytes]] = {
        "result.pdf": partial(write_pdf, office, Letter(title, today, None, summary)),
        "books.xlsx": lambda: write_workbook(list_sheets(), translator),
        "journal.csv": lambda: write_csv(list_sheets()[0], translator),
        "invoices.csv": lambda: write_csv(list_sheets()[1], translator),
    }
    if holders:
        files["shares.csv"] = lambda: write_csv(list_sheets()[-1], translator)
    money = MoneyView(office)
    for account in accounts:
        letter = compose_account_statement(records, money, account, today)
        name = name_file(year, account.member, account.name)
        files[f"accounts/{name}"] = partial(write_pdf, office, letter)
    for producer in compute_producer_statements(records, year):
        letter = compose_producer_statement(records, money, producer, today)
        name = name_file(year, producer.member, producer.name)
        files[f"producers/{name}"] = partial(write_pdf, office, letter)
    for sales in compute_sales_statements(office, str(year)):
        seller = records.parties[sales.seller]
        letter = compose_sales_statement(settings, sales, seller, today)
        name = f"sellers/{name_file(year, sales.seller, seller.name)}"
        files[name] = partial(write_pdf, office, letter)
        files[f"{name[:-4]}.csv"] = partial(write_sales_csv, office, sales, translator)
    return files


def list_active_accounts(records: Records, year: int) -> list[AccountStatement]:
    """Return the statements of the members with a movement or a balance."""
    statements = compute_account_statements(records, year).values()
    return [statement for statement in statements if statement.lines or statement.opening_cents]


def name_file(year: int, member: str, name: str) -> str:
    """Return the file name of a member's statement."""
    return "-".join([str(year), member, *re.findall(r"\w+", name[:40])]) + ".pdf"
