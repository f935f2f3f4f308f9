"""Uniform-price clearing at the intersection of the supply and demand curves."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.ledger.orderbook.matching import Matching, match_quotes
from gridpact.ledger.orderbook.orders import Orders

if TYPE_CHECKING:
    from gridpact.core.model import TieRule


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
    price = clearing_price(bids, offers, matching)
    if price is None:
        return matching
    trades = matching.trades
    price_sums = np.full(len(trades), 2 * price, np.int64)
    return replace(matching, trades=replace(trades, price_sum_micro_per_kwh=price_sums))


def clearing_price(bids: Orders, offers: Orders, matching: Matching) -> int | None:
    """Return the midpoint of the price range in which the curves of a matched book intersect.

    If one side is empty, the only bound is returned; an empty book gives None.
    """
    sold = matching.remaining_offer_wh < offers.energy_wh
    bought = matching.remaining_bid_wh < bids.energy_wh
    lower = np.concatenate(
        (bids.price_micro_per_kwh[matching.remaining_bid_wh > 0], offers.price_micro_per_kwh[sold])
    )
    upper = np.concatenate(
        (
            offers.price_micro_per_kwh[matching.remaining_offer_wh > 0],
            bids.price_micro_per_kwh[bought],
        )
    )
    ends = []
    if len(lower):
        ends.append(int(lower.max()))
    if len(upper):
        ends.append(int(upper.min()))
    return sum(ends) // len(ends) if ends else None
