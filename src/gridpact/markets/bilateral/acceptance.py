"""Binding offers and their acceptance, by which members contract without meeting off the ledger.

A binding offer is a public offer whose energy per slot and permitted buyers are private. A buyer
accepts it with the most that it wants in each slot, and the overlap becomes a contract at the next
barrier. The seller need not be online, and neither side sees the other's forecast.

Ours: in [XIONG23] both parties negotiate the terms.
"""

from itertools import zip_longest

from msgspec.structs import replace

from gridpact.core.codec import Name, Natural, Quantity, Wire, tagged_hash
from gridpact.core.model import Side, Verdict
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.keys import position_key
from gridpact.markets.bilateral.contracts import (
    deals_of,
    put_in_force,
    sum_deals_wh,
    validate_terms,
)
from gridpact.markets.bilateral.limits import fit_total_wh
from gridpact.markets.bilateral.offers import (
    ACCEPTANCES,
    BINDING_OFFERS,
    ContractOffer,
    list_open_offers,
    publish_offer,
)
from gridpact.markets.bilateral.terms import ContractBody, ContractTerms

ACCEPTANCES_MAX = 16
"""Maximum number of offers with the same first slot that one member accepts."""


class OfferedEnergy(Wire, frozen=True):
    """Private part of a binding offer."""

    energy_wh: list[Quantity]
    """Energy of each slot, starting with the first."""
    buyers: list[Name]
    """Members who may accept; empty for all."""


class BindingOffer(Wire, frozen=True):
    """The unsold part of a binding offer."""

    nonce: Natural
    """Nonce of the transaction that published the offer."""
    unsold: OfferedEnergy


class BindingOffers(Wire, frozen=True):
    """A member's binding offers with the same first slot."""

    offers: list[BindingOffer]


class Acceptance(Wire, frozen=True):
    """Private payload with which a buyer accepts a binding offer; the body names its first slot."""

    seller: Name
    offer_nonce: Natural
    price_micro_per_kwh: Quantity
    """The offer's price."""
    energy_wh: list[Quantity]
    """Maximum energy of each slot, starting with the offer's first."""


class AcceptedOffer(Wire, frozen=True):
    """An offer that a member has accepted, whether or not a contract resulted."""

    seller: Name
    offer_nonce: Natural
    phase: Natural
    """Number of the last barrier before the acceptance, which is pending until the next one."""


class AcceptedOffers(Wire, frozen=True):
    """A member's accepted offers with the same first slot."""

    offers: list[AcceptedOffer]


def publish_binding_offer(call: Call, body: ContractOffer, offered: OfferedEnergy) -> Verdict:
    """Publish an offer to sell that buyers can accept.

    Rejections: those of `publish_offer`, then CONTRACT_EMPTY if the offer is one to buy or the
    payload does not list exactly its slots and energy, and BEYOND_DEVICES if the seller could not
    sell a slot's energy in addition to its contracts.
    """
    verdict = publish_offer(call, body, None)
    if verdict != Verdict.ACCEPTED:
        return verdict
    listed = Side.OFFER, len(offered.energy_wh), sum(offered.energy_wh)
    if listed != (body.side, body.slots, body.energy_wh):
        return Verdict.CONTRACT_EMPTY
    if _fit_sales_wh(call, body, call.sender, offered.energy_wh) != offered.energy_wh:
        return Verdict.BEYOND_DEVICES
    key = position_key(BINDING_OFFERS, call.sender, body.market, body.first_start_s)
    # Dropping withdrawn offers bounds this entry by the limit on public offers.
    public = list_open_offers(call.draft, call.sender, body.market, body.first_start_s)
    nonces = {offer.nonce for offer in public}
    stored = call.draft.get(key, BindingOffers) or BindingOffers([])
    kept = [offer for offer in stored.offers if offer.nonce in nonces]
    call.draft.put(key, BindingOffers([*kept, BindingOffer(call.envelope.nonce, offered)]))
    return Verdict.ACCEPTED


def _fit_sales_wh(
    call: Call | DeferredContext,
    body: ContractOffer | ContractBody,
    seller: str,
    energy_wh: list[int],
) -> list[int]:
    """Return the energy per slot that the seller can still sell within its unit's power limits."""
    market, fitted_wh = call.rules.markets[body.market], []
    for index, wanted_wh in enumerate(energy_wh):
        start_s = body.first_start_s + index * market.slot_length_s
        sold_wh = sum_deals_wh(deals_of(call.draft, seller, body.market, start_s), Side.OFFER)
        total_wh = fit_total_wh(call, market, seller, start_s, Side.OFFER, sold_wh + wanted_wh)
        fitted_wh.append(max(0, total_wh - sold_wh))
    return fitted_wh


