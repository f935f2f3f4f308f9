"""One price for all trades of a slot, where the curves of supply and demand intersect."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.ledger.orderbook.matching import Matching, match_quotes
from gridpact.ledger.orderbook.orders import Orders

if TYPE_CHECKING:
    from gridpact.core.model import TieRule


def match(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Match the book of one slot at one price.

    Who trades how much is as in `match_quotes`. The curves intersect at every price at which no
    order would rather have traded more or less: from the dearest offer that trades, or the highest
    bid with energy left if that is more, up to the lowest bid that trades, or the cheapest offer
    with energy left if that is less. The clearing price is the middle of this range, rounded down
    to a whole micro-currency per kWh. An order that is filled in part thus sets the price.

    The midpoint of the last bid and offer that trade would be simpler, but it can lie above an
    offer or below a bid that is left out. The price is a whole number so that the money of a
    participant is price times energy, however orders are paired: no trade is rounded by itself.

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
    """Return the middle of the prices at which the curves of a matched book intersect.

    Where a side has no order, so that only one end is bounded, that end; None for an empty book.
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
    ends = [int(lower.max())] if len(lower) else []
    ends += [int(upper.min())] if len(upper) else []
    return sum(ends) // len(ends) if ends else None
