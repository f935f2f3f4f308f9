"""The calendar of a real market's scheme: its terms by day, its cycles and the step that is due."""

from calendar import monthrange
from datetime import date, timedelta
from enum import Enum
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.ledger.allowances.keys import PLAN, cycle_key, scheme_key
from gridpact.ledger.allowances.terms import SCHEME, AllowancePlan, DatedTerms
from gridpact.ledger.allowances.types import Cycle, CycleState, Scheme
from gridpact.ledger.kernel import Draft
from gridpact.ledger.policy.allowances import AllowanceTerms
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.terms import StateReader, TermsHistory, terms_key
from gridpact.ledger.rules.timetable import Schedule, schedule_key

CYCLES_KEPT = 24
"""Number of cycles whose totals and statements stay in the state."""
RETIREMENT_DELAY_S = SECONDS_PER_HOUR
"""Time in which new certificates are issued and retired, before they are counted."""
_NO_PLAN = AllowancePlan([], "", 0, [], 0, 0)


class Step(Enum):
    """The steps of a cycle, each with its description for logs and the overdue list."""

    OPEN = "open the next carbon cycle"
    COUNT = "allocate allowances and count emissions"
    VERIFY = "verify the carbon cycle"
    CLOSE = "close the carbon cycle"
    RECOUNT = "count corrected days of closed carbon cycles"


class NumberedCycle(NamedTuple):
    """A cycle of the scheme with its number."""

    number: int
    cycle: Cycle


def add_days(day: str, days: int) -> str:
    """Return the ISO date that lies some days after another."""
    return (date.fromisoformat(day) + timedelta(days)).isoformat()


def compute_last_day(terms: AllowanceTerms, day: str) -> str:
    """Return the last day of the cycle that contains a day."""
    start = date.fromisoformat(day)
    month = start.month + -start.month % terms.cycle_months
    return date(start.year, month, monthrange(start.year, month)[1]).isoformat()


def get_plan(state: StateReader) -> AllowancePlan:
    """Return the plan, which has no terms unless the community has chosen a scheme."""
    return state.get(PLAN, AllowancePlan) or _NO_PLAN


def list_cycles(state: StateReader) -> list[NumberedCycle]:
    """Return the cycles that the state keeps, the latest first."""
    latest = find_latest_cycle(state)
    numbers = range(latest.number, max(0, latest.number - CYCLES_KEPT), -1) if latest else ()
    cycles = ((number, state.get(cycle_key(SCHEME, number), Cycle)) for number in numbers)
    return [NumberedCycle(number, cycle) for number, cycle in cycles if cycle is not None]


def find_latest_cycle(state: StateReader) -> NumberedCycle | None:
    """Return the cycle that was opened last, or None."""
    scheme = state.get(scheme_key(SCHEME), Scheme) if state.get(PLAN, AllowancePlan) else None
    cycle = scheme and state.get(cycle_key(SCHEME, scheme.cycle), Cycle)
    return NumberedCycle(scheme.cycle, cycle) if scheme and cycle else None


def find_next_cycle(state: StateReader) -> DatedTerms | None:
    """Return the first day and the terms of the cycle after the latest, or None if none follows."""
    plan, latest = get_plan(state), find_latest_cycle(state)
    earliest = add_days(latest.cycle.last_day, 1) if latest else ""
    for day in (earliest, *(item.first_day for item in plan.history if item.first_day > earliest)):
        if terms := plan.find_terms(day):
            return DatedTerms(day, terms)
    return None


def find_last_final_day(state: StateReader, market: str) -> str:
    """Return the last day up to which all days are final; empty before the first tariff."""
    if (schedule := state.get(schedule_key(market), Schedule)) is None:
        return ""
    return add_days(schedule.days[0].day, -1) if schedule.days else schedule.last_day