def accept_offer(call: Call, body: ContractBody, acceptance: Acceptance) -> Verdict:
    """Validate and record an acceptance.

    The offer is not read before the barrier, so the order of senders within a phase is irrelevant.

    Rejections: those of `validate_terms`, then CONTRACT_KNOWN if the offer was accepted before, and
    TOO_MANY_ORDERS above 16 acceptances per first slot.
    """
    seller, nonce = acceptance.seller, acceptance.offer_nonce
    # The first slot must be open even without energy, since its gate deletes the record.
    checked_wh = [1, *acceptance.energy_wh[1:]]
    terms = ContractTerms(nonce, seller, call.sender, acceptance.price_micro_per_kwh, checked_wh)
    if (verdict := validate_terms(call, body, terms)) != Verdict.ACCEPTED:
        return verdict
    key = position_key(ACCEPTANCES, call.sender, body.market, body.first_start_s)
    accepted = (call.draft.get(key, AcceptedOffers) or AcceptedOffers([])).offers
    if any((offer.seller, offer.offer_nonce) == (seller, nonce) for offer in accepted):
        return Verdict.CONTRACT_KNOWN
    if len(accepted) >= ACCEPTANCES_MAX:
        return Verdict.TOO_MANY_ORDERS
    call.draft.put(key, AcceptedOffers([*accepted, AcceptedOffer(seller, nonce, call.draft.phase)]))
    return Verdict.ACCEPTED


def draw_lot(buyer: str, body: ContractBody) -> int:
    """Return a buyer's lottery number; the acceptances of one barrier apply in ascending order.

    It depends on the offer's first slot, and on nothing that the buyer can choose.
    """
    digest = tagged_hash(b"gridpact/acceptance/v1", f"{body.first_start_s}/{buyer}".encode())
    return int.from_bytes(digest[:7], "big")


def apply_acceptance(
    claimed: DeferredContext, body: ContractBody, acceptance: Acceptance
) -> Verdict:
    """Contract the overlap of an acceptance and the unsold energy of its offer.

    The buyer cannot see the seller's unit limits, so the overlap is reduced to fit them.

    Rejections: UNKNOWN_ORDER if no binding offer has this nonce and price, CONTRACT_PARTIES_WRONG
    if it is for other buyers, CONTRACT_EMPTY without an overlap, BEYOND_DEVICES if none of it fits,
    and those of `put_in_force`.
    """
    draft, seller, nonce = claimed.draft, acceptance.seller, acceptance.offer_nonce
    price = acceptance.price_micro_per_kwh
    key = position_key(BINDING_OFFERS, seller, body.market, body.first_start_s)
    offers = (draft.get(key, BindingOffers) or BindingOffers([])).offers
    offer = next((offer for offer in offers if offer.nonce == nonce), None)
    public = list_open_offers(draft, seller, body.market, body.first_start_s)
    if offer is None or all((o.nonce, o.price_micro_per_kwh) != (nonce, price) for o in public):
        return Verdict.UNKNOWN_ORDER
    unsold = offer.unsold
    if unsold.buyers and claimed.sender not in unsold.buyers:
        return Verdict.CONTRACT_PARTIES_WRONG
    overlap_wh = list(map(min, unsold.energy_wh, acceptance.energy_wh, strict=False))
    agreed_wh = _fit_sales_wh(claimed, body, seller, overlap_wh)
    slots = [index for index, energy_wh in enumerate(agreed_wh) if energy_wh]
    if not slots:
        return Verdict.BEYOND_DEVICES if any(overlap_wh) else Verdict.CONTRACT_EMPTY
    first_s = body.first_start_s + slots[0] * claimed.rules.markets[body.market].slot_length_s
    terms = ContractTerms(nonce, seller, claimed.sender, price, agreed_wh[slots[0] : slots[-1] + 1])
    verdict = put_in_force(claimed, replace(body, first_start_s=first_s), terms)
    if verdict == Verdict.ACCEPTED:
        left_wh = [
            had - sold for had, sold in zip_longest(unsold.energy_wh, agreed_wh, fillvalue=0)
        ]
        left = BindingOffer(nonce, OfferedEnergy(left_wh, unsold.buyers))
        draft.put(key, BindingOffers([left if other is offer else other for other in offers]))
    return verdict
