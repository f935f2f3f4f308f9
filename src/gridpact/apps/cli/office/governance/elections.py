"""`community vote` and `community election`: members' choices of validators, and their result."""

from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, Passphrase, open_office
from gridpact.apps.cli.office.runner import Accept, Runner
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.apps.cli.votes import Back, Ballot, print_vote, read_ballot
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.community.views.governance.elections import ElectionReport, Result
    from gridpact.operations.view import LedgerView


def vote(
    command: typer.Context,
    folder: Folder,
    member: Annotated[str, typer.Argument(help="Name, number or e-mail address of the member.")],
    back: Back = None,
    ballot: Ballot = None,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Show or change a member's ballot, and the validator for which its conduct counts.

    Example: `gridpact community vote sonnfeld "Ada Moser" --back stadtwerke`
    """
    from gridpact.community.actions.governance.elections import CastVote
    from gridpact.community.members.directory import person_named, read_people
    from gridpact.community.views.governance.elections import read_vote

    is_change = back is not None or ballot is not None
    runner = (
        Runner(command, folder, passphrase_file, quiet=as_json, accept=accept)
        if is_change
        else None
    )
    office = runner.office if runner else open_office(folder)
    _require_election(office.view)
    person = person_named(read_people(folder), member, "MEMBER")
    if runner:
        runner.run(CastVote(person.id, back, read_ballot(ballot)))
    print_vote(*read_vote(office.view, person.id), as_json=as_json)


def election(folder: Folder, as_json: Json = False) -> None:
    """Show the validators' weights, the latest election and its reasons, in any validator's folder.

    Example: `gridpact community election sonnfeld`
    """
    from gridpact.community.office import LEDGER
    from gridpact.operations.view import read_ledger

    with read_ledger(folder / LEDGER) as view:
        report = _require_election(view)
    rows = [_to_json(report, result) for result in report.results]
    if as_json:
        day = report.day and report.day.isoformat()
        summary = {"voting": report.policy, "day": day, "state": report.state}
        print_json(
            summary | {"weights": report.weights, "ballots": report.ballots, "results": rows}
        )
        return
    typer.echo(str(report.rule))
    typer.echo("in force: " + " ".join(f"{name}={n}" for name, n in report.weights.items()))
    typer.echo(f"count after {report.day}: {report.status}" if report.day else str(report.status))
    for result, row in zip(report.results, rows, strict=True):
        facts = [f"weight {result.weight}" if result.weight else "not elected", row["reason"]]
        if report.has_backing:
            facts.append(f"backers {row['backers']} with {row['conduct']:.1f} points")
        if report.ballots:
            facts.append(f"ballots {row['ballots']} of {report.ballots}")
        if report.has_backing and report.ballots:
            facts.append(f"votes {row['votes']:.1f}")
        if report.state == "waiting" and result.weight:
            facts.append("confirmed" if result.has_confirmed else "not confirmed yet")
        typer.echo(f"  {row['validator']}: {'; '.join(map(str, facts))}")


def _require_election(view: LedgerView) -> ElectionReport:
    from gridpact.community.actions.governance.elections import NO_ELECTIONS
    from gridpact.community.views.governance.elections import read_election

    if (report := read_election(view)) is None:
        raise InputError([Problem("", NO_ELECTIONS)])
    return report


def _to_json(report: ElectionReport, result: Result) -> dict[str, object]:
    from gridpact.ledger.settlement.score_parts import POINT_MICRO

    tally = result.tally
    return {
        "validator": tally.validator,
        "weight": result.weight,
        "confirmed": result.has_confirmed,
        "backers": tally.backers,
        "conduct": tally.conduct_micro / POINT_MICRO,
        "ballots": tally.ballots,
        "votes": tally.votes / POINT_MICRO if report.has_backing else tally.votes,
        "reason": str(result.reason),
    }
