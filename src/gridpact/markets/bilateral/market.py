"""Bilateral contracts as a market mechanism of the ledger.

While slots are open, one party submits terms that both have signed, or a buyer accepts a binding
offer. The meter readings determine the settlement.
"""

from gridpact.core.model import Phase, Role, SlotState
from gridpact.ledger.days.slot_settlement import RealSettlement, settles_as_real
from gridpact.ledger.kernel import Draft, Privacy
from gridpact.ledger.rules import interfaces
from gridpact.ledger.rules.fulfilment import list_estimated, records_fulfilment
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import KindRule, Mechanism
from gridpact.ledger.rules.keys import Leaf, of_slot
from gridpact.ledger.rules.metered_settlement import MeteredMarket, latest_readings
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.settlement import scores
from gridpact.markets.bilateral import acceptance
from gridpact.markets.bilateral.clearing import clear_slot
from gridpact.markets.bilateral.contracts import (
    apply_contract,
    apply_end,
    deals_of,
    end_contract,
    sign_contract,
)
from gridpact.markets.bilateral.defaults import SlotDefaults, hold_for_defaults, of_day
from gridpact.markets.bilateral.delivery import Delivery, deliveries_of, divide, list_pairs
from gridpact.markets.bilateral.faults import apply_fault, report_fault
from gridpact.markets.bilateral.handling_fees import FEES_DUE, FeesDue
from gridpact.markets.bilateral.offers import (
    ACCEPTANCES,
    BINDING_OFFERS,
    OFFERS,
    OpenOffers,
    close_gate,
    list_open_offers,
    publish_offer,
    withdraw_offer,
)
from gridpact.markets.bilateral.pairs import Partners, cap_for_scores, end_pairs, pair_wh
from gridpact.markets.bilateral.penalties import end_round
from gridpact.markets.bilateral.rules import BilateralRules, bilateral_rules, market_problems
from gridpact.markets.bilateral.terms import SignedTerms, SlotDeals
from gridpact.markets.order_book.ledger.metered_volume import escrow_nano
from gridpact.markets.order_book.market import CONTRACTS, CURTAILMENT, contracts_residual_wh


def _sides(signed: SignedTerms) -> tuple[str, str]:
    return signed.terms.seller, signed.terms.buyer


def _dealt_nano(slot_deals: SlotDeals, phase: Phase) -> int:
    return sum(deal.escrow_nano for deal in slot_deals.deals) if phase < Phase.CLEARED else 0


def _list_measured_deliveries(draft: Draft, market: Market, start_s: int) -> list[Delivery]:
    """Return the deliveries that can lead to penalties and change scores.

    A real market excludes deliveries with an estimated reading on either side.
    """
    readings = latest_readings(draft, market, start_s)
    deliveries = deliveries_of(draft, market, start_s, readings)
    if not settles_as_real(draft, market, start_s):
        return deliveries
    estimated = list_estimated(readings)
    return [item for item in deliveries if estimated.isdisjoint((item.seller, item.buyer))]


def _list_scored_deliveries(
    draft: Draft, market: Market, start_s: int, slot: SlotState
) -> list[scores.Delivery]:
    """Return the part of each contract's delivery that counts towards scores."""
    cap_wh, day = bilateral_rules(market).scored_pair_wh, slot.tariff.billing_day
    deliveries = []
    for metered in _list_measured_deliveries(draft, market, start_s):
        failed = deals_of(draft, metered.seller, market.market, start_s).failed
        contracted_wh = pair_wh(draft, metered.seller, metered.buyer, market.market, day)
        delivery = metered.for_scores(failed=metered.contract.trade in failed)
        if market.community_rules is not None or records_fulfilment(draft, market.market):
            # Members contract only a part of their forecast, and the rest is shared. If that
            # counted as a deviation, a defaulter would outscore all who deliver.
            delivery = delivery._replace(seller_excess_wh=0, buyer_excess_wh=0)
        deliveries.append(cap_for_scores(delivery, contracted_wh, cap_wh))
    return deliveries


