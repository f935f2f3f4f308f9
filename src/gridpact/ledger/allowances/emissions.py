"""Emissions of a cycle, declared by the authority or summed from members' carbon statements.

The statements are on the ledger, so every replica computes the sums itself. Only days whose slots
are all final count, because carbon can be allocated until then.
"""

import heapq
from collections.abc import Callable, Iterator
from datetime import date

import msgspec

from gridpact.core.model import CarbonStatement, Phase, SlotState, SlotTariff, Verdict
from gridpact.core.model.certificates import DailyUse
from gridpact.core.units import SECONDS_PER_DAY, ceil_divide
from gridpact.ledger.allowances.calculation import due_units
from gridpact.ledger.allowances.keys import (
    cycle_key,
    emissions_key,
    holding_key,
    is_automatic,
    scheme_key,
)
from gridpact.ledger.allowances.types import (
    AllowanceHolding,
    Cycle,
    CycleState,
    Emissions,
    EmissionsPayload,
    Scheme,
    StateEmissions,
    VerifyCycle,
)
from gridpact.ledger.certificates.keys import use_key
from gridpact.ledger.kernel import Account, Draft, account_key, owner_of
from gridpact.ledger.rules.archived_days import ArchivedDays
from gridpact.ledger.rules.calendar import Calendar, calendar_key
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules
from gridpact.ledger.rules.keys import carbon_key, slot_key, tariff_key
from gridpact.ledger.settlement.carbon import contractual_of_day_ug

EMITTED_MAX_UG = 2**62
"""Cap on one member's emissions per cycle (4.6 million tonnes), so that an absurd trace cannot
prevent a cycle from closing.
"""
EPOCH = date(1970, 1, 1)


def apply_state_emissions(
    claimed: DeferredContext, body: StateEmissions, payload: EmissionsPayload
) -> Verdict:
    """Store a member's emissions, replacing any earlier value, until the cycle is verified.

    Rejections: those of `state_emissions`.
    """
    verdict = state_emissions(claimed, body, payload)
    if verdict == Verdict.ACCEPTED:
        claimed.draft.put(emissions_key(body.participant, body.scheme), payload)
    return verdict


def state_emissions(
    call: Call | DeferredContext, body: StateEmissions, _: EmissionsPayload
) -> Verdict:
    """Declare a member's emissions.

    Rejections: UNKNOWN_PARTY, UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG, SCHEME_WRONG.
    """
    draft = call.draft
    if draft.get(account_key(body.participant), Account) is None:
        return Verdict.UNKNOWN_PARTY
    verdict = validate_cycle(draft, body.scheme, body.cycle, CycleState.OPEN)
    if verdict != Verdict.ACCEPTED:
        return verdict
    rules = draft.require(scheme_key(body.scheme), Scheme).rules
    return Verdict.ACCEPTED if rules.emissions == Emissions.STATED else Verdict.SCHEME_WRONG


def validate_cycle(draft: Draft, scheme: str, number: int, state: CycleState) -> Verdict:
    """Check that a cycle is in the given state; all cycles but the latest are closed.

    Rejections: UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG.
    """
    if draft.get(scheme_key(scheme), Scheme) is None:
        return Verdict.UNKNOWN_GOOD
    cycle = draft.get(cycle_key(scheme, number), Cycle)
    if cycle is None:
        return Verdict.UNKNOWN_CYCLE
    return Verdict.ACCEPTED if cycle.state == state else Verdict.CYCLE_STATE_WRONG


def verify_cycle(call: Call, body: VerifyCycle, _: None) -> Verdict:
    """Request verification. Rejections: UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG."""
    if is_automatic(call.draft, body.scheme):
        return Verdict.UNKNOWN_GOOD
    return validate_cycle(call.draft, body.scheme, body.cycle, CycleState.OPEN)


def apply_verify_cycle(claimed: DeferredContext, body: VerifyCycle, _: None) -> Verdict:
    """Fix each member's emissions and surrender obligation, which opens the surrender period.

    Rejections: UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG, DAYS_NOT_FINAL, EMISSIONS_MISSING.
    """
    draft, scheme = claimed.draft, body.scheme
    verdict = validate_cycle(draft, scheme, body.cycle, CycleState.OPEN)
    if verdict != Verdict.ACCEPTED:
        return verdict
    cycle = draft.require(cycle_key(scheme, body.cycle), Cycle)
    rules = draft.require(scheme_key(scheme), Scheme).rules
    holdings = {
        owner_of(key): draft.require(key, AllowanceHolding)
        for key in draft.group(f"allowances/{scheme}")
    }
    obliged = [owner for owner, holding in holdings.items() if holding.duty.obliged]
    if rules.emissions == Emissions.STATED:
        stated = _declared_emissions(draft, scheme)
        if not stated.keys() >= set(obliged):
            return Verdict.EMISSIONS_MISSING
        emitted = stated
    else:
        days = final_days(draft, claimed.rules, cycle.first_day, cycle.last_day)
        if days is None:
            return Verdict.DAYS_NOT_FINAL
        emitted = emitted_on(draft, days, rules.emissions)
    for owner, holding in holdings.items():
        duty, emitted_ug = holding.duty, 0
        if duty.obliged:
            emitted_ug = min(emitted.get(owner, 0), EMITTED_MAX_UG)
        due, _rest_ug = due_units(duty, emitted_ug, rules)
        duty = msgspec.structs.replace(duty, known=1, emitted_ug=emitted_ug, due=due)
        draft.put(holding_key(owner, scheme), msgspec.structs.replace(holding, duty=duty))
    for key in draft.group(f"emissions/{scheme}"):
        draft.delete(key)
    draft.put(
        cycle_key(scheme, body.cycle), msgspec.structs.replace(cycle, state=CycleState.VERIFIED)
    )
    return Verdict.ACCEPTED


