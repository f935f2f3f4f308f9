"""Matching on arrays, for books that are too small to repay compiling `kernels`.

Each side is a queue on an axis of cumulative energy. Both are filled to the same volume, and a
trade ends wherever an order of either side ends. `reference` does the same order by order.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import TieRule
from gridpact.core.units import split_by_largest_remainder

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray
    from gridpact.ledger.orderbook.orders import Columns


def match(
    bids: Columns, offers: Columns, tie: TieRule, *, by_turn: bool
) -> tuple[list[IntArray], IntArray, IntArray]:
    """Match a valid book.

    Returns:
        The trades as columns of offer row, bid row, energy and price sum; the energy left of each
        offer; and that left of each bid.
    """
    (bid_price, bid_wh, _, bid_ms, bid_rank), (offer_price, offer_wh, *_) = bids, offers
    offer_left, bid_left = offer_wh.copy(), bid_wh.copy()
    if not (len(bid_wh) and len(offer_wh)):
        return list(np.empty((4, 0), np.int64)), offer_left, bid_left
    sellers = _sort_queue(offer_price, offers, tie)
    buyers = np.lexsort((bid_rank, bid_ms)) if by_turn else _sort_queue(-bid_price, bids, tie)
    asked, offered_wh = offer_price[sellers], offer_wh[sellers]
    bid, wanted_wh = bid_price[buyers], bid_wh[buyers]
    supply_wh = np.concatenate(([0], offered_wh.cumsum()))
    affordable_wh = supply_wh[asked.searchsorted(bid, "right")]
    if by_turn:
        bought_wh = _fill_in_turn(wanted_wh, affordable_wh)
        volume_wh = int(bought_wh.sum())
    else:
        volume_wh = int(np.minimum(wanted_wh.cumsum(), affordable_wh).max())
        bought_wh = _fill(-bid, wanted_wh, volume_wh, tie)
    sold_wh = _fill(asked, offered_wh, volume_wh, tie)
    offer_left[sellers] -= sold_wh
    bid_left[buyers] -= bought_wh

    sold_ends, bought_ends = sold_wh.cumsum(), bought_wh.cumsum()
    ends = np.concatenate(([0], sold_ends, bought_ends))
    ends.sort()
    energy_wh = ends[1:] - ends[:-1]
    traded = energy_wh > 0
    ends = ends[1:][traded]
    offer_rows = sellers[sold_ends.searchsorted(ends)]
    bid_rows = buyers[bought_ends.searchsorted(ends)]
    price_sums = offer_price[offer_rows] + bid_price[bid_rows]
    return [offer_rows, bid_rows, energy_wh[traded], price_sums], offer_left, bid_left


def _sort_queue(levels: IntArray, orders: Columns, tie: TieRule) -> IntArray:
    """Return the orders' row numbers by ascending price level, then by the tie rule."""
    *_, submitted_ms, rank = orders
    return np.lexsort((rank, submitted_ms, levels) if tie == TieRule.TIME else (rank, levels))


def _fill(levels: IntArray, energy_wh: IntArray, volume_wh: int, tie: TieRule) -> IntArray:
    """Return each order's filled Wh when a queue sorted by price level trades `volume_wh`."""
    ends = energy_wh.cumsum()
    fills_wh: IntArray = np.maximum(0, np.minimum(ends, volume_wh) - (ends - energy_wh))
    if tie == TieRule.PRO_RATA:
        # Only the level in which the volume ends can be partly filled.
        marginal = levels[ends.searchsorted(volume_wh)]
        level = slice(levels.searchsorted(marginal), levels.searchsorted(marginal, "right"))
        if level.stop - level.start > 1:
            level_wh = sum(fills_wh[level].tolist())
            fills_wh[level] = split_by_largest_remainder(level_wh, energy_wh[level].tolist())
    return fills_wh


def _fill_in_turn(wanted_wh: IntArray, affordable_wh: IntArray) -> IntArray:
    """Return each buyer's fill in Wh when buyers take the cheapest offers one after another."""
    volume_wh, fills_wh = 0, []
    for wanted, affordable in zip(wanted_wh.tolist(), affordable_wh.tolist(), strict=True):
        # Earlier buyers took the cheapest `volume_wh`, which may be all that this one can afford.
        fills_wh.append(min(wanted, max(affordable - volume_wh, 0)))
        volume_wh += fills_wh[-1]
    return np.array(fills_wh, np.int64)