def _end_round(draft: Draft, market: Market, ended: interfaces.EndedRound) -> None:
    """Settle a billing day's penalties, and delete its totals by trading pair."""
    end_round(draft, market, ended)
    end_pairs(draft, market.market, ended.tariff.billing_day)


def _escrow_defaults(draft: Draft, market: Market, start_s: int, slot: SlotState) -> None:
    deliveries = _list_measured_deliveries(draft, market, start_s)
    hold_for_defaults(draft, market, start_s, slot, deliveries)


_METERED = MeteredMarket(
    divide,
    archived=("deals", "contracts", "readings", "parts"),
    held_nano=escrow_nano,
    on_readings=_escrow_defaults,
)
_STEPS = _METERED.steps(
    (Phase.CLOSED, close_gate),
    (Phase.CLEARED, clear_slot),
)
_MECHANISM = Mechanism(
    name="bilateral",
    rules=BilateralRules,
    steps=lambda _: _STEPS,
    cancel=withdraw_offer,
    list_order_nonces=lambda call, market, start_s: [
        offer.nonce for offer in list_open_offers(call.draft, call.sender, market, start_s)
    ],
    residual_wh=contracts_residual_wh,
    purchases_wh=_METERED.purchases_wh,
    sales=_METERED.sales,
    deliveries=_list_scored_deliveries,
    end_round=_end_round,
    any_tariff=lambda _: True,
    problems=market_problems,
    kinds={
        Kind.CURTAILMENT: CURTAILMENT,
        Kind.CONTRACT: KindRule(
            Role.MEMBER, sign_contract, effect=apply_contract, rank=108, since=5, names=_sides
        ),
        Kind.CONTRACT_END: KindRule(
            Role.MEMBER, end_contract, effect=apply_end, rank=96, since=5, names=_sides
        ),
        Kind.CONTRACT_OFFER: KindRule(Role.MEMBER, publish_offer, since=5),
        Kind.BINDING_OFFER: KindRule(
            Role.MEMBER,
            acceptance.publish_binding_offer,
            since=6,
            names=lambda offered: offered.buyers,
        ),
        Kind.ACCEPT_OFFER: KindRule(
            Role.MEMBER,
            acceptance.accept_offer,
            effect=acceptance.apply_acceptance,
            rank=109,
            priority=acceptance.draw_lot,
            since=6,
            names=lambda accepted: (accepted.seller,),
        ),
        Kind.LINE_FAULT: KindRule(
            Role.GRID_COMPANY, report_fault, effect=apply_fault, rank=15, since=5
        ),
    },
    leaves=(
        CONTRACTS,
        Leaf("deals", SlotDeals, Privacy.OWNED, of_slot, of_a_slot=True, held_nano=_dealt_nano),
        Leaf(
            "defaults",
            SlotDefaults,
            Privacy.OWNED,
            of_day,
            held_nano=lambda defaults, _: defaults.escrow_nano,
        ),
        Leaf(OFFERS, OpenOffers, Privacy.PUBLIC, of_slot, of_a_slot=True),
        Leaf(BINDING_OFFERS, acceptance.BindingOffers, Privacy.OWNED, of_slot, of_a_slot=True),
        Leaf(ACCEPTANCES, acceptance.AcceptedOffers, Privacy.OWNED, of_slot, of_a_slot=True),
        Leaf(FEES_DUE, FeesDue, Privacy.OWNED, of_slot, of_a_slot=True),
        Leaf("pairs", Partners, Privacy.OWNED, of_slot, of_a_slot=True),
    ),
)
BILATERAL = RealSettlement(
    _METERED, divide, on_readings=_escrow_defaults, list_pairs=list_pairs, has_fixed_trades=True
).extend(_MECHANISM)
