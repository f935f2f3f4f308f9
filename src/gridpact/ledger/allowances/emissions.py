"""Emissions of a cycle: stated by the authority, or added up from the members' statements.

Carbon is on the ledger already, so every replica adds it up itself. Only days whose slots are all
final count, since until then carbon may still come.
"""

from __future__ import annotations

import heapq
from collections.abc import Callable, Iterator
from datetime import date

import msgspec

from gridpact.core.model import CarbonStatement, Phase, SlotState, SlotTariff, Verdict
from gridpact.core.model.certificates import DailyUse
from gridpact.core.units import ceil_divide
from gridpact.ledger.allowances.calculation import due_units
from gridpact.ledger.allowances.keys import cycle_key, emissions_key, holding_key, scheme_key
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
from gridpact.ledger.rules.calendar import Calendar, calendar_key
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, Claimed, Rules
from gridpact.ledger.rules.keys import carbon_key, slot_key, tariff_key
from gridpact.ledger.settlement.carbon import contractual_of_day_ug

EMITTED_MAX_UG = 2**62
"""Most that counts of one member in a cycle, 4.6 million tonnes: no trace, however absurd, can keep
a cycle from ending."""
DAY_S = 86_400
EPOCH = date(1970, 1, 1)


def apply_state_emissions(
    claimed: Claimed, body: StateEmissions, payload: EmissionsPayload
) -> Verdict:
    """Keep a member's emissions, in place of an earlier number, until the cycle is verified.

    Refusals: as of `state_emissions`.
    """
    verdict = state_emissions(claimed, body, payload)
    if verdict == Verdict.ACCEPTED:
        claimed.draft.put(emissions_key(body.participant, body.scheme), payload)
    return verdict


def state_emissions(call: Call | Claimed, body: StateEmissions, _: EmissionsPayload) -> Verdict:
    """Ask to note what a member has emitted.

    Refusals: UNKNOWN_PARTY, UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG, SCHEME_WRONG.
    """
    draft = call.draft
    if draft.get(account_key(body.participant), Account) is None:
        return Verdict.UNKNOWN_PARTY
    verdict = judge_cycle(draft, body.scheme, body.cycle, CycleState.OPEN)
    if verdict != Verdict.ACCEPTED:
        return verdict
    rules = draft.require(scheme_key(body.scheme), Scheme).rules
    return Verdict.ACCEPTED if rules.emissions == Emissions.STATED else Verdict.SCHEME_WRONG


def judge_cycle(draft: Draft, scheme: str, number: int, state: CycleState) -> Verdict:
    """Tell whether a cycle of a scheme is in this state; all but the last one are closed.

    Refusals: UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG.
    """
    if draft.get(scheme_key(scheme), Scheme) is None:
        return Verdict.UNKNOWN_GOOD
    cycle = draft.get(cycle_key(scheme, number), Cycle)
    if cycle is None:
        return Verdict.UNKNOWN_CYCLE
    return Verdict.ACCEPTED if cycle.state == state else Verdict.CYCLE_STATE_WRONG


def verify_cycle(call: Call, body: VerifyCycle, _: None) -> Verdict:
    """Ask to end the open cycle. Refusals: UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG."""
    return judge_cycle(call.draft, body.scheme, body.cycle, CycleState.OPEN)


def apply_verify_cycle(claimed: Claimed, body: VerifyCycle, _: None) -> Verdict:
    """Fix each member's emissions and the allowances due for them; members surrender after it.

    Refusals: UNKNOWN_GOOD, UNKNOWN_CYCLE, CYCLE_STATE_WRONG, DAYS_NOT_FINAL, EMISSIONS_MISSING.
    """
    draft, scheme = claimed.draft, body.scheme
    verdict = judge_cycle(draft, scheme, body.cycle, CycleState.OPEN)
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
        stated = _stated(draft, scheme)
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


def _stated(draft: Draft, scheme: str) -> dict[str, int]:
    return {
        owner_of(key): draft.require(key, EmissionsPayload).emitted_ug
        for key in draft.group(f"emissions/{scheme}")
    }


def emitted_on(draft: Draft, days: list[str], emissions: Emissions) -> dict[str, int]:
    """Return what members emitted on these days, by member; only where it is not stated.

    Traced carbon is that of the carbon statements. Contractual carbon is that of the statements of
    use where energy gets certificates, so that retiring some lowers it.
    """
    if emissions == Emissions.USED:
        return add_up(draft, days, lambda statement: statement.load_ug)
    sums: dict[str, int] = {}
    for day in days:
        names = {
            owner_of(key) for what in ("carbon", "use") for key in draft.group(f"{what}/{day}")
        }
        for name in sorted(names):
            statement = draft.get(carbon_key(name, day), CarbonStatement)
            use = draft.get(use_key(name, day), DailyUse)
            sums[name] = sums.get(name, 0) + contractual_of_day_ug(statement, use)
    return sums


def add_up(draft: Draft, days: list[str], part: Callable[[CarbonStatement], int]) -> dict[str, int]:
    """Return the sum of one number of all carbon statements of these days, by member."""
    sums: dict[str, int] = {}
    for day in days:
        for key in draft.group(f"carbon/{day}"):
            owner = owner_of(key)
            sums[owner] = sums.get(owner, 0) + part(draft.require(key, CarbonStatement))
    return sums


def is_day(text: str) -> bool:
    """Tell whether a text of the form YYYY-MM-DD names a day."""
    try:
        date.fromisoformat(text)
    except ValueError:
        return False
    return True


def final_days(draft: Draft, rules: Rules, first_day: str, last_day: str) -> list[str] | None:
    """Return the billing days of a range that the ledger has.

    Only slots around these days are looked at. A billing day is local, so it may begin and end up
    to a day earlier or later than the day in UTC.

    Returns:
        None while a slot of one is not final, or before a slot of the last day or a later one is.
    """
    begin_s = _utc_s(first_day) - DAY_S
    end_s = _utc_s(last_day) + 2 * DAY_S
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
    return (date.fromisoformat(day) - EPOCH).days * DAY_S


def _slots(draft: Draft, rules: Rules, since_s: int) -> Iterator[tuple[int, str, bool]]:
    """Return start and billing day of every slot with prices, and whether it is final.

    They are in order of time, from `since_s` on, over all markets.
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
    """Return the starts of a market's slots from a time on, with its id.

    What is before costs nothing.
    """
    held = draft.get(calendar_key(market.market), Calendar)
    for run in held.runs if held is not None else []:
        skipped = max(0, ceil_divide(since_s - run.first_start_s, market.slot_length_s))
        for number in range(skipped, run.slots):
            yield run.first_start_s + number * market.slot_length_s, market.market
