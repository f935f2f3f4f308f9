"""Uniform-price clearing at the intersection of the supply and demand curves."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.orderbook.matching import Matching, match_quotes
from gridpact.ledger.orderbook.orders import Orders

if TYPE_CHECKING:
    from gridpact.core.model import TieRule
    from gridpact.core.quantize import IntArray


def match(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Match the book of one slot at a uniform price.

    Quantities are those of `match_quotes`. The curves intersect at every price at which no order
    would prefer a different fill. This range runs from the highest matched offer or unmatched bid
    to the lowest matched bid or unmatched offer. The clearing price is its midpoint, rounded down
    to a whole micro-currency per kWh. A partly filled order therefore sets the price.

    The midpoint of the last matched bid and offer would be simpler, but it can lie above an
    unmatched offer or below an unmatched bid. Because the price is an integer, no trade is rounded,
    and a participant's amount is price times energy however the orders are paired.

    >>> from gridpact.core.model import TieRule
    >>> bids = Orders.of(price_micro_per_kwh=[600_000], energy_wh=[2_000])
    >>> offers = Orders.of(price_micro_per_kwh=[500_000, 560_000], energy_wh=[2_000, 2_000])
    >>> match(bids, offers, TieRule.PRO_RATA).trades.price_sum_micro_per_kwh  # twice 530,000
    array([1060000])

    Source: [WANG24], section 3.2.1 (3), which says only that the intersection is the price. Ours:
    all the rest.
    """
    matching = match_quotes(bids, offers, tie)
    trades = matching.trades
    if not len(trades):
        return matching
    if bids.book is None or offers.book is None:
        prices = np.full(len(trades), clearing_price(bids, offers, matching), np.int64)
    else:
        lower, upper = _list_bounds(bids, offers, matching)
        books = _list_bounds(bids, offers, matching, (bids.book, offers.book))
        count = 1 + max(int(bids.book.max()), int(offers.book.max()))
        # A book with trades has both bounds, so these initial values never count.
        lowest, highest = np.zeros(count, np.int64), np.full(count, QUANTITY_MAX, np.int64)
        np.maximum.at(lowest, books[0], lower)
        np.minimum.at(highest, books[1], upper)
        prices = ((lowest + highest) // 2)[bids.book[trades.bid]]
    return matching.with_trades(replace(trades, price_sum_micro_per_kwh=2 * prices))


def clearing_price(bids: Orders, offers: Orders, matching: Matching) -> int | None:
    """Return the midpoint of the price range in which the curves of a matched book intersect.

    If one side is empty, the only bound is returned; an empty book gives None.
    """
    lower, upper = _list_bounds(bids, offers, matching)
    ends = []
    if len(lower):
        ends.append(int(lower.max()))
    if len(upper):
        ends.append(int(upper.min()))
    return sum(ends) // len(ends) if ends else None


def _list_bounds(
    bids: Orders,
    offers: Orders,
    matching: Matching,
    columns: tuple[IntArray, IntArray] | None = None,
) -> tuple[IntArray, IntArray]:
    """Return the quotes that bound the price from below and above, or their other `columns`."""
    of_bids, of_offers = columns or (bids.price_micro_per_kwh, offers.price_micro_per_kwh)
    bid_left, offer_left = matching.remaining_bid_wh, matching.remaining_offer_wh
    lower = np.concatenate((of_bids[bid_left > 0], of_offers[offer_left < offers.energy_wh]))
    upper = np.concatenate((of_offers[offer_left > 0], of_bids[bid_left < bids.energy_wh]))
    return lower, upper
