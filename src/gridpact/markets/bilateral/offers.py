"""Public offers through which members find counterparties.

An offer stays unchanged until it is withdrawn or its first gate closes, because a shrinking offer
would reveal who has just traded how much.
"""

from collections.abc import Iterable
from typing import NamedTuple

from gridpact.core.codec import Name, Natural, PositiveQuantity, Quantity, Wire
from gridpact.core.model import Phase, Side, SlotState, Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, slots_of_range
from gridpact.ledger.rules.keys import position_group, position_key
from gridpact.ledger.rules.slots import advance
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.transactions import CancelOrder
from gridpact.markets.bilateral.admission import check_slot, is_member
from gridpact.markets.bilateral.rules import BilateralRules

OFFERS = "contract-offers"
"""Prefix of the offers' state keys."""
BINDING_OFFERS, ACCEPTANCES = "binding-offers", "accepted-offers"
"""Prefixes of the private state keys of `acceptance`, which are deleted with the offers."""
OFFERS_MAX = 8
"""Maximum number of a member's offers with the same first slot."""


class ContractOffer(Wire, frozen=True):
    """Transaction body that advertises a member's wish to sell or buy."""

    market: Name
    first_start_s: Natural
    slots: PositiveQuantity
    side: Side
    price_micro_per_kwh: Quantity
    """Asking price; the negotiated price may differ."""
    energy_wh: PositiveQuantity
    """Total energy over all slots."""


class OpenOffer(Wire, frozen=True):
    """A published offer that is still open."""

    nonce: Natural
    """Nonce of the transaction that published the offer."""
    slots: PositiveQuantity
    side: Side
    price_micro_per_kwh: Quantity
    energy_wh: PositiveQuantity


class OpenOffers(Wire, frozen=True):
    """A member's open offers with the same first slot."""

    offers: list[OpenOffer]


def publish_offer(call: Call, body: ContractOffer, _: None) -> Verdict:
    """Publish an offer.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, RANGE_WRONG, GATE_CLOSED,
    PRICE_OUT_OF_BAND, TOO_MANY_ORDERS above 8 offers per first slot, METER_MISSING,
    MECHANISM_WRONG.
    """
    draft, market = call.draft, call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    rejections = set()
    starts = slots_of_range(call.rules, market, body.first_start_s, body.slots)
    if starts is None:
        rejections.add(Verdict.RANGE_WRONG)
    members = [call.sender] if is_member(draft, call.sender) else []
    if not members:
        rejections.add(Verdict.UNKNOWN_PARTY)
    for start_s in starts or ():
        rejections |= check_slot(call, body.market, start_s, body.price_micro_per_kwh, members)
    if not isinstance(market.rules, BilateralRules):
        rejections.add(Verdict.MECHANISM_WRONG)
    key = position_key(OFFERS, call.sender, body.market, body.first_start_s)
    published = list_open_offers(draft, call.sender, body.market, body.first_start_s)
    if len(published) >= OFFERS_MAX:
        rejections.add(Verdict.TOO_MANY_ORDERS)
    if rejections:
        return min(rejections)
    offer = OpenOffer(
        call.envelope.nonce, body.slots, body.side, body.price_micro_per_kwh, body.energy_wh
    )
    draft.put(key, OpenOffers([*published, offer]))
    return Verdict.ACCEPTED


def list_open_offers(state: StateReader, member: str, market: str, start_s: int) -> list[OpenOffer]:
    """Return a member's open offers with the given first slot."""
    stored = state.get(position_key(OFFERS, member, market, start_s), OpenOffers)
    return [] if stored is None else stored.offers


def withdraw_offer(call: Call, body: CancelOrder) -> bool:
    """Withdraw one of the sender's offers; return False if the nonce is unknown."""
    key = position_key(OFFERS, call.sender, body.market, body.slot_start_s)
    published = list_open_offers(call.draft, call.sender, body.market, body.slot_start_s)
    remaining = [offer for offer in published if offer.nonce != body.order_nonce]
    if len(remaining) == len(published):
        return False
    call.draft.put_or_delete(key, OpenOffers(remaining) if remaining else None)
    return True


def close_gate(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
    """Close a slot's gate, and delete the offers that start with this slot."""
    for prefix in (OFFERS, BINDING_OFFERS, ACCEPTANCES):
        for key in draft.group(position_group(prefix, market.market, start_s)):
            draft.delete(key)
    return advance(Phase.CLOSED)(draft, market, start_s, slot)


class OfferRow(NamedTuple):
    """An open offer as a table row."""

    market: str
    first_start_s: int
    slots: int
    member: str
    wants_to: str
    """`sell` or `buy`."""
    energy_wh: int
    price_micro_per_kwh: int
    nonce: int
    """Nonce by which the member can withdraw the offer."""


def open_offers(entries: Iterable[tuple[str, Wire]]) -> list[OfferRow]:
    """List all offers of a state by market and time, the best prices first."""
    rows = []
    for key, value in entries:
        if isinstance(value, OpenOffers):
            _, member, market, start = key.split("/")
            for offer in value.offers:
                sells = offer.side == Side.OFFER
                listed = OfferRow(
                    market,
                    int(start),
                    offer.slots,
                    member,
                    "sell" if sells else "buy",
                    offer.energy_wh,
                    offer.price_micro_per_kwh,
                    offer.nonce,
                )
                price = offer.price_micro_per_kwh if sells else -offer.price_micro_per_kwh
                rows.append(((market, int(start), sells, price, member, offer.nonce), listed))
    return [listed for _, listed in sorted(rows)]