def find_step(state: StateReader, market: str) -> tuple[Step, int] | None:
    """Return the next step with the header time from which it is due, or None if it must wait."""
    step, recount_s = _find_cycle_step(state, market), get_plan(state).recount_s
    return (Step.RECOUNT, recount_s) if recount_s and (not step or recount_s < step[1]) else step


def _find_cycle_step(state: StateReader, market: str) -> tuple[Step, int] | None:
    plan, latest = get_plan(state), find_latest_cycle(state)
    if latest is None or latest.cycle.state == CycleState.CLOSED:
        following = find_next_cycle(state)
        has_begun = following and following.first_day <= _find_last_opened_day(state, market)
        return (Step.OPEN, 0) if has_begun else None
    if latest.cycle.state == CycleState.VERIFIED:
        return Step.CLOSE, plan.due_s
    if plan.counted_day == latest.cycle.last_day:
        return Step.VERIFY, plan.due_s
    return (Step.COUNT, 0) if find_last_final_day(state, market) > plan.counted_day else None


def find_first_day(genesis: Genesis, state: StateReader) -> str:
    """Return the day from which new terms would hold: they never change a cycle that has begun."""
    opened = _find_last_opened_day(state, genesis.markets[0].market)
    terms = get_plan(state).find_terms(opened)
    return add_days(compute_last_day(terms, opened) if terms else opened, 1)


def find_terms_problem(genesis: Genesis, state: StateReader, terms: AllowanceTerms) -> str:
    """Return the reason why a ledger cannot take new terms; empty if it can."""
    market = genesis.markets[0]
    if genesis.markets[1:] or state.get(schedule_key(market.market), Schedule) is None:
        return "allowances need a community whose members trade in a market"
    if market.carbon is None:
        return "allowances need a community that allocates carbon; see `community move --carbon`"
    if state.get(PLAN, AllowancePlan) is None and state.get(scheme_key(SCHEME), Scheme):
        return f"an allowance authority already runs a scheme named {SCHEME}"
    if terms.cycle_months and not (terms.per_day_g or terms.per_kwh_g):
        return "nobody would get allowances; set per_day or per_kwh"
    if _change_history(genesis, state, terms) == get_plan(state).history:
        return "these terms are decided already; change at least one"
    return ""


def store_allowance_terms(genesis: Genesis, draft: Draft, terms: AllowanceTerms) -> None:
    """Write new terms, which replace any that have not begun."""
    draft.put(PLAN, replace(get_plan(draft), history=_change_history(genesis, draft, terms)))


def list_closed_cycles(state: StateReader) -> list[NumberedCycle]:
    """Return the closed cycles that the state keeps, the oldest first."""
    return [item for item in list_cycles(state)[::-1] if item.cycle.state == CycleState.CLOSED]


def needs_day(draft: Draft, day: str) -> bool:
    """Return whether a scheme may still read the carbon statements of a day."""
    schemes = set(draft.group("allowance-scheme"))
    if draft.entry(PLAN) is not None:
        schemes.discard(scheme_key(SCHEME))
    if schemes:
        return True  # An authority can allocate by any earlier emissions.
    last_closed_day = max((item.cycle.last_day for item in list_closed_cycles(draft)), default="")
    return day > last_closed_day and get_plan(draft).find_terms(day) is not None


def _change_history(
    genesis: Genesis, state: StateReader, terms: AllowanceTerms
) -> list[DatedTerms]:
    plan, first_day = get_plan(state), find_first_day(genesis, state)
    begun = [item for item in plan.history if item.first_day < first_day]
    if plan.find_terms(add_days(first_day, -1)) == (terms if terms.cycle_months else None):
        return begun
    return [*begun, DatedTerms(first_day, terms)]


def _find_last_opened_day(state: StateReader, market: str) -> str:
    """Return the latest day with a tariff, or else the day before the market's first."""
    schedule = state.get(schedule_key(market), Schedule)
    history = state.get(terms_key(market), TermsHistory)
    if schedule is None or history is None:
        return ""
    return schedule.last_day or add_days(history.terms[0].first_day, -1)
