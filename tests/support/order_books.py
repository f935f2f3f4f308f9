"""Random order books, and every order-book market in plain Python.

Books have few price levels, so that ties are everywhere; some have numbers at the ends of their
range.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, fields, replace
from typing import TypeAlias

import numpy as np
from hypothesis import strategies as st

from gridpact.core.codec import sha256, tagged_hash
from gridpact.core.model import TieRule
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.orderbook.matching import Matching, build_matching
from gridpact.ledger.orderbook.orders import Orders
from gridpact.ledger.orderbook.reference import (
    Quote,
    Trade,
    match_stage,
    pairs,
    quotes,
)
from gridpact.ledger.orderbook.reference import allocate_fills as filled_in_order
from gridpact.markets.auction.reference import match_plain

Match: TypeAlias = Callable[[Orders, Orders, TieRule], Matching]
Book: TypeAlias = tuple[Orders, Orders]
ties = st.sampled_from(list(TieRule))
COLUMNS = [field.name for field in fields(Orders) if field.name != "senders"]
"""Arrays of one side."""


@dataclass(frozen=True)
class Numbers:
    """From what a book is made."""

    price: st.SearchStrategy[int]
    energy: st.SearchStrategy[int]
    slack: st.SearchStrategy[int]
    """Between quote and limit."""


TIED = Numbers(st.integers(40, 46), st.integers(1, 9), st.integers(0, 6))
WIDE = Numbers(st.integers(0, 10_000), st.integers(1, 10_000), st.integers(0, 4_000))
ENDS = Numbers(
    st.sampled_from([0, 1, 2**16, QUANTITY_MAX - 1, QUANTITY_MAX]),
    st.sampled_from([1, 2, 2**11, 2**22 + 1, QUANTITY_MAX - 1, QUANTITY_MAX]),
    st.sampled_from([0, 1, QUANTITY_MAX]),
)


@st.composite
def books(draw: st.DrawFn, *kinds: Numbers, truthful: bool = False) -> Book:
    """Bids and offers; ranks are unique over both sides and stand in any order."""
    numbers = draw(st.sampled_from(kinds or (TIED, TIED, WIDE, ENDS)))
    sizes = draw(st.integers(0, 12)), draw(st.integers(0, 12))
    stretch = draw(st.sampled_from([1, 1, 50, 10**7]))
    ranks = draw(st.permutations(range(sum(sizes))))
    sides = []
    for sign, size in zip((1, -1), sizes, strict=True):
        rows = [
            (draw(numbers.price), draw(numbers.energy), draw(numbers.slack)) for _ in range(size)
        ]
        sides.append(
            Orders.of(
                price_micro_per_kwh=[price for price, _, _ in rows],
                energy_wh=[energy for _, energy, _ in rows],
                limit_micro_per_kwh=[
                    price if truthful else min(max(price + sign * slack, 0), QUANTITY_MAX)
                    for price, _, slack in rows
                ],
                submitted_ms=draw(
                    st.lists(st.sampled_from([0, 1, 2, 2**40]), min_size=size, max_size=size)
                ),
                rank=[ranks.pop() * stretch for _ in rows],
            )
        )
    return sides[0], sides[1]


def filled(book: Book, result: Matching, stage: int | None = None) -> tuple[list[int], ...]:
    """Traded energy of each bid and of each offer, in one stage or in both."""
    trades = result.trades
    bids, offers = ([0] * len(orders) for orders in book)
    for k in range(len(trades)):
        if stage in {None, int(trades.stage[k])}:
            bids[trades.bid[k]] += int(trades.energy_wh[k])
            offers[trades.offer[k]] += int(trades.energy_wh[k])
    return bids, offers


def reordered(orders: Orders, rows: list[int]) -> Orders:
    index = np.array(rows, np.int64)
    return Orders(
        orders.price_micro_per_kwh[index],
        orders.energy_wh[index],
        orders.limit_micro_per_kwh[index],
        orders.submitted_ms[index],
        orders.rank[index],
    )


def intersection_wh(book: Book) -> int:
    """Largest energy that both curves reach at one price: by definition, price by price."""
    bids, offers = book
    prices = [*bids.price_micro_per_kwh.tolist(), *offers.price_micro_per_kwh.tolist()]
    return max(
        (
            min(
                sum(offers.energy_wh[offers.price_micro_per_kwh <= price].tolist()),
                sum(bids.energy_wh[bids.price_micro_per_kwh >= price].tolist()),
            )
            for price in prices
        ),
        default=0,
    )


def match_quotes_plain(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Return the same as `match_quotes`, slowly."""
    sellers, buyers = quotes(bids, offers, tie)
    return build_matching(match_stage(sellers, buyers, tie, stage=1), sellers, buyers)


