"""`lab chaos`: a network of validators under faults."""

import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import EXIT_FAILED_CHECK, print_json, progress_bar
from gridpact.consensus.engines import NETWORK_ENGINES
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.lab.faults.rounds import FaultReport

VALIDATORS_MIN = 2
COLUMNS = "{:<20}{:>7}{:>14}{:>9}{:>10}{:>6}{:>12}"


def chaos(
    engine: Annotated[
        str, typer.Option(help=f"Consensus engine: {', '.join(NETWORK_ENGINES)}.")
    ] = "raft",
    validators: Annotated[
        int, typer.Option(min=VALIDATORS_MIN, help="Number of validator processes.")
    ] = 3,
    rounds: Annotated[
        int, typer.Option(min=1, help="Number of rounds, each with one fault.")
    ] = 200,
    seed: Annotated[int, typer.Option(min=0, help="Random seed.")] = 1,
    first: Annotated[
        int, typer.Option(min=0, help="Number of the first round; use it to repeat a failed round.")
    ] = 0,
    faults: Annotated[
        str | None, typer.Option(help="Comma-separated faults to inject. Default: all.")
    ] = None,
    as_json: Json = False,
) -> None:
    """Crash, pause and partition real validators under load, and check that nothing is lost.

    If data is lost or wrong, the exit code is 1 and the folder with the ledgers, logs and client
    histories is kept.

    Example: `gridpact lab chaos --engine raft --validators 3 --rounds 20`
    """
    import asyncio

    from gridpact.lab.faults.rounds import FaultRequest, fault_rounds

    request = FaultRequest(engine, validators, rounds, seed, first, _parse_faults(faults))
    folder = Path(tempfile.mkdtemp(prefix="gridpact-chaos-"))
    try:
        with _show_progress(quiet=as_json) as progress:
            report = asyncio.run(fault_rounds(request, folder, progress))
    finally:
        with suppress(OSError):  # not empty if a failed round was kept
            folder.rmdir()
    if as_json:
        import dataclasses

        print_json(dataclasses.asdict(report))
    else:
        _print_report(report)
    if report.violations:
        sys.exit(EXIT_FAILED_CHECK)


def _parse_faults(faults: str | None) -> tuple[str, ...]:
    """Parse the fault names of `--faults`.

    Raises:
        InputError: a name is unknown.
    """
    from gridpact.lab.faults.fault_types import FAULTS

    names = tuple(faults.split(",")) if faults else ()
    known = [fault.name for fault in FAULTS]
    unknown = [name for name in names if name not in known]
    if unknown:
        text = f"no such fault: {', '.join(unknown)}; there are {', '.join(known)}"
        raise InputError([Problem("--faults", text)])
    return names


@contextmanager
def _show_progress(*, quiet: bool) -> Iterator[Callable[[int, int, str], None]]:
    """Show a bar on a terminal, else a line for each round; both on stderr."""
    lines = not quiet and not sys.stderr.isatty()
    with progress_bar("rounds", quiet=quiet) as bar:

        def show(done: int, total: int, what: str) -> None:
            bar(done, total)
            if lines:
                typer.echo(f"{done}/{total} {what}", err=True)

        yield show


def _print_report(report: FaultReport) -> None:
    typer.echo(
        COLUMNS.format(
            "fault", "rounds", "acknowledged", "leaders", "longest s", "lost", "violations"
        )
    )
    for name, tally in sorted(report.faults.items()):
        typer.echo(
            COLUMNS.format(
                name,
                tally.rounds,
                tally.acknowledged,
                tally.leader_changes,
                f"{tally.longest_gap_s:.2f}",
                tally.lost,
                tally.violations,
            )
        )
    for name, reason in report.left_out.items():
        typer.echo(f"{name:<20}skipped: {reason}")
    typer.echo(
        f"{report.engine}, {report.validators} validators, seed {report.seed}: "
        f"{report.rounds} rounds, {report.acknowledged} acknowledged, {report.refused} rejected, "
        f"{report.reads} reads, {report.weight_changes} weight changes, {report.lost} lost, "
        f"{report.audits_ok} audits agree, "
        f"{len(report.violations)} violations, {report.seconds:.0f} s"
    )
    for text in report.violations:
        typer.echo(f"violation: {text}")
    for kept in report.kept:
        typer.echo(f"kept: {kept}")
    if report.violations:
        typer.echo(
            f"repeat it with: gridpact lab chaos --engine {report.engine} "
            f"--validators {report.validators} --seed {report.seed} --first ROUND --rounds 1, "
            "and the same --faults"
        )
