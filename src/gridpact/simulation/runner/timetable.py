"""The timetable of a simulated day, which comes from the scenario and not from the ledger.

The steps at a slot boundary are one second apart, so that the households can act between them: the
ending slot is delivered and settled, and then the next gate closes and clears. Households therefore
order with the previous slot already settled.
"""

from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cache

import msgspec

from gridpact.core.model import OPEN_PHASES, Phase, Slot, SlotState
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Steps
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.terms import Timetable
from gridpact.ledger.rules.timetable import DayPlan, TradingDay
from gridpact.operations.view import LedgerView

TARIFF_LEAD_S = 2
"""Seconds before a day's start at which its tariffs are sent; the day opens one second later."""
CLEARING_DELAY_S = 2
"""Time from the start of a slot until its clearing."""


@dataclass(frozen=True, slots=True)
class _SimulatedPlan(DayPlan):
    """A day whose gates close just after their slots have begun."""

    def compute_lapse_s(self, start_s: int) -> int:
        """Return the time at which a slot is cleared."""
        return DayPlan.compute_lapse_s(self, start_s) + CLEARING_DELAY_S


def build_plan(market: Market, day: str, slots: Sequence[Slot], *, day_ahead: bool) -> DayPlan:
    """Return the timetable of a simulated trading day, with no slot opened yet."""
    zeros = [0] * len(OPEN_PHASES)
    timetable = Timetable(
        open_s=TARIFF_LEAD_S - 1,
        gate_s=1,
        day_ahead=1 if day_ahead else 0,
        clearing_s=1,
        readings_s=SECONDS_PER_DAY,
        grace_s=0,
    )
    progress = TradingDay(day, slots[0].start_s, slots[-1].end_s, len(slots), zeros, zeros)
    return _SimulatedPlan(market, progress, timetable)


def read_progress(view: LedgerView, plan: DayPlan, steps: Steps) -> DayPlan:
    """Add to a day's plan how many slots have reached each phase, as a real ledger tracks it."""

    @cache
    def read_phase(start_s: int) -> int:
        state = view.get(slot_key(plan.market.market, start_s), SlotState)
        return 0 if state is None else state.phase

    def count(phase: Phase) -> int:
        if phase == Phase.CLEARED and (Phase.CLOSED, Phase.DELIVERED) in steps:
            phase = Phase.CLOSED  # a market without orders has nothing to clear
        # Slots pass each phase in chronological order.
        return bisect_left(plan.starts, True, key=lambda start_s: read_phase(start_s) < phase)

    day = msgspec.structs.replace(plan.day, reached=list(map(count, OPEN_PHASES)))
    return replace(plan, day=day)
