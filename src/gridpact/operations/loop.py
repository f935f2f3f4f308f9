"""The loop that runs duties and agents, and submits their transactions.

Each round reads one state, calls the duties, and sends each party's requests as one batch. A party
with a batch in flight is skipped until the outcome is known, however long that takes, so nothing is
sent twice and no party waits for another.
"""

import asyncio
import contextlib
import time
import traceback
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from gridpact.core.errors import GridpactError, InvariantError, StoreError
from gridpact.core.log import get_logger
from gridpact.core.model import Verdict
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.submitter import Position, Submitter, TransactionRequest
from gridpact.node.engine.port import EnginePort
from gridpact.node.rpc import RemoteEngine
from gridpact.operations.clocks import MarketClock, SteppedClock
from gridpact.operations.duty import Assignment, Job, OverdueWork, Request, Wake
from gridpact.operations.jobs import RunningJob
from gridpact.operations.planner import Plan, Planner, Reader, Roster, fingerprint
from gridpact.operations.standby import Standby

RETRY_S = 60
"""Market time for which a failed job or a request that was already sent is held back."""
SLEEP_MAX_S = 60.0
"""Longest sleep, which bounds the delay after the system clock was set or the machine suspended."""
RACE_PAUSE_S = 0.05
"""Pause after another node has done the same work first, so that its block can arrive here."""
BATCH_MAX = 2_000
"""Maximum number of transactions that a party sends at once."""

_RACES = (Verdict.PHASE_NUMBER_WRONG, Verdict.NONCE_USED, Verdict.NONCE_AHEAD)
_BARRIERS = (Kind.PHASE, Kind.BARRIER)
_log = get_logger(__name__)
_Batch = list[tuple[Assignment, Request]]


class Timeouts(NamedTuple):
    """Real times after which work counts as hung or is checked again, in seconds."""

    duty_s: float = 30.0
    job_s: float = 300.0
    receipt_s: float = 30.0
    idle_s: float = SLEEP_MAX_S
    """Longest time between rounds while nothing is due or failing."""


class _Flight(NamedTuple):
    task: asyncio.Task[None]
    started: float


class _Hold(NamedTuple):
    until_s: int
    reason: str


@dataclass(slots=True)
class _Round:
    """The results of a round, apart from the transactions that it sent."""

    now_s: int
    started: float = field(default_factory=time.monotonic)
    wakes: list[int] = field(default_factory=list)
    """Market times at which duties have work."""
    failures: dict[str, str] = field(default_factory=dict)
    """Maps the description of each failed task to the party that is responsible for it."""
    pause_s: float = SLEEP_MAX_S
    """Real time after which another round is needed."""
    is_settled: bool = True
    """False while a transaction, a job or another operator is awaited."""

    def wait(self, pause_s: float) -> None:
        self.is_settled, self.pause_s = False, min(self.pause_s, pause_s)


