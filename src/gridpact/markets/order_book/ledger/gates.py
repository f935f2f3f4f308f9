"""Several gates of one slot: orders that are not filled rest, and what was ordered adds up."""

from __future__ import annotations

from collections import Counter

import msgspec

from gridpact.core.codec import Natural, Wire
from gridpact.core.model import Phase, Side, SlotContracts, SlotOrders, SlotState
from gridpact.ledger.kernel import Account, Draft, Leg, account_key, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_group, position_key
from gridpact.markets.order_book.ledger.orders import exposure_nano
from gridpact.markets.order_book.ledger.terms import terms_of


class EarlierGates(Wire, frozen=True):
    """What a member did at the gates of a slot before the last one that opened."""

    last_nonce: Natural
    """Of its latest order; later ones are not counted yet."""
    contracts: Natural
    """How many it had."""
    bid_wh: Natural
    """The most that it had bought and bid for at once."""
    offer_wh: Natural
    """The most that it had sold and offered at once."""


NO_EARLIER_GATES = EarlierGates(0, 0, 0, 0)


def earlier_gates(draft: Draft, owner: str, market: str, start_s: int) -> EarlierGates:
    """Return what a member did at the earlier gates of a slot."""
    found = draft.get(position_key("earlier", owner, market, start_s), EarlierGates)
    return found or NO_EARLIER_GATES


def ordered_wh(draft: Draft, owner: str, market: str, start_s: int) -> dict[Side, int]:
    """Return the most that a member had traded and ordered at once on each side of a slot.

    With one gate that is the sum of its orders. Orders that are cancelled at a later gate count,
    else ordering ten times too much and cancelling the rest would pay.
    """
    earlier = earlier_gates(draft, owner, market, start_s)
    orders = draft.get(position_key("orders", owner, market, start_s), SlotOrders)
    bid, offer = Side.BID, Side.OFFER
    sums = {bid: 0, offer: 0}
    if earlier.contracts:
        held = draft.require(position_key("contracts", owner, market, start_s), SlotContracts)
        for contract in held.contracts[: earlier.contracts]:
            sums[contract.side] += contract.energy_wh
    for order in orders.orders if orders is not None else []:
        sums[order.side] += order.energy_wh
    return {bid: max(sums[bid], earlier.bid_wh), offer: max(sums[offer], earlier.offer_wh)}


def open_another_gate(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
    """Let what is left of orders rest, as far as their senders can pay for it.

    Nothing is held for orders between gates. Who has spent the money since loses the order.

    Returns:
        The slot in phase `open`.
    """
    terms = terms_of(market)
    for key in sorted(draft.group(position_group("orders", market.market, start_s))):
        owner = owner_of(key)
        orders = draft.require(key, SlotOrders).orders
        held = draft.get(position_key("contracts", owner, market.market, start_s), SlotContracts)
        contracts = held.contracts if held is not None else []
        before = earlier_gates(draft, owner, market.market, start_s).contracts
        most_wh = ordered_wh(draft, owner, market.market, start_s)
        filled_wh: Counter[int] = Counter()
        for contract in contracts[before:]:
            filled_wh[contract.order_nonce] += contract.energy_wh
        resting = []
        for order in orders:
            if order.energy_wh == filled_wh[order.nonce]:
                continue
            left = msgspec.structs.replace(
                order, energy_wh=order.energy_wh - filled_wh[order.nonce]
            )
            escrow = exposure_nano(left, slot.tariff, terms)
            if draft.require(account_key(owner), Account).can_hold(escrow):
                draft.post(Leg(account_key(owner), -escrow, escrow))
                resting.append(msgspec.structs.replace(left, escrow_nano=escrow))
        draft.put_or_delete(key, SlotOrders(resting) if resting else None)
        draft.put(
            position_key("earlier", owner, market.market, start_s),
            EarlierGates(orders[-1].nonce, len(contracts), most_wh[Side.BID], most_wh[Side.OFFER]),
        )
    return msgspec.structs.replace(slot, phase=Phase.OPEN)
