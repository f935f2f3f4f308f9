"""Booking of the differences between a closed cycle's results and its restatement.

The market fund is the other side of every difference. So it takes a member's place in the trades
that are taken back: the other party has surrendered what it bought, and cannot trade again.
"""

from typing import cast

from msgspec.structs import replace

from gridpact.core.codec import plus
from gridpact.core.model import Side
from gridpact.ledger.allowances.counts import (
    Counter,
    list_days,
    read_corrected_imports,
    stays_after,
)
from gridpact.ledger.allowances.fines import FINES, REFUNDS, SHARES, bill_amount, bill_fine
from gridpact.ledger.allowances.keys import (
    NOTHING_HELD,
    REGISTER,
    cycle_key,
    holding_key,
    holding_of,
    statement_key,
)
from gridpact.ledger.allowances.plan import NumberedCycle, add_days, get_plan, list_closed_cycles
from gridpact.ledger.allowances.records import get_record, read_records, store_record
from gridpact.ledger.allowances.restatement import (
    NO_STATEMENT,
    Restatement,
    compute_kept_nano,
    restate_member,
    restate_shares,
)
from gridpact.ledger.allowances.terms import SCHEME, CycleRecord, CycleResult
from gridpact.ledger.allowances.types import AllowanceStatement, Cycle
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.days.goods import BookingDay, find_booking_day
from gridpact.ledger.days.memberships import takes_part
from gridpact.ledger.kernel import Draft, Leg, account_key
from gridpact.ledger.policy.allowances import AllowanceTerms
from gridpact.ledger.rules.interfaces import DeferredContext
from gridpact.ledger.rules.postings import FUND


def restate_closed_cycles(claimed: DeferredContext, market: str, day: str | None = None) -> None:
    """Compute the closed cycles again, oldest first, and book the differences.

    Args:
        day: a billed day, to leave out the cycles that it cannot change. An import bills many days.
    """
    draft, plan = claimed.draft, get_plan(claimed.draft)
    booking = find_booking_day(claimed.rules, draft)
    cycles = [item for item in list_closed_cycles(draft) if item.number > plan.final_cycle]
    has_banked_changed = False
    for closed in cycles:
        # The day after a cycle decides whether a member keeps anything from it.
        next_day = add_days(closed.cycle.last_day, 1)
        if not (day is None or closed.cycle.first_day <= day <= next_day or has_banked_changed):
            continue
        terms = cast("AllowanceTerms", plan.find_terms(closed.cycle.first_day))
        _count_again(draft, market, Counter(draft, claimed.rules.markets[market], terms), closed)
        # Without a day to bill them on, the amounts wait for a later recount.
        if booking is not None:
            has_banked_changed = _restate_cycle(draft, booking, terms, closed)
    if cycles:
        for member, record in read_records(draft, cycles[-1].number).items():
            _correct_carried(draft, member, record)


def _count_again(draft: Draft, market: str, counter: Counter, closed: NumberedCycle) -> None:
    """Bring the members' records in line with their memberships, and with the watched days."""
    next_day, watched = add_days(closed.cycle.last_day, 1), set(get_plan(draft).watched_days)
    days = list_days(closed.cycle.first_day, next_day)
    open_days = {day for day in days if not has_day_ended(draft, market, day)}
    for member, record in read_records(draft, closed.number).items():
        imports_wh, rows, stays = read_corrected_imports(draft, member), [], record.stays
        for row in record.days:
            if row.day not in open_days:
                latest = row.latest
            elif not takes_part(draft, market, member, row.day):
                latest = None
            elif row.day in watched:
                latest = counter.count_day(member, row.day, imports_wh).to_record()
            else:
                latest = row.at_close
            rows.append(replace(row, latest=latest))
        if next_day in open_days:
            stays = int(stays_after(draft, market, member, closed.cycle))
        store_record(draft, member, replace(record, days=rows, stays=stays))


