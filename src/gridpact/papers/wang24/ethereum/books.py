"""Random order books, cleared by the contract and by gridpact."""

from collections.abc import Sequence
from random import Random

from gridpact.core.model import TieRule
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.auction.matching import match
from gridpact.papers.wang24.ethereum.evm_client import Call, CallSequence, Executor, Order, Rules

ORDERS_MAX = 24
KINDS = (
    (range(40, 47), range(1, 10), range(7)),  # few prices: ties everywhere
    (range(10_000), range(1, 10_001), range(4_000)),
    ((0, 1, QUANTITY_MAX - 1, QUANTITY_MAX), (1, 2, 2**22 + 1, QUANTITY_MAX), (0, 1, QUANTITY_MAX)),
)
"""Value ranges of prices, energies and the distance between limit and price."""
ANY = Rules(1, 0, QUANTITY_MAX, QUANTITY_MAX)

Trade = list[int]
"""Stage, seller's row, buyer's row, energy in Wh, and twice the price."""


def random_book(rng: Random) -> list[Order]:
    """Draw a book of up to 24 orders."""
    prices, energies, slack = rng.choice(KINDS)
    book = []
    for _ in range(rng.randint(0, ORDERS_MAX)):
        buys, price, margin = rng.random() < 0.5, rng.choice(prices), rng.choice(slack)
        limit = min(price + margin, QUANTITY_MAX) if buys else max(price - margin, 0)
        book.append((buys, rng.choice(energies), price, limit))
    return book


def clear_book(book: Sequence[Order]) -> list[Trade]:
    """Clear a book with gridpact, ignoring orders without energy."""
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


def clear_on_evm(
    play: Executor, books: Sequence[Sequence[Order]], *, node: bool
) -> list[list[Trade]]:
    """Clear books with the contract."""
    results = play(CallSequence(ANY, [Call("match", [book]) for book in books], 1, node))
    return [answer.value for answer in results.answers]
