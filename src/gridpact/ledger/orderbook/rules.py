"""Genesis parameters of an order book market."""

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import PositiveQuantity, Wire
from gridpact.core.model import FeePayer, Settlement, TieRule
from gridpact.ledger.rules.genesis import Market


class OrderBookRules(Wire, frozen=True):
    """Admission, tie-break, settlement and fee rules of an order book."""

    tie: TieRule
    orders_per_slot: PositiveQuantity
    """Maximum number of open orders per sender and slot."""
    sealed_deposit_nano: Annotated[int, Meta(ge=0, le=2**50)]
    """Deposit per sealed order, forfeited unless the order is revealed after gate closure;
    0 if orders are not sealed.
    """
    settlement: Settlement
    fee_payer: FeePayer


NO_BOOK = OrderBookRules(TieRule.PRO_RATA, 1, 0, Settlement.FIRM, FeePayer.EACH_BUYER)
"""Placeholder rules for markets without a book. Such markets reject an order only after all other
checks, so that every version reports the same rejection code.
"""


def book_rules(market: Market) -> OrderBookRules:
    """Return the market's order book rules, or `NO_BOOK`."""
    return market.rules if isinstance(market.rules, OrderBookRules) else NO_BOOK


def book_name(market: str, start_s: int) -> str:
    """Return the name of a slot's order book, which seeds the markets that draw lots."""
    return f"{market}/{start_s}"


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
