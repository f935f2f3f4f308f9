"""Matching in plain Python: the reference for `merit_order` and `kernels`.

It is written for readability, and shares only the order validation with them.
"""

from collections import deque
from dataclasses import dataclass
from itertools import groupby

import numpy as np

from gridpact.core.model import TieRule
from gridpact.core.units import split_by_largest_remainder
from gridpact.ledger.orderbook.matching import Matching, Trades
from gridpact.ledger.orderbook.orders import Orders, check_books


@dataclass(slots=True)
class Quote:
    """One order while it is matched."""

    row: int
    """Row of the order in its side."""
    price_micro_per_kwh: int
    limit_micro_per_kwh: int
    turn: tuple[int, int]
    """Priority among quotes of the same price; lower comes first."""
    energy_wh: int
    """Remaining unmatched energy."""


@dataclass(slots=True)
class Trade:
    """One matched pair."""

    stage: int
    seller: Quote
    buyer: Quote
    energy_wh: int
    price_sum_micro_per_kwh: int


def quotes(bids: Orders, offers: Orders, tie: TieRule) -> tuple[list[Quote], list[Quote]]:
    """Check a book; return the quotes of its sellers and of its buyers, row by row."""
    check_books(bids, offers)
    return _quotes(offers, tie), _quotes(bids, tie)


def match_stage(
    sellers: list[Quote], buyers: list[Quote], tie: TieRule, *, stage: int
) -> list[Trade]:
    """Match quotes at the midpoint of each pair and subtract the traded energy from them."""
    sellers = _queue_sellers(sellers)
    buyers = sorted(
        (quote for quote in buyers if quote.energy_wh),
        key=lambda quote: (-quote.price_micro_per_kwh, quote.turn),
    )
    volume = sum(
        energy
        for _, _, energy in pairs(
            sellers,
            [quote.energy_wh for quote in sellers],
            buyers,
            [quote.energy_wh for quote in buyers],
        )
    )
    sold, bought = allocate_fills(sellers, volume, tie), allocate_fills(buyers, volume, tie)
    return _execute(pairs(sellers, sold, buyers, bought), stage)


def build_matching(trades: list[Trade], sellers: list[Quote], buyers: list[Quote]) -> Matching:
    """Convert the trades and remaining quotes of plain Python matching to arrays."""
    rows = [
        (t.stage, t.seller.row, t.buyer.row, t.energy_wh, t.price_sum_micro_per_kwh) for t in trades
    ]
    table = np.array(rows, np.int64).reshape(-1, 5)
    return Matching(
        trades=Trades(*(np.ascontiguousarray(column) for column in table.T)),
        remaining_offer_wh=np.array([quote.energy_wh for quote in sellers], np.int64),
        remaining_bid_wh=np.array([quote.energy_wh for quote in buyers], np.int64),
    )


def _queue_sellers(sellers: list[Quote]) -> list[Quote]:
    """Return the sellers that have energy left, cheapest first."""
    return sorted(
        (quote for quote in sellers if quote.energy_wh),
        key=lambda quote: (quote.price_micro_per_kwh, quote.turn),
    )


def _execute(matched: list[tuple[Quote, Quote, int]], stage: int) -> list[Trade]:
    """Trade each pair at its midpoint, and take the energy off both quotes."""
    trades = []
    for seller, buyer, energy in matched:
        price_sum = seller.price_micro_per_kwh + buyer.price_micro_per_kwh
        trades.append(Trade(stage, seller, buyer, energy, price_sum))
        seller.energy_wh -= energy
        buyer.energy_wh -= energy
    return trades


def _quotes(orders: Orders, tie: TieRule) -> list[Quote]:
    """Return the orders of one side, row by row."""
    rows = zip(
        orders.price_micro_per_kwh.tolist(),
        orders.limit_micro_per_kwh.tolist(),
        orders.submitted_ms.tolist(),
        orders.rank.tolist(),
        orders.energy_wh.tolist(),
        strict=True,
    )
    return [
        Quote(row, price, limit, (submitted if tie == TieRule.TIME else 0, rank), energy)
        for row, (price, limit, submitted, rank, energy) in enumerate(rows)
    ]


def pairs(
    sellers: list[Quote], sold: list[int], buyers: list[Quote], bought: list[int]
) -> list[tuple[Quote, Quote, int]]:
    """Pair the heads of both queues as long as their prices cross."""
    matched = []
    offered = deque((quote, energy) for quote, energy in zip(sellers, sold, strict=True) if energy)
    wanted = deque((quote, energy) for quote, energy in zip(buyers, bought, strict=True) if energy)
    while offered and wanted:
        (seller, offer_wh), (buyer, bid_wh) = offered[0], wanted[0]
        if seller.price_micro_per_kwh > buyer.price_micro_per_kwh:
            break
        energy = min(offer_wh, bid_wh)
        matched.append((seller, buyer, energy))
        offered[0] = (seller, offer_wh - energy)
        wanted[0] = (buyer, bid_wh - energy)
        if energy == offer_wh:
            offered.popleft()
        if energy == bid_wh:
            wanted.popleft()
    return matched


def allocate_fills(queue: list[Quote], volume: int, tie: TieRule) -> list[int]:
    """Return the filled energy of each quote when the queue is filled to `volume` in total."""
    parts: list[int] = []
    for _, group in groupby(queue, key=lambda quote: quote.price_micro_per_kwh):
        level = [quote.energy_wh for quote in group]
        level_volume = min(volume, sum(level))
        if tie == TieRule.PRO_RATA:
            parts += split_by_largest_remainder(level_volume, level)
        else:
            parts += _from_the_front(level_volume, level)
        volume -= level_volume
    return parts


def _from_the_front(volume: int, level: list[int]) -> list[int]:
    """Allocate `volume` within a price level in queue order."""
    fills = []
    for energy in level:
        fills.append(min(energy, volume))
        volume -= fills[-1]
    return fills
