"""`community accountant`: the journal for DATEV and BMD, and their tables of accounts."""

from pathlib import Path
from typing import Annotated, Literal

import typer

from gridpact.apps.cli.office.commands import Folder, open_office
from gridpact.apps.cli.office.runner import Accept, Runner
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.core.errors import InputError, Problem

accountant = typer.Typer(
    name="accountant",
    no_args_is_help=True,
    help="Export the journal for DATEV or BMD, and edit the table of accounts.",
)
Program = Annotated[Literal["datev", "bmd"], typer.Argument(help="The accountant's program.")]


@accountant.command()
def export(
    folder: Folder,
    program: Program,
    period: Annotated[str, typer.Argument(help="Year or month, such as 2026 or 2026-11.")],
    out: Annotated[Path, typer.Option(help="Folder to write the file into.")] = Path(),
    as_json: Json = False,
) -> None:
    """Write the bookings of a year or a month as a file that DATEV or BMD imports.

    Example: `gridpact community accountant export sonnfeld bmd 2026`
    """
    from gridpact.community.actions.backups.copier import secure_export
    from gridpact.community.views.books.accountant.export import export_bookings
    from gridpact.community.views.books.records import read_records
    from gridpact.core.files import OWNER_ONLY, write_atomically
    from gridpact.core.output_files import replace_output

    office = open_office(folder)
    file = export_bookings(office, read_records(office), program, period)
    secure_export(folder)
    with replace_output(out, file.name) as aside:  # The files of other periods stay.
        write_atomically(aside / file.name, file.content, OWNER_ONLY)
    path = out / file.name
    if as_json:
        findings = [finding.to_json() for finding in file.findings]
        print_json({"file": str(path), "bookings": file.bookings, "findings": findings})
        return
    for finding in file.findings:
        typer.echo(str(finding) if finding.level == "note" else f"! {finding}")
    typer.echo(f"Wrote {file.bookings} booking{'' if file.bookings == 1 else 's'} to {path}.")


@accountant.command()
def table(
    command: typer.Context,
    folder: Folder,
    program: Program,
    chart: Annotated[
        str, typer.Option(help="Print an included table instead: skr03, skr04 or ekr.")
    ] = "",
    save: Annotated[
        Path | None, typer.Option(help="Check this file, and make it the community's table.")
    ] = None,
    accept: Accept = None,
) -> None:
    """Print the table of accounts and tax keys, or replace it with an edited copy.

    Example: `gridpact community accountant table sonnfeld bmd --save accounts.toml`
    """
    from gridpact.community.actions.books.account_tables import SaveAccountTable
    from gridpact.community.views.books.accountant.table import read_chart, read_table_text
    from gridpact.core.files import read_text

    if save and chart:
        raise InputError([Problem("--chart", "Give either --chart or --save.")])
    if save:
        typer.echo(
            Runner(command, folder, accept=accept)
            .run(SaveAccountTable(program, read_text(save)))
            .summary
        )
        return
    own = open_office(folder).folder
    typer.echo(read_chart(program, chart) if chart else read_table_text(own, program), nl=False)
