"""Enforcement of the timetable: the updates of a `Schedule` by tariffs and phases."""

from datetime import date, timedelta

import msgspec

from gridpact.core.model import OPEN_PHASES, Phase, Verdict
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.ledger.kernel import Draft, Leg, account_key, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.grid_limits import has_grid_limits
from gridpact.ledger.rules.interfaces import Call, Mechanism
from gridpact.ledger.rules.keys import position_group
from gridpact.ledger.rules.terms import StateReader, TermsHistory, terms_key
from gridpact.ledger.rules.timetable import (
    DEVICE_WAIT_MIN_S,
    DayPlan,
    Lapse,
    Schedule,
    TradingDay,
    compute_phase_due_s,
    estimates_early,
    find_plan,
    lapse_key,
    schedule_key,
)

DAY_MIN_S = 22 * SECONDS_PER_HOUR
"""Shortest day, when the clocks go forward by two hours."""
DAY_MAX_S = 26 * SECONDS_PER_HOUR
"""Longest day, when the clocks go back by two hours."""


def schedule_tariff(
    draft: Draft, market: str, day: str, starts: range, end_s: int, min_length_s: int, time_s: int
) -> bool:
    """Enter a tariff in the market's schedule, if it has one; return False if it does not fit.

    A tariff either covers the whole next day, or changes the prices of slots within one such day.

    Args:
        min_length_s: shortest length of a day other than the first, which may start late.
        time_s: header time of the block.
    """
    schedule = draft.get(schedule_key(market), Schedule)
    if schedule is None:
        return True
    if starts[0] != schedule.next_start_s:
        return any(
            known.day == day and known.start_s <= starts[0] and end_s <= known.end_s
            for known in schedule.days
        )
    # A scheduled day cannot be removed, so one wrong date or length would shift all later days.
    fits = (min_length_s if schedule.last_day else 0) <= end_s - starts[0] <= DAY_MAX_S
    if day != find_next_day(draft, market) or not fits:
        return False
    zeros = [0] * len(OPEN_PHASES)
    moved_s = [time_s, *zeros[1:]] if has_grid_limits(draft, market) else zeros
    added = TradingDay(day, starts[0], end_s, len(starts), zeros, moved_s)
    draft.put(schedule_key(market), Schedule(end_s, day, [*schedule.days, added]))
    return True


def find_next_day(state: StateReader, market: str) -> str | None:
    """Return the first day without a tariff, or None if the market has no timetable."""
    schedule = state.get(schedule_key(market), Schedule)
    history = state.get(terms_key(market), TermsHistory)
    if schedule is None or history is None:
        return None
    if not schedule.last_day:
        return history.terms[0].first_day
    last_day = date.fromisoformat(schedule.last_day)
    return None if last_day == date.max else str(last_day + timedelta(days=1))


def follow_timetable(call: Call, market: Market, phase: Phase, starts: range) -> Verdict:
    """Check a phase against the timetable, record it, and let slots lapse that clear too late.

    Rejections: TARIFF_MISSING, PHASE_STEP_WRONG, TOO_EARLY.
    """
    plan = find_plan(call.draft, market, starts[0])
    if plan is None:
        return Verdict.TARIFF_MISSING
    waiting = plan.list_waiting(phase) if phase in OPEN_PHASES else starts[:0]
    if starts != (waiting if plan.moves_whole_day(phase) else waiting[: len(starts)]):
        return Verdict.PHASE_STEP_WRONG
    if call.time_s < compute_phase_due_s(call.draft, plan, phase, starts[-1]):
        return Verdict.TOO_EARLY
    _record_phase(call, plan, phase, len(starts))
    if phase == Phase.CLEARED:
        _lapse_late_slots(call, plan, starts)
    return Verdict.ACCEPTED


def _record_phase(call: Call, plan: DayPlan, phase: Phase, slots: int) -> None:
    """Note in the schedule that the next `slots` slots of a day have entered a phase."""
    market = plan.market
    reached, moved_s = list(plan.day.reached), list(plan.day.moved_s)
    entered = [phase]
    steps = call.rules.mechanism(market.market).steps(market)
    if phase == Phase.CLOSED and (Phase.CLOSED, Phase.CLEARED) not in steps:
        entered.append(Phase.CLEARED)  # a market without orders has nothing to clear
    for index in map(OPEN_PHASES.index, entered):
        reached[index] += slots
        moved_s[index] = call.time_s
    first_s = plan.starts[plan.day.count(phase)]
    if (
        phase == Phase.DELIVERED
        and call.time_s + DEVICE_WAIT_MIN_S > plan.compute_estimate_due_s(first_s)
        and estimates_early(call.draft, market.market, first_s, call.draft.rules_version)
    ):
        # Devices were rejected until now, and need time to send what they have stored.
        moved_s[len(OPEN_PHASES) :] = first_s, call.time_s
    moved = msgspec.structs.replace(plan.day, reached=reached, moved_s=moved_s)
    schedule = call.draft.require(schedule_key(market.market), Schedule)
    days = [moved if day.day == moved.day else day for day in schedule.days]
    unfinished = [day for day in days if not day.count(Phase.FINAL)]
    call.draft.put(schedule_key(market.market), msgspec.structs.replace(schedule, days=unfinished))


def _lapse_late_slots(call: Call, plan: DayPlan, starts: range) -> None:
    """Empty the books of the slots whose delivery has begun, just before they are cleared."""
    market = plan.market
    for start_s in starts:
        if call.time_s >= plan.compute_lapse_s(start_s):
            _empty_book(call.draft, market, call.rules.mechanism(market.market), start_s)
            call.draft.put(lapse_key(market.market, start_s), Lapse(call.time_s))


def _empty_book(draft: Draft, market: Market, mechanism: Mechanism, start_s: int) -> None:
    """Delete a closed slot's orders and `window_key`, and release the orders' deposits."""
    for leaf in mechanism.leaves:
        if not leaf.of_a_slot:
            continue
        for key in draft.group(position_group(leaf.name, market.market, start_s)):
            value = draft.require(key, leaf.wire_type)
            held_nano = leaf.held_nano(value, Phase.CLOSED) if leaf.held_nano else 0
            if held_nano:
                draft.post(Leg(account_key(owner_of(key)), held_nano, -held_nano))
            draft.delete(key)
    if mechanism.window_key is not None:
        draft.put_or_delete(mechanism.window_key(market.market, start_s), None)
