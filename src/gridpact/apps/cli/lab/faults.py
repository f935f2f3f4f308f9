"""`lab fuzz` and `lab crash-test`: fuzz and crash-test the ledger and the replicas."""

import os
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import EXIT_FAILED_CHECK, print_json, progress_bar
from gridpact.core.errors import InputError, Problem
from gridpact.core.scratch import scratch_folder

if TYPE_CHECKING:
    from gridpact.lab.faults.kill import KillReport
    from gridpact.lab.fuzzing.certificates import CertificateReport
    from gridpact.lab.fuzzing.frames import FrameReport
    from gridpact.lab.fuzzing.transactions import FuzzReport

    Report = FuzzReport | FrameReport | CertificateReport | KillReport


def fuzz(
    count: Annotated[int, typer.Option(min=1, help="Number of invalid inputs to send.")] = 100_000,
    seed: Annotated[int, typer.Option(min=0, help="Random seed.")] = 1,
    frames: Annotated[
        bool, typer.Option("--frames", help="Fuzz consensus messages instead of transactions.")
    ] = False,
    certificates: Annotated[
        bool,
        typer.Option(
            "--certificates", help="Fuzz microgrid clearing certificates instead of transactions."
        ),
    ] = False,
    as_json: Json = False,
) -> None:
    """Send invalid transactions, and check that each is rejected and changes nothing.

    Each rejection must name its reason. With --frames, invalid messages go to a replica in every
    role, which must suspect the sender and keep its state. With --certificates, tampered clearing
    certificates must be rejected or proved harmless.

    Example: `gridpact lab fuzz --count 5000`, `gridpact lab fuzz --frames --count 1000000`
    """
    # Keep Hypothesis from writing its database into the source tree or working directory.
    notes = Path(tempfile.gettempdir(), "gridpact-hypothesis")
    os.environ.setdefault("HYPOTHESIS_STORAGE_DIRECTORY", str(notes))
    if frames and certificates:
        fact = "cannot be combined with --frames; give one of them"
        raise InputError([Problem("--certificates", fact)])
    run: Callable[[int, int, Callable[[int, int], None]], Report]
    if certificates:
        from gridpact.lab.fuzzing.certificates import fuzz_certificates as run
    elif frames:
        from gridpact.lab.fuzzing.frames import fuzz_frames as run
    else:
        from gridpact.lab.fuzzing.transactions import fuzz_transactions as run
    with progress_bar("fuzzing", quiet=as_json) as progress:
        report = run(count, seed, progress)
    _finish(report, as_json)


def kill(
    rounds: Annotated[int, typer.Option(min=1, help="Number of times to kill the process.")] = 200,
    seed: Annotated[int, typer.Option(min=0, help="Random seed.")] = 1,
    as_json: Json = False,
) -> None:
    """Kill a ledger's process at random moments, and check that no acknowledged write is lost.

    Example: `gridpact lab crash-test --rounds 20`
    """
    from gridpact.lab.faults.kill import kill_rounds

    with (
        scratch_folder() as folder,
        progress_bar("killing", quiet=as_json) as progress,
    ):
        report = kill_rounds(rounds, seed, folder, progress)
    _finish(report, as_json)


def _finish(report: Report, as_json: bool) -> None:
    """Print a report of any kind; exit code 1 when it has violations."""
    import dataclasses

    facts = dataclasses.asdict(report)
    if as_json:
        print_json(facts)
    else:
        for key, value in facts.items():
            if isinstance(value, dict):
                typer.echo(f"{key}:")
                for name, number in sorted(value.items()):
                    typer.echo(f"  {name:<36} {number:>9}")
            elif isinstance(value, float):
                typer.echo(f"{key}: {value:.2f}")
            else:
                typer.echo(f"{key}: {value}")
    if report.violations:
        sys.exit(EXIT_FAILED_CHECK)
