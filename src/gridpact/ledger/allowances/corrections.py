"""The effect of corrected readings and memberships on a real market's allowances.

Until a cycle closes, it counts the corrected days. The close records each member's days, and
`refunds` books what later corrections make of them.
"""

from collections.abc import Iterable, Mapping

from msgspec.structs import replace

from gridpact.core.model import CarbonStatement, Side
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.allowances.counts import (
    Count,
    Counter,
    list_days,
    read_corrected_imports,
    stays_after,
    update_holdings,
)
from gridpact.ledger.allowances.keys import CORRECTIONS, PLAN, REGISTER, holding_of, statement_key
from gridpact.ledger.allowances.plan import (
    CYCLES_KEPT,
    RETIREMENT_DELAY_S,
    NumberedCycle,
    add_days,
    get_plan,
    list_closed_cycles,
    list_cycles,
)
from gridpact.ledger.allowances.records import (
    get_corrections,
    get_record,
    store_corrections,
    store_record,
)
from gridpact.ledger.allowances.refunds import restate_closed_cycles
from gridpact.ledger.allowances.restatement import NO_STATEMENT, read_result
from gridpact.ledger.allowances.terms import SCHEME, AllowanceCorrections, CorrectedDay, CountedDay
from gridpact.ledger.allowances.transfers import ALLOWANCE_GOODS
from gridpact.ledger.allowances.types import AllowanceStatement, CycleState
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.days.goods import BookingDay, find_booking_day
from gridpact.ledger.days.memberships import takes_part
from gridpact.ledger.days.types import MemberDay, day_key, member_day_key
from gridpact.ledger.goods.books import mark_changed, orders_key, release_orders
from gridpact.ledger.goods.types import GoodsOrders
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import DeferredContext
from gridpact.ledger.rules.keys import carbon_key


def count_members(claimed: DeferredContext, market: str, day: str) -> dict[str, Count]:
    """Return each member's allocation and emissions of a day; empty if no scheme covers it."""
    draft = claimed.draft
    if (counter := _find_counter(claimed, market, day)) is None:
        return {}
    return {
        member: counter.count_day(member, day, read_corrected_imports(draft, member))
        for member in map(owner_of, draft.group(f"carbon/{day}"))
    }


def follow_billed_day(
    claimed: DeferredContext, market: str, day: str, before: Mapping[str, Count]
) -> None:
    """Count a day again by the imports and the certificates with which it was just billed.

    Args:
        before: the result of `count_members` before billing, which may issue certificates anew.
    """
    draft = claimed.draft
    if (counter := _find_counter(claimed, market, day)) is None:
        return
    for member in before:
        _store_billed_import(draft, market, member, day)
    cycles = (c for c in list_cycles(draft) if c.cycle.first_day <= day <= c.cycle.last_day)
    if (current := next(cycles, None)) is None:
        return
    if current.cycle.state != CycleState.OPEN:
        plan, recount_s = get_plan(draft), claimed.time_s + RETIREMENT_DELAY_S
        watched_days = sorted({*plan.watched_days, day})
        draft.put(PLAN, replace(plan, watched_days=watched_days, recount_s=recount_s))
    after = count_members(claimed, market, day)
    changed = [member for member in before if after[member] != before[member]]
    for member in changed:
        if not after[member].days:
            _cancel_offers(claimed, member)
    is_closed = current.cycle.state == CycleState.CLOSED
    if changed and not is_closed:
        update_holdings(draft, counter, current, changed)
    # The first day of a cycle decides whether a member keeps anything from the one before.
    if is_closed or (changed and day == current.cycle.first_day):
        restate_closed_cycles(claimed, market, day)


def schedule_recount(claimed: DeferredContext, market: str) -> None:
    """Count the watched days again tomorrow, as long as an amount can still follow from them.

    A member whose agent is switched off retires its new certificates only days later.
    """
    draft, plan = claimed.draft, get_plan(claimed.draft)
    days = [day for day in plan.watched_days if not has_day_ended(draft, market, day)]
    is_needed = days or find_booking_day(claimed.rules, draft) is None
    recount_s = claimed.time_s + SECONDS_PER_DAY if is_needed else 0
    draft.put(PLAN, replace(plan, watched_days=days, recount_s=recount_s))


