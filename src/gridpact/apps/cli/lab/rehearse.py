"""`lab rehearse`: trading and billing on real validators, under faults or on a weak feeder."""

import shutil
import sys
import tempfile
import textwrap
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Literal

import typer

from gridpact.apps.cli.office.trading.market_options import list_given
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import EXIT_FAILED_CHECK, print_json
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.lab.faults.rehearsal.feeder.run import FeederReport
    from gridpact.lab.faults.rehearsal.run import RehearsalReport

COLUMNS = "{:<22}{:<22}{:>8}{:>18}"


def rehearse(
    command: typer.Context,
    script: Annotated[
        Literal["faults", "feeder"],
        typer.Option(help="Trade under faults, or with contracts and elections on a weak feeder."),
    ] = "faults",
    days: Annotated[
        int, typer.Option(min=1, max=90, help="Number of trading days; 3 by default in `feeder`.")
    ] = 30,
    members: Annotated[
        int, typer.Option(min=3, max=99, help="Number of members, for `faults`.")
    ] = 20,
    speed: Annotated[
        int,
        typer.Option(
            min=200,
            max=7200,
            help="Speed of the clock; 1800 runs a day in 48 s. 5400 by default in `feeder`.",
        ),
    ] = 2000,
    seed: Annotated[int, typer.Option(min=0, help="Random seed.")] = 1,
    engine: Annotated[Literal["pbft", "cometbft"], typer.Option(help="Consensus engine.")] = "pbft",
    port: Annotated[
        int | None,
        typer.Option(
            min=1, max=65_524, help="First of 12 ports, for `feeder`.", show_default="free ones"
        ),
    ] = None,
    out: Annotated[
        Path | None,
        typer.Option("--out", "-o", help="New folder in which to keep the ledgers and logs."),
    ] = None,
    as_json: Json = False,
) -> None:
    """Trade on real validators, and recompute every invoice.

    The script `faults` takes four validators through partitions, kills, key rotations, a rollback
    and the loss of the office, and checks that nothing acknowledged is lost. Each validator runs in
    a Linux network namespace; root is not needed.

    The script `feeder` combines contracts, elections, grid limits, certificates and a parent chain
    on five validators. It needs pandapower. A violation gives exit code 1 and keeps the folder.

    Example: `gridpact lab rehearse --days 2 --members 6 --speed 1000`
    """
    import asyncio
    import dataclasses

    from gridpact.community.creation import require_empty
    from gridpact.lab.faults.rehearsal import run
    from gridpact.lab.faults.rehearsal.feeder import run as feeder

    is_feeder, given = script == "feeder", list_given(command)
    if (name := "members" if is_feeder else "port") in given:
        text = f"does not apply to --script {script}; leave it out"
        raise InputError([Problem(f"--{name}", text)])
    folder = out or Path(tempfile.mkdtemp(prefix="gridpact-rehearsal-"))
    require_empty(folder)
    folder.mkdir(parents=True, exist_ok=True)
    report: RehearsalReport | FeederReport
    show = partial(typer.echo, err=True)
    if is_feeder:
        days, speed = days if "days" in given else 3, speed if "speed" in given else 5400
        report = feeder.FeederReport(days, speed, seed, engine)
        work = feeder.rehearse(report, folder.resolve(), show, port)
    else:
        report = run.RehearsalReport(days, members, speed, seed, engine)
        work = run.rehearse(report, folder.resolve(), show)
    try:
        asyncio.run(work)
    finally:
        if out is None and not report.violations:
            shutil.rmtree(folder)
    if as_json:
        print_json(dataclasses.asdict(report))
    elif isinstance(report, feeder.FeederReport):
        _print_claims(report)
    else:
        _print_report(report)
    if report.violations:
        typer.echo(f"kept: {folder}", err=True)
        sys.exit(EXIT_FAILED_CHECK)


def _print_claims(report: FeederReport) -> None:
    for claim in report.claims:
        typer.echo(f"{'ok' if claim.holds else 'FAILED':<8}{claim.name}")
        typer.echo(textwrap.indent(claim.evidence, " " * 10))
    typer.echo(
        f"{report.engine}, {report.days} days, speed {report.speed}, seed {report.seed}, "
        f"{report.seconds:.0f} s, {len(report.restarts)} restarts"
    )
    _print_violations(report.violations)


def _print_violations(violations: list[str]) -> None:
    typer.echo(f"{len(violations)} violations")
    for text in violations:
        typer.echo(f"violation: {text}")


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
        f"{report.days_confirmed} days confirmed by the witness, "
        f"{len(report.days_released)} accepted on estimates first\n"
        f"{report.documents} documents with {report.rows} rows recomputed; "
        f"the deputy issued {report.documents_of_deputy}"
    )
    _print_violations(report.violations)
