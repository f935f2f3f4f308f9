"""Random halving of an order book; each half trades at the other half's clearing price."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.ledger.orderbook.lots import lots
from gridpact.ledger.orderbook.matching import (
    Matching,
    Trades,
    match_preferences,
    match_quotes,
)
from gridpact.ledger.orderbook.orders import Orders, check_books
from gridpact.ledger.orderbook.uniform_price import clearing_price

if TYPE_CHECKING:
    from gridpact.core.model import TieRule
    from gridpact.core.quantize import IntArray


def match(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Match the book of one slot so that no member gains by misreporting its price.

    A lottery assigns each member to one of two halves. The clearing price of each half applies to
    the other half, where bids at or above it and offers at or below it trade. The long side is
    rationed in lottery order. A quote therefore decides whether its sender trades, but affects
    neither its price nor its priority.

    Args:
        tie: does not affect which orders trade.

    >>> from gridpact.core.model import TieRule
    >>> bids = Orders.of(price_micro_per_kwh=[600_000] * 6, energy_wh=[1_000] * 6)
    >>> offers = Orders.of(price_micro_per_kwh=[400_000] * 5, energy_wh=[1_000] * 5)
    >>> int(match(bids, offers, TieRule.PRO_RATA).trades.energy_wh.sum())
    5000

    Source: [MUDA], lottery variant. Ours: lots are derived from member and book, so that all
    replicas draw the same lots and no order changes them; the price is the middle of the clearing
    range; a quote equal to the price trades.
    """
    check_books(bids, offers)
    bid_lots, offer_lots = lots(bids), lots(offers)
    halves = [
        (np.flatnonzero(bid_lots % 2 == half), np.flatnonzero(offer_lots % 2 == half))
        for half in (0, 1)
    ]
    prices = [
        _price(_part(bids, buyers), _part(offers, sellers), tie) for buyers, sellers in halves
    ]
    trades = Trades(*np.zeros((5, 0), np.int64))
    for (buyers, sellers), price in zip(halves, reversed(prices), strict=True):
        if price is not None:
            buying = _queue_by_lot(bids, buyers, bid_lots, price, -1)
            selling = _queue_by_lot(offers, sellers, offer_lots, price, 1)
            trades = trades.followed_by(_trades(bids, buying, offers, selling, price))
    bid_left, offer_left = bids.energy_wh.astype(np.int64), offers.energy_wh.astype(np.int64)
    np.subtract.at(bid_left, trades.bid, trades.energy_wh)
    np.subtract.at(offer_left, trades.offer, trades.energy_wh)
    return Matching(trades, offer_left, bid_left)


def _part(orders: Orders, rows: IntArray) -> Orders:
    return Orders(
        orders.price_micro_per_kwh[rows],
        orders.energy_wh[rows],
        orders.limit_micro_per_kwh[rows],
        orders.submitted_ms[rows],
        orders.rank[rows],
    )


def _price(bids: Orders, offers: Orders, tie: TieRule) -> int | None:
    """Return the clearing price of one random half of the book, or None if it has no orders."""
    return clearing_price(bids, offers, match_quotes(bids, offers, tie))


def _queue_by_lot(
    orders: Orders, rows: IntArray, drawn: IntArray, price: int, sign: int
) -> IntArray:
    """Return the indices of the orders that are willing to trade at a price, in lottery order.

    A member's own orders are sorted by falling surplus. `sign` is -1 for bids and 1 for offers.
    """
    quotes = sign * orders.price_micro_per_kwh
    accepting = rows[quotes[rows] <= sign * price]
    return accepting[np.lexsort((orders.rank[accepting], quotes[accepting], drawn[accepting]))]


def _trades(
    bids: Orders, buyers: IntArray, offers: Orders, sellers: IntArray, price: int
) -> Trades:
    """Match queued bids with queued offers at one price, until one side runs out of energy."""
    bought, sold = np.cumsum(bids.energy_wh[buyers]), np.cumsum(offers.energy_wh[sellers])
    volume = min(bought[-1:].sum(), sold[-1:].sum())
    # A trade ends where a bid or an offer is used up.
    ends = np.union1d(np.minimum(bought, volume), np.minimum(sold, volume))
    ends = ends[ends > 0]
    made = Trades(
        np.ones(len(ends), np.int64),
        sellers[np.searchsorted(sold, ends)],
        buyers[np.searchsorted(bought, ends)],
        np.diff(ends, prepend=0),
        np.zeros(len(ends), np.int64),
    )
    trades = match_preferences(bids, offers, made)
    return replace(trades, price_sum_micro_per_kwh=np.full(len(trades), 2 * price, np.int64))
