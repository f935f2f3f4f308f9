"""`gridpact community inbox` and `formats`: unattended imports and the formats that allow them."""

import time
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, Passphrase, open_office
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.office.runner import Runner, read_mail_password
from gridpact.apps.cli.options import Json


def inbox(
    command: typer.Context,
    folder: Folder,
    min_age: Annotated[
        int,
        typer.Option(
            min=0, metavar="SECONDS", help="Skip files that changed more recently than this."
        ),
    ] = 60,
    passphrase_file: Passphrase = None,
    password_file: Annotated[
        Path | None,
        typer.Option(
            help="File with the mailbox's password. Default: the one stored in the web app, or "
            "GRIDPACT_MAILBOX_PASSWORD."
        ),
    ] = None,
    as_json: Json = False,
) -> None:
    """Import the meter files and bank statements in the `inbox` folder; hold the unusual ones.

    If the settings have a `mailbox`, its new attachments are fetched into the folder first.
    It never asks about a file and is silent if the inbox is empty, so cron can run it.

    Example: `gridpact community inbox sonnfeld --passphrase-file office.pass`
    """
    from gridpact.community.actions.mail.mailbox import FetchMail, skip_waiting_time
    from gridpact.community.actions.readings.meter_files import ProcessInbox
    from gridpact.community.modes.lookup import get_mode
    from gridpact.community.readings.inbox import describe_held
    from gridpact.core.text.amounts import counted

    output = JsonOutput(command, as_json)
    # There is no progress bar, because it would draw over the prompt for the passphrase.
    runner = Runner(command, folder, passphrase_file, quiet=True)
    office, fetched = runner.office, []
    if office.settings.mailbox.server:
        password = read_mail_password(password_file) if password_file else ""
        fetched = runner.run(FetchMail(password)).result.files
    now_s = skip_waiting_time(folder, fetched, time.time(), min_age)
    report = runner.run(ProcessInbox(now_s, min_age)).result
    for finding in runner.findings:
        typer.echo(str(finding) if finding.level == "note" else f"! {finding}")
    for name, result in report.imported.items():
        if result.intensities.findings:  # They have said everything about this file.
            continue
        days = counted(len(result.days), "day")
        progress = get_mode(office).imported_state
        typer.echo(f"{name}: {days} with new readings; {len(result.settled)} {progress}")
    booked = [
        {"name": name, "booked": len(result.changes), "unmatched": len(result.unmatched)}
        for name, result in report.booked.items()
    ]
    for item in booked:
        typer.echo("{name}: bank statement, {booked} booked, {unmatched} unmatched".format(**item))
    for name in report.repeated:
        typer.echo(f"{name} was imported before and changes nothing")
    for name in report.arriving:
        typer.echo(f"{name} may still be being written and is left for the next run")
    for line in describe_held(folder, report.held):
        typer.echo(line)
    output.print(
        imported=[
            {
                "name": name,
                "days": result.days,
                "settled": result.settled,
                "amounts": [amount._asdict() for amount in result.comparison.amounts],
            }
            for name, result in report.imported.items()
        ],
        statements=booked,
        repeated=report.repeated,
        arriving=report.arriving,
        held=report.held,
        fetched=fetched,
        findings=runner.encode_findings(),
    )


def formats(
    command: typer.Context,
    folder: Folder,
    forget: Annotated[
        str, typer.Option(metavar="NAME", help="Delete this format, so that it is detected anew.")
    ] = "",
) -> None:
    """List the meter file formats that the community has confirmed or added, or delete one.

    Example: `gridpact community formats sonnfeld --forget confirmed-1`
    """
    from gridpact.community.actions.readings.meter_files import ForgetFormat
    from gridpact.community.readings.formats import FORMATS, describe_columns, load_formats

    if forget:
        Runner(command, folder).run(ForgetFormat(forget))
        typer.echo(f"deleted the format {forget}; readings that were imported with it stay")
        return
    open_office(folder)
    profiles = load_formats(folder)
    for name, profile in profiles.items():
        typer.echo(f"{name}: {profile.sender}")
        for line in describe_columns(profile):
            typer.echo(f"  {line}")
    if not profiles:
        typer.echo(f"no formats in {folder / FORMATS} yet; `import` stores those that it detects")