class Loop:
    """Runs assignments against one engine."""

    def __init__(
        self,
        engine: EnginePort,
        read: Reader,
        clock: MarketClock,
        *rosters: Roster,
        strict: bool = False,
        submitter: Submitter | None = None,
        standby: Standby | None = None,
        timeouts: Timeouts = Timeouts(),  # noqa: B008 - immutable
        on_failures: Callable[[list[OverdueWork]], None] = lambda _: None,
    ) -> None:
        """Prepare the loop.

        Args:
            strict: run everything in this thread, and raise if a duty fails or the transaction of
                a role is rejected. Simulations use this.
            standby: delays the duties of roles if other nodes run them too.
            on_failures: called whenever `failures` has changed.
        """
        self.failures: list[OverdueWork] = []
        """The work that this loop currently cannot do."""
        self._submitter, self._clock = submitter or Submitter(engine), clock
        self._planner = Planner(read, rosters, None if strict else timeouts.duty_s)
        self._strict, self._timeouts, self._on_failures = strict, timeouts, on_failures
        self._is_remote = isinstance(engine, RemoteEngine) and not strict
        self._changed = asyncio.Event()
        self._flights: dict[str, _Flight] = {}
        self._holds: dict[Hashable, _Hold] = {}
        self._jobs: dict[tuple[str, str], RunningJob] = {}
        self._standby = standby
        self._validator = engine if standby and isinstance(engine, RemoteEngine) else None
        self._confirmed: set[str] = set()
        """Parties whose last batch used up its nonces, so that no older batch can still commit."""

    def notify(self) -> None:
        """Start a round, because a block has arrived."""
        self._changed.set()

    async def run(self, until_s: int | None = None) -> None:
        """Run until everything that is due at `until_s` is done, or until cancelled.

        Raises:
            StoreError: the engine has stopped, for example on a full disk.
        """
        clock = self._clock
        try:
            while True:
                result = await self._run_until_settled()
                if until_s is not None and result.now_s >= until_s:
                    return
                if not isinstance(clock, SteppedClock):
                    retries = [hold.until_s for hold in self._holds.values()]
                    await self._sleep(result, *retries, *([] if until_s is None else [until_s]))
                elif until_s is not None:
                    clock.jump_to(min([until_s, *result.wakes]))
                    await asyncio.sleep(0)  # serve commands and signals between jumps
                else:
                    await self._sleep(result)
        finally:
            self._planner.close()
            self._cancel_flights()

    async def run_due(self) -> int | None:
        """Do everything that is due now; return the next moment at which a duty has work."""
        try:
            return min((await self._run_until_settled()).wakes, default=None)
        except asyncio.CancelledError:
            self._cancel_flights()
            raise

    def _cancel_flights(self) -> None:
        for flight in self._flights.values():
            flight.task.cancel()

    async def _run_until_settled(self) -> _Round:
        while True:
            await self._wait_for_validator()
            if (result := self._run_round()).is_settled:
                return result
            await self._sleep(result)

    async def _wait_for_validator(self) -> None:
        """Let the validator finish the block that it executes, which would outdate a plan.

        A day's settlement takes seconds, in which every standby would take it for undone.
        """
        if self._validator is not None:
            with contextlib.suppress(TimeoutError):  # A round must report a validator that hangs.
                async with asyncio.timeout(self._timeouts.receipt_s):
                    await self._validator.status()

    async def _sleep(self, result: _Round, *also_s: int) -> None:
        clock, moments = self._clock, [*result.wakes, *also_s]
        left_s = (
            self._timeouts.idle_s if result.is_settled and not self.failures else result.pause_s
        )
        while True:
            if not isinstance(clock, SteppedClock) and moments:
                left_s = min(left_s, (min(moments) - clock.now_s()) / clock.speed)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(min(left_s, SLEEP_MAX_S)):
                    await self._changed.wait()
            left_s -= SLEEP_MAX_S
            if left_s <= 0 or self._changed.is_set():
                break
        # Batches of one block end together; let all of them finish before the next round.
        await asyncio.sleep(0)

    def _run_round(self) -> _Round:
        self._changed.clear()
        result = _Round(self._clock.now_s())
        self._collect_flights(result)
        self._holds = {key: hold for key, hold in self._holds.items() if hold[0] > result.now_s}
        plan = self._planner.plan(result.now_s, set(self._flights), self._holds)
        for name, error in plan.errors.items():
            self._note_error(result, name, error, "node")
        batches: dict[str, _Batch] = {}
        requests = _limit_to_one_day([*self._select_requests(plan, result)])
        for assignment, request in self._apply_standby(requests, result):
            batches.setdefault(assignment.author.party, []).append((assignment, request))
        for party, batch in batches.items():
            # After a restart, an earlier batch may still be pending at a validator. A single
            # transaction cannot overtake it, whereas the tail of a longer batch could repeat it.
            size = 1 if self._is_remote and party not in self._confirmed else BATCH_MAX
            task = asyncio.create_task(self._send(party, batch[:size], plan.position))
            self._flights[party] = _Flight(task, time.monotonic())
            result.wait(self._timeouts.receipt_s)
        self._publish_failures(result)
        return result

    def _collect_flights(self, result: _Round) -> None:
        for party, flight in list(self._flights.items()):
            if flight.task.done():
                self._flights.pop(party).task.result()
                continue
            result.wait(self._timeouts.receipt_s)
            if time.monotonic() - flight.started >= self._timeouts.receipt_s:
                result.failures[f"commit the transactions of {party}"] = "validators"

    def _select_requests(self, plan: Plan, result: _Round) -> Iterator[tuple[Assignment, Request]]:
        """Yield the requests to send now, and start and end jobs."""
        jobs = set()
        for assignment, steps in plan.steps.items():
            for step in steps:
                requests: Sequence[Request] = ()
                if isinstance(step, Wake) and step.at_s > result.now_s:
                    result.wakes.append(step.at_s)
                elif isinstance(step, Request):
                    requests = (step,)
                elif isinstance(step, OverdueWork) and assignment.role is None:
                    # Other programs can evaluate a role's duties, but cannot run the agents.
                    result.failures[step.what] = step.responsible
                elif isinstance(step, Job):
                    jobs.add((assignment.name, step.what))
                    requests = self._poll_job(assignment, step, result)
                for request in requests:
                    if self._may_send(assignment, request, result):
                        yield assignment, request
        called = {assignment.name for assignment in plan.steps}
        self._jobs = {
            key: job for key, job in self._jobs.items() if key in jobs or key[0] not in called
        }

    def _may_send(self, assignment: Assignment, request: Request, result: _Round) -> bool:
        if self._strict:
            return True
        party = assignment.author.party
        try:
            hold = self._holds.get(fingerprint(assignment, request))
        except Exception as error:  # noqa: BLE001 - a malformed request must not stop the others
            self._note_error(result, assignment.name, error, party)
            return False
        if hold is not None:
            result.failures[f"{request.what or assignment.name}: {hold.reason}"] = party
        return hold is None

    def _poll_job(self, assignment: Assignment, job: Job, result: _Round) -> Sequence[Request]:
        """Return the requests of a job that has finished; start it if necessary."""
        if self._strict:
            return list(job.compute())
        key, party = (assignment.name, job.what), assignment.author.party
        running = self._jobs.get(key)
        if running is None or (running.error and result.now_s >= running.started_s + RETRY_S):
            running = self._jobs[key] = RunningJob(job, result.now_s, self.notify)
        if running.error is not None:
            self._note_error(result, job.what, running.error, party)
        elif (requests := running.requests) is not None:
            # A job may end just after its duty was called, and leave that duty something to send.
            if not running.is_collected:
                running.is_collected = True
                result.wait(0)
            return requests
        else:
            remaining_s = self._timeouts.job_s - running.elapsed_s
            if remaining_s > 0:
                result.wait(remaining_s)  # a stepped clock must not jump past the solver's window
            else:
                result.failures[f"{job.what}: no result after {self._timeouts.job_s:g} s"] = party
        return ()

    def _apply_standby(self, requests: _Batch, result: _Round) -> _Batch:
        """Drop the requests of role duties while this node is on standby for another node."""
        work = [request for task, request in requests if task.role is not None]
        now = time.monotonic()
        wait_s = (
            self._standby.compute_wait_s(work, now, now - result.started) if self._standby else 0
        )
        if not wait_s:
            return requests
        result.wait(wait_s)
        return [item for item in requests if item[0].role is None]

    async def _send(self, party: str, batch: _Batch, position: Position) -> None:
        written = [
            TransactionRequest(
                task.author, request.kind, request.body, request.payload, request.expiry_s
            )
            for task, request in batch
        ]
        try:
            outcomes = await self._submitter.submit(written, position)
            if self._record(party, batch, [outcome.verdict for outcome in outcomes]):
                await asyncio.sleep(RACE_PAUSE_S if self._is_remote else 0)
        except Exception as error:
            if self._strict or isinstance(error, StoreError):
                raise
            log_failure(f"submission of {party}", error)
            self._confirmed.discard(party)
            for assignment, request in batch:
                self._hold(assignment, request, _describe(error))
        finally:
            self.notify()

    def _record(self, party: str, batch: _Batch, verdicts: Sequence[Verdict]) -> bool:
        """Handle a batch's result codes; return whether it was planned on an outdated state."""
        self._confirmed.add(party)
        is_outdated = False
        for (assignment, request), verdict in zip(batch, verdicts, strict=True):
            what = request.what or assignment.name
            if verdict == Verdict.ACCEPTED:
                if request.kind not in _BARRIERS and not self._strict:
                    self._hold(assignment, request, "it was accepted, but had no effect")
            elif self._strict and assignment.role is not None:
                raise InvariantError(f"{what}: rejected with {verdict.name}")
            elif verdict in _RACES or (is_outdated and request.kind in _BARRIERS):
                # Planned on an outdated state; the next round decides again.
                is_outdated = True
                self._confirmed.discard(party)
                if self._standby is not None and verdict == Verdict.PHASE_NUMBER_WRONG:
                    self._standby.stand_by()
                continue
            elif not self._strict:
                _log.warning("transaction rejected", party=party, what=what, verdict=verdict.name)
                self._hold(assignment, request, f"rejected with {verdict.name}")
            if request.on_verdict is not None:
                request.on_verdict(verdict)
        return is_outdated

    def _hold(self, assignment: Assignment, request: Request, reason: str) -> None:
        clock = self._clock
        # On a fast rehearsal clock, a hold still lasts a real second.
        length_s = RETRY_S if isinstance(clock, SteppedClock) else max(RETRY_S, clock.speed)
        self._holds[fingerprint(assignment, request)] = _Hold(clock.now_s() + length_s, reason)

    def _note_error(self, result: _Round, name: str, error: Exception, party: str) -> None:
        what = f"{name}: {_describe(error)}"
        if all(failure.what != what for failure in self.failures):
            log_failure(name, error)
        result.failures[what] = party

    def _publish_failures(self, result: _Round) -> None:
        since = {failure.what: failure.since_s for failure in self.failures}
        failures = [
            OverdueWork(what, since.get(what, result.now_s), responsible)
            for what, responsible in result.failures.items()
        ]
        if not result.is_settled:
            # The duties of a party with a batch in flight were not asked, so keep their failures.
            failures += [old for old in self.failures if old.what not in result.failures]
        if sorted(failures) != self.failures:
            self.failures = sorted(failures)
            self._on_failures(self.failures)


def _limit_to_one_day(requests: _Batch) -> _Batch:
    """Leave the settlement of all days but the earliest to later rounds.

    A month in one block would need gigabytes, and no gate could close while it executes.
    """
    days = {request.settles_day for _, request in requests} - {""}
    if len(days) <= 1:
        return requests
    first_day = min(days)
    kept = [item for item in requests if item[1].settles_day in ("", first_day)]
    # Validators may split a batch into several blocks, so due gates go before the backlog.
    return sorted(kept, key=lambda item: item[1].kind == Kind.PHASE and bool(item[1].settles_day))


def log_failure(name: str, error: Exception) -> None:
    """Log an error, with its traceback unless it is one of our own, which explain themselves."""
    # Plain text, because the console renderer would print local variables, such as keys.
    trace = "" if isinstance(error, GridpactError) else "".join(traceback.format_exception(error))
    with contextlib.suppress(OSError):  # the log may be on the full disk too
        _log.error("duty failed", duty=name, reason=str(error), traceback=trace)


def _describe(error: Exception) -> str:
    return f"{type(error).__name__}: {error}"
