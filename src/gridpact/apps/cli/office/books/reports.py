"""The commands `books`, `account`, `invoices` and `sales`, which read the books."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, open_office
from gridpact.apps.cli.office.runner import Accept, Runner
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, progress_bar
from gridpact.community import clock

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.community.views.books.pdf import Transfer
    from gridpact.community.views.books.records import Records
    from gridpact.community.views.books.tables import Table
    from gridpact.core.text.translation import Message

Year = Annotated[int, typer.Argument(min=1970, max=9999, help="Calendar year, such as 2026.")]
YearFilter = Annotated[int | None, typer.Option(help="List only this calendar year.")]


def books(
    folder: Folder,
    year: Year,
    out: Annotated[
        Path | None,
        typer.Option(help="Also write the journal, lists and all statements into this folder."),
    ] = None,
    as_json: Json = False,
) -> None:
    """Show a year's cash report, result, VAT totals, trial balance and shares, or export them.

    Example: `gridpact community books sonnfeld 2026 --out books-2026`
    """
    from dataclasses import asdict

    from gridpact.community.views.books.cash_report import compute_cash_report
    from gridpact.community.views.books.export import export_year
    from gridpact.community.views.books.records import read_records
    from gridpact.community.views.books.reports import describe_year
    from gridpact.community.views.books.result import compute_result
    from gridpact.community.views.books.shares import list_holders, tabulate_holders
    from gridpact.community.views.books.statements import compute_producer_statements

    office = open_office(folder)
    records = read_records(office)
    cash, result = compute_cash_report(office, records, year), compute_result(records, year)
    holders, files = list_holders(office, records, year), []
    if out:
        _secure_export(folder)
        with progress_bar("exporting", quiet=as_json) as show:
            files = export_year(office, records, year, out, clock.today(office), show)
    if as_json:
        producers = compute_producer_statements(records, year)
        values = {"producers": producers, "files": files, "cash": cash, "shares": holders}
        print_records(records, **asdict(result), **values)
        return
    parts = describe_year(cash, result, office.settings.currency)
    print_parts(records, [*parts, tabulate_holders(holders)] if holders else parts)
    if out:
        typer.echo(f"\nWrote {len(files)} files to {out}. Start with {out / files[0]}.")


def account(
    folder: Folder,
    member: Annotated[str, typer.Argument(help="Name, member number or id.")],
    year: Year,
    pdf: Annotated[Path | None, typer.Option(help="Also write the statement to this file.")] = None,
    as_json: Json = False,
) -> None:
    """Show a member's account statement: opening balance, documents, payments, closing balance.

    Example: `gridpact community account sonnfeld "Ada Moser" 2026`
    """
    from dataclasses import asdict

    from gridpact.community.views.books.letters import compose_account_statement
    from gridpact.community.views.books.pdf import write_pdf
    from gridpact.community.views.books.records import read_records
    from gridpact.community.views.books.statements import compute_account_statements
    from gridpact.community.views.summary.service import MoneyView
    from gridpact.core.files import OWNER_ONLY
    from gridpact.core.output_files import write_output

    office = open_office(folder)
    records = read_records(office)
    statement = compute_account_statements(records, year)[records.find_member(member)]
    letter = compose_account_statement(records, MoneyView(office), statement, clock.today(office))
    if pdf:
        _secure_export(folder)
        write_output(pdf, write_pdf(office, letter), OWNER_ONLY)
    if as_json:
        print_records(records, **asdict(statement))
    else:
        typer.echo(f"{letter.title}: {statement.name} ({statement.member})\n")
        print_parts(records, letter.parts)


def invoices(
    folder: Folder,
    year: YearFilter = None,
    only_open: Annotated[bool, typer.Option("--open", help="List only open amounts.")] = False,
    as_json: Json = False,
) -> None:
    """List invoices, credit notes and cancellations with their payment state.

    Positive amounts are owed by the member, negative amounts by the community.

    Example: `gridpact community invoices sonnfeld --open`
    """
    from gridpact.community.modes.lookup import get_mode
    from gridpact.community.views.books.invoice_list import label_namesakes, list_invoices
    from gridpact.community.views.books.records import read_records
    from gridpact.community.views.books.reports import tabulate_invoices

    office = open_office(folder)
    records = read_records(office)
    rows = [
        row
        for row in list_invoices(office, records, clock.today(office))
        if year in (None, row.day.year) and (row.open_cents or not only_open)
    ]
    if as_json:
        print_records(records, invoices=rows)
    else:
        print_parts(records, [tabulate_invoices(label_namesakes(rows, records), is_brief=True)])
        if get_mode(office).issuer == "seller":
            typer.echo("\nGifts and invoices paid directly to a seller are in `community sales`.")


def sales(
    command: typer.Context,
    folder: Folder,
    period: Annotated[str, typer.Argument(help="Month or year, such as 2026-11 or 2026.")],
    seller: Annotated[str, typer.Option(help="Name, member number or id; all by default.")] = "",
    out: Annotated[
        Path | None,
        typer.Option(help="Also write each statement into this folder, as PDF and CSV."),
    ] = None,
    paid: Annotated[
        list[str] | None,
        typer.Option(
            metavar="INVOICE", help="First mark an invoice as paid directly to its seller."
        ),
    ] = None,
    unpaid: Annotated[
        list[str] | None,
        typer.Option(metavar="INVOICE", help="First remove an invoice's mark as paid directly."),
    ] = None,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Show sellers' statements: the invoices in their names, and what was collected and paid out.

    Example: `gridpact community sales sonnfeld 2026-11 --seller "Ada Moser" --out statements`
    """
    from gridpact.community.actions.payments.bank import MarkForSellers
    from gridpact.community.views.books.pdf import write_pdf
    from gridpact.community.views.books.records import read_records
    from gridpact.community.views.books.sales import compute_sales_statements
    from gridpact.community.views.books.sales_letter import compose_sales_statement, write_sales_csv
    from gridpact.core.files import OWNER_ONLY, write_atomically
    from gridpact.core.output_files import replace_output
    from gridpact.core.text.translation import Translator

    runner = Runner(command, folder, quiet=as_json, accept=accept) if paid or unpaid else None
    office = runner.office if runner else open_office(folder)
    records, settings, today = read_records(office), office.settings, clock.today(office)
    seller = seller and records.find_member(seller)
    statements = compute_sales_statements(office, period, seller)  # also checks the period
    if runner:
        runner.run(MarkForSellers(paid or (), unpaid or ()))
        statements = compute_sales_statements(office, period, seller)
    if out and statements:
        _secure_export(folder)
    for index, statement in enumerate(statements):
        party = records.parties[statement.seller]
        letter = compose_sales_statement(settings, statement, party, today)
        if out:
            name = f"sales-{statement.seller}-{period}"
            table = write_sales_csv(
                office, statement, Translator(settings.language, settings.country)
            )
            with replace_output(out, name) as aside:  # Other sellers and periods stay.
                write_atomically(aside / f"{name}.pdf", write_pdf(office, letter), OWNER_ONLY)
                write_atomically(aside / f"{name}.csv", table, OWNER_ONLY)
        if not as_json:
            heading = f"Sales of {party.name} ({statement.seller}), {period}\n"
            typer.echo(f"\n{heading}" if index else heading)
            print_parts(records, letter.parts)
    if as_json:
        print_records(records, statements=statements)
    elif not statements:
        typer.echo(f"No invoice was issued in a seller's name for {period}.")
    elif out:
        typer.echo(f"\nWrote {2 * len(statements)} files to {out}.")


def _secure_export(folder: Path) -> None:
    from gridpact.community.actions.backups.copier import secure_export  # slow to import

    secure_export(folder)


def print_records(records: Records, **values: object) -> None:
    """Print dataclasses and dates as one JSON object, with the currency of its amounts."""
    import msgspec

    print_json({"currency": records.settings.currency, **msgspec.to_builtins(values)})


def print_parts(records: Records, parts: Iterable[Table | Message | Transfer]) -> None:
    """Print tables and sentences in English, the language of all commands."""
    from gridpact.community.views.books.tables import Table, format_table
    from gridpact.core.text.translation import Translator

    for index, part in enumerate(parts):
        if isinstance(part, Table):
            text = format_table(part, Translator("en"), records.settings.currency)
            typer.echo(f"\n{text}" if index else text)
        else:
            typer.echo(str(part))
