"""Killed writers lose no acknowledged transaction, and faulty writers are detected."""

import asyncio
import contextlib
import os
import signal
import sqlite3
import sys
from pathlib import Path

import pytest
from tests.support.searches import search, sized
from tests.support.waiting import HANG_S

from gridpact.core.codec import sha256
from gridpact.core.errors import StoreError
from gridpact.core.model import Verdict
from gridpact.lab.faults import kill
from gridpact.lab.faults.kill import ROUNDS_PER_LEDGER, KillReport, kill_rounds
from gridpact.lab.faults.kill_writer import READY, STARTING
from gridpact.lab.workload import Workload, send
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.node import EmbeddedEngine, LedgerStore, audit_ledger
from gridpact.node.engine.verifier import VerifierProcess

ROUNDS = sized(1, 2) * ROUNDS_PER_LEDGER
DETECTION_ROUNDS = 4
"""Number of rounds within which a writer that acknowledges too early must be detected."""
LATE_WRITER = Path(__file__).with_name("late_writer.py")


def check(report: KillReport, rounds: int) -> None:
    assert report.violations == []
    assert report.rounds == rounds
    assert report.lost == 0
    assert report.acknowledged > 10 * rounds
    assert report.audits_ok >= rounds // 2


@search
def test_nothing_acknowledged_is_lost(tmp_path: Path) -> None:
    updates: list[tuple[int, int]] = []
    report = kill_rounds(ROUNDS, 1, tmp_path, lambda *done: updates.append(done))
    check(report, ROUNDS)
    assert updates[-1] == (ROUNDS, ROUNDS)
    assert len(list(tmp_path.glob("ledger-*"))) == ROUNDS // ROUNDS_PER_LEDGER


def test_early_acknowledgement_is_detected(tmp_path: Path) -> None:
    """The mutant's ledgers pass the audit, yet acknowledged transactions are missing."""
    writer = (sys.executable, str(LATE_WRITER))
    report = kill_rounds(DETECTION_ROUNDS, 1, tmp_path, writer=writer)
    assert report.lost > 0
    assert any("was acknowledged" in text for text in report.violations)
    assert not any("audit" in text for text in report.violations)


def script(folder: Path, name: str, *lines: str) -> tuple[str, str]:
    path = folder / name
    path.write_text("\n".join(lines))
    return sys.executable, str(path)


def test_orphaned_worker_is_detected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The mutant's worker outlives its writer for as long as a pipe stays open."""
    fifo = tmp_path / "fifo"
    os.mkfifo(fifo)
    pipe = os.open(fifo, os.O_RDWR)
    worker = script(tmp_path, "worker.py", "import sys", "open(sys.argv[1]).read()")
    writer = script(
        tmp_path,
        "writer.py",
        "import subprocess",
        f"subprocess.Popen({[*worker, str(fifo)]!r}, stdout=subprocess.DEVNULL)",
        f"print('{STARTING}\\n' + '{READY}\\n' * 200, flush=True)",
        "while True: pass",
    )
    monkeypatch.setattr(kill, "WORKER_PATIENCE_S", 1.0)
    report = kill_rounds(1, 1, tmp_path / "ledgers", writer=writer)
    os.close(pipe)
    assert report.violations == ["seed 1, round 0: a worker outlived its killed writer by 1.0 s"]


def test_unexpected_writer_exit_is_detected(tmp_path: Path) -> None:
    writer = script(tmp_path, "writer.py", "raise SystemExit('no ledger today')")
    report = kill_rounds(1, 1, tmp_path / "ledgers", writer=writer)
    assert report.violations == [
        "seed 1, round 0: the writer exited unexpectedly: no ledger today\n"
    ]


def test_silent_writer_is_detected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(kill, "PATIENCE_S", 0.5)
    report = kill_rounds(
        1, 1, tmp_path / "ledgers", writer=script(tmp_path, "writer.py", "while True: pass")
    )
    assert report.violations == ["seed 1, round 0: the writer printed only b'' in 0.5 s"]


def test_rejection_of_valid_transactions_is_detected(tmp_path: Path) -> None:
    line = f"{bytes(32).hex()} {int(Verdict.BAD_SIGNATURE)}"
    writer = script(tmp_path, "writer.py", f"print('{STARTING}\\n{line}')")
    report = kill_rounds(1, 1, tmp_path / "ledgers", writer=writer)
    assert report.lost == 1
    violations = "\n".join(report.violations)
    assert "got BAD_SIGNATURE" in violations
    assert "1 transactions were acknowledged, but the ledger" in violations


class _SimulatedCrash(BaseException):
    """Simulates process death; no handler catches it."""


