"""Price-time priority matching, with each trade at the price of the earlier order."""

from dataclasses import replace

import numpy as np

from gridpact.core.model import TieRule
from gridpact.ledger.orderbook.matching import Matching, match_quotes
from gridpact.ledger.orderbook.orders import Orders


def match(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Match the orders submitted since the last gate together with the resting orders.

    Volumes and counterparties are those of `match_quotes` with time priority. The earlier order of
    a pair sets the price; simultaneous orders trade at their midpoint.

    Args:
        tie: ignored, because time priority always applies.

    >>> bids = Orders.of(price_micro_per_kwh=[600_000], energy_wh=[2_000], submitted_ms=[1])
    >>> offers = Orders.of(price_micro_per_kwh=[500_000], energy_wh=[1_500], submitted_ms=[2])
    >>> match(bids, offers, TieRule.TIME).trades.price_sum_micro_per_kwh  # twice 600,000
    array([1200000])

    Source: [EPEX], for the price rule and the priority rule. Ours: orders between two gates form
    one batch, which is matched by price regardless of arrival time.
    """
    matching = match_quotes(bids, offers, TieRule.TIME)
    trades = matching.trades
    bid_ms, offer_ms = bids.submitted_ms[trades.bid], offers.submitted_ms[trades.offer]
    bid_price = bids.price_micro_per_kwh[trades.bid]
    offer_price = offers.price_micro_per_kwh[trades.offer]
    # The sum of both quotes, plus or minus their difference, is twice one of them.
    price_sums = bid_price + offer_price + np.sign(offer_ms - bid_ms) * (bid_price - offer_price)
    return replace(matching, trades=replace(trades, price_sum_micro_per_kwh=price_sums))
