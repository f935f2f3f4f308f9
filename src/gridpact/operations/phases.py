"""The operator's duty: advance slots through their phases, and apply deferred transactions."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from gridpact.core.model import Phase
from gridpact.ledger.rules.timetable import (
    DuePhase,
    compute_phase_due_s,
    find_plan,
    list_next_phases,
)
from gridpact.ledger.rules.transactions import Barrier, Kind, MovePhase
from gridpact.operations.duty import Context, Request, Step, Wake
from gridpact.operations.metering import has_all_readings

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
    """Send every phase that is due."""
    view, market, now_s = context.view, context.market, context.now_s
    phases = list_next_phases(view, market, now_s, partial(has_all_readings, view, market.market))
    yield from (Wake(phase.due_s) for phase in phases if phase.due_s > now_s)
    # In the order of the slots, so that closing a gate cannot postpone an earlier slot's clearing.
    due = sorted((phase for phase in phases if phase.due_s <= now_s), key=lambda p: p.starts[0])
    for phase in due:
        first_s, slots = phase.starts[0], len(phase.starts)
        body = MovePhase(market.market, 0, phase.phase, first_s, slots, max(0, phase.due_s))
        what = _DESCRIPTIONS[phase.phase].format(day=phase.day)
        yield Request(Kind.PHASE, body, what=what, due_s=_find_first_due_s(context, phase))


def _find_first_due_s(context: Context, phase: DuePhase) -> int | None:
    """Return since when the first slot of a range is due, or None if that depends on readings."""
    plan = find_plan(context.view, context.market, phase.starts[0])
    if plan is None or phase.phase in {Phase.METERED, Phase.SETTLED}:
        return None
    return compute_phase_due_s(context.view, plan, phase.phase, phase.starts[0])


def apply_deferred(context: Context) -> Iterator[Request]:
    """Send a barrier if transactions are deferred, such as a tariff or a new member."""
    if context.view.keys("claim/"):
        yield Request(Kind.BARRIER, Barrier(0), what="apply the deferred transactions")