def _declared_emissions(draft: Draft, scheme: str) -> dict[str, int]:
    return {
        owner_of(key): draft.require(key, EmissionsPayload).emitted_ug
        for key in draft.group(f"emissions/{scheme}")
    }


def emitted_on(draft: Draft, days: list[str], emissions: Emissions) -> dict[str, int]:
    """Return each member's emissions on these days, for schemes without declared emissions.

    Flow-traced carbon comes from the carbon statements. If energy is certified, market-based carbon
    comes from the usage statements, so retiring certificates lowers it.
    """
    if emissions == Emissions.USED:
        return add_up(draft, days, lambda statement: statement.load_ug)
    sums: dict[str, int] = {}
    for day in days:
        names = {
            owner_of(key)
            for namespace in ("carbon", "use")
            for key in draft.group(f"{namespace}/{day}")
        }
        for name in sorted(names):
            statement = draft.get(carbon_key(name, day), CarbonStatement)
            use = draft.get(use_key(name, day), DailyUse)
            sums[name] = sums.get(name, 0) + contractual_of_day_ug(statement, use)
    return sums


def add_up(draft: Draft, days: list[str], part: Callable[[CarbonStatement], int]) -> dict[str, int]:
    """Sum one field of the carbon statements of these days, by member."""
    sums: dict[str, int] = {}
    for day in days:
        for key in draft.group(f"carbon/{day}"):
            owner = owner_of(key)
            sums[owner] = sums.get(owner, 0) + part(draft.require(key, CarbonStatement))
    return sums


def final_days(draft: Draft, rules: Rules, first_day: str, last_day: str) -> list[str] | None:
    """Return the ledger's billing days within a range, provided that they are all final.

    Only nearby slots are scanned. Billing days are in local time, so they can be offset from UTC
    days by up to a day in either direction.

    Returns:
        None if a slot in the range is not final, or if no slot on or after the last day is final.
        Also None if a day in the range is archived, since its emissions would be missing.
    """
    for key in draft.group("archived-days"):
        spans = draft.require(key, ArchivedDays).spans
        if any(first <= last_day and first_day <= last for first, last in spans):
            return None
    begin_s = _utc_s(first_day) - SECONDS_PER_DAY
    end_s = _utc_s(last_day) + 2 * SECONDS_PER_DAY
    days = set()
    reached = False
    for start_s, day, final in _slots(draft, rules, begin_s):
        reached = reached or (final and day >= last_day)
        if first_day <= day <= last_day:
            if not final:
                return None
            days.add(day)
        if reached and start_s >= end_s:
            break
    return sorted(days) if reached else None


def _utc_s(day: str) -> int:
    return (date.fromisoformat(day) - EPOCH).days * SECONDS_PER_DAY


def _slots(draft: Draft, rules: Rules, since_s: int) -> Iterator[tuple[int, str, bool]]:
    """Yield start, billing day and finality of every slot that has a tariff.

    Slots of all markets are merged in chronological order, beginning at `since_s`.
    """
    starts = (_starts(draft, market, since_s) for market in rules.markets.values())
    for start_s, market in heapq.merge(*starts):
        slot = draft.get(slot_key(market, start_s), SlotState)
        if slot is not None:
            yield start_s, slot.tariff.billing_day, slot.phase == Phase.FINAL
            continue
        tariff = draft.get(tariff_key(market, start_s), SlotTariff)
        if tariff is not None:
            yield start_s, tariff.billing_day, False


def _starts(draft: Draft, market: Market, since_s: int) -> Iterator[tuple[int, str]]:
    """Yield (start, market id) of each slot from `since_s`, without scanning earlier ones."""
    calendar = draft.get(calendar_key(market.market), Calendar)
    for run in calendar.runs if calendar is not None else []:
        skipped = max(0, ceil_divide(since_s - run.first_start_s, market.slot_length_s))
        for number in range(skipped, run.slots):
            yield run.first_start_s + number * market.slot_length_s, market.market