def uniform_plain(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Take the middle of all prices at which both sides are content."""
    result = match_quotes_plain(bids, offers, tie)
    prices = contenting(bids, offers)
    middle = (min(prices) + max(prices)) // 2 if prices else 0
    return at_prices(result, [middle] * len(result.trades))


def contenting(bids: Orders, offers: Orders) -> list[int]:
    """Quotes at which both sides are content with the volume where the curves meet.

    Whoever would gain at a price wants its whole order; orders that quote the price itself are
    content with any part.
    """
    volume = intersection_wh((bids, offers))
    demand, supply = bids.price_micro_per_kwh, offers.price_micro_per_kwh
    return [
        price
        for price in {*demand.tolist(), *supply.tolist()}
        if bids.energy_wh[demand > price].sum() <= volume <= bids.energy_wh[demand >= price].sum()
        and offers.energy_wh[supply < price].sum()
        <= volume
        <= offers.energy_wh[supply <= price].sum()
    ]


def pay_as_bid_plain(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    result = match_quotes_plain(bids, offers, tie)
    prices = bids.price_micro_per_kwh.tolist()
    return at_prices(result, [prices[bid] for bid in result.trades.bid.tolist()])


def listing_plain(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Let one buyer after the other take what is cheapest, then see whose it was."""
    sellers, buyers = quotes(bids, offers, tie)[0], quotes(bids, offers, TieRule.TIME)[1]
    sellers.sort(key=lambda one: (one.price_micro_per_kwh, one.turn))
    buyers.sort(key=lambda one: one.turn)
    left, bought = [one.energy_wh for one in sellers], []
    for buyer in buyers:
        wanted = buyer.energy_wh
        for place, seller in enumerate(sellers):
            if seller.price_micro_per_kwh <= buyer.price_micro_per_kwh:
                energy = min(wanted, left[place])
                left[place] -= energy
                wanted -= energy
        bought.append(buyer.energy_wh - wanted)
    sold = filled_in_order(sellers, sum(bought), tie)
    trades = [
        Trade(1, seller, buyer, energy, 2 * seller.price_micro_per_kwh)
        for seller, buyer, energy in pairs(sellers, sold, buyers, bought)
    ]
    return traded(trades, sellers, buyers)


def muda_plain(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Draw every order's half and turn, find both prices by definition, and serve by turn."""
    sellers, buyers = quotes(bids, offers, TieRule.PRO_RATA)
    seed = tagged_hash(b"gridpact/muda/v1", b"")
    lot = {
        one.turn[1]: int.from_bytes(sha256(seed + str(one.turn[1]).encode())[:7], "big")
        for one in sellers + buyers
    }
    for one in sellers + buyers:
        one.turn = (lot[one.turn[1]], one.turn[1])
    made = []
    for half in (0, 1):
        rows = [
            [row for row, one in enumerate(side) if one.turn[0] % 2 != half]
            for side in (buyers, sellers)
        ]
        prices = contenting(reordered(bids, rows[0]), reordered(offers, rows[1]))
        if not prices:
            continue
        price = (min(prices) + max(prices)) // 2
        mine = [
            sorted((one for one in side if one.turn[0] % 2 == half), key=lambda one: one.turn)
            for side in (sellers, buyers)
        ]
        selling = [one for one in mine[0] if one.price_micro_per_kwh <= price]
        buying = [one for one in mine[1] if one.price_micro_per_kwh >= price]
        found = pairs(
            selling, [one.energy_wh for one in selling], buying, [one.energy_wh for one in buying]
        )
        made += [Trade(1, seller, buyer, energy, 2 * price) for seller, buyer, energy in found]
    return traded(made, sellers, buyers)


def traded(trades: list[Trade], sellers: list[Quote], buyers: list[Quote]) -> Matching:
    """Take what is traded off the quotes, and return both by row."""
    for trade in trades:
        trade.seller.energy_wh -= trade.energy_wh
        trade.buyer.energy_wh -= trade.energy_wh
    rows = [sorted(side, key=lambda one: one.row) for side in (sellers, buyers)]
    return build_matching(trades, *rows)


def continuous_plain(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Look at each pair: the later order takes the earlier one's price."""
    result = match_quotes_plain(bids, offers, TieRule.TIME)
    sums = []
    for bid, offer in zip(result.trades.bid, result.trades.offer, strict=True):
        quoted = [
            (int(side.submitted_ms[row]), int(side.price_micro_per_kwh[row]))
            for side, row in ((bids, bid), (offers, offer))
        ]
        first = [price for moment, price in quoted if moment == min(quoted)[0]]
        sums.append(2 * sum(first) // len(first))
    return replace(
        result, trades=replace(result.trades, price_sum_micro_per_kwh=np.array(sums, np.int64))
    )


def at_prices(result: Matching, prices: list[int]) -> Matching:
    """The same trades at other prices."""
    price_sums = np.array([2 * price for price in prices], np.int64)
    return replace(result, trades=replace(result.trades, price_sum_micro_per_kwh=price_sums))


PLAIN: dict[str, Match] = {
    "auction": match_plain,
    "uniform": uniform_plain,
    "pay-as-bid": pay_as_bid_plain,
    "listing": listing_plain,
    "muda": muda_plain,
    "continuous": continuous_plain,
}
"""By the name of the market."""
TIES = {"continuous": TieRule.TIME}
"""Of markets that serve equals by a rule of their own."""
