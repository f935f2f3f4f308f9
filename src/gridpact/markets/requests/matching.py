"""Merit-order acceptance of offers until all requests are served."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.ledger.orderbook.matching import Matching, match_quotes
from gridpact.ledger.orderbook.orders import Orders

if TYPE_CHECKING:
    from gridpact.core.model import TieRule


def accept_offers(requests: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Accept offers for requests, each at its own price.

    The cheapest offer serves the request with the highest price limit, and no offer serves a
    request whose limit is below its price. `tie` orders equal prices.

    >>> from gridpact.core.model import TieRule
    >>> requests = Orders.of(price_micro_per_kwh=[300_000], energy_wh=[505])
    >>> offers = Orders.of(price_micro_per_kwh=[150_000] * 10, energy_wh=[100] * 10)
    >>> accept_offers(requests, offers, TieRule.PRO_RATA).trades.energy_wh
    array([51, 51, 51, 51, 51, 50, 50, 50, 50, 50])

    Source: [CESDT23], section 2, steps 7 and 8, and (12), (13). Ours: each offer is paid its own
    price, and the rule for ties.
    """
    matching = match_quotes(requests, offers, tie)
    trades = matching.trades
    prices = offers.price_micro_per_kwh[trades.offer].astype(np.int64)
    return replace(matching, trades=replace(trades, price_sum_micro_per_kwh=2 * prices))