@pytest.mark.parametrize("survived", range(4))
@pytest.mark.parametrize(
    "primitive", ["os.fsync", "os.mkdir", "pathlib.Path.rename", "sqlite3.connect"]
)
def test_creation_that_dies_can_be_repeated(
    primitive: str, survived: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A crash at the n-th call of a primitive leaves a folder that can be created or opened."""
    folder = tmp_path / "ledger"
    genesis = Workload(1, 1).genesis
    module, _, name = primitive.rpartition(".")
    home: object = {"os": os, "sqlite3": sqlite3, "pathlib.Path": Path}[module]
    real = getattr(home, name)
    calls = 0

    def dying(*arguments: object, **options: object) -> object:
        nonlocal calls
        calls += 1
        if calls > survived:
            raise _SimulatedCrash
        return real(*arguments, **options)

    with monkeypatch.context() as patch, contextlib.suppress(_SimulatedCrash):
        patch.setattr(home, name, dying)
        LedgerStore.create(folder, genesis).close()
    store = LedgerStore.open(folder) if folder.exists() else LedgerStore.create(folder, genesis)

    async def begun() -> None:
        engine = await EmbeddedEngine.start(store)
        assert set(await send(engine, Workload(1, 1).registrations())) == {Verdict.ACCEPTED}
        await engine.close()

    asyncio.run(begun())
    assert audit_ledger(folder).violations == []


class Workers:
    """Records every signature worker that is started."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.started: list[asyncio.SubprocessTransport] = []
        begin = VerifierProcess.connection_made

        def record(verifier: VerifierProcess, transport: asyncio.SubprocessTransport) -> None:
            self.started.append(transport)
            begin(verifier, transport)

        monkeypatch.setattr(VerifierProcess, "connection_made", record)

    def alive(self) -> list[int]:
        return [worker.get_pid() for worker in self.started if worker.get_returncode() is None]


@pytest.fixture
def workers(monkeypatch: pytest.MonkeyPatch) -> Workers:
    monkeypatch.setattr("gridpact.node.engine.embedded.INLINE_CHECKS", 0)
    return Workers(monkeypatch)


def test_killed_worker_is_replaced_and_none_is_left(tmp_path: Path, workers: Workers) -> None:
    """The signature worker dies with requests in flight; the engine continues and cleans up."""

    async def run() -> None:
        load = Workload(1, 10)
        engine = await EmbeddedEngine.create(tmp_path / "ledger", load.genesis)
        await load.open_market(engine, 20)
        batch = load.orders(3000)
        # A stopped worker does not respond, so the maximum number of requests is in flight.
        workers.started[0].send_signal(signal.SIGSTOP)
        waiting = asyncio.create_task(send(engine, batch))
        for _ in range(100):
            await asyncio.sleep(0)
        workers.started[0].kill()
        async with asyncio.timeout(HANG_S):
            assert set(await waiting) == {Verdict.ACCEPTED}
            assert set(await send(engine, load.orders(10))) == {Verdict.ACCEPTED}
            await engine.close()
        assert asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(run())
    assert len(workers.started) == 2
    assert workers.alive() == []
    assert audit_ledger(tmp_path / "ledger").ok


def test_closing_a_busy_engine_leaves_no_task_or_worker(tmp_path: Path, workers: Workers) -> None:
    """After closing, nothing is acknowledged and no task or worker keeps running."""

    async def run() -> None:
        load = Workload(1, 10)
        engine = await EmbeddedEngine.create(tmp_path / "ledger", load.genesis)
        await load.open_market(engine, 20)
        batch = load.orders(3000)
        workers.started[0].send_signal(signal.SIGSTOP)
        waiting = asyncio.create_task(send(engine, batch))
        for _ in range(100):
            await asyncio.sleep(0)
        workers.started[0].send_signal(signal.SIGCONT)
        async with asyncio.timeout(HANG_S):
            await engine.close()
            with pytest.raises(StoreError, match="stopped"):
                await waiting
        assert asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(run())
    assert workers.alive() == []
    assert audit_ledger(tmp_path / "ledger").ok


def test_engine_that_is_closed_at_once_is_closed(tmp_path: Path) -> None:
    """Closing an engine before any of its stages has started raises no error."""

    async def run() -> None:
        await (await EmbeddedEngine.create(tmp_path / "ledger", Workload(1, 1).genesis)).close()

    asyncio.run(run())


def test_refused_transaction_can_be_sent_again(tmp_path: Path) -> None:
    """A transaction rejected as too early gets a receipt when it is resent in nonce order."""

    async def run() -> None:
        load = Workload(1, 2)
        engine = await EmbeddedEngine.create(tmp_path / "ledger", load.genesis)
        try:
            first, *_, second = load.registrations()[:2]
            assert await send(engine, [second]) == [Verdict.NONCE_AHEAD]
            assert await send(engine, [first]) == [Verdict.ACCEPTED]
            assert await send(engine, [second]) == [Verdict.ACCEPTED]
            (receipt,) = await engine.receipts([sha256(second[0])])
            assert isinstance(receipt, Receipt)
        finally:
            await engine.close()

    asyncio.run(run())
