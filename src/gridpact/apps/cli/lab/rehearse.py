"""`rehearse`: weeks of trading on validators in network namespaces, under faults."""

from __future__ import annotations

import shutil
import sys
import tempfile
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Literal

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import EXIT_FAILED_CHECK, print_json

if TYPE_CHECKING:
    from gridpact.lab.faults.rehearsal.run import RehearsalReport

COLUMNS = "{:<22}{:<22}{:>8}{:>18}"


def rehearse(
    days: Annotated[int, typer.Option(min=1, max=90, help="Number of trading days.")] = 30,
    members: Annotated[int, typer.Option(min=3, max=99, help="Number of members.")] = 20,
    speed: Annotated[
        int, typer.Option(min=200, max=3000, help="Speed of the clock; 1800 runs a day in 48 s.")
    ] = 2000,
    seed: Annotated[int, typer.Option(min=0, help="Random seed.")] = 1,
    engine: Annotated[Literal["pbft", "cometbft"], typer.Option(help="Consensus engine.")] = "pbft",
    out: Annotated[
        Path | None,
        typer.Option("--out", "-o", help="New folder in which to keep the ledgers and logs."),
    ] = None,
    as_json: Json = False,
) -> None:
    """Trade on four validators through partitions, kills and the loss of the office.

    The deputy takes over, keys are rotated, and a validator is rolled back. It checks that nothing
    acknowledged is lost, and recomputes every invoice. Each validator runs in a Linux network
    namespace; root is not needed. A violation gives exit code 1 and keeps the folder.

    Example: `gridpact rehearse --days 2 --members 6 --speed 1000`
    """
    import asyncio
    import dataclasses

    from gridpact.community.creation import require_empty
    from gridpact.lab.faults.rehearsal import run

    folder = out or Path(tempfile.mkdtemp(prefix="gridpact-rehearsal-"))
    require_empty(folder)
    folder.mkdir(parents=True, exist_ok=True)
    report = run.RehearsalReport(days, members, speed, seed, engine)
    try:
        asyncio.run(run.rehearse(report, folder.resolve(), partial(typer.echo, err=True)))
    finally:
        if out is None and not report.violations:
            shutil.rmtree(folder)
    if as_json:
        print_json(dataclasses.asdict(report))
    else:
        _print_report(report)
    if report.violations:
        typer.echo(f"kept: {folder}", err=True)
        sys.exit(EXIT_FAILED_CHECK)


def _print_report(report: RehearsalReport) -> None:
    typer.echo(COLUMNS.format("fault", "validators", "seconds", "blocks of others"))
    for item in report.faults:
        typer.echo(
            COLUMNS.format(item.fault, ", ".join(item.validators), item.seconds, item.blocks)
        )
    typer.echo(
        f"{report.engine}, {report.days} days, {report.members} members, seed {report.seed}, "
        f"{report.seconds:.0f} s, {report.repeated_commands} commands repeated\n"
        f"{report.slots} slots: {report.slots_traded} traded, {report.slots_lapsed} lapsed, "
        f"{report.slots_corrected} corrected; {report.trades} trades\n"
        f"{report.blocks} blocks, {report.transactions} transactions, "
        f"{report.acknowledged} acknowledged; "
        f"{report.audits_ok} of {len(report.validators)} ledgers pass the audit\n"
        f"{len(report.rotations)} keys rotated, {len(report.rollbacks)} rollbacks\n"
        f"{report.documents} documents with {report.rows} rows recomputed; "
        f"the deputy issued {report.documents_of_deputy}\n"
        f"{len(report.violations)} violations"
    )
    for text in report.violations:
        typer.echo(f"violation: {text}")
