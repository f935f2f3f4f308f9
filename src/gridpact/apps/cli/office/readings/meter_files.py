"""`community import`: meter files and the grid operator's reports."""

import sys
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.interpretations import read_with_questions
from gridpact.apps.cli.office.commands import (
    DRY_RUN,
    DryRun,
    FileForm,
    Folder,
    Passphrase,
)
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.office.runner import Accept, Runner, Strict
from gridpact.apps.cli.options import Json

if TYPE_CHECKING:
    from gridpact.community.actions.readings.imports.types import Import
    from gridpact.community.actions.readings.meter_files import ImportReadings
    from gridpact.community.actions.types import Plan


def import_(
    command: typer.Context,
    folder: Folder,
    files: Annotated[list[Path], typer.Argument(help="Meter files, or their folder.")],
    estimate: Annotated[
        bool,
        typer.Option("--estimate", help="Fill gaps and missing days from the week before."),
    ] = False,
    settings: FileForm = None,
    passphrase_file: Passphrase = None,
    dry_run: DryRun = False,
    strict: Strict = False,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Read meter files or the grid operator's reports, and settle the days that are complete.

    It first shows each member's energy beside the usual amount, and on a terminal asks about
    outliers. The same file twice changes nothing. A corrected file changes the days that differ.

    If a market bills members' devices and they differ from the files, it asks which to bill.

    A community that accounts for carbon also takes a published series of the grid's intensity.

    In the witness's folder, it stores the files' values for the comparison with the ledger.

    Example: `gridpact community import sonnfeld 2026-11-03.csv`
    """
    from gridpact.apps.cli.office.readings.amounts import print_amounts
    from gridpact.apps.cli.simulation.init import profile_keys
    from gridpact.community.actions.readings.meter_files import ImportReadings
    from gridpact.community.modes.lookup import get_mode
    from gridpact.community.office import KEY, SETTINGS, command_line
    from gridpact.core.errors import InputError, Problem
    from gridpact.core.text.amounts import counted, energy_text
    from gridpact.node.duty_key import DUTY_KEY

    output = JsonOutput(command, as_json)
    if (folder / DUTY_KEY).is_file() and not any((folder / n).exists() for n in (SETTINGS, KEY)):
        from gridpact.apps.cli.office.readings.witness import import_for_witness

        if estimate:
            raise InputError([Problem("--estimate", "a witness estimates nothing; leave it out")])
        keys = profile_keys(settings or [])
        import_for_witness(folder, files, keys, output, dry_run=dry_run, strict=strict)
        return
    runner = Runner(command, folder, passphrase_file, strict=strict, accept=accept)
    office, today = runner.office, runner.session.today
    action, planned = read_with_questions(
        lambda keys: (item := ImportReadings(files, estimate, keys), item.plan(office, today)),
        profile_keys(settings or []),
    )
    plan = planned.preview
    for line in plan.about_files:
        typer.echo(line)
    print_amounts(plan.comparison)
    runner.report(planned.findings)
    if not dry_run:
        action, planned = _ask_about_devices(runner, action, planned)
        plan = planned.preview
    if plan.waits and not estimate:
        typer.echo(
            "import the missing readings, or add --estimate to estimate them from the previous week"
        )
    if not (plan.tasks or plan.awaits_rest):
        typer.echo("nothing new")
    for path in () if dry_run else runner.apply(action, planned).result:
        undo = command_line("formats", folder, "--forget", path.stem)
        typer.echo(f"this format is now confirmed for later files; to undo that: `{undo}`")
    if plan.days:
        sums = energy_text(plan.taken_wh), energy_text(plan.fed_in_wh)
        typer.echo("members consumed {} and fed in {}".format(*sums))
    span = f", {plan.days[0]} to {plan.days[-1]}" if plan.days else ""
    days = counted(len(plan.days), "day")
    progress = get_mode(office).imported_state
    if plan.span or not plan.intensities.findings:
        typer.echo(f"{days} with new readings{span}; {len(plan.settled)} {progress}")
    if dry_run:
        runner.check_strict(planned)
        typer.echo(DRY_RUN)
    output.print(
        dry_run=dry_run,
        days=plan.days,
        settled=plan.settled,
        consumption_wh=plan.taken_wh,
        feed_in_wh=plan.fed_in_wh,
        differences=len(plan.differences),
        warnings=plan.left_out,
        corrections=plan.corrections,
        estimates=list(map(str, plan.estimates)),
        waiting=list(map(str, plan.waits)),
        quality=list(map(str, plan.quality)),
        amounts=[amount._asdict() for amount in plan.comparison.amounts],
        outliers=list(map(str, plan.comparison.outliers)),
        findings=runner.encode_findings(),
    )


def _ask_about_devices(
    runner: Runner, action: ImportReadings, planned: Plan[Import]
) -> tuple[ImportReadings, Plan[Import]]:
    """Return the import that replaces differing devices' readings, if a person chooses that."""
    from gridpact.community.views.readings.devices.replacement import DIFFERS
    from gridpact.core.errors import InputError

    differs = any(finding.code == DIFFERS for finding in planned.findings)
    if not (differs and sys.stdin.isatty() and sys.stderr.isatty()):
        return action, planned
    replacing = replace(action, replace_devices=True)
    try:
        other = replacing.plan(runner.office, runner.session.today)
    except InputError as error:  # The files can still be stored under older rules.
        typer.echo(f"! {error}")
        return action, planned
    typer.echo("With the files in place of the devices' readings:")
    for finding in other.findings:
        if finding not in planned.findings:
            typer.echo(f"  {finding}")
    typer.echo("This can change every member's share, and the devices' readings do not return.")
    if typer.confirm("Replace the devices' readings by the files?", err=True):
        return replacing, other
    return action, planned
