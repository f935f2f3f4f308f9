"""`community backup`, and the commands that recover a folder."""

from datetime import datetime
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import Folder
from gridpact.apps.cli.office.final_copy import copy_afterwards
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.office.runner import Runner, pass_runner
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import progress_bar


def backup(
    command: typer.Context,
    folder: Folder,
    target: Annotated[Path, typer.Argument(help="Folder that holds the backups.")],
    thin: Annotated[
        bool,
        typer.Option(
            "--thin",
            help="Delete old backups, keeping the latest of each of 7 days, 4 weeks and 12 months.",
        ),
    ] = False,
    as_json: Json = False,
) -> None:
    """Back up a community's folder and verify the backup.

    Other commands and `gridpact serve` may keep running. `restore` brings a backup back. It lacks
    everything after its time, so also keep a current copy with `copy --to`.

    Example: `gridpact community backup sonnfeld /media/usb`
    """
    from gridpact.community.actions.backups.folders import back_up, thin_out
    from gridpact.community.actions.backups.office_copy import check_disk

    output = JsonOutput(command, as_json)
    command.with_resource(copy_afterwards(folder))  # The folder records its last backup.
    with progress_bar("backing up", quiet=as_json):
        copy, height = back_up(folder, target, datetime.now().astimezone())
    typer.echo(f"{copy}: verified, with a ledger of {height} blocks")
    removed = list(thin_out(folder, target)) if thin else []
    for path in removed:
        typer.echo(f"removed: {path}")
    for finding in check_disk(folder, target):
        typer.echo(f"! {finding}", err=True)
    output.print(backup=copy, ledger_height=height, removed=removed)


@pass_runner("as_json")
def confirm_restore(
    runner: Runner,
    last_number: Annotated[
        str | None,
        typer.Option(
            help="Highest document number issued after the backup was made. "
            "With contracts, one for each seller, separated by commas."
        ),
    ] = None,
    no_lost_cancellations: Annotated[
        bool,
        typer.Option(
            "--no-lost-cancellations",
            help="State that no document was cancelled after the backup, or that you have "
            "cancelled each of them again.",
        ),
    ] = False,
) -> None:
    """Confirm that you have checked a restored backup, so that it issues documents again.

    Sessions, invitations and backup codes from the backup have ended. If you cannot sign in with
    your password and second factor, `invite` gives you a new link.

    Example: `gridpact community confirm-restore sonnfeld --last-number 2026-0042`
    """
    from gridpact.apps.web.credentials.restored_accounts import end_restored_access
    from gridpact.community.actions.settings.edits import ConfirmRestore
    from gridpact.community.billing.issue_log import Numbering
    from gridpact.community.invoicing.references import parse_issuer
    from gridpact.community.modes.lookup import get_mode

    action = ConfirmRestore(last_number, no_lost_cancellations)
    office, outcome = runner.office, runner.apply(action, runner.plan(action))
    end_restored_access(runner.office.folder)
    issuers = {"", *(parse_issuer(number.strip()) for number in (last_number or "").split(","))}
    numbers = [
        Numbering(office, runner.session.today, name).take_number() for name in sorted(issuers)
    ]
    typer.echo(f"confirmed; the next document is {' or '.join(numbers)}")
    if get_mode(office).issuer == "seller":
        typer.echo("Each seller's invoices continue with that seller's own numbers.")
    runner.report(outcome.findings)
    runner.output.print(next_numbers=numbers, findings=runner.encode_findings())


def rebuild(
    command: typer.Context,
    folder: Folder,
    period: Annotated[str, typer.Argument(help="Billing period, such as 2026-11.")],
    day: Annotated[
        datetime,
        typer.Option("--date", formats=["%Y-%m-%d"], help="Date on the original documents."),
    ],
) -> None:
    """Rebuild a lost `issued.json` from the ledger, in a folder that version 0.1 wrote.

    Example: `gridpact community rebuild sonnfeld 2026-11 --date 2026-12-03`
    """
    from gridpact.community.actions.billing.issuance.rebuild import rebuild_period
    from gridpact.community.office import command_line

    command.with_resource(copy_afterwards(folder))
    with progress_bar("rebuilding"):
        path = rebuild_period(folder, period, day.date())
    typer.echo(f"wrote {path}; `{command_line('close', folder, period)}` writes missing PDFs")
