"""Two halves of a book, each of which trades at the price of the other."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.ledger.orderbook.lots import lots
from gridpact.ledger.orderbook.matching import (
    Matching,
    Trades,
    match_quotes,
    preferred,
)
from gridpact.ledger.orderbook.orders import Orders, check_books
from gridpact.ledger.orderbook.uniform_price import clearing_price

if TYPE_CHECKING:
    from gridpact.core.model import TieRule
    from gridpact.core.quantize import IntArray


def match(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Match the book of one slot so that nobody gains by another quote.

    A lot puts each member into one of two halves. The price where the curves of one half intersect
    is that of the other one, where every bid of at least and every offer of at most this price
    trades. If one side of a half has more energy, its members are served in the order of their
    lots. So a quote decides whether its sender trades, but neither at what price nor before whom.

    Args:
        tie: without effect on who trades.

    >>> from gridpact.core.model import TieRule
    >>> bids = Orders.of(price_micro_per_kwh=[600_000] * 6, energy_wh=[1_000] * 6)
    >>> offers = Orders.of(price_micro_per_kwh=[400_000] * 5, energy_wh=[1_000] * 5)
    >>> int(match(bids, offers, TieRule.PRO_RATA).trades.energy_wh.sum())
    5000

    Source: [MUDA], with a lottery. Ours: lots follow from member and book, so that all replicas
    draw the same and no order moves them; the price is the middle of the range; who quotes just
    the price trades.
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
            buying = _willing(bids, buyers, bid_lots, price, -1)
            selling = _willing(offers, sellers, offer_lots, price, 1)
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
    """Return what a half says of the price; None when it is empty."""
    return clearing_price(bids, offers, match_quotes(bids, offers, tie))


def _willing(orders: Orders, rows: IntArray, drawn: IntArray, price: int, sign: int) -> IntArray:
    """Queue those of some rows that trade at a price, by lot.

    Of a member's own orders those that gain most come first. `sign` is -1 for bids, 1 for offers.
    """
    quotes = sign * orders.price_micro_per_kwh
    found = rows[quotes[rows] <= sign * price]
    return found[np.lexsort((orders.rank[found], quotes[found], drawn[found]))]


def _trades(
    bids: Orders, buyers: IntArray, offers: Orders, sellers: IntArray, price: int
) -> Trades:
    """Serve two queues, given by rows, until the energy of one side is used up."""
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
    trades = preferred(bids, offers, made)
    return replace(trades, price_sum_micro_per_kwh=np.full(len(trades), 2 * price, np.int64))
