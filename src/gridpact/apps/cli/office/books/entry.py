"""`community entry`: income and costs that have no invoice."""

import re
from datetime import datetime
from decimal import Decimal
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.books.reports import YearFilter, print_parts, print_records
from gridpact.apps.cli.office.commands import Folder, open_office
from gridpact.apps.cli.office.runner import Accept, Runner, pass_runner
from gridpact.apps.cli.options import Json
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.community.office import Office
    from gridpact.community.views.books.entries import Category

entry = typer.Typer(
    name="entry",
    no_args_is_help=True,
    help="Record and categorize income and costs that have no invoice.",
)
Voucher = Annotated[
    str, typer.Argument(help="Voucher number from `entry list`, such as E12 or C3.")
]
CategoryName = Annotated[
    str, typer.Argument(help="Category name of your choice, such as Insurance.")
]
Vat = Annotated[str, typer.Option(metavar="PERCENT", help="VAT rate that the amount includes.")]
Neutral = Annotated[
    bool,
    typer.Option(
        "--neutral", help="Neither income nor cost: a bank transfer, loan or VAT payment."
    ),
]


@entry.command(name="list")
def list_(folder: Folder, year: YearFilter = None, as_json: Json = False) -> None:
    """List cash entries, and bank entries that are unassigned or pay no invoice.

    Example: `gridpact community entry list sonnfeld --year 2026`
    """
    _print_entries(open_office(folder), as_json, year=year)


@entry.command()
def add(
    command: typer.Context,
    folder: Folder,
    category: CategoryName,
    income: Annotated[str, typer.Option(metavar="AMOUNT", help="Amount received.")] = "",
    cost: Annotated[str, typer.Option(metavar="AMOUNT", help="Amount spent.")] = "",
    text: Annotated[str, typer.Option(help="Description, such as a receipt's number.")] = "",
    day: Annotated[
        datetime | None,
        typer.Option("--date", formats=["%Y-%m-%d"], help="Date of the entry. Default: today."),
    ] = None,
    vat: Vat = "0",
    neutral: Neutral = False,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Record income or a cost that does not appear on the bank statement.

    Example: `gridpact community entry add sonnfeld Postage --cost 12.50 --text "Stamps"`
    """
    from gridpact.community.actions.books.entries import AddCashEntry

    if bool(income) == bool(cost):
        raise InputError([Problem("amount", "Give either --income or --cost.")])
    option, amount, sign = ("--income", income, 1) if income else ("--cost", cost, -1)
    # Three decimals are rejected, because 1.250 can also mean 1250.
    if not (cents := _parse_decimal(amount, digits=9, decimals=2)):
        message = f"{amount!r} is not a positive amount. Write it like 1250 or 12.50."
        raise InputError([Problem(option, message)])
    runner = Runner(command, folder, quiet=as_json, accept=accept)
    booked, kind = (
        day.date() if day else runner.session.today,
        _parse_category(category, vat, neutral),
    )
    voucher = runner.run(AddCashEntry(booked, sign * cents, text, kind)).result
    _print_entries(runner.office, as_json, voucher)


@entry.command()
@pass_runner("as_json", quiet=True)
def categorize(
    runner: Runner,
    voucher: Voucher,
    category: CategoryName,
    vat: Vat = "0",
    neutral: Neutral = False,
) -> None:
    """Set or replace the category and VAT rate of a bank or cash entry.

    Example: `gridpact community entry categorize sonnfeld E12 Grants`
    """
    from gridpact.community.actions.books.entries import CategorizeEntry

    runner.run(CategorizeEntry(voucher, _parse_category(category, vat, neutral)))
    _print_entries(runner.office, runner.quiet, voucher, findings=runner.encode_findings())


@entry.command()
@pass_runner("as_json", quiet=True)
def reverse(runner: Runner, voucher: Voucher) -> None:
    """Reverse a cash entry by posting its opposite on the same day.

    Example: `gridpact community entry reverse sonnfeld C3`
    """
    from gridpact.community.actions.books.entries import ReverseEntry

    runner.run(ReverseEntry(voucher))
    _print_entries(runner.office, runner.quiet, voucher)


def _parse_decimal(text: str, digits: int, decimals: int) -> int | None:
    """Parse a decimal number as an integer scaled by 10 ** `decimals`; None if it is malformed."""
    if not re.fullmatch(rf"[0-9]{{1,{digits}}}([.,][0-9]{{1,{decimals}}})?", text):
        return None
    return int(Decimal(text.replace(",", ".")).scaleb(decimals))


def _parse_category(name: str, vat: str, is_neutral: bool) -> Category:
    from gridpact.community.views.books.entries import Category

    permille = _parse_decimal(vat, digits=2, decimals=1)
    if permille is None:
        raise InputError([Problem("--vat", f"{vat!r} is not a rate. Write it like 20 or 8.1.")])
    return Category(name, permille, is_neutral)


def _print_entries(
    office: Office,
    as_json: bool,
    voucher: str | None = None,
    year: int | None = None,
    **extra: object,
) -> None:
    from gridpact.community.views.books.entries import list_entries
    from gridpact.community.views.books.records import read_records
    from gridpact.community.views.books.reports import tabulate_entries

    records = read_records(office)
    rows = [
        row
        for row in list_entries(records)
        if voucher in (None, row.voucher) and year in (None, row.day.year)
    ]
    if as_json:
        print_records(records, entries=rows, **extra)
    else:
        print_parts(records, [tabulate_entries(rows)])
