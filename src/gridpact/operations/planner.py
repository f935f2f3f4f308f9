"""One round of calling all duties, isolated from duties that raise or hang."""

import threading
import time
from collections.abc import Callable, Collection, Hashable, Sequence
from concurrent.futures import Future
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from functools import partial
from queue import SimpleQueue

from gridpact.core.codec import encode
from gridpact.node.client.submitter import Position
from gridpact.operations.duty import Assignment, Context, Request, Step
from gridpact.operations.view import LedgerView

Reader = Callable[[], AbstractContextManager[LedgerView]]
"""Opens a view of the ledger's current state."""
Roster = Callable[[LedgerView], Sequence[Assignment]]
"""Returns the assignments in the order in which their transactions are sent."""


@dataclass(slots=True)
class Plan:
    """The requests, jobs and wake-ups that all duties returned for one state of the ledger."""

    position: Position
    steps: dict[Assignment, list[Step]] = field(default_factory=dict)
    errors: dict[str, Exception] = field(default_factory=dict)
    """Failures by the name of the assignment."""


class _Worker:
    """A thread that runs one function at a time, and that can be abandoned if it hangs."""

    def __init__(self) -> None:
        self.current: tuple[str, float] | None = None
        """Name of the running duty, and the monotonic time at which it started."""
        self.is_abandoned = False
        self._calls: SimpleQueue[tuple[Callable[[], Plan], Future[Plan]] | None] = SimpleQueue()
        # A daemon, because a duty that never returns must not keep the process alive.
        self.thread = threading.Thread(target=self._serve, name="duties", daemon=True)
        self.thread.start()

    def start(self, call: Callable[[], Plan]) -> Future[Plan]:
        future: Future[Plan] = Future()
        self._calls.put((call, future))
        return future

    def abandon(self) -> None:
        self.is_abandoned = True
        self._calls.put(None)

    def _serve(self) -> None:
        for call, future in iter(self._calls.get, None):
            try:
                future.set_result(call())
            except BaseException as error:  # noqa: BLE001 - raised again in the caller's thread
                future.set_exception(error)


class Planner:
    """Calls the duties of a roster."""

    def __init__(self, read: Reader, rosters: Sequence[Roster], timeout_s: float | None) -> None:
        """Prepare the planner.

        Args:
            timeout_s: the time after which a duty counts as hung. With None, duties run in the
                caller's thread and their exceptions propagate.
        """
        self._read, self._rosters, self._timeout_s = read, rosters, timeout_s
        self._worker: _Worker | None = None
        self._hung: dict[str, threading.Thread] = {}

    def close(self) -> None:
        """End the worker thread."""
        if self._worker is not None:
            self._worker.abandon()
            self._worker = None

    def plan(self, now_s: int, busy: Collection[str], held: Collection[Hashable] = ()) -> Plan:
        """Call every duty whose party has the required role and is not in `busy`.

        This blocks the event loop on purpose: an engine in this process must not change the state
        while the duties read it.

        Args:
            held: the fingerprints of the requests that will not be sent.
        """
        if self._timeout_s is None:
            return self._call_duties(None, now_s, busy, held)
        self._hung = {name: thread for name, thread in self._hung.items() if thread.is_alive()}
        worker = self._worker = self._worker or _Worker()
        future = worker.start(lambda: self._call_duties(worker, now_s, busy, held))
        while True:
            try:
                future.exception(self._timeout_s / 4)
            except TimeoutError:
                current = worker.current
                if current is not None and time.monotonic() - current[1] > self._timeout_s:
                    # A thread cannot be killed, so the round starts again without that duty.
                    self._hung[current[0]] = worker.thread
                    self.close()
                    return self.plan(now_s, busy, held)
            else:
                return future.result()

    def _call_duties(
        self, worker: _Worker | None, now_s: int, busy: Collection[str], held: Collection[Hashable]
    ) -> Plan:
        with self._read() as view:
            plan = Plan(Position(view.phase, {}))

            def call(name: str, function: Callable[..., None], argument: object) -> None:
                if worker is None:
                    function(argument)
                elif name in self._hung:
                    plan.errors[name] = TimeoutError(f"no result after {self._timeout_s:g} s")
                elif not worker.is_abandoned:
                    worker.current = (name, time.monotonic())
                    try:
                        function(argument)
                    except Exception as error:  # noqa: BLE001 - must not stop the other duties
                        plan.errors[name] = error
                    worker.current = None

            def collect_steps(assignment: Assignment) -> None:
                name = assignment.author.party
                party = view.party(name)
                if party is None or (assignment.role and not party.roles & int(assignment.role)):
                    return
                plan.position.nonces[name] = party.nonce
                steps = []
                is_held = partial(_is_held, held, assignment)
                context = Context(view, assignment.market, name, now_s, is_held=is_held)
                for step in assignment.duty(context):
                    if worker is not None and worker.is_abandoned:
                        return
                    steps.append(step)
                plan.steps[assignment] = steps

            assignments: list[Assignment] = []
            for number, roster in enumerate(self._rosters, 1):
                call(f"roster {number}", lambda listed: assignments.extend(listed(view)), roster)
            for assignment in assignments:
                if assignment.author.party not in busy:
                    call(assignment.name, collect_steps, assignment)
        return plan


def _is_held(held: Collection[Hashable], assignment: Assignment, request: Request) -> bool:
    return fingerprint(assignment, request) in held


def fingerprint(assignment: Assignment, request: Request) -> Hashable:
    """Return a key that is equal for identical requests of one assignment and signing key.

    A request that was rejected because its key had just been replaced is so repeated at once.
    """
    payload = b"" if request.payload is None else encode(request.payload)
    return (
        assignment.name,
        assignment.author,
        b"%d/" % request.kind + encode(request.body) + payload,
        request.stage,
    )
