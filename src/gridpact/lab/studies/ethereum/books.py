"""Random order books, cleared by the contract and by gridpact."""

from __future__ import annotations

from collections.abc import Sequence
from random import Random

from gridpact.core.model import TieRule
from gridpact.core.units import QUANTITY_MAX
from gridpact.lab.studies.ethereum.evm_client import Call, Game, Order, Play, Rules
from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.auction.matching import match

ORDERS_MAX = 24
KINDS = (
    (range(40, 47), range(1, 10), range(7)),  # few prices: ties everywhere
    (range(10_000), range(1, 10_001), range(4_000)),
    ((0, 1, QUANTITY_MAX - 1, QUANTITY_MAX), (1, 2, 2**22 + 1, QUANTITY_MAX), (0, 1, QUANTITY_MAX)),
)
"""Prices, energies, and how far limits may be from prices."""
ANY = Rules(1, 0, QUANTITY_MAX, QUANTITY_MAX)

Trade = list[int]
"""Stage, row of the seller, row of the buyer, Wh, twice the price."""


def random_book(chance: Random) -> list[Order]:
    """Draw a book of up to 24 orders."""
    prices, energies, slack = chance.choice(KINDS)
    book = []
    for _ in range(chance.randint(0, ORDERS_MAX)):
        buys, price, room = chance.random() < 0.5, chance.choice(prices), chance.choice(slack)
        limit = min(price + room, QUANTITY_MAX) if buys else max(price - room, 0)
        book.append((buys, chance.choice(energies), price, limit))
    return book


def cleared(book: Sequence[Order]) -> list[Trade]:
    """Clear a book with gridpact; empty orders do not count."""
    bid_rows = [row for row, (buys, wh, _, _) in enumerate(book) if wh and buys]
    offer_rows = [row for row, (buys, wh, _, _) in enumerate(book) if wh and not buys]
    trades = match(_side(book, bid_rows), _side(book, offer_rows), TieRule.PRO_RATA).trades
    return [
        [stage, offer_rows[offer], bid_rows[bid], wh, price_sum]
        for stage, offer, bid, wh, price_sum in zip(
            trades.stage.tolist(),
            trades.offer.tolist(),
            trades.bid.tolist(),
            trades.energy_wh.tolist(),
            trades.price_sum_micro_per_kwh.tolist(),
            strict=True,
        )
    ]


def _side(book: Sequence[Order], rows: list[int]) -> Orders:
    return Orders.of(
        energy_wh=[book[row][1] for row in rows],
        price_micro_per_kwh=[book[row][2] for row in rows],
        limit_micro_per_kwh=[book[row][3] for row in rows],
        rank=rows,
    )


def cleared_apart(play: Play, books: Sequence[Sequence[Order]], *, node: bool) -> list[list[Trade]]:
    """Clear books with the contract."""
    played = play(Game(ANY, [Call("match", [book]) for book in books], 1, node))
    return [answer.value for answer in played.answers]
