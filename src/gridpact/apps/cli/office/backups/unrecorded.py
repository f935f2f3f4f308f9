"""`community unrecorded`, `recover` and `reverse`: entries that only the ledger has."""

from datetime import datetime
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import DRY_RUN, DryRun, Folder, Passphrase, open_office
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.office.runner import Accept, Runner
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import file_bytes
from gridpact.core.units import NANO_PER_CENT

PDF_BYTES_MAX = 50 * 2**20

_ACCEPTED = "entry_accepted"


def unrecorded(command: typer.Context, folder: Folder, as_json: Json = False) -> None:
    """List the documents, bookings and members that the ledger has and the office's database lacks.

    They were made after a restored backup, or by somebody with a stolen key.

    Example: `gridpact community unrecorded sonnfeld`
    """
    from gridpact.community.office import command_line
    from gridpact.community.views.backups import unrecorded as view
    from gridpact.core.text.amounts import money_with_code
    from gridpact.core.text.formatting import round_money

    output = JsonOutput(command, as_json)
    behind = view.check_caught_up(folder)
    office = open_office(folder, may_lack_members=True)
    entries, incomplete = view.list_unrecorded(office), view.list_incomplete(office)
    for entry in entries:
        parts = [entry.id, entry.name, str(entry.label).lower(), *entry.numbers]
        if entry.owed_nano:
            amount = money_with_code(abs(entry.owed_nano), office.settings.currency)
            parts.append(f"{'debits' if entry.owed_nano > 0 else 'credits'} {amount}")
        typer.echo("  ".join([*parts, *(digest[:16] for digest in entry.hashes)]))
    for remedy in dict.fromkeys(str(view.REMEDIES[entry.kind]) for entry in entries):
        typer.echo(remedy)
    if entries:
        recovery, reversal = command_line("recover", folder), command_line("reverse", folder, "ID")
        typer.echo(f"The commands are `{recovery}` and `{reversal}`.")
    elif not behind:
        typer.echo("The office's database has everything that is on the ledger.")
    for finding in behind:
        typer.echo(f"! {finding}")
    if incomplete:
        typer.echo(f"! {view.describe_unknown_rows(incomplete)}")
    rows = [entry._asdict() for entry in entries]
    for row in rows:
        row["owed_cents"] = round_money(row.pop("owed_nano"), 2) // NANO_PER_CENT
    output.print(
        currency=office.settings.currency,
        entries=rows,
        unknown_rows=incomplete,
        findings=[finding.to_json() for finding in behind],
    )


def recover(
    command: typer.Context,
    folder: Folder,
    pdfs: Annotated[
        list[Path] | None, typer.Argument(help="PDFs as they were sent, or folders with them.")
    ] = None,
    accept: Annotated[
        list[str] | None,
        typer.Option(
            metavar="ID",
            help="Entry that you have issued, even if no document has its hash; or `all`.",
        ),
    ] = None,
    day: Annotated[
        datetime | None,
        typer.Option(
            "--date", formats=["%Y-%m-%d"], help="Date on the documents. Default: their block's."
        ),
    ] = None,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
) -> None:
    """Recover the documents that were issued after a restored backup.

    Each is drafted again, or read from its PDF, and is stored if it has the hash on the ledger.

    Example: `gridpact community recover sonnfeld sent-invoices/`
    """
    from gridpact.community.actions.backups.unrecorded import RecoverDocuments

    output = JsonOutput(command, as_json)
    entries = [word for word in accept or () if word != _ACCEPTED]
    # Naming an entry answers the question about it, whereas `all` may cover a forged one.
    codes = accept if "all" in entries else [_ACCEPTED]
    runner = Runner(command, folder, passphrase_file, may_lack_members=True, accept=codes)
    paths = [
        file
        for path in pdfs or ()
        for file in (sorted(path.rglob("*.pdf")) if path.is_dir() else [path])
    ]
    files = {str(path): file_bytes(path, PDF_BYTES_MAX) for path in paths}
    outcome = runner.run(RecoverDocuments(files, entries, day.date() if day else None))
    typer.echo(" ".join([str(outcome.summary), *outcome.result]))
    output.print(recovered=outcome.result, findings=runner.encode_findings())


def reverse(
    command: typer.Context,
    folder: Folder,
    ids: Annotated[
        list[str] | None,
        typer.Argument(
            help="Entries as `unrecorded` lists them, or `all`. Without any, a reversal that was "
            "interrupted or has waited for an approval is completed."
        ),
    ] = None,
    passphrase_file: Passphrase = None,
    dry_run: DryRun = False,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Take back documents, bookings and members on the ledger that the office did not enter.

    Example: `gridpact community reverse sonnfeld m3/2026-11 m3:bookings`
    """
    from gridpact.community.actions.backups.unrecorded import ReverseEntries

    output = JsonOutput(command, as_json)
    runner = Runner(command, folder, passphrase_file, may_lack_members=True, accept=accept)
    action = ReverseEntries(ids or [])
    plan = action.plan(runner.office, runner.session.today) if dry_run else runner.plan(action)
    runner.report(plan.findings)
    if dry_run:
        typer.echo(DRY_RUN)
    else:
        outcome = runner.apply(action, plan)
        runner.report(outcome.findings)
        typer.echo(str(outcome.summary))
    reversed_ids = [entry.id for entry in plan.preview]
    output.print(reversed=reversed_ids, dry_run=dry_run, findings=runner.encode_findings())
