"""`community eda`: requests to an Austrian grid operator, and the state of metering points."""

import sys
from datetime import datetime
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, Passphrase, open_office
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.office.runner import Runner
from gridpact.apps.cli.options import Json
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.actions.readings.eda import Process

eda = typer.Typer(
    name="eda",
    no_args_is_help=True,
    help="Send Austria's EDA requests by e-mail, and list the metering points' states.",
)
Point = Annotated[str, typer.Argument(help="A metering point of the member table.")]
First = Annotated[datetime, typer.Option("--from", formats=["%Y-%m-%d"], help="The first day.")]
Last = Annotated[datetime, typer.Option("--to", formats=["%Y-%m-%d"], help="The last day.")]
CommunityId = Annotated[
    str, typer.Option("--community-id", metavar="ID", help="One of several community IDs.")
]
Yes = Annotated[bool, typer.Option("--yes", help="Send the request without asking.")]


@eda.command()
def register(
    command: typer.Context,
    folder: Folder,
    point: Point,
    first: First,
    community_id: CommunityId = "",
    yes: Yes = False,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
) -> None:
    """Ask the grid operator to add a metering point to the community.

    Example: `gridpact community eda register sonnfeld POINT --from 2027-02-01`
    """
    _send(
        command,
        folder,
        passphrase_file,
        ("register", point, first, None),
        yes,
        as_json,
        community_id,
    )


@eda.command()
def request_data(
    command: typer.Context,
    folder: Folder,
    point: Point,
    first: First,
    last: Last,
    yes: Yes = False,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
) -> None:
    """Ask the grid operator to send a metering point's readings again.

    Example: `gridpact community eda request-data sonnfeld POINT --from 2027-01-04 --to 2027-01-06`
    """
    _send(command, folder, passphrase_file, ("request-data", point, first, last), yes, as_json)


@eda.command()
def revoke(
    command: typer.Context,
    folder: Folder,
    point: Point,
    last: Last,
    yes: Yes = False,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
) -> None:
    """Tell the grid operator that a metering point leaves the community.

    Example: `gridpact community eda revoke sonnfeld POINT --to 2027-06-30`
    """
    _send(command, folder, passphrase_file, ("revoke", point, None, last), yes, as_json)


@eda.command()
def change_factor(
    command: typer.Context,
    folder: Folder,
    point: Point,
    yes: Yes = False,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
) -> None:
    """Send the participation factor that the member table gives a metering point for tomorrow.

    Example: `gridpact community eda change-factor sonnfeld POINT`
    """
    _send(command, folder, passphrase_file, ("change-factor", point, None, None), yes, as_json)


@eda.command()
def request_list(
    command: typer.Context,
    folder: Folder,
    point: Annotated[
        str, typer.Argument(help="With several grid operators, a metering point of the one to ask.")
    ] = "",
    community_id: CommunityId = "",
    yes: Yes = False,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
) -> None:
    """Ask the grid operator for the participation list, to compare it with the member table.

    Example: `gridpact community eda request-list sonnfeld`
    """
    _send(
        command,
        folder,
        passphrase_file,
        ("request-list", point, None, None),
        yes,
        as_json,
        community_id,
    )


@eda.command(name="list")
def list_(command: typer.Context, folder: Folder, as_json: Json = False) -> None:
    """List the sent and received messages by metering point, the oldest first.

    Example: `gridpact community eda list sonnfeld`
    """
    from gridpact.community.members.directory import read_people
    from gridpact.community.views.readings.eda import check_points, list_messages

    output = JsonOutput(command, as_json)
    office = open_office(folder)
    events = sorted(list_messages(office), key=lambda event: event.point)
    findings = check_points(office, read_people(folder))
    for event in events:
        typer.echo(f"{event.point}  {event.time:%Y-%m-%d %H:%M}  {event.describe()}")
    if not events:
        typer.echo("no EDA messages yet")
    for finding in findings:
        typer.echo(f"! {finding}")
    output.print(messages=events, findings=[finding.to_json() for finding in findings])


def _send(
    command: typer.Context,
    folder: Path,
    passphrase_file: Path | None,
    request: tuple[Process, str, datetime | None, datetime | None],
    yes: bool,
    as_json: bool,
    community_id: str = "",
) -> None:
    from gridpact.community.actions.readings.eda import SendEdaRequest

    output, (process, point, first, last) = JsonOutput(command, as_json), request
    days = first.date() if first else None, last.date() if last else None
    action = SendEdaRequest(process, point, *days, community_id=community_id)
    # There is no progress bar, because it would draw over the prompt for the passphrase.
    runner = Runner(command, folder, passphrase_file, quiet=True)
    try:
        plan = runner.plan(action)
    except InputError as error:  # The messages show the values, so they need no field names.
        option = {"community_id": "--community-id"}
        problems = [
            Problem(option.get(item.where, ""), item.message_source, item.code)
            if hasattr(action, item.where)
            else item
            for item in error.problems
        ]
        raise InputError(problems) from error
    for finding in plan.findings:
        typer.echo(str(finding) if finding.level == "note" else f"! {finding}")
    if not (yes or (sys.stdin.isatty() and typer.confirm("Send this request?", err=True))):
        raise InputError([Problem("", "Nothing was sent. Confirm the request, or add --yes.")])
    outcome = runner.apply(action, plan)
    for line in (outcome.summary, *outcome.findings):
        typer.echo(str(line))
    findings = [finding.to_json() for finding in (*plan.findings, *outcome.findings)]
    output.print(message_id=outcome.result, findings=findings)
