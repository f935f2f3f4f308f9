"""Functions of other packages that match an order book, and what their trades must keep to."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.plugins import added
from gridpact.core.registry import load

if TYPE_CHECKING:
    from collections.abc import Callable

    from gridpact.core.model import TieRule
    from gridpact.ledger.orderbook.matching import Matching
    from gridpact.ledger.orderbook.orders import Orders

    Match = Callable[[Orders, Orders, TieRule], Matching]


@cache
def __getattr__(name: str) -> Match:
    """Return the function of a market by its name, as `load` asks for it."""
    place = added("markets").get(name)
    if place is None:
        raise AttributeError(name)
    match: Match = load(place)

    def checked(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
        matching = match(bids, offers, tie)
        if text := _problem(matching, bids, offers):
            raise InputError([Problem(f"market {name}", f"{place} {text}")])
        return matching

    return checked


def _problem(matching: Matching, bids: Orders, offers: Orders) -> str:
    """Say what breaks a promise to members; empty when all is kept.

    Escrow covers no more than a bid says, and nobody sells below its own price.
    """
    trades = matching.trades
    lowest, highest = (
        2 * orders.price_micro_per_kwh[rows].astype(np.int64)
        for orders, rows in ((offers, trades.offer), (bids, trades.bid))
    )
    prices = trades.price_sum_micro_per_kwh
    if ((prices < lowest) | (prices > highest)).any():
        return "sets a price that is not between the two quotes"
    if (trades.energy_wh < 1).any():
        return "makes a trade without energy"
    for orders, rows, left in (
        (offers, trades.offer, matching.remaining_offer_wh),
        (bids, trades.bid, matching.remaining_bid_wh),
    ):
        traded = np.zeros(len(orders.energy_wh), np.int64)
        np.add.at(traded, rows, trades.energy_wh)
        if not np.array_equal(traded + left, orders.energy_wh) or (left < 0).any():
            return "trades another energy than the orders have"
    return ""
