"""Fault-injection rounds on validator processes with concurrent reading and writing clients.

In each round, a fault is injected and healed while clients work. Every client must then get a
response again, and all validators must converge on the same height and record. The client history
is then checked against every ledger. After several rounds the network is stopped, its ledgers are
audited, and a new network is started.
"""

import asyncio
import itertools
import shutil
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from time import monotonic

import msgspec

from gridpact.consensus.engines import ENGINES
from gridpact.core.errors import GridpactError
from gridpact.lab.faults.clients import SLOTS, FaultClient
from gridpact.lab.faults.days import DayClient
from gridpact.lab.faults.fault_types import FAULTS, Fault, left_out
from gridpact.lab.faults.history import History, read_chain, whole_chain
from gridpact.lab.faults.network import FaultNetwork
from gridpact.lab.workload import Workload, voting_on
from gridpact.ledger.scores.voting import ELECTED
from gridpact.node import audit_ledger
from gridpact.node.devnet import PROGRAM

ROUNDS_PER_NETWORK = 10
CLIENTS = 6
BEFORE_S = (0.2, 0.8)
"""Range of the time for which clients work before a fault."""
RECOVERY_TIMEOUT_S = 30.0
"""Time allowed after healing for all clients to get a response, and again for convergence."""
NETWORKS_KEPT_MAX = 5
"""A run stops after this many networks with violations."""
OPEN_WITHIN_S = 60.0


@dataclass(slots=True)
class FaultTally:
    """Totals of the rounds that injected one type of fault."""

    rounds: int = 0
    acknowledged: int = 0
    """Number of transactions acknowledged to clients as committed."""
    leader_changes: int = 0
    longest_gap_s: float = 0.0
    """Longest interval in which no client received a receipt."""
    lost: int = 0
    """Number of acknowledged transactions that are missing from a ledger."""
    violations: int = 0


@dataclass(slots=True)
class FaultReport:
    """Totals and violations of all fault rounds."""

    engine: str
    validators: int
    seed: int
    rounds: int = 0
    faults: dict[str, FaultTally] = field(default_factory=dict)
    left_out: dict[str, str] = field(default_factory=dict)
    """Faults that this network does not support, each with the reason."""
    acknowledged: int = 0
    refused: int = 0
    """Number of finally rejected transactions, which their clients replaced."""
    reads: int = 0
    weight_changes: int = 0
    """Number of changes to the validators' voting weights."""
    lost: int = 0
    audits_ok: int = 0
    violations: list[str] = field(default_factory=list)
    """Violation messages, each with its seed and round."""
    kept: list[str] = field(default_factory=list)
    """Folders of networks with violations."""
    seconds: float = 0.0


@dataclass(frozen=True, slots=True)
class FaultRequest:
    """Parameters of a fault-injection run."""

    engine: str
    validators: int
    rounds: int
    seed: int
    first: int = 0
    """Number of the first round; set it to repeat the faults of a later round."""
    only: Sequence[str] = ()
    """Names of the faults to inject; empty means all."""
    program: Sequence[str] = PROGRAM
    """Command that runs a validator."""


Progress = Callable[[int, int, str], None]
"""Callback that receives (completed rounds, total rounds, current activity)."""


async def fault_rounds(
    request: FaultRequest, folder: Path, progress: Progress | None = None
) -> FaultReport:
    """Run the requested fault rounds.

    Args:
        request: parameters of the run. A seed reproduces the faults of a round and their timing,
            but not the machine's scheduling.
        folder: parent of one folder per network; networks with violations are kept.

    Returns:
        A report. It has no violations if no acknowledged transaction was lost, no rejected one was
        executed, the history was linearizable, the network recovered from every fault and all
        audits agree.

    Raises:
        InputError: the engine is unknown, or its program is not installed.
    """
    began_s = monotonic()
    report = FaultReport(request.engine, request.validators, request.seed)
    number = request.first
    last = request.first + request.rounds
    while number < last and len(report.kept) < NETWORKS_KEPT_MAX:
        stretch = range(number, min(number + ROUNDS_PER_NETWORK, last))
        trial = _Trial(request, folder / f"network-{number}", report, progress)
        number = await trial.run(stretch)
    report.seconds = monotonic() - began_s
    return report


