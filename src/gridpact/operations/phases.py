"""The operator's duty: advance slots through their phases, and apply deferred transactions."""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

import msgspec

from gridpact.core.model import Phase
from gridpact.core.registry import MARKETS, load
from gridpact.ledger.rules.timetable import (
    DayPlan,
    DuePhase,
    compute_phase_due_s,
    list_day_phases,
    schedule_key,
)
from gridpact.ledger.rules.transactions import Barrier, Kind, MovePhase
from gridpact.operations.duty import Context, Request, Step, Wake
from gridpact.operations.metering import (
    has_all_readings,
    has_unreported_files,
    is_unreported,
    list_owners,
)
from gridpact.operations.view import LedgerView

SETTLED_SLOTS_MAX = 100
"""Maximum number of slots that are settled at once: the longest day in quarter-hours."""

_SETTLEMENT = {Phase.METERED, Phase.SETTLED}
_DESCRIPTIONS = {
    Phase.OPEN: "open {day}",
    Phase.CLOSED: "close the gate for {day}",
    Phase.CLEARED: "clear slots of {day}",
    Phase.DELIVERED: "mark slots of {day} as delivered",
    Phase.METERED: "mark slots of {day} as metered",
    Phase.SETTLED: "settle slots of {day}",
    Phase.FINAL: "make {day} final",
}


def move_phases(context: Context) -> Iterator[Step]:
    """Send every phase that is due by the market's timetable."""
    # No gate can close while a block executes. Settling a day of short slots in one block can take
    # longer than the time between gate and delivery, and a slot would lapse.
    settled_slots_max = None if context.plans else SETTLED_SLOTS_MAX  # simulated gates wait
    view, now_s = context.view, context.now_s
    owners = list_owners(view)
    has_readings = partial(has_all_readings, view, context.market.market, owners=owners)
    for plan in context.list_plans():
        if is_unreported(view, plan, owners):
            continue
        phases = [
            replace(phase, starts=phase.starts[:settled_slots_max])
            if phase.phase in _SETTLEMENT
            else phase
            for phase in list_day_phases(view, plan, now_s, has_readings)
        ]
        # In the order of the slots, so that closing a gate cannot postpone an earlier clearing.
        for phase in sorted(phases, key=lambda phase: phase.starts[0]):
            if phase.due_s > now_s:
                yield Wake(phase.due_s)
                continue
            if phase.phase == Phase.FINAL and has_unreported_files(view, plan):
                continue
            yield _request_phase(view, plan, phase)
            if follower := _find_follower(plan, phase, now_s):
                yield _request_phase(view, plan, follower)


def _find_follower(plan: DayPlan, phase: DuePhase, now_s: int) -> DuePhase | None:
    """Return the slots' following phase change if it is due too, so that both share a block."""
    if phase.phase == Phase.METERED:
        return replace(phase, phase=Phase.SETTLED)
    if phase.phase != Phase.CLOSED:
        return None
    steps = load(MARKETS[plan.market.mechanism].ledger).steps(plan.market)
    # The clearing window counts from this closure.
    day = msgspec.structs.replace(plan.day, moved_s=[now_s] * len(plan.day.moved_s))
    due_s = replace(plan, day=day).compute_due_s(Phase.CLEARED, phase.starts[-1])
    is_due = (Phase.CLOSED, Phase.CLEARED) in steps and due_s <= now_s
    return replace(phase, phase=Phase.CLEARED, due_s=due_s) if is_due else None


def _request_phase(view: LedgerView, plan: DayPlan, phase: DuePhase) -> Request:
    first_s, slots = phase.starts[0], len(phase.starts)
    # The blocks of a simulation have no time, so there a phase must not name one.
    is_simulated = view.value(schedule_key(phase.market)) is None
    not_before_s = 0 if is_simulated else max(0, phase.due_s)
    body = MovePhase(phase.market, 0, phase.phase, first_s, slots, not_before_s)
    # A range is overdue from its first slot on, unless its time depends on the readings.
    is_timed = phase.phase not in _SETTLEMENT
    due_s = compute_phase_due_s(view, plan, phase.phase, first_s) if is_timed else None
    what = _DESCRIPTIONS[phase.phase].format(day=phase.day)
    settles = phase.phase in (*_SETTLEMENT, Phase.FINAL) and not is_simulated
    return Request(
        Kind.PHASE, body, what=what, due_s=due_s, settles_day=phase.day if settles else ""
    )


def apply_deferred(context: Context) -> Iterator[Request]:
    """Send a barrier if transactions are deferred, such as a tariff or a new member."""
    if context.view.keys("claim/"):
        yield Request(Kind.BARRIER, Barrier(0), what="apply the deferred transactions")
