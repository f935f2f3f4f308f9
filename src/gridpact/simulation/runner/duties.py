"""The duties of `gridpact.operations`, run on a scenario's timetable with a clock that jumps."""

import time
from collections.abc import Iterator, Sequence
from contextlib import nullcontext
from functools import partial
from typing import TYPE_CHECKING, cast

from gridpact.core.errors import GridpactError
from gridpact.core.model import (
    OPERATOR,
    PRICE_AUTHORITY,
    Phase,
    Role,
    Scenario,
    Slot,
    SlotState,
    SlotTariff,
    Verdict,
)
from gridpact.core.registry import MARKETS, load
from gridpact.ledger.rules.keys import CLOCK, party_key, slot_key
from gridpact.ledger.rules.timetable import CARBON_WAIT_S, DayPlan
from gridpact.ledger.rules.transactions import MovePhase
from gridpact.node import EmbeddedEngine
from gridpact.node.engine.batch import BatchEngine
from gridpact.node.engine.memory import MemoryEngine
from gridpact.operations.clocks import SteppedClock
from gridpact.operations.duty import Assignment, Context, Duty, Job, Request, Step
from gridpact.operations.loop import Loop
from gridpact.operations.phases import move_phases
from gridpact.operations.tariffs import price_day
from gridpact.operations.view import LedgerView, StateView
from gridpact.simulation.runner.genesis import market_of, simulated_genesis
from gridpact.simulation.runner.outbox import Outbox, SolverJobError
from gridpact.simulation.runner.remote_view import RemoteView, UnfetchedError
from gridpact.simulation.runner.timetable import (
    TARIFF_LEAD_S,
    build_plan,
    read_progress,
)

if TYPE_CHECKING:
    from gridpact.ledger.rules.interfaces import Mechanism