def draw_fault(faults: Sequence[Fault], seed: int, number: int) -> Fault:
    """Return the fault of a round; all faults occur once, in random order, before any repeats."""
    deck = list(faults)
    Random(f"{seed} deck {number // len(deck)}").shuffle(deck)
    return deck[number % len(deck)]


class _Trial:
    """One network and the rounds that run on it."""

    def __init__(
        self, request: FaultRequest, folder: Path, report: FaultReport, progress: Progress | None
    ) -> None:
        self._request, self._folder, self._report = request, folder, report
        self._progress = progress or (lambda _done, _rounds, _what: None)
        names = [f"validator-{number}" for number in range(request.validators)]
        voting = voting_on(request.engine, len(names), otherwise="turns")
        members = CLIENTS + (voting == ELECTED)  # The voting member has no client.
        self._workload = Workload(
            request.seed, members, orders_per_slot=1000, validators=names, voting=voting
        )
        self._history = History()
        self._clients: list[FaultClient] = []
        self._days: DayClient | None = None

    async def run(self, numbers: range) -> int:
        """Run rounds until the first violation and return the number of the next round."""
        request, report = self._request, self._report
        rng = Random(f"{request.seed} network {numbers.start}")
        self._network = await FaultNetwork.create(
            self._folder, self._workload.genesis, request.engine, rng
        )
        self._network.devnet.program = request.program
        report.left_out = left_out(self._network)
        self._faults = [
            fault
            for fault in FAULTS
            if fault.name not in report.left_out
            and (not request.only or fault.name in request.only)
        ]
        violations: list[str] = []
        tasks = []
        number = numbers.start
        try:
            self._network.start()
            violations = await self._open()
            if not violations:
                self._clients = [
                    FaultClient(n, self._network.devnet, self._workload, self._history, rng)
                    for n in range(CLIENTS)
                ]
                self._days = DayClient(self._network.devnet, self._workload, self._history, rng)
                self._clients.append(self._days)
                tasks = [asyncio.create_task(client.run()) for client in self._clients]
                tasks.append(asyncio.create_task(self._network.watch()))
            while number < numbers.stop and not violations:
                violations = await self._run_round(number, tasks)
                number += 1
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            await self._network.close()
        violations += await self._finish(number)
        report.acknowledged += self._history.acknowledged
        if self._days is not None and ENGINES[request.engine].weighted:
            report.weight_changes += self._days.epoch
        report.refused += sum(write.refusal is not None for write in self._history.writes)
        report.reads += len(self._history.reads)
        if violations:
            self._keep()
        else:
            await asyncio.to_thread(shutil.rmtree, self._folder)
        return max(number, numbers.start + 1)

    async def _open(self) -> list[str]:
        """Register and fund the members, and open slots for their orders."""
        try:
            async with asyncio.timeout(OPEN_WITHIN_S):
                engine = await self._network.devnet.connect()
                try:
                    await self._workload.open_market(engine, SLOTS)
                finally:
                    await engine.close()
                await self._network.devnet.until_equal(wait_s=OPEN_WITHIN_S)
                await self._network.record_leader()
        except (GridpactError, TimeoutError) as error:
            return self._report_violations(-1, [f"the network did not start: {error}"])
        return []

    async def _run_round(self, number: int, tasks: list[asyncio.Task[None]]) -> list[str]:
        """Run one round and return its violations."""
        request, network, report = self._request, self._network, self._report
        fault = draw_fault(self._faults, request.seed, number)
        rng = Random(f"{request.seed} round {number}")
        self._progress(report.rounds, request.rounds, f"round {number}: {fault.name}")
        network.log_action(f"round {number}: {fault.name}")
        tally = report.faults.setdefault(fault.name, FaultTally())
        writes, leaders = len(self._history.writes), len(network.leaders)
        began_us = monotonic() * 1e6
        for client in self._clients:
            client.allowed.set()
        await asyncio.sleep(rng.uniform(*BEFORE_S))
        await fault.act(network, rng)
        violations = network.collect_failures()
        network.heal()
        violations += await self._quiesce()
        violations += network.collect_failures()
        violations += [text for task in tasks if task.done() for text in _task_errors(task)]
        for client in self._clients:
            violations += client.faults
            client.faults = []
        done = [write for write in self._history.writes[writes:] if write.receipt is not None]
        ends = sorted([began_us, *(write.ended_us for write in done)])
        gaps = [(b - a) / 1e6 for a, b in itertools.pairwise(ends)]
        tally.rounds += 1
        tally.acknowledged += len(done)
        tally.leader_changes += len(network.leaders) - leaders
        tally.longest_gap_s = max(tally.longest_gap_s, *gaps, 0.0)
        if not violations:
            violations = await self._check_history(tally)
        tally.violations += len(violations)
        report.rounds += 1
        return self._report_violations(number, violations)

    async def _quiesce(self) -> list[str]:
        """Wait for a fresh response to every client, stop the clients and wait for convergence."""
        network = self._network
        try:
            async with asyncio.timeout(RECOVERY_TIMEOUT_S):
                await asyncio.gather(*(client.until_answered() for client in self._clients))
                for client in self._clients:
                    client.allowed.clear()
                for client in self._clients:
                    await client.idle.wait()
        except TimeoutError:
            for client in self._clients:
                client.allowed.clear()
            waits = ", ".join(c.doing for c in self._clients if not c.idle.is_set())
            states = "; ".join(str(status) for status in await network.statuses())
            return [f"no response in {RECOVERY_TIMEOUT_S:.0f} s: {waits}; validators: {states}"]
        try:
            await network.devnet.until_equal(wait_s=RECOVERY_TIMEOUT_S)
        except GridpactError as error:
            return [str(error)]
        return []

    async def _check_history(self, tally: FaultTally) -> list[str]:
        """Check the client history against the ledgers of all validators."""
        chains = {}
        for name in self._network.names:
            try:
                ledger = self._network.devnet.ledger(name)
                chains[name] = await asyncio.to_thread(read_chain, ledger)
            except GridpactError as error:
                return [f"{name}: {error}"]
        whole = whole_chain(chains)
        lost = max(len(self._history.list_lost_writes(chain, whole)) for chain in chains.values())
        tally.lost += lost
        self._report.lost += lost
        return await asyncio.to_thread(self._history.violations, chains)

    async def _finish(self, number: int) -> list[str]:
        """Audit all ledgers after the validators have stopped."""
        violations, roots = [], set()
        for name in self._network.names:
            try:
                ledger = self._network.devnet.ledger(name)
                audit = await asyncio.to_thread(audit_ledger, ledger)
            except GridpactError as error:
                violations.append(f"audit of {name}: {error}")
                continue
            self._report.audits_ok += audit.ok
            violations += [f"audit of {name}: {text}" for text in audit.violations]
            roots.add((audit.height, audit.record_hash, audit.market_state_root))
        if len(roots) > 1 and not self._report.violations:
            violations.append(f"the audits end at different block hashes: {sorted(roots)}")
        return self._report_violations(number - 1, violations)

    def _report_violations(self, number: int, violations: list[str]) -> list[str]:
        where = f"seed {self._request.seed}, round {number}"
        texts = [f"{where}: {text}" for text in violations]
        self._report.violations += texts
        return texts

    def _keep(self) -> None:
        """Keep the network's folder and write the action log and the client history into it."""
        self._report.kept.append(str(self._folder))
        actions = "\n".join(self._network.actions) + "\n"
        (self._folder / "actions.txt").write_text(actions)
        with (self._folder / "seen.jsonl").open("wb") as file:
            history = self._history
            for event in (*history.writes, *history.reads):
                file.write(msgspec.json.encode(event) + b"\n")


def _task_errors(task: asyncio.Task[None]) -> list[str]:
    """Return the error that ended a task, unless it was cancelled."""
    error = None if task.cancelled() else task.exception()
    return [] if error is None else [f"the driver itself failed: {error!r}"]
