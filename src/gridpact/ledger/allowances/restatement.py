"""Pure calculation of a closed cycle from its corrected days.

A changed membership changes everything, as if it had been entered in time. Corrected readings only
lower fines, because the member can no longer buy what they show to be missing.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.model import Side
from gridpact.core.units import floor_divide
from gridpact.ledger.allowances.counts import compute_fine_nano
from gridpact.ledger.allowances.keys import NO_DUTY, NO_FLOWS
from gridpact.ledger.allowances.terms import UNIT_UG, CycleRecord, CycleResult, DayCount, DayTrade
from gridpact.ledger.allowances.types import AllowanceStatement, Cycle
from gridpact.ledger.policy.allowances import AllowanceTerms

NO_STATEMENT = AllowanceStatement(NO_FLOWS, 0, NO_DUTY, 0, 0, 0, 0, 0, None)
"""Stands in for the statement of a member whose days were all outside its membership."""


class Restatement(NamedTuple):
    """A member's part in a closed cycle, computed again."""

    statement: AllowanceStatement
    """The statement of the close, which never changes."""
    trades: list[DayTrade]
    result: CycleResult
    """The new figures, still with the statement's share of the fines."""
    timely_fine_nano: int
    """The fine that the close would have charged, had it known today's membership."""


def read_result(statement: AllowanceStatement) -> CycleResult:
    """Return a member's figures before any correction."""
    flows = statement.flows
    return CycleResult(
        allocated=flows.allocated,
        carried=flows.carried,
        received=flows.received,
        sent=flows.sent + flows.cancelled,
        emitted=statement.duty.due,
        banked=flows.banked,
        lapsed=flows.lapsed,
        paid_nano=statement.paid_nano,
        fine_nano=statement.fine_nano,
        share_nano=statement.share_nano,
    )


def compute_kept_nano(trade: DayTrade) -> int:
    """Return the money for the part of a day's trades that is kept, at their mean price."""
    return floor_divide(trade.amount_nano * trade.kept, trade.quantity)


def restate_member(
    terms: AllowanceTerms,
    statement: AllowanceStatement,
    record: CycleRecord,
    carried: int,
    ended_days: Collection[str],
) -> Restatement:
    """Compute a member's figures from the latest counts of its days.

    Args:
        carried: allowances that the member keeps from the cycle before, after corrections.
        ended_days: days whose trades can no longer change.
    """
    first = read_result(statement)
    own_days = [row for row in record.days if row.latest]
    allocated, due = _add_counts(row.at_close or row.latest for row in own_days)
    # Gifts and cancellations are the member's own acts, and stay as they are.
    received = first.received - sum(t.quantity for t in record.trades if t.side == Side.BID)
    sent = first.sent - sum(t.quantity for t in record.trades if t.side == Side.OFFER)
    # Trades on figures that already lacked a day are the member's own business too.
    has_lost_days = any(
        not row.latest and (row.at_close or row.day not in record.absent_days)
        for row in record.days
    )
    limits = {Side.BID: first.received, Side.OFFER: first.sent}
    if has_lost_days or carried < record.carried:
        surplus = allocated + carried + received - sent - due
        limits = {Side.BID: -surplus, Side.OFFER: surplus}
    trades = _limit_trades(record.trades, limits, ended_days)
    paid_nano = 0
    for trade in trades:
        if trade.side == Side.BID:
            received, paid_nano = received + trade.kept, paid_nano + compute_kept_nano(trade)
        else:
            sent, paid_nano = sent + trade.kept, paid_nano - compute_kept_nano(trade)

    def compute_surplus(allocated: int, emitted: int) -> int:
        # Only emissions are fined, even if more was given away than the member turns out to have.
        return max(0, allocated + carried + received - sent) - emitted

    surplus = compute_surplus(allocated, due)
    banked = min(max(0, surplus), allocated) if record.stays and not terms.shares_fines else 0
    timely_fine_nano = compute_fine_nano(terms, max(0, -surplus))
    allocated, emitted = _add_counts(row.latest for row in own_days)
    latest_fine_nano = compute_fine_nano(terms, max(0, -compute_surplus(allocated, emitted)))
    result = CycleResult(
        allocated=allocated,
        carried=carried,
        received=received,
        sent=sent,
        emitted=emitted,
        banked=banked,
        lapsed=max(0, surplus) - banked,
        paid_nano=paid_nano,
        fine_nano=min(timely_fine_nano, latest_fine_nano),
        share_nano=first.share_nano,
    )
    return Restatement(statement, trades, result, timely_fine_nano)


def restate_shares(
    terms: AllowanceTerms, cycle: Cycle, members: Mapping[str, Restatement]
) -> dict[str, int]:
    """Return the shares of the fines by today's memberships; empty if those change nothing."""
    changes = [
        (
            item.timely_fine_nano - item.statement.fine_nano,
            item.result.lapsed - item.statement.flows.lapsed,
        )
        for item in members.values()
    ]
    if not terms.shares_fines or not any(map(any, changes)):
        return {}
    # The cycle's totals also have the members whose accounts have been closed since.
    fines_nano = cycle.fines_nano + sum(fine_nano for fine_nano, _ in changes)
    lapsed = cycle.flows.lapsed + sum(units for _, units in changes)
    return {
        member: min(
            floor_divide(fines_nano * item.result.lapsed, max(1, lapsed)),
            compute_fine_nano(terms, item.result.lapsed),
        )
        for member, item in members.items()
    }


def _add_counts(counts: Iterable[DayCount | None]) -> tuple[int, int]:
    """Return the allocation of some days, and their emissions in whole allowances."""
    days = [count for count in counts if count]
    emitted_ug = sum(count.emitted_ug for count in days)
    return sum(count.allocated for count in days), floor_divide(emitted_ug, UNIT_UG)


def _limit_trades(
    trades: Sequence[DayTrade], limits: Mapping[Side, int], ended_days: Collection[str]
) -> list[DayTrade]:
    """Keep the earliest trades of each side, up to a number of allowances."""
    left, limited = dict(limits), []
    for trade in trades:
        kept = max(0, min(trade.quantity, left[trade.side]))
        limited.append(trade if trade.day in ended_days else replace(trade, kept=kept))
        left[trade.side] -= limited[-1].kept
    return limited
