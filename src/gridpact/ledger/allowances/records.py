"""Storage of members' records of cycles, from which corrections compute a closed cycle again."""

from typing import cast

from msgspec.structs import replace

from gridpact.core.codec import plus
from gridpact.ledger.allowances.keys import CORRECTIONS, corrections_key
from gridpact.ledger.allowances.plan import NumberedCycle, find_latest_cycle
from gridpact.ledger.allowances.terms import AllowanceCorrections, CycleRecord, DayTrade
from gridpact.ledger.allowances.types import CycleState
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.terms import StateReader


def get_corrections(state: StateReader, member: str) -> AllowanceCorrections:
    """Return a member's corrected imports and its records of cycles."""
    return state.get(corrections_key(member), AllowanceCorrections) or AllowanceCorrections([], [])


def store_corrections(draft: Draft, member: str, corrections: AllowanceCorrections) -> None:
    """Write a member's entry if it has changed, or delete it if it is empty."""
    if corrections != get_corrections(draft, member):
        is_needed = corrections.days or corrections.cycles
        draft.put_or_delete(corrections_key(member), corrections if is_needed else None)


def get_record(state: StateReader, member: str, number: int) -> CycleRecord:
    """Return a member's record of a cycle, or an empty one."""
    stored = (record for record in get_corrections(state, member).cycles if record.cycle == number)
    return next(stored, CycleRecord(number, [], [], 0, [], 0, "", None))


def read_records(draft: Draft, number: int) -> dict[str, CycleRecord]:
    """Return the records of a closed cycle by member."""
    members = sorted(map(owner_of, draft.group(CORRECTIONS)))
    records = {member: get_record(draft, member, number) for member in members}
    return {member: record for member, record in records.items() if record.result is not None}


def store_record(draft: Draft, member: str, record: CycleRecord) -> None:
    """Add or replace a member's record of a cycle."""
    stored = get_corrections(draft, member)
    records = {item.cycle: item for item in (*stored.cycles, record)}
    store_corrections(draft, member, replace(stored, cycles=[records[n] for n in sorted(records)]))


def record_trade(draft: Draft, member: str, trade: DayTrade) -> None:
    """Add a purchase or sale to the member's others of the same day."""
    number, cycle = cast("NumberedCycle", find_latest_cycle(draft))
    # A trade between two cycles counts in the next one.
    record = get_record(draft, member, number + 1 if cycle.state == CycleState.CLOSED else number)
    trades = {(item.day, item.side): item for item in record.trades}
    if before := trades.get((trade.day, trade.side)):
        trade = plus(
            before, quantity=trade.quantity, amount_nano=trade.amount_nano, kept=trade.kept
        )
    trades[trade.day, trade.side] = trade
    store_record(draft, member, replace(record, trades=[trades[key] for key in sorted(trades)]))
