"""Contracts between two members as a mechanism of the ledger.

Members agree beside the ledger while slots are open, one of the two sends what both have signed,
and meters decide what it comes to.
"""

from __future__ import annotations

from gridpact.core.model import Phase, Role, SlotState
from gridpact.ledger.kernel import Draft, Privacy
from gridpact.ledger.rules import interfaces
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import KindRule, Mechanism
from gridpact.ledger.rules.keys import Leaf, of_slot
from gridpact.ledger.rules.metered_settlement import MeteredMarket, latest_readings
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.settlement import scores
from gridpact.markets.bilateral.clearing import clear_slot
from gridpact.markets.bilateral.contracts import (
    apply_contract,
    apply_end,
    deals_of,
    end_contract,
    sign_contract,
)
from gridpact.markets.bilateral.defaults import SlotDefaults, hold_for_defaults, of_day
from gridpact.markets.bilateral.delivery import deliveries_of, divide
from gridpact.markets.bilateral.faults import apply_fault, report_fault
from gridpact.markets.bilateral.offers import (
    OFFERS,
    OpenOffers,
    close_gate,
    publish_offer,
    take_back,
)
from gridpact.markets.bilateral.pairs import Partners, end_pairs, pair_wh, scored
from gridpact.markets.bilateral.penalties import end_round
from gridpact.markets.bilateral.rules import BilateralRules, bilateral_rules, market_problems
from gridpact.markets.bilateral.terms import SignedTerms, SlotDeals
from gridpact.markets.order_book.ledger.metered_volume import escrow_nano
from gridpact.markets.order_book.market import CONTRACTS, CURTAILMENT, contracts_residual_wh


def _sides(signed: SignedTerms) -> tuple[str, str]:
    return signed.terms.seller, signed.terms.buyer


def _dealt_nano(held: SlotDeals, phase: Phase) -> int:
    return sum(deal.escrow_nano for deal in held.deals) if phase < Phase.CLEARED else 0


def _delivered(
    draft: Draft, market: Market, start_s: int, slot: SlotState
) -> list[scores.Delivery]:
    """Return what came of each contract, as far as it counts in scores."""
    most_wh, day = bilateral_rules(market).scored_pair_wh, slot.tariff.billing_day
    found = []
    for one in deliveries_of(draft, market, start_s, latest_readings(draft, market, start_s)):
        failed = deals_of(draft, one.seller, market.market, start_s).failed
        contracted_wh = pair_wh(draft, one.seller, one.buyer, market.market, day)
        delivery = one.for_scores(failed=one.contract.trade in failed)
        found.append(scored(delivery, contracted_wh, most_wh))
    return found


def _end_round(draft: Draft, market: Market, ended: interfaces.EndedRound) -> None:
    """Settle what defaults of a billing day cost, and forget who traded with whom."""
    end_round(draft, market, ended)
    end_pairs(draft, market.market, ended.tariff.billing_day)


class _Contracted(MeteredMarket):
    """Holds what those owe who did not keep a contract."""

    def settle(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        """Settle a slot, and hold what defaults in it cost."""
        settled = super().settle(draft, market, start_s, slot)
        _hold(draft, market, start_s, slot)
        return settled

    def finalize(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        """End corrections, which may have changed who kept what."""
        _hold(draft, market, start_s, slot)
        return super().finalize(draft, market, start_s, slot)


def _hold(draft: Draft, market: Market, start_s: int, slot: SlotState) -> None:
    readings = latest_readings(draft, market, start_s)
    deliveries = deliveries_of(draft, market, start_s, readings)
    hold_for_defaults(draft, market, start_s, slot, deliveries)


_METERED = _Contracted(
    divide, archived=("deals", "contracts", "readings", "parts"), held_nano=escrow_nano
)
_STEPS = _METERED.steps(
    (Phase.CLOSED, close_gate),
    (Phase.CLEARED, clear_slot),
)
BILATERAL = Mechanism(
    name="bilateral",
    rules=BilateralRules,
    steps=lambda _: _STEPS,
    cancel=take_back,
    residual_wh=contracts_residual_wh,
    purchases_wh=_METERED.purchases_wh,
    sales=_METERED.sales,
    deliveries=_delivered,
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
            held_nano=lambda held, _: held.escrow_nano,
        ),
        Leaf(OFFERS, OpenOffers, Privacy.PUBLIC, of_slot, of_a_slot=True),
        Leaf("pairs", Partners, Privacy.OWNED, of_slot, of_a_slot=True),
    ),
)
