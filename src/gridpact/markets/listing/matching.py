"""First-come, first-served matching at the sellers' posted prices."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.ledger.orderbook.matching import Matching, match_by_turn
from gridpact.ledger.orderbook.orders import Orders

if TYPE_CHECKING:
    from gridpact.core.model import TieRule


def match(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Let the buyers of one slot choose from its offers, the earliest first.

    Volumes and counterparties are those of `match_by_turn`. A late buyer gets only the energy that
    earlier buyers left, however high its bid.

    >>> from gridpact.core.model import TieRule
    >>> bids = Orders.of(
    ...     price_micro_per_kwh=[600_000, 500_000], energy_wh=[2_000, 500], submitted_ms=[2, 1]
    ... )
    >>> offers = Orders.of(price_micro_per_kwh=[400_000, 550_000], energy_wh=[1_000, 1_000])
    >>> match(bids, offers, TieRule.PRO_RATA).trades.energy_wh
    array([ 500,  500, 1000])

    Source: [WANG24], section 3.2.1 (2), which says only that posted information is queried and
    matched. Ours: sellers post, and buyers come in the order of their signed times.
    """
    matching = match_by_turn(bids, offers, tie)
    trades = matching.trades
    prices = offers.price_micro_per_kwh[trades.offer].astype(np.int64)
    return replace(matching, trades=replace(trades, price_sum_micro_per_kwh=2 * prices))
