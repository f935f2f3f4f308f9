"""What a genesis file fixes about a market with an order book."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import PositiveQuantity, Wire
from gridpact.core.model import FeePayer, Settlement, TieRule
from gridpact.ledger.rules.genesis import Market


class OrderBookRules(Wire, frozen=True):
    """How orders are taken, and who is served first among equal prices."""

    tie: TieRule
    orders_per_slot: PositiveQuantity
    """Most open orders of one sender in one slot."""
    sealed_deposit_nano: Annotated[int, Meta(ge=0, le=2**50)]
    """Held for each order, which is sealed until the gate is closed, and lost when it is not
    revealed; 0: orders are open."""
    settlement: Settlement
    fee_payer: FeePayer


NO_BOOK = OrderBookRules(TieRule.PRO_RATA, 1, 0, Settlement.FIRM, FeePayer.EACH_BUYER)
"""Stands for the rules of markets without a book. They refuse orders last of all: what else is
wrong with an order is named first, in every version alike."""


def book_rules(market: Market) -> OrderBookRules:
    """Return the market's rules of orders."""
    return market.rules if isinstance(market.rules, OrderBookRules) else NO_BOOK


def book_market(
    market: str,
    slot_length_s: int,
    *,
    mechanism: str = "auction",
    tie: TieRule = TieRule.PRO_RATA,
    orders_per_slot: int = 1,
    sealed_deposit_nano: int = 0,
    settlement: Settlement = Settlement.METERED,
    fee_payer: FeePayer = FeePayer.BUYER,
) -> Market:
    """Return a market with an order book, for a genesis file."""
    rules = OrderBookRules(tie, orders_per_slot, sealed_deposit_nano, settlement, fee_payer)
    return Market(market, slot_length_s, mechanism, rules)
