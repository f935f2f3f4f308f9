"""The part of `approval` that shows and decides pending readings and notices."""

import sys
from collections.abc import Iterator, Sequence
from itertools import chain
from pathlib import Path

import typer

from gridpact.apps.cli.output import print_json
from gridpact.community.actions.governance import oversight
from gridpact.community.governance.notice_summaries import NoticeSummary
from gridpact.community.governance.pending_readings import (
    PendingSpan,
    PointRow,
    encode_days,
    group_by_month,
)
from gridpact.community.governance.printable import make_printable
from gridpact.community.witness.own_readings import sum_own_readings
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.amounts import counted, kwh_text
from gridpact.ledger.oversight.pending import PendingDay
from gridpact.node.signer.keyfile import SigningKey


def print_pending(folder: Path, days: Sequence[PendingDay], releasers: Sequence[str]) -> None:
    """Print the days that wait, and how they are released."""
    if not (months := group_by_month(days)):
        typer.echo("no readings wait for the witness or for a third validator")
        return
    for month in months.values():
        typer.echo("\n".join(_describe_span(folder, month)))
    names = " or ".join(releasers) or "a third validator"
    typer.echo(f"{names} can accept the readings of a day or a month, for example with")
    typer.echo(f"  gridpact validator approval approve FOLDER {days[0].day}")


def print_notices(notices: Sequence[NoticeSummary]) -> None:
    """Print the open notices."""
    typer.echo("\n".join(_describe_notices(notices)) or "no open change notices")


def release(folder: Path, key: SigningKey, name: str, *, as_json: bool) -> None:
    """Show the pending readings of a day or a month, and release them."""
    span = oversight.plan_release(folder, key, name)
    warnings = [f"! {span.warning}"] if span.warning else []
    lines = chain(_describe_span(folder, span), warnings)
    _confirm(lines, "Let the office bill these readings?", as_json=as_json)
    missing = oversight.release_readings(folder, key, span)
    if as_json:
        print_json({"requests": [], "released": encode_days(span.days), "missing": missing})
    elif missing:
        typer.echo(f"your acceptance is recorded, and needs {counted(missing, 'more validator')}")
    else:
        typer.echo(f"accepted {counted(len(span.days), 'day')}; the office can bill these readings")


def acknowledge(folder: Path, key: SigningKey, name: str, *, as_json: bool) -> None:
    """Show one notice or all of them, and acknowledge them."""
    notices = oversight.plan_acknowledgement(folder, key, [name])
    _confirm(_describe_notices(notices), "Acknowledge this?", as_json=as_json)
    remaining = oversight.acknowledge_notices(folder, key, notices)
    if as_json:
        shown, still_open = ([item.to_json() for item in items] for items in (notices, remaining))
        print_json({"requests": [], "acknowledged": shown, "notices": still_open})
    else:
        rest = f"; a second partner must acknowledge {len(remaining)} too" if remaining else ""
        typer.echo(f"acknowledged {counted(len(notices), 'change notice')}{rest}")


def _confirm(lines: Iterator[str], question: str, *, as_json: bool) -> None:
    """Show what is about to be signed, which may have changed since `list`, and ask a person."""
    if as_json:
        return
    typer.echo("\n".join(lines))
    if sys.stdin.isatty() and not typer.confirm(question, err=True):
        raise InputError([Problem("", "Nothing was sent.")])


def _describe_notices(notices: Sequence[NoticeSummary]) -> Iterator[str]:
    for item in notices:
        names = ", ".join(item.notice.acknowledged_by)
        suffix = f" (acknowledged by {names}, needs one more)" if names else ""
        yield f"{item.id} of {item.time:%Y-%m-%d}: {item.text}{suffix}"


def _describe_span(folder: Path, span: PendingSpan) -> Iterator[str]:
    for run in span.split():
        state = "disputed" if run.is_disputed else "not confirmed yet"
        yield f"readings of {' to '.join(dict.fromkeys(run.bounds))}: {state}"
        own = sum_own_readings(folder, run.days)
        for group in run.list_groups():
            yield f"  {group.reason}:"
            for row in group.shown:
                yield f"    {row.member} {row.point}".rstrip() + f": {_describe_energy([row])}"
                if row.point in own:
                    name, energy_wh = own[row.point]
                    yield f"      your files: {kwh_text(energy_wh, 3)} kWh, {make_printable(name)}"
            if rest := group.rest:
                yield f"    {counted(len(rest), 'more metering point')}: {_describe_energy(rest)}"
        if run.is_settled:
            yield "  Slots were settled before these readings were confirmed."
        if run.releasers:
            yield f"  accepted by {', '.join(run.releasers)}, needs one more"


def _describe_energy(rows: Sequence[PointRow]) -> str:
    totals_wh = {
        "consumption": sum(row.taken_wh for row in rows),
        "feed-in": sum(row.given_wh for row in rows),
    }
    parts = (f"{kwh_text(wh, 3)} kWh {name}" for name, wh in totals_wh.items() if wh)
    return ", ".join(parts) or "no energy"
