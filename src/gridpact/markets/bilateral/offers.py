"""Offers that members publish so that others find them.

What comes of an offer is agreed beside the ledger. It stays until its member takes it back or its
first gate closes, whatever was signed: an offer that shrank would tell everybody who has just
traded how much.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from gridpact.core.codec import Name, Natural, PositiveQuantity, Quantity, Wire
from gridpact.core.model import Phase, Side, SlotState, Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, slots_of_range
from gridpact.ledger.rules.keys import position_group, position_key
from gridpact.ledger.rules.slots import advance
from gridpact.ledger.rules.transactions import CancelOrder
from gridpact.markets.bilateral.admission import metering_of, slot_faults
from gridpact.markets.bilateral.rules import BilateralRules

OFFERS = "contract-offers"
"""First part of their keys."""
OFFERS_MAX = 8
"""Of a member, that begin with the same slot."""


class ContractOffer(Wire, frozen=True):
    """What a member tells everybody that it wants to sell or to buy."""

    market: Name
    first_start_s: Natural
    slots: PositiveQuantity
    side: Side
    price_micro_per_kwh: Quantity
    """Asked; what is agreed may differ."""
    energy_wh: PositiveQuantity
    """In all slots together."""


class OpenOffer(Wire, frozen=True):
    """An offer that can be answered."""

    nonce: Natural
    """Of the transaction that published it."""
    slots: PositiveQuantity
    side: Side
    price_micro_per_kwh: Quantity
    energy_wh: PositiveQuantity


class OpenOffers(Wire, frozen=True):
    """A member's, that begin with the same slot."""

    offers: list[OpenOffer]


def publish_offer(call: Call, body: ContractOffer, _: None) -> Verdict:
    """Show an offer to everybody.

    Refusals: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, RANGE_WRONG, GATE_CLOSED,
    PRICE_OUT_OF_BAND, TOO_MANY_ORDERS, METER_MISSING, MECHANISM_WRONG.
    """
    draft, market = call.draft, call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    found = set()
    starts = slots_of_range(call.rules, market, body.first_start_s, body.slots)
    if starts is None:
        found.add(Verdict.RANGE_WRONG)
    metering = metering_of(draft, call.sender)
    if metering is None:
        found.add(Verdict.UNKNOWN_PARTY)
    for start_s in starts or ():
        found |= slot_faults(draft, body.market, start_s, body.price_micro_per_kwh, [metering])
    if not isinstance(market.rules, BilateralRules):
        found.add(Verdict.MECHANISM_WRONG)
    key = position_key(OFFERS, call.sender, body.market, body.first_start_s)
    open_ones = _open_offers(draft, key)
    if len(open_ones) >= OFFERS_MAX:
        found.add(Verdict.TOO_MANY_ORDERS)
    if found:
        return min(found)
    mine = OpenOffer(
        call.envelope.nonce, body.slots, body.side, body.price_micro_per_kwh, body.energy_wh
    )
    draft.put(key, OpenOffers([*open_ones, mine]))
    return Verdict.ACCEPTED


def _open_offers(draft: Draft, key: str) -> list[OpenOffer]:
    held = draft.get(key, OpenOffers)
    return [] if held is None else held.offers


def take_back(call: Call, body: CancelOrder) -> bool:
    """Take back one of the sender's offers; False when there is none of this nonce."""
    key = position_key(OFFERS, call.sender, body.market, body.slot_start_s)
    open_ones = _open_offers(call.draft, key)
    kept = [one for one in open_ones if one.nonce != body.order_nonce]
    if len(kept) == len(open_ones):
        return False
    call.draft.put_or_delete(key, OpenOffers(kept) if kept else None)
    return True


def close_gate(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
    """End the offers that begin with a slot, whose gate closes."""
    for key in draft.group(position_group(OFFERS, market.market, start_s)):
        draft.delete(key)
    return advance(Phase.CLOSED)(draft, market, start_s, slot)


class Listed(NamedTuple):
    """An open offer, as people read it."""

    market: str
    first_start_s: int
    slots: int
    member: str
    wants_to: str
    """`sell` or `buy`."""
    energy_wh: int
    price_micro_per_kwh: int
    nonce: int
    """By which its member takes it back."""


def open_offers(entries: Iterable[tuple[str, Wire]]) -> list[Listed]:
    """List all offers of a state by market and time, the best prices first."""
    found = []
    for key, value in entries:
        if isinstance(value, OpenOffers):
            _, member, market, start = key.split("/")
            for one in value.offers:
                sells = one.side == Side.OFFER
                listed = Listed(
                    market,
                    int(start),
                    one.slots,
                    member,
                    "sell" if sells else "buy",
                    one.energy_wh,
                    one.price_micro_per_kwh,
                    one.nonce,
                )
                price = one.price_micro_per_kwh if sells else -one.price_micro_per_kwh
                found.append(((market, int(start), sells, price, member, one.nonce), listed))
    return [listed for _, listed in sorted(found)]
