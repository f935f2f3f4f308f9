"""Clearing of order books in columns, without a ledger.

`gridpact.clear`, `gridpact.clear_auction` and `gridpact market clear` differ only in how they read
the orders and label the trades.
"""

from typing import TYPE_CHECKING

from gridpact.core.errors import Problem
from gridpact.core.model import TieRule
from gridpact.core.registry import MARKETS, load

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray
    from gridpact.ledger.orderbook.matching import Matching, Trades
    from gridpact.ledger.orderbook.orders import Orders

TIES = {rule.name.lower(): rule for rule in TieRule}


def check_tie(argument: str, tie: str) -> list[Problem]:
    """Return a problem at the argument or flag if `tie` names no tie rule."""
    if tie in list(TIES):  # A caller's value may have no hash.
        return []
    return [Problem(argument, f"{tie!r} is not one of: {', '.join(TIES)}")]


def match_orders(bids: Orders, offers: Orders, market: str, tie: str) -> Matching:
    """Match bids and offers by the rule of an order-book market."""
    matching: Matching = load(MARKETS[market].match)(bids, offers, TIES[tie])
    return matching


def list_trade_columns(trades: Trades) -> dict[str, IntArray]:
    """Return the columns of a table of trades, in which `offer` and `bid` are rows of the book."""
    return {
        "stage": trades.stage,
        "offer": trades.offer,
        "bid": trades.bid,
        "energy_wh": trades.energy_wh,
        "price_sum_micro_per_kwh": trades.price_sum_micro_per_kwh,
        "payment_nano": trades.payment_nano,
        "income_nano": trades.income_nano,
    }
