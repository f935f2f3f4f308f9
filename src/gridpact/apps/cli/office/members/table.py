"""`community members` and `forget`: the member table, and the erasure of a member."""

from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import (
    DRY_RUN,
    DryRun,
    Folder,
    Passphrase,
)
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.office.runner import Accept, Runner, Strict, pass_runner
from gridpact.apps.cli.options import Json
from gridpact.core.errors import InputError, Problem


def members(
    command: typer.Context,
    folder: Folder,
    table: Annotated[
        Path,
        typer.Argument(help="Member table (XLSX, ODS or CSV) with one row per metering point."),
    ],
    columns: Annotated[
        list[str] | None,
        typer.Option(
            "--column",
            metavar="NAME=FIELD",
            help="Meaning of a column, such as Ende=to or Status=ignore. It is remembered.",
        ),
    ] = None,
    passphrase_file: Passphrase = None,
    dry_run: DryRun = False,
    strict: Strict = False,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Import the member table: register new members, update others, and re-settle affected days.

    Example: `gridpact community members sonnfeld members.xlsx`
    """
    from gridpact.community.actions.members.edits import ImportMembers
    from gridpact.community.backups.restore import is_restored
    from gridpact.core.text.amounts import counted

    output = JsonOutput(command, as_json)
    runner = Runner(
        command,
        folder,
        passphrase_file,
        strict=strict,
        may_lack_members=is_restored(folder),
        accept=accept,
    )
    plan = runner.plan(action := ImportMembers(table, _parse_columns(columns or [])))
    update = plan.preview
    for word, names in (("joins", update.joined), ("changes", update.changed)):
        for name in names:
            typer.echo(f"{word}: {name}")
    runner.report(plan.findings)
    if not (update.joined or update.changed):
        if update.settled_days:
            typer.echo(f"settles {counted(update.settled_days, 'day')} again")
        elif update.tasks:
            typer.echo(f"updates: {', '.join(dict.fromkeys(task.what for task in update.tasks))}")
        elif all(finding.code != "key_change_continued" for finding in plan.findings):
            typer.echo("nothing has changed")
    if dry_run:
        runner.check_strict(plan)
        typer.echo(DRY_RUN)
    duties = () if dry_run else runner.apply(action, plan).findings
    runner.report(duties)
    remarks = [finding for finding in plan.findings if finding.code == "member_remark"]
    output.print(
        dry_run=dry_run,
        joined=update.joined,
        changed=update.changed,
        warnings=[str(remark) for remark in (*update.obstacles, *remarks, *duties)],
        corrections=update.corrections,
        findings=runner.encode_findings(),
    )


def _parse_columns(texts: list[str]) -> dict[str, str]:
    """Parse the `--column` options. The name of a column may contain "=", unlike a field."""
    for text in texts:
        if "=" not in text:
            raise InputError([Problem("--column", f"{text!r} is not NAME=FIELD; write Ende=to")])
    return {name: field for name, _, field in (text.rpartition("=") for text in texts)}


@pass_runner("passphrase_file", "as_json")
def forget(
    runner: Runner, name: Annotated[str, typer.Argument(help="Name or number of the member.")]
) -> None:
    """Erase a former member's personal data: readings, bill lines, address and keys.

    The member must have left and paid. Erasure is possible once the member's last day is invoiced
    and older than `correction_days`. Nobody's readings up to that day can be corrected afterwards.

    Example: `gridpact community forget sonnfeld "Ben Kern"`
    """
    from gridpact.apps.web.data.erasure import remove_forgotten
    from gridpact.community.actions.members.edits import EraseMember
    from gridpact.community.office import command_line

    action = EraseMember(name)
    outcome = runner.apply(action, runner.plan(action))
    remove_forgotten(runner.office.folder)
    if (removed := outcome.result.removed) is not None:
        typer.echo(f"forgot {name}: {removed.documents} bill lines, {removed.payloads} records")
    else:
        typer.echo(f"forgot {name} in the office's database, and closed the account")
        typer.echo("each validator now erases its copy; `community status` shows the progress")
        again = command_line("forget", runner.office.folder, outcome.result.member)
        typer.echo(f"`{again}` lists the validators that have confirmed the erasure")
    runner.report(outcome.findings)
    typer.echo(
        "Delete the member's rows from the member table: `members` rejects them, or without a "
        "member number registers the member again."
    )
    runner.output.print(member=outcome.result.member, findings=runner.encode_findings())
