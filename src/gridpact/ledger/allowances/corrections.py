"""The effect of corrected readings and memberships on a real market's allowances.

Until a cycle closes, it counts the corrected days. Afterwards members can no longer trade, so a
correction can lower a fine, but never raise it above the amount that was first charged.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import cast

from msgspec.structs import replace

from gridpact.core.model import CarbonRules, CarbonStatement
from gridpact.core.units import floor_divide
from gridpact.ledger.allowances.counts import (
    Count,
    Counter,
    compute_fine_nano,
    get_corrections,
    read_corrected_imports,
    takes_part,
    update_holdings,
)
from gridpact.ledger.allowances.fines import FINES, REFUNDS, bill_fine
from gridpact.ledger.allowances.keys import CORRECTIONS, corrections_key, statement_key
from gridpact.ledger.allowances.plan import CYCLES_KEPT, NumberedCycle, get_plan, list_cycles
from gridpact.ledger.allowances.terms import (
    SCHEME,
    UNIT_UG,
    AllowanceCorrections,
    AllowanceTerms,
    CorrectedDay,
    CountedDay,
    Refund,
)
from gridpact.ledger.allowances.types import AllowanceStatement, CycleState
from gridpact.ledger.archive.types import has_day_ended
from gridpact.ledger.days.goods import find_booking_day
from gridpact.ledger.days.types import MemberDay, day_key, member_day_key
from gridpact.ledger.kernel import Draft, Leg, account_key, owner_of
from gridpact.ledger.rules.interfaces import Claimed
from gridpact.ledger.rules.keys import carbon_key
from gridpact.ledger.rules.postings import FUND


def count_members(claimed: Claimed, market: str, day: str) -> dict[str, Count]:
    """Return each member's allocation and emissions of a day; empty if no scheme covers it."""
    draft = claimed.draft
    if (counter := _find_counter(claimed, market, day)) is None:
        return {}
    return {
        member: counter.count_day(member, day, read_corrected_imports(draft, member))
        for member in map(owner_of, draft.group(f"carbon/{day}"))
    }


def follow_billed_day(claimed: Claimed, market: str, day: str, before: Mapping[str, Count]) -> None:
    """Count a day again by the imports and the certificates with which it was just billed.

    Args:
        before: the result of `count_members` before billing, which may issue certificates anew.
    """
    draft = claimed.draft
    if (counter := _find_counter(claimed, market, day)) is None:
        return
    for member in before:
        _store_billed_import(draft, market, member, day)
    after = count_members(claimed, market, day)
    changed = [member for member in before if after[member] != before[member]]
    cycles = (c for c in list_cycles(draft) if c.cycle.first_day <= day <= c.cycle.last_day)
    if (current := next(cycles, None)) is None or not changed:
        return
    if current.cycle.state != CycleState.CLOSED:
        update_holdings(draft, counter, current, changed)
        return
    for member in changed:
        counted = CountedDay(day, after[member].excess_ug)
        before_ug = before[member].excess_ug
        _correct_fine(claimed, member, current.number, counter.terms, counted, before_ug)


def follow_retirements(claimed: Claimed, market: str) -> None:
    """Count the corrected days of closed cycles again, and refund what has changed.

    The certificates that a correction issues anew are retired only after the day is billed.
    """
    draft = claimed.draft
    for member in map(owner_of, list(draft.group(CORRECTIONS))):
        imports_wh = read_corrected_imports(draft, member)
        for refund in get_corrections(draft, member).refunds:
            for day, before_ug in ((item.day, item.excess_ug) for item in refund.days):
                counter = _find_counter(claimed, market, day)
                if counter is None or has_day_ended(draft, market, day):
                    continue
                counted = CountedDay(day, counter.count_day(member, day, imports_wh).excess_ug)
                if counted.excess_ug != before_ug:
                    _correct_fine(claimed, member, refund.cycle, counter.terms, counted, before_ug)