def exclude_absent_members(draft: Draft, market: str, day: str) -> None:
    """Take an unbilled day out of the counts of members that did not take part in it.

    They have a carbon statement if their membership changed after the day opened. Billing would
    correct that too, but may come only after they have traded the day's allowances.
    """
    if draft.entry(day_key(market, day)) is None:
        for member in map(owner_of, draft.group(f"carbon/{day}")):
            if not takes_part(draft, market, member, day):
                _store_billed_import(draft, market, member, day)


def record_verification(draft: Draft, verified: NumberedCycle, members: Iterable[str]) -> None:
    """Record the memberships as they are known when trading opens."""
    number, cycle = verified
    for member in members:
        absent_days = [
            day
            for day, import_wh in read_corrected_imports(draft, member).items()
            if import_wh is None and cycle.first_day <= day <= cycle.last_day
        ]
        carried = holding_of(draft, member, SCHEME).flows.carried
        record = get_record(draft, member, number)
        store_record(draft, member, replace(record, absent_days=absent_days, carried=carried))


def record_close(
    draft: Draft,
    counter: Counter,
    closed: NumberedCycle,
    booking: BookingDay,
    members: Iterable[str],
) -> None:
    """Record the members' days and results as a cycle's close has counted them."""
    days = list_days(closed.cycle.first_day, closed.cycle.last_day)
    for member in members:
        imports_wh = read_corrected_imports(draft, member)
        counts = {
            day: counter.count_day(member, day, imports_wh).to_record()
            for day in days
            if draft.entry(carbon_key(member, day)) is not None
        }
        statement = draft.get(statement_key(member, SCHEME, closed.number), AllowanceStatement)
        record = replace(
            get_record(draft, member, closed.number),
            days=[CountedDay(day, count, count) for day, count in counts.items()],
            stays=int(stays_after(draft, booking.market, member, closed.cycle)),
            closing_day=booking.day,
            result=read_result(statement or NO_STATEMENT),
        )
        store_record(draft, member, record)


def drop_old_corrections(draft: Draft, market: str, closed: NumberedCycle) -> None:
    """Remove the imports, days and trades that can no longer change a count or an amount."""
    final = max(get_plan(draft).final_cycle, closed.number - CYCLES_KEPT)
    for number, cycle in list_closed_cycles(draft):
        days = (
            list_days(cycle.first_day, add_days(cycle.last_day, 1)) if number == final + 1 else []
        )
        if days and all(has_day_ended(draft, market, day) for day in days):
            final = number
    draft.put(PLAN, replace(get_plan(draft), final_cycle=final))
    for member in map(owner_of, list(draft.group(CORRECTIONS))):
        stored = get_corrections(draft, member)
        imports = [
            item
            for item in stored.days
            if item.day > closed.cycle.last_day or not has_day_ended(draft, market, item.day)
        ]
        records = [
            record if record.cycle > final else replace(record, trades=[], absent_days=[], days=[])
            for record in stored.cycles
            if record.cycle > closed.number - CYCLES_KEPT
        ]
        store_corrections(draft, member, AllowanceCorrections(imports, records))


def _find_counter(claimed: DeferredContext, market: str, day: str) -> Counter | None:
    if (terms := get_plan(claimed.draft).find_terms(day)) is None:
        return None
    return Counter(claimed.draft, claimed.rules.markets[market], terms)


def _store_billed_import(draft: Draft, market: str, member: str, day: str) -> None:
    """Note a member's billed import of a day, if its carbon was allocated from another."""
    traced_wh = draft.require(carbon_key(member, day), CarbonStatement).load_wh
    billed = draft.get(member_day_key(member, market, day), MemberDay)
    import_wh = sum(p.taken_wh for p in billed.points) if billed and billed.points else None
    imports_wh = read_corrected_imports(draft, member)
    if import_wh == imports_wh.pop(day, traced_wh):
        return
    if import_wh != traced_wh:
        imports_wh[day] = import_wh
    days = [CorrectedDay(name, imports_wh[name]) for name in sorted(imports_wh)]
    store_corrections(draft, member, replace(get_corrections(draft, member), days=days))


def _cancel_offers(claimed: DeferredContext, member: str) -> None:
    """Unlock a member's allowances, so that they can be taken back. Its agent offers the rest."""
    draft, key = claimed.draft, orders_key(member, REGISTER, SCHEME)
    if (orders := draft.get(key, GoodsOrders)) and orders.side == Side.OFFER:
        release_orders(claimed.rules, draft, ALLOWANCE_GOODS, key, orders)
        draft.delete(key)
        mark_changed(claimed.rules, draft, REGISTER, [SCHEME])
