"""The duties of `gridpact.operations`, run on a scenario's timetable with a clock that jumps."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from contextlib import nullcontext
from typing import TYPE_CHECKING, cast

from gridpact.core.model import (
    OPERATOR,
    PRICE_AUTHORITY,
    Phase,
    Role,
    Scenario,
    Slot,
    SlotState,
    SlotTariff,
)
from gridpact.core.registry import MARKETS, load
from gridpact.ledger.rules.keys import CLOCK, party_key, slot_key
from gridpact.ledger.rules.timetable import CARBON_WAIT_S, DayPlan, schedule_key
from gridpact.node import EmbeddedEngine
from gridpact.node.engine.memory import MemoryEngine
from gridpact.operations.clocks import SteppedClock
from gridpact.operations.duty import Assignment, Context, Step
from gridpact.operations.loop import Loop
from gridpact.operations.phases import advance_days
from gridpact.operations.tariffs import price_day
from gridpact.operations.view import LedgerView, StateView
from gridpact.simulation.runner.genesis import market_of, simulated_genesis
from gridpact.simulation.runner.remote_view import RemoteView, UnfetchedError
from gridpact.simulation.runner.timetable import (
    TARIFF_LEAD_S,
    build_plan,
    read_progress,
)

if TYPE_CHECKING:
    from gridpact.ledger.rules.interfaces import Mechanism
    from gridpact.simulation.runner.outbox import Outbox


class SimulatedDuties:
    """The price authority and the operator of a simulated market.

    Args:
        day_ahead: whether all slots of a day share one gate.
    """

    def __init__(
        self, scenario: Scenario, outbox: Outbox, *, day_ahead: bool
    ) -> None:
        self._outbox, self._market = outbox, market_of(scenario)
        mechanism: Mechanism = load(MARKETS[self._market.mechanism].ledger)
        self._steps = mechanism.steps(self._market)
        self._day_ahead = day_ahead or mechanism.clears_whole_days
        self._slots: Sequence[Slot] = ()
        self._tariffs: Sequence[SlotTariff] = ()
        self._plan: DayPlan
        engine, keys = outbox.engine, outbox.wallet.keys
        self._view: LedgerView
        if isinstance(engine, EmbeddedEngine | MemoryEngine):
            self._view = StateView(engine.application.rules.genesis, engine.application.state)
        else:
            genesis = simulated_genesis(scenario.name, scenario.currency, self._market, keys, 1)
            self._view = RemoteView(genesis, [member.participant_id for member in scenario.members])
            outbox.on_change = self._view.clear
        self._roster = [
            Assignment(party, outbox.author(party), self._market, duty, role)
            for party, role, duty in (
                (PRICE_AUTHORITY, Role.PRICE_AUTHORITY, self._set_tariffs),
                (OPERATOR, Role.OPERATOR, self._move_phases),
            )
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
        """Make a day the current one, and have it priced and opened."""
        self._slots, self._tariffs = slots, tariffs
        day = tariffs[0].billing_day
        self._plan = build_plan(self._market, day, slots, day_ahead=self._day_ahead)
        # The tariffs are deferred, and the barrier that opens the day applies them.
        await self._run_at(slots[0].start_s - TARIFF_LEAD_S)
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
            await self.advance(slot, Phase.CLOSED)
            (state,) = await self._outbox.engine.values([self._key(slot)])
            if isinstance(state, SlotState) and state.phase == Phase.CLOSED:
                await self._outbox.move([slot], Phase.REVEALED)
        time_s = self._plan.compute_due_s(phase, slot.start_s)
        if phase == Phase.FINAL:
            time_s += CARBON_WAIT_S  # the barrier of `final` itself applies the day's carbon
        await self._run_at(time_s)
        if phase == Phase.CLEARED:
            self._outbox.clearing_s += time.perf_counter() - started

    async def _run_at(self, time_s: int) -> None:
        """Set the clock and run the loop until nothing is due."""
        self._clock.jump_to(time_s)
        while True:
            try:
                await self._loop.run_due()
            except UnfetchedError as error:
                parties = (party_key(assignment.author.party) for assignment in self._roster)
                keys = [
                    *error.keys,
                    CLOCK,
                    schedule_key(self._market.market),
                    *parties,
                    *map(self._key, self._slots),
                ]
                await cast("RemoteView", self._view).fetch(self._outbox.engine, keys)
            else:
                return

    def _key(self, slot: Slot) -> str:
        return slot_key(self._market.market, slot.start_s)

    def _set_tariffs(self, context: Context) -> Iterator[Step]:
        if context.view.value(self._key(self._slots[0])) is None:
            tariffs = dict(zip(self._plan.starts, self._tariffs, strict=True))
            yield from price_day(context, tariffs, self._plan.day.end_s, None)

    def _move_phases(self, context: Context) -> Iterator[Step]:
        return advance_days(context, [read_progress(context.view, self._plan, self._steps)])
