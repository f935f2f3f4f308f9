"""Crash test: kill a ledger writer at random moments and check that no acknowledged write is lost.

Each round starts a real process that opens the ledger, recovers and writes. It gets SIGKILL shortly
after a random number of acknowledgements, or during start-up. Every transaction ever acknowledged
must then be in a block with the reported verdict, and the whole chain must pass an audit. Some
rounds kill the writer while it creates its ledger.
"""

import asyncio
import subprocess
import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from signal import SIGKILL
from threading import Timer
from time import perf_counter, sleep
from typing import IO, cast

from gridpact.core.errors import GridpactError, InputError
from gridpact.core.model import Verdict
from gridpact.lab.faults.kill_writer import READY, STARTING, workload_of
from gridpact.node import EmbeddedEngine, LedgerStore, audit_ledger

Progress = Callable[[int, int], None]
"""Callback that receives (completed rounds, total rounds)."""

WRITER = (sys.executable, "-m", "gridpact.lab.faults.kill_writer")
ROUNDS_PER_LEDGER = 10
"""Rounds after which a new ledger is started, so that audits stay short."""
CREATING_EVERY, STARTING_EVERY = 5, 4
"""Intervals, in rounds, at which the writer is killed during ledger creation and during recovery.
"""
ACKNOWLEDGED_MAX = 120
"""Maximum number of acknowledgements before a writer is killed."""
DELAY_MAX_S = 0.05
PATIENCE_S = 60.0
"""Time after which a silent writer counts as a violation."""
WORKER_PATIENCE_S = 20.0
"""Maximum time for which a signature worker may outlive its writer."""


@dataclass(slots=True)
class KillReport:
    """Totals and violations of all kill rounds."""

    rounds: int = 0
    acknowledged: int = 0
    """Number of transactions that writers acknowledged as durable."""
    lost: int = 0
    """Number of acknowledged transactions that are missing or have a different verdict."""
    audits_ok: int = 0
    violations: list[str] = field(default_factory=list)
    """Violation messages, each with its seed and round."""
    seconds: float = 0.0


def kill_rounds(
    rounds: int,
    seed: int,
    folder: Path,
    progress: Progress | None = None,
    *,
    writer: Sequence[str] = WRITER,
) -> KillReport:
    """Start and kill a writer `rounds` times, and check the ledger after each kill.

    Args:
        seed: determines the kill points and the transactions. Timing depends on the machine, so a
            seed does not reproduce a run exactly.
        writer: command that starts a writer; the folder and seed are appended.

    Returns:
        A report. It has no violations if no acknowledged transaction was lost, every ledger could
        be opened and audited, and no process was left behind.
    """
    started = perf_counter()
    report = KillReport()
    random = Random(seed)
    ledger = _Ledger(folder / "ledger-0", seed)
    for number in range(rounds):
        if number and number % ROUNDS_PER_LEDGER == 0:
            _finish(ledger, report)
            ledger = _Ledger(folder / f"ledger-{number}", seed + number)
        if number % CREATING_EVERY == CREATING_EVERY - 1:
            target = _Ledger(folder / f"created-{number}", seed + number)
            violations = _run_round(writer, target, random, report, at_once=True)
            violations += _finish(target, report)
        else:
            at_once = random.randrange(STARTING_EVERY) == 0
            violations = _run_round(writer, ledger, random, report, at_once=at_once)
        report.violations += [f"seed {seed}, round {number}: {text}" for text in violations]
        report.rounds += 1
        if progress is not None:
            progress(number + 1, rounds)
    report.violations += [f"seed {seed}, at the end: {text}" for text in _finish(ledger, report)]
    report.seconds = perf_counter() - started
    return report


@dataclass(slots=True)
class _Ledger:
    """A ledger folder and the transactions acknowledged for it."""

    folder: Path
    seed: int
    acknowledged: dict[bytes, int] = field(default_factory=dict)
    """Verdict by transaction id."""


