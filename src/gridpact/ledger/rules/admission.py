"""Admission checks shared by orders, sealed orders and bids."""

from __future__ import annotations

from typing import NamedTuple

from gridpact.core.model import Phase, SlotState, Verdict
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.meters import active_meters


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
    if slot.phase != Phase.OPEN:
        return Verdict.GATE_CLOSED
    return Admission(market, slot, account)


def is_metered(call: Call, slot: SlotState) -> bool:
    """Whether the sender has a meter that was active when the slot opened."""
    return bool(active_meters(call.draft, call.sender, slot))