def _restate_cycle(
    draft: Draft, booking: BookingDay, terms: AllowanceTerms, closed: NumberedCycle
) -> bool:
    """Book a cycle's differences, and return whether any member now banks another amount."""
    records, members = read_records(draft, closed.number), {}
    days = {trade.day for record in records.values() for trade in record.trades}
    days |= {record.closing_day for record in records.values()}
    ended_days = {day for day in days if has_day_ended(draft, booking.market, day)}
    for member, record in records.items():
        key = statement_key(member, SCHEME, closed.number)
        statement = draft.get(key, AllowanceStatement) or NO_STATEMENT
        previous = get_record(draft, member, closed.number - 1).result
        carried = previous.banked if previous else statement.flows.carried
        members[member] = restate_member(terms, statement, record, carried, ended_days)
    shares = restate_shares(terms, closed.cycle, members)
    for member, restated in members.items():
        record, result = records[member], restated.result
        share_nano = shares.get(member, result.share_nano)
        if record.closing_day in ended_days:
            share_nano = cast("CycleResult", record.result).share_nano
        result = replace(result, share_nano=share_nano)
        _book(draft, member, booking, terms, record, restated._replace(result=result))
    return any(
        members[member].result.banked != cast("CycleResult", record.result).banked
        for member, record in records.items()
    )


def _book(
    draft: Draft,
    member: str,
    booking: BookingDay,
    terms: AllowanceTerms,
    record: CycleRecord,
    restated: Restatement,
) -> None:
    """Post a member's differences, and put them on its bills.

    Trades and shares are corrected on the days with which they were billed, and so at their VAT.
    """
    before, after = cast("CycleResult", record.result), restated.result
    refund_nano = before.fine_nano - after.fine_nano
    share_nano = after.share_nano - before.share_nano
    if total_nano := refund_nano + share_nano + before.paid_nano - after.paid_nano:
        draft.post(Leg(account_key(member), total_nano, 0), Leg(FUND, -total_nano, 0))
    bill_fine(draft, member, booking, REFUNDS if refund_nano > 0 else FINES, terms, refund_nano)
    units = _count_rewarded(after) - _count_rewarded(before)
    # The others' shares depend on this member's record. Even a sum of zero keeps its account open,
    # and so its record, until the closing day ends and makes the shares final.
    affects_shares = terms.shares_fines and after != before
    if affects_shares and not has_day_ended(draft, booking.market, record.closing_day):
        closing = booking._replace(day=record.closing_day)
        bill_amount(draft, member, closing, SHARES, Side.OFFER, units, share_nano)
    for old, new in zip(record.trades, restated.trades, strict=True):
        if new != old:
            change = new.kept - old.kept, compute_kept_nano(new) - compute_kept_nano(old)
            bill_amount(draft, member, booking._replace(day=new.day), REGISTER, new.side, *change)
    store_record(draft, member, replace(record, trades=restated.trades, result=after))


def _count_rewarded(result: CycleResult) -> int:
    """Return the allowances that the bill shows beside a share of the fines."""
    return result.lapsed if result.share_nano else 0


def _correct_carried(draft: Draft, member: str, record: CycleRecord) -> None:
    """Make a holding carry the allowances that the member banked in the last closed cycle.

    Allowances that are sold or on offer stay, until the next cycle closes and is restated.
    """
    holding = holding_of(draft, member, SCHEME)
    change = cast("CycleResult", record.result).banked - holding.flows.carried
    if not (change := max(change, holding.locked - holding.flows.held)):
        return
    holding = replace(holding, flows=plus(holding.flows, carried=change, held=change))
    draft.put_or_delete(holding_key(member, SCHEME), None if holding == NOTHING_HELD else holding)
    closed = draft.require(cycle_key(SCHEME, record.cycle), Cycle)
    # Days that return to a membership can bring more allowances than have lapsed.
    added = max(0, change - closed.flows.lapsed)
    flows = plus(closed.flows, allocated=added, lapsed=added - change, banked=change)
    draft.put(cycle_key(SCHEME, record.cycle), replace(closed, flows=flows))
    if following := draft.get(cycle_key(SCHEME, record.cycle + 1), Cycle):
        flows = plus(following.flows, carried=change, held=change)
        draft.put(cycle_key(SCHEME, record.cycle + 1), replace(following, flows=flows))
