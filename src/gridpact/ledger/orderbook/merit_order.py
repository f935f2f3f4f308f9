"""Matching on arrays, for books that are too small to repay compiling `kernels`.

Each side is a queue on an axis of cumulative energy. Both are filled to the same volume, and a
trade ends wherever an order of either side ends. `reference` does the same order by order.

Many books follow each other on the same axis. Each is filled to its own volume on both sides, so no
trade crosses from one book into the next.
"""

from itertools import pairwise
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import TieRule
from gridpact.core.units import split_by_largest_remainder

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray
    from gridpact.ledger.orderbook.orders import Columns

_BOOK_BITS = 32
"""A price level has its book's number above these bits, so that a queue is sorted by book first."""


def match(
    bids: Columns,
    offers: Columns,
    tie: TieRule,
    *,
    by_turn: bool,
    books: tuple[IntArray, IntArray] | None = None,
) -> tuple[list[IntArray], IntArray, IntArray]:
    """Match a valid book, or many books separately.

    Args:
        books: the book of each bid and of each offer; None if all orders form one book.

    Returns:
        The trades, book by book, as columns of offer row, bid row, energy and price sum; the energy
        left of each offer; and that left of each bid.
    """
    (bid_price, bid_wh, _, bid_ms, bid_rank), (offer_price, offer_wh, *_) = bids, offers
    offer_left, bid_left = offer_wh.copy(), bid_wh.copy()
    if not (len(bid_wh) and len(offer_wh)):
        return list(np.empty((4, 0), np.int64)), offer_left, bid_left
    offer_levels = offer_price
    bid_levels = -bid_price
    turn = [bid_rank, bid_ms]
    if books is not None:
        bid_levels += books[0] << _BOOK_BITS
        offer_levels = offer_price + (books[1] << _BOOK_BITS)
        turn.append(books[0])
    sellers = _sort_queue(offer_levels, offers, tie)
    buyers = np.lexsort(turn) if by_turn else _sort_queue(bid_levels, bids, tie)
    bid_book, offer_book = (books[0][buyers], books[1][sellers]) if books else (None, None)
    asked, offered_wh = offer_levels[sellers], offer_wh[sellers]
    wanted_wh = bid_wh[buyers]
    affordable_wh = _find_affordable(asked, offered_wh, bid_price[buyers], bid_book)
    if by_turn:
        bought_wh = _fill_in_turn(wanted_wh, affordable_wh, bid_book)
        volumes_wh = _find_volumes(bought_wh, affordable_wh, bid_book)
    else:
        volumes_wh = _find_volumes(wanted_wh, affordable_wh, bid_book)
        bought_wh = _fill(bid_levels[buyers], wanted_wh, volumes_wh, bid_book, tie)
    sold_wh = _fill(asked, offered_wh, volumes_wh, offer_book, tie)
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


def _find_affordable(
    asked: IntArray, offered_wh: IntArray, bid: IntArray, book: IntArray | None
) -> IntArray:
    """Return for each bid the Wh that its book offers at or below its price."""
    supply_wh = np.concatenate(([0], offered_wh.cumsum()))
    if book is None:
        return supply_wh[asked.searchsorted(bid, "right")]
    floor = book << _BOOK_BITS
    earlier_wh = supply_wh[asked.searchsorted(floor)]
    affordable_wh: IntArray = supply_wh[asked.searchsorted(floor + bid, "right")] - earlier_wh
    return affordable_wh


def _find_volumes(wanted_wh: IntArray, affordable_wh: IntArray, book: IntArray | None) -> IntArray:
    """Return each book's traded Wh: the largest part of its queue of bids that can be served."""
    ends = wanted_wh.cumsum()
    volumes_wh: IntArray
    if book is None:
        volumes_wh = np.minimum(ends, affordable_wh).max(keepdims=True)
    else:
        starts = _find_starts(ends, book)
        volumes_wh = np.zeros(len(starts), np.int64)
        np.maximum.at(volumes_wh, book, np.minimum(ends - starts[book], affordable_wh))
    return volumes_wh


def _find_starts(ends: IntArray, book: IntArray) -> IntArray:
    """Return where each book begins on a queue's axis, up to the last book in that queue."""
    return np.concatenate(([0], ends))[book.searchsorted(np.arange(book[-1] + 1))]


def _fill(
    levels: IntArray, energy_wh: IntArray, volumes_wh: IntArray, book: IntArray | None, tie: TieRule
) -> IntArray:
    """Return each order's filled Wh when each book of a queue sorted by level trades its volume."""
    ends = energy_wh.cumsum()
    stops = order_stops = volumes_wh
    if book is not None:
        stops = _find_starts(ends, book)
        # The last books of one side may be missing on the other, and then trade nothing.
        stops[: len(volumes_wh)] += volumes_wh[: len(stops)]
        order_stops = stops[book]
    fills_wh: IntArray = np.maximum(0, np.minimum(ends, order_stops) - (ends - energy_wh))
    if tie == TieRule.PRO_RATA:
        # Only the level in which a volume ends can be partly filled. A book without trades finds
        # the last level before it, and splitting a level again changes nothing.
        marginal = levels[ends.searchsorted(stops)]
        firsts, lasts = levels.searchsorted(marginal), levels.searchsorted(marginal, "right")
        for first, last in zip(firsts.tolist(), lasts.tolist(), strict=True):
            if last - first > 1:
                level_wh = sum(fills_wh[first:last].tolist())
                weights = energy_wh[first:last].tolist()
                fills_wh[first:last] = split_by_largest_remainder(level_wh, weights)
    return fills_wh


def _fill_in_turn(wanted_wh: IntArray, affordable_wh: IntArray, book: IntArray | None) -> IntArray:
    """Return each buyer's fill in Wh when buyers take the cheapest offers one after another."""
    firsts = [] if book is None else (np.flatnonzero(np.diff(book)) + 1).tolist()
    wants, means = wanted_wh.tolist(), affordable_wh.tolist()
    fills_wh = []
    for first, last in pairwise([0, *firsts, len(wants)]):
        volume_wh = 0
        for wanted, affordable in zip(wants[first:last], means[first:last], strict=True):
            # Earlier buyers took the cheapest `volume_wh`, which may be all that this one affords.
            fill_wh = min(wanted, affordable - volume_wh) if affordable > volume_wh else 0
            fills_wh.append(fill_wh)
            volume_wh += fill_wh
    return np.array(fills_wh, np.int64)
