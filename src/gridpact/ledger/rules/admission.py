"""Admission checks shared by orders, sealed orders and bids."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from gridpact.core.model import Phase, SlotState, Verdict
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.timetable import find_plan, schedule_key

_OPEN, _CLOSED = Phase.OPEN, Phase.CLOSED
"""Aliases that avoid the slow enum attribute lookup for every order."""


class Admission(NamedTuple):
    """The market, open slot and sender's account of an admitted order."""

    market: Market
    slot: SlotState
    account: Account


def admit(call: Call, market_id: str, start_s: int) -> Admission | Verdict:
    """Return the market, slot and account of an order, or the rejection code.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, GATE_CLOSED.
    """
    market = call.rules.markets.get(market_id)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    slot = call.draft.get(slot_key(market_id, start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    account = call.draft.get(account_key(call.sender), Account)
    if account is None:
        return Verdict.UNKNOWN_PARTY
    if not is_gate_open(call, market_id, start_s, slot):
        return Verdict.GATE_CLOSED
    return Admission(market, slot, account)


def admit_each(
    call: Call, market_id: str, starts_s: Sequence[int]
) -> Iterator[Admission | Verdict]:
    """Yield the result of `admit` for ascending slots, reading the timetable once for each day."""
    first: Admission | Verdict | None = None
    day = range(0)
    for start_s in starts_s:
        if isinstance(first, Admission) and start_s in day:
            # A day's gates close in order, so this one is not due if an earlier one is not.
            slot = call.draft.get(slot_key(market_id, start_s), SlotState)
            if slot is not None and slot.phase == _OPEN:
                yield Admission(first.market, slot, first.account)
                continue
        yield (first := admit(call, market_id, start_s))
        if isinstance(first, Admission):
            plan = find_plan(call.draft, first.market, start_s)
            day = plan.starts if plan else range(0)


def is_gate_open(call: Call, market: str, start_s: int, slot: SlotState) -> bool:
    """Return whether a slot accepts orders and cancellations.

    A timetable closes the gate by header time, even if nobody has sent the phase `closed` yet.
    """
    return slot.phase == _OPEN and not is_phase_due(call, market, start_s, _CLOSED)


def is_phase_due(call: Call, market: str, start_s: int, phase: Phase) -> bool:
    """Return whether the block's header time has reached the timetable's time for a phase."""
    if call.draft.entry(schedule_key(market)) is None:
        return False
    plan = find_plan(call.draft, call.rules.markets[market], start_s)
    return plan is not None and call.time_s >= plan.compute_due_s(phase, start_s)


def is_metered(call: Call, slot: SlotState) -> bool:
    """Whether the sender has a meter that was active when the slot opened."""
    return bool(active_meters(call.draft, call.sender, slot))