def exclude_absent_members(draft: Draft, market: str, day: str) -> None:
    """Take an unbilled day out of the counts of members that did not take part in it.

    They have a carbon statement if their membership changed after the day opened. Billing would
    correct that too, but may come only after they have traded the day's allowances.
    """
    if draft.entry(day_key(market, day)) is None:
        for member in map(owner_of, draft.group(f"carbon/{day}")):
            if not takes_part(draft, market, member, day):
                _store_billed_import(draft, market, member, day)


def _find_counter(claimed: Claimed, market: str, day: str) -> Counter | None:
    if (terms := get_plan(claimed.draft).find_terms(day)) is None:
        return None
    return Counter(claimed.draft, cast("CarbonRules", claimed.rules.markets[market].carbon), terms)


def _store_billed_import(draft: Draft, market: str, member: str, day: str) -> None:
    """Note a member's billed import of a day, if its carbon was allocated from another."""
    traced_wh = draft.require(carbon_key(member, day), CarbonStatement).load_wh
    billed = draft.get(member_day_key(member, market, day), MemberDay)
    import_wh = sum(p.taken_wh for p in billed.points) if billed and billed.points else None
    imports_wh = read_corrected_imports(draft, member)
    if import_wh != imports_wh.pop(day, traced_wh):
        if import_wh != traced_wh:
            imports_wh[day] = import_wh
        days = [CorrectedDay(name, imports_wh[name]) for name in sorted(imports_wh)]
        _store(draft, member, replace(get_corrections(draft, member), days=days))


def drop_old_corrections(draft: Draft, market: str, closed: NumberedCycle) -> None:
    """Remove the corrections that can no longer change a count or a fine."""
    for key in draft.group(CORRECTIONS):
        stored = draft.require(key, AllowanceCorrections)
        days = [
            item
            for item in stored.days
            if item.day > closed.cycle.last_day or not has_day_ended(draft, market, item.day)
        ]
        refunds = [item for item in stored.refunds if item.cycle > closed.number - CYCLES_KEPT]
        _store(draft, owner_of(key), AllowanceCorrections(days, refunds))


def _correct_fine(
    claimed: Claimed,
    member: str,
    number: int,
    terms: AllowanceTerms,
    counted: CountedDay,
    before_ug: int,
) -> None:
    """Refund the part of a fine that corrections have removed, or take such a refund back.

    Args:
        before_ug: the day's excess before this change, unless an earlier correction recorded it.
    """
    draft = claimed.draft
    statement = draft.get(statement_key(member, SCHEME, number), AllowanceStatement)
    if statement is None or not statement.fine_nano:
        return
    stored = get_corrections(draft, member)
    refunds = {item.cycle: item for item in stored.refunds}
    before = refunds.pop(number, Refund(number, 0, 0, []))
    days = {item.day: item for item in before.days}
    if counted.day in days:
        before_ug = days[counted.day].excess_ug
    days[counted.day] = counted
    change_ug = before.change_ug + counted.excess_ug - before_ug
    refunded_nano = before.refunded_nano
    # Without a day to bill it on, the amount waits for the member's next correction.
    if booking := find_booking_day(claimed.rules, draft):
        missing = max(0, statement.missing + min(0, floor_divide(change_ug, UNIT_UG)))
        refunded_nano = statement.fine_nano - compute_fine_nano(terms, missing)
        if amount_nano := refunded_nano - before.refunded_nano:
            draft.post(Leg(account_key(member), amount_nano, 0), Leg(FUND, -amount_nano, 0))
            part = REFUNDS if amount_nano > 0 else FINES
            bill_fine(draft, member, booking, part, terms, amount_nano)
    if change_ug or refunded_nano:
        refunds[number] = Refund(number, change_ug, refunded_nano, [days[d] for d in sorted(days)])
    _store(draft, member, replace(stored, refunds=[refunds[cycle] for cycle in sorted(refunds)]))


def _store(draft: Draft, member: str, corrections: AllowanceCorrections) -> None:
    is_needed = corrections.days or corrections.refunds
    draft.put_or_delete(corrections_key(member), corrections if is_needed else None)
