"""Merit-order matching with pay-as-bid prices."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.ledger.orderbook.matching import Matching, match_quotes
from gridpact.ledger.orderbook.orders import Orders

if TYPE_CHECKING:
    from gridpact.core.model import TieRule


def match(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Match the book of one slot, every trade at its buyer's bid.

    Volumes and counterparties are those of `match_quotes`: the cheapest offer serves the highest
    bid and earns the most. A buyer pays its bid, and a seller receives at least its asking price.

    >>> from gridpact.core.model import TieRule
    >>> bids = Orders.of(price_micro_per_kwh=[600_000], energy_wh=[2_000])
    >>> offers = Orders.of(price_micro_per_kwh=[500_000], energy_wh=[1_500])
    >>> match(bids, offers, TieRule.PRO_RATA).trades.price_sum_micro_per_kwh  # twice 600,000
    array([1200000])

    Source: [GSY], which prices a trade at the buyer's bid. Ours: merit order on both sides, so that
    the volume is where the curves meet; the source begins with the most expensive offer.
    """
    matching = match_quotes(bids, offers, tie)
    trades = matching.trades
    prices = bids.price_micro_per_kwh[trades.bid].astype(np.int64)
    return replace(matching, trades=replace(trades, price_sum_micro_per_kwh=2 * prices))
