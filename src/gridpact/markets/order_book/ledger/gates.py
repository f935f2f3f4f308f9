"""Slots with several gates: unfilled orders rest in the book, and ordered energy accumulates."""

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
    """Summary of a member's activity at the gates of a slot before the current one."""

    last_nonce: Natural
    """Nonce of the member's latest order; orders with a higher nonce have not been counted yet."""
    contracts: Natural
    """Number of the member's contracts from earlier gates."""
    bid_wh: Natural
    """Maximum of the member's bought energy plus its open bids at any one gate."""
    offer_wh: Natural
    """Maximum of the member's sold energy plus its open offers at any one gate."""


NO_EARLIER_GATES = EarlierGates(0, 0, 0, 0)


def earlier_gates(draft: Draft, owner: str, market: str, start_s: int) -> EarlierGates:
    """Return the summary of a member's activity at the earlier gates of a slot."""
    stored = draft.get(position_key("earlier", owner, market, start_s), EarlierGates)
    return stored or NO_EARLIER_GATES


def ordered_wh(draft: Draft, owner: str, market: str, start_s: int) -> dict[Side, int]:
    """Return, for each side of a slot, a member's peak of traded plus ordered energy.

    With one gate this is the sum of its orders. Orders cancelled at a later gate still count;
    otherwise it would pay to order ten times too much and cancel the rest.
    """
    earlier = earlier_gates(draft, owner, market, start_s)
    orders = draft.get(position_key("orders", owner, market, start_s), SlotOrders)
    bid, offer = Side.BID, Side.OFFER
    sums = {bid: 0, offer: 0}
    if earlier.contracts:
        stored = draft.require(position_key("contracts", owner, market, start_s), SlotContracts)
        for contract in stored.contracts[: earlier.contracts]:
            sums[contract.side] += contract.energy_wh
    for order in orders.orders if orders is not None else []:
        sums[order.side] += order.energy_wh
    return {bid: max(sums[bid], earlier.bid_wh), offer: max(sums[offer], earlier.offer_wh)}


def open_another_gate(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
    """Reopen a slot, keeping the unfilled part of each order if its sender can cover the escrow.

    Orders hold no escrow between gates, so a sender that has spent the money loses the order.

    Returns:
        The slot in phase `open`.
    """
    terms = terms_of(market)
    for key in sorted(draft.group(position_group("orders", market.market, start_s))):
        owner = owner_of(key)
        orders = draft.require(key, SlotOrders).orders
        stored = draft.get(position_key("contracts", owner, market.market, start_s), SlotContracts)
        contracts = stored.contracts if stored is not None else []
        before = earlier_gates(draft, owner, market.market, start_s).contracts
        peak_wh = ordered_wh(draft, owner, market.market, start_s)
        filled_wh: Counter[int] = Counter()
        for contract in contracts[before:]:
            filled_wh[contract.order_nonce] += contract.energy_wh
        resting = []
        for order in orders:
            if order.energy_wh == filled_wh[order.nonce]:
                continue
            remainder = msgspec.structs.replace(
                order, energy_wh=order.energy_wh - filled_wh[order.nonce]
            )
            escrow = exposure_nano(remainder, slot.tariff, terms)
            if draft.require(account_key(owner), Account).can_hold(escrow):
                draft.post(Leg(account_key(owner), -escrow, escrow))
                resting.append(msgspec.structs.replace(remainder, escrow_nano=escrow))
        draft.put_or_delete(key, SlotOrders(resting) if resting else None)
        draft.put(
            position_key("earlier", owner, market.market, start_s),
            EarlierGates(orders[-1].nonce, len(contracts), peak_wh[Side.BID], peak_wh[Side.OFFER]),
        )
    return msgspec.structs.replace(slot, phase=Phase.OPEN)