def _run_round(
    writer: Sequence[str], ledger: _Ledger, random: Random, report: KillReport, *, at_once: bool
) -> list[str]:
    """Start a writer, kill it and return the violations found in its ledger.

    Args:
        at_once: kill the writer while it opens or creates its ledger, without waiting for
            acknowledgements.
    """
    lines = 1 if at_once else 2 + random.randint(1, ACKNOWLEDGED_MAX)
    delay_s = random.choice([DELAY_MAX_S, DELAY_MAX_S / 10, DELAY_MAX_S / 100]) * random.random()
    command = [*writer, str(ledger.folder), str(ledger.seed)]
    with subprocess.Popen(  # noqa: S603 - the command is our own writer
        command, bufsize=0, stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as process:
        try:
            killed, output, stderr = _kill_after(process, lines, delay_s)
        except TimeoutError as error:
            return [str(error)]
    violations = []
    if not killed:
        violations.append(f"the writer exited unexpectedly: {stderr[-400:]}")
    elif stderr:
        violations.append(f"the writer wrote to stderr: {stderr[-400:]}")
    for line in output:
        if line not in {STARTING, READY}:
            id_, verdict = line.split()
            ledger.acknowledged[bytes.fromhex(id_)] = int(verdict)
            report.acknowledged += 1
            if int(verdict) != Verdict.ACCEPTED:
                violations.append(f"a valid transaction got {Verdict(int(verdict)).name}")
    return violations + _inspect_ledger(ledger, report)


def _kill_after(
    process: subprocess.Popen[bytes], lines: int, delay_s: float
) -> tuple[bool, list[str], str]:
    """Kill the writer `delay_s` after it has printed `lines` lines.

    Returns:
        Whether the signal ended the process, its complete output lines, and its stderr.

    Raises:
        TimeoutError: the writer printed too few lines or left a process behind. Its signature
            worker shares its stderr, which closes only when both have exited.
    """
    watchdog = Timer(PATIENCE_S, process.kill)
    watchdog.start()
    stdout = cast(IO[bytes], process.stdout)
    output = b"".join(stdout.readline() for _ in range(lines))
    watchdog.cancel()
    enough = output.count(b"\n") == lines
    if enough:
        sleep(delay_s)
        process.kill()
    try:
        rest, stderr = process.communicate(timeout=WORKER_PATIENCE_S)
    except subprocess.TimeoutExpired:
        message = f"a worker outlived its killed writer by {WORKER_PATIENCE_S} s"
        raise TimeoutError(message) from None
    killed = process.returncode == -SIGKILL
    if killed and not enough:
        raise TimeoutError(f"the writer printed only {output[-200:]!r} in {PATIENCE_S} s")
    complete, _, _ = (output + rest).rpartition(b"\n")
    return killed, complete.decode().splitlines(), stderr.decode(errors="replace")


def _inspect_ledger(ledger: _Ledger, report: KillReport) -> list[str]:
    """Return the lost transactions and audit violations of a killed writer's ledger."""
    try:
        store = LedgerStore.open(ledger.folder, writable=False)
    except InputError as error:
        # The writer died before creating the ledger, which is fine if nothing was acknowledged.
        lost = len(ledger.acknowledged)
        ledger.acknowledged.clear()
        report.lost += lost
        return (
            [f"{lost} transactions were acknowledged, but the ledger cannot be opened: {error}"]
            if lost
            else []
        )
    try:
        losses = _find_losses(ledger, store)
    finally:
        store.close()
    report.lost += len(losses)
    audit = audit_ledger(ledger.folder)
    report.audits_ok += audit.ok
    return losses + [f"audit: {text}" for text in audit.violations]


def _find_losses(ledger: _Ledger, store: LedgerStore) -> list[str]:
    """Report acknowledged transactions that are missing or changed; each is reported only once."""
    losses = []
    for id_, verdict in list(ledger.acknowledged.items()):
        stored = store.find_transaction(id_)
        if stored is None or stored[1].verdict != verdict:
            where = "is in no block" if stored is None else f"has verdict {stored[1].verdict}"
            losses.append(f"{id_.hex()} was acknowledged with verdict {verdict} and {where}")
            del ledger.acknowledged[id_]
    return losses


def _finish(ledger: _Ledger, report: KillReport) -> list[str]:
    """Check that a writer can still open or create the ledger, and audit it."""

    async def reopen() -> None:
        try:
            store = LedgerStore.open(ledger.folder)
        except InputError:
            store = LedgerStore.create(ledger.folder, workload_of(ledger.seed).genesis)
        engine = await EmbeddedEngine.start(store)
        await engine.close()

    try:
        asyncio.run(reopen())
    except GridpactError as error:
        return [f"{ledger.folder} can neither be opened nor created: {error}"]
    return _inspect_ledger(ledger, report)
