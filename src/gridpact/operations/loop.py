"""The loop that runs duties and agents and submits what they request."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager

from gridpact.node.client.submitter import Position, Submitter, Written
from gridpact.node.engine.port import EnginePort
from gridpact.operations.clocks import MarketClock, SteppedClock
from gridpact.operations.duty import Assignment, Context, Job, Request, Wake
from gridpact.operations.view import LedgerView


class Loop:
    """Runs assignments against one engine."""

    def __init__(
        self,
        engine: EnginePort,
        read: Callable[[], AbstractContextManager[LedgerView]],
        clock: MarketClock,
        assignments: Callable[[LedgerView], Sequence[Assignment]],
    ) -> None:
        self._submitter = Submitter(engine)
        self._read, self._clock, self._assignments = read, clock, assignments

    async def run(self, until_s: int | None = None) -> None:
        """Run until everything that is due at `until_s` is done, or until cancelled."""
        clock = self._clock
        while True:
            now_s = clock.now_s()
            wakes = [] if until_s is None else [until_s]
            planned: list[tuple[Assignment, Request]] = []
            with self._read() as view:
                position = Position(view.phase, {})
                for assignment in self._assignments(view):
                    name = assignment.author.party
                    party = view.party(name)
                    if party is None or (assignment.role and not party.roles & assignment.role):
                        continue
                    position.nonces[name] = party.nonce
                    for step in assignment.duty(Context(view, assignment.market, name, now_s)):
                        if isinstance(step, Request):
                            planned.append((assignment, step))
                        elif isinstance(step, Job):
                            planned += [(assignment, request) for request in step.compute()]
                        elif isinstance(step, Wake) and step.at_s > now_s:
                            wakes.append(step.at_s)
            written = [
                Written(task.author, request.kind, request.body, request.payload, request.expiry_s)
                for task, request in planned
            ]
            outcomes = await self._submitter.submit(written, position)
            for (_, request), outcome in zip(planned, outcomes, strict=True):
                if request.on_verdict is not None:
                    request.on_verdict(outcome.verdict)
            if any(not outcome.verdict for outcome in outcomes):
                continue
            if until_s is not None and now_s >= until_s:
                return
            if isinstance(clock, SteppedClock) and wakes:
                clock.time_s = min(wakes)
            else:
                await asyncio.sleep(1)
