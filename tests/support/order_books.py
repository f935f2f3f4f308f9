"""Random order books, and a pure Python reference implementation of every order book market.

Books have few price levels, so ties are common. Some use values at the ends of their range.
"""

from collections.abc import Callable
from dataclasses import dataclass, fields, replace

import numpy as np
from hypothesis import strategies as st

from gridpact.core.codec import sha256, tagged_hash
from gridpact.core.model import TieRule
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.orderbook.matching import Matching
from gridpact.ledger.orderbook.orders import Orders
from gridpact.ledger.orderbook.reference import (
    Quote,
    Trade,
    build_matching,
    match_stage,
    pairs,
    quotes,
)
from gridpact.ledger.orderbook.reference import allocate_fills as filled_in_order
from gridpact.markets.auction.reference import match_plain

type Match = Callable[[Orders, Orders, TieRule], Matching]
type Book = tuple[Orders, Orders]
ties = st.sampled_from(list(TieRule))
COLUMNS = [field.name for field in fields(Orders) if field.name not in {"senders", "book"}]
"""Names of the array fields of `Orders`."""


@dataclass(frozen=True)
class Numbers:
    """Strategies for the prices and energies of an order book."""

    price: st.SearchStrategy[int]
    energy: st.SearchStrategy[int]
    slack: st.SearchStrategy[int]
    """Distance between an order's quote and its limit."""


TIED = Numbers(st.integers(40, 46), st.integers(1, 9), st.integers(0, 6))
WIDE = Numbers(st.integers(0, 10_000), st.integers(1, 10_000), st.integers(0, 4_000))
ENDS = Numbers(
    st.sampled_from([0, 1, 2**16, QUANTITY_MAX - 1, QUANTITY_MAX]),
    st.sampled_from([1, 2, 2**11, 2**22 + 1, QUANTITY_MAX - 1, QUANTITY_MAX]),
    st.sampled_from([0, 1, QUANTITY_MAX]),
)


@st.composite
def books(draw: st.DrawFn, *kinds: Numbers, truthful: bool = False) -> Book:
    """Draw bids and offers whose ranks are unique across both sides and in random order."""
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


def filled_energy_wh(
    book: Book, result: Matching, stage: int | None = None
) -> tuple[list[int], ...]:
    """Traded energy of each bid and of each offer, in one stage or in both."""
    trades = result.trades
    bids, offers = ([0] * len(orders) for orders in book)
    for k in range(len(trades)):
        if stage in {None, int(trades.stage[k])}:
            bids[trades.bid[k]] += int(trades.energy_wh[k])
            offers[trades.offer[k]] += int(trades.energy_wh[k])
    return bids, offers


def select_rows(orders: Orders, rows: list[int]) -> Orders:
    index = np.array(rows, np.int64)
    return Orders(
        orders.price_micro_per_kwh[index],
        orders.energy_wh[index],
        orders.limit_micro_per_kwh[index],
        orders.submitted_ms[index],
        orders.rank[index],
    )


def intersection_wh(book: Book) -> int:
    """Return the volume at which supply and demand intersect, by trying every price."""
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
    """Reference implementation of `match_quotes`."""
    sellers, buyers = quotes(bids, offers, tie)
    return build_matching(match_stage(sellers, buyers, tie, stage=1), sellers, buyers)


def uniform_plain(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Clear at the midpoint of all market-clearing prices."""
    result = match_quotes_plain(bids, offers, tie)
    prices = clearing_prices(bids, offers)
    middle = (min(prices) + max(prices)) // 2 if prices else 0
    return at_prices(result, [middle] * len(result.trades))


def clearing_prices(bids: Orders, offers: Orders) -> list[int]:
    """Return the quoted prices that clear the market at the intersection volume.

    Orders that gain at the price must be filled completely; orders at the price may be filled in
    part.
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
    """Let each buyer in turn take the cheapest energy, then assign it to the sellers."""
    sellers, buyers = quotes(bids, offers, tie)[0], quotes(bids, offers, TieRule.TIME)[1]
    sellers.sort(key=lambda quote: (quote.price_micro_per_kwh, quote.turn))
    buyers.sort(key=lambda quote: quote.turn)
    left, bought = [quote.energy_wh for quote in sellers], []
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
    return apply_trades(trades, sellers, buyers)


def muda_plain(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Split the orders by lot, price each half from the other half, and match in lot order."""
    sellers, buyers = quotes(bids, offers, TieRule.PRO_RATA)
    seed = tagged_hash(b"gridpact/muda/v1", b"")
    lot = {
        quote.turn[1]: int.from_bytes(sha256(seed + str(quote.turn[1]).encode())[:7], "big")
        for quote in sellers + buyers
    }
    for quote in sellers + buyers:
        quote.turn = (lot[quote.turn[1]], quote.turn[1])
    trades = []
    for half in (0, 1):
        rows = [
            [row for row, quote in enumerate(side) if quote.turn[0] % 2 != half]
            for side in (buyers, sellers)
        ]
        prices = clearing_prices(select_rows(bids, rows[0]), select_rows(offers, rows[1]))
        if not prices:
            continue
        price = (min(prices) + max(prices)) // 2
        sides = [
            sorted(
                (quote for quote in side if quote.turn[0] % 2 == half), key=lambda quote: quote.turn
            )
            for side in (sellers, buyers)
        ]
        selling = [quote for quote in sides[0] if quote.price_micro_per_kwh <= price]
        buying = [quote for quote in sides[1] if quote.price_micro_per_kwh >= price]
        matches = pairs(
            selling,
            [quote.energy_wh for quote in selling],
            buying,
            [quote.energy_wh for quote in buying],
        )
        trades += [Trade(1, seller, buyer, energy, 2 * price) for seller, buyer, energy in matches]
    return apply_trades(trades, sellers, buyers)


def apply_trades(trades: list[Trade], sellers: list[Quote], buyers: list[Quote]) -> Matching:
    """Subtract the trades from the quotes, and build the matching in row order."""
    for trade in trades:
        trade.seller.energy_wh -= trade.energy_wh
        trade.buyer.energy_wh -= trade.energy_wh
    rows = [sorted(side, key=lambda quote: quote.row) for side in (sellers, buyers)]
    return build_matching(trades, *rows)


def continuous_plain(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Price each matched pair at the quote of the earlier order."""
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
"""Reference implementations by market name."""
TIES = {"continuous": TieRule.TIME}
"""Tie rules of the markets that ignore the configured rule."""