class SimulatedDuties:
    """The price authority and the operator of a simulated market.

    Args:
        day_ahead: whether all slots of a day share one gate.
    """

    def __init__(self, scenario: Scenario, outbox: Outbox, *, day_ahead: bool) -> None:
        self._outbox, self._market = outbox, market_of(scenario)
        mechanism: Mechanism = load(MARKETS[self._market.mechanism].ledger)
        self._steps = mechanism.steps(self._market)
        self._day_ahead = day_ahead or mechanism.clears_whole_days
        self._slots: Sequence[Slot] = ()
        self._tariffs: Sequence[SlotTariff] = ()
        self._plan: DayPlan
        engine, keys = outbox.engine, outbox.wallet.keys
        self._view: LedgerView
        if isinstance(engine, BatchEngine | EmbeddedEngine | MemoryEngine):
            self._view = StateView(engine.application.rules.genesis, engine.application.state)
        else:
            genesis = simulated_genesis(scenario.name, scenario.currency, self._market, keys, 1)
            self._view = RemoteView(genesis, [member.participant_id for member in scenario.members])
            outbox.on_change, outbox.trusts_wallet = self._view.clear, True
        self._moved: set[tuple[Phase | None, int]] = set()
        """Phase and first slot start of each phase change since the clock was set."""
        self._job = ""
        """Description of the solver's latest job."""
        self._solution: object = None
        """Result of the solver's latest job, or a `SolverJobError`."""
        duties: list[tuple[str, Duty, Role | None]] = [
            (PRICE_AUTHORITY, self._set_tariffs, Role.PRICE_AUTHORITY),
            (OPERATOR, self._move_phases, Role.OPERATOR),
        ]
        if solver := MARKETS[self._market.mechanism].solver:
            # Without a role, a rejected result does not end the run.
            duties.insert(1, (OPERATOR, partial(self._run_solver, load(solver)), None))
        self._roster = [
            Assignment(party, outbox.author(party), self._market, duty, role)
            for party, duty, role in duties
        ]
        self._clock = SteppedClock(0)
        self._loop = Loop(
            engine,
            lambda: nullcontext(self._view),
            self._clock,
            lambda _: self._roster,
            strict=True,
            submitter=outbox,
        )

    async def open_day(self, slots: Sequence[Slot], tariffs: Sequence[SlotTariff]) -> None:
        """Start a simulated day: set its tariffs and open its slots for orders."""
        self._slots, self._tariffs = slots, tariffs
        day = tariffs[0].billing_day
        self._plan = build_plan(self._market, day, slots, day_ahead=self._day_ahead)
        # The tariffs are deferred, and the barrier that opens the day applies them.
        await self._run_at(slots[0].start_s - TARIFF_LEAD_S, slots[0], None)
        await self.advance(slots[0], Phase.OPEN)

    async def advance(self, slot: Slot, phase: Phase) -> None:
        """Jump to the time at which a slot of the current day is due to enter a phase.

        Everything that is due by then is done. A slot that is already further stays unchanged.

        Raises:
            InvariantError: the ledger rejected a duty's transaction.
        """
        started = time.perf_counter()
        if phase == Phase.CLEARED and (Phase.CLOSED, Phase.REVEALED) in self._steps:
            # Sealed orders exist only in simulations, so no duty ends their reveal period.
            await self._run_at(self._plan.compute_gate_s(slot.start_s), slot, Phase.CLOSED)
            (state,) = await self._outbox.engine.values([self._key(slot)])
            if isinstance(state, SlotState) and state.phase == Phase.CLOSED:
                await self._outbox.hold([self._outbox.phase(Phase.REVEALED, slot.start_s, 1)])
        time_s = self._plan.compute_due_s(phase, slot.start_s)
        if phase == Phase.FINAL:
            time_s += CARBON_WAIT_S  # the barrier of `final` itself applies the day's carbon
        await self._run_at(time_s, slot, phase)
        await self._outbox.flush()  # in case nothing was due
        if phase == Phase.CLEARED:
            self._outbox.clearing_s += time.perf_counter() - started

    async def deliver(self, slot: Slot) -> None:
        """Mark a slot as delivered, if possible in the block of its readings."""
        last = Phase.CLOSED if (Phase.CLOSED, Phase.DELIVERED) in self._steps else Phase.CLEARED
        is_traded = self._clock.now_s() >= self._plan.compute_due_s(last, slot.start_s)
        if self._outbox.joins_phases and is_traded:
            await self._outbox.hold([self._outbox.phase(Phase.DELIVERED, slot.start_s, 1)])
        else:
            await self.advance(slot, Phase.DELIVERED)

    async def solve(self, slot: Slot) -> object:
        """Close a slot's gate; return the result of the market's solver, or None if it had no job.

        Raises:
            SolverJobError: the solver failed, or the ledger rejected its result.
        """
        await self.advance(slot, Phase.CLOSED)
        if isinstance(self._solution, SolverJobError):
            raise self._solution
        return self._solution

    async def _run_at(self, time_s: int, slot: Slot, goal: Phase | None) -> None:
        """Set the clock and run the loop until nothing is due."""
        self._clock.jump_to(time_s)
        self._moved.clear()
        self._solution = None
        while True:
            try:
                await self._loop.run_due()
            except UnfetchedError as error:
                # Only a solver has work left once the phase is reached, so save the round trip.
                if goal not in {None, Phase.CLOSED} and (goal, slot.start_s) in self._moved:
                    return
                parties = (party_key(assignment.author.party) for assignment in self._roster)
                keys = [*error.keys, CLOCK, *parties, *map(self._key, self._slots)]
                view = cast("RemoteView", self._view)
                await view.fetch(self._outbox.engine, keys, goal, slot.start_s)
            else:
                return

    def _key(self, slot: Slot) -> str:
        return slot_key(self._market.market, slot.start_s)

    def _set_tariffs(self, context: Context) -> Iterator[Step]:
        if context.view.value(self._key(self._slots[0])) is None:
            tariffs = dict(zip(self._plan.starts, self._tariffs, strict=True))
            yield from price_day(context, tariffs, self._plan.day.end_s, None)

    def _move_phases(self, context: Context) -> Iterator[Step]:
        for step in move_phases(self._add_plan(context)):
            if isinstance(step, Request) and isinstance(step.body, MovePhase):
                yield step._replace(on_verdict=partial(self._note_phase, step.body))

    def _note_phase(self, body: MovePhase, _: Verdict) -> None:
        self._moved.add((Phase(body.phase), body.first_start_s))

    def _add_plan(self, context: Context) -> Context:
        plans = [read_progress(context.view, self._plan, self._steps)]
        return context._replace(plans=plans, on_solved=partial(setattr, self, "_solution"))

    def _run_solver(self, solver: Duty, context: Context) -> Iterator[Step]:
        if self._outbox.solver_homes:
            return
        for step in solver(self._add_plan(context)):
            # A job that left no result on the ledger is still due, but would only end the same way.
            if isinstance(step, Job) and step.what != self._job:
                yield step._replace(compute=partial(self._compute, step))

    def _compute(self, job: Job) -> list[Request]:
        self._job = job.what
        try:
            return [request._replace(on_verdict=self._note_verdict) for request in job.compute()]
        except GridpactError as error:
            self._solution = SolverJobError(str(error))
            return []

    def _note_verdict(self, verdict: Verdict) -> None:
        if verdict != Verdict.ACCEPTED:
            self._solution = SolverJobError(verdict.name)
