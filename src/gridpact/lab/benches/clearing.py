"""How fast the auction clears, with the plain loop timed on the same books in the same run.

The ratio is what travels between machines; seconds are those of the machine at hand.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from time import perf_counter

import numpy as np

from gridpact.core.errors import invariant
from gridpact.core.jit import force_path
from gridpact.core.model import Side, TieRule
from gridpact.core.model.preferences import Preference, SellerChoice
from gridpact.core.registry import load, order_books
from gridpact.lab.benches.timer import best_of
from gridpact.ledger.orderbook.orders import Orders, Senders
from gridpact.markets.auction.matching import match
from gridpact.markets.auction.reference import match_plain
from gridpact.markets.blocks.clearing import Day, clear_day
from gridpact.markets.blocks.ladder import Ladder
from gridpact.markets.requests.matching import accept_offers

SIZES = (1_000, 10_000, 100_000, 500_000)
"""Orders per side."""

FEED_IN_MICRO_PER_KWH = 450_000
RETAIL_MICRO_PER_KWH = 670_000
"""Quotes lie between the prices outside the market. Source: [WANG24], section 4.1."""


def random_book(orders_per_side: int, seed: int) -> tuple[Orders, Orders]:
    """Bids and offers with even quotes between the tariffs, limits a little beyond the quotes.

    Ranks are shuffled and times differ, so nothing arrives sorted.
    """
    chance = np.random.default_rng(seed)
    sides = []
    for towards_limit in (1, -1):
        price = chance.integers(FEED_IN_MICRO_PER_KWH, RETAIL_MICRO_PER_KWH, orders_per_side)
        sides.append(
            Orders(
                price_micro_per_kwh=price,
                energy_wh=chance.integers(1, 5_000, orders_per_side),
                limit_micro_per_kwh=price
                + towards_limit * chance.integers(30_000, size=len(price)),
                submitted_ms=chance.integers(900_000, size=orders_per_side),
                rank=chance.permutation(orders_per_side),
            )
        )
    bids, offers = sides
    return bids, offers


@force_path(compiled=True)
def bench_clearing(sizes: Sequence[int] = SIZES) -> dict[str, dict[str, float | int]]:
    """Time the compiled auction against the plain loop, pro rata, and compare their results.

    Args:
        sizes: orders per side.
    Returns:
        per book `ours_s`, `baseline_s`, `ratio` (times faster), `orders` of both sides, `trades`,
        the time of every other order-book market by name, `requests_s`, `blocks_s` where slots
        clear together, and `preferring_s` of the auction where all bidders prefer near and green
        energy; and under `first_call` the time `ours_s` of the first clearing in this process,
        which compiles the kernel or loads it from numba's cache. No other time includes that.
    """
    started = perf_counter()
    match(*random_book(1, seed=0), TieRule.PRO_RATA)
    figures: dict[str, dict[str, float | int]] = {
        "first_call": {"ours_s": perf_counter() - started}
    }
    for size in sizes:
        bids, offers = random_book(size, seed=size)
        ours_s, ours = best_of(partial(match, bids, offers, TieRule.PRO_RATA))
        baseline_s, baseline = best_of(partial(match_plain, bids, offers, TieRule.PRO_RATA))
        invariant(ours == baseline, f"compiled and plain clearing differ at {size} orders a side")
        figures[f"{size}+{size}"] = {
            "ours_s": ours_s,
            "baseline_s": baseline_s,
            "ratio": baseline_s / ours_s,
            "orders": 2 * size,
            "trades": len(ours.trades),
        } | {
            f"{name.replace('-', '_')}_s": best_of(
                partial(load(market.match), bids, offers, TieRule.PRO_RATA)
            )[0]
            for name, market in order_books().items()
            if name != "auction"
        }
        figures[f"{size}+{size}"] |= {
            "requests_s": best_of(partial(accept_offers, bids, offers, TieRule.PRO_RATA))[0],
            "blocks_s": best_of(partial(clear_slot, bids, offers, TieRule.PRO_RATA))[0],
            "preferring_s": best_of(
                partial(match, *preferring(bids, offers), tie=TieRule.PRO_RATA)
            )[0],
        }
    return figures


def preferring(bids: Orders, offers: Orders) -> tuple[Orders, Orders]:
    """Return a book of members in streets of ten, half of whom have a certified plant."""
    sides = {"buyer": bids, "seller": offers}
    names = {what: [f"{what}-{row}" for row in range(len(side))] for what, side in sides.items()}
    members = {
        name: SellerChoice(Preference(f"street-{row // 10}", 1, 1), is_green=row % 2 == 0)
        for side in names.values()
        for row, name in enumerate(side)
    }
    buyers, sellers = (
        replace(side, senders=Senders("", names[what], members)) for what, side in sides.items()
    )
    return buyers, sellers


def clear_slot(bids: Orders, offers: Orders, _: TieRule) -> list[int]:
    """Return what each order trades where slots clear together, in a day of one slot."""
    quotes = [
        (side, price, energy_wh)
        for side, orders in ((Side.BID, bids), (Side.OFFER, offers))
        for price, energy_wh in zip(
            orders.price_micro_per_kwh.tolist(), orders.energy_wh.tolist(), strict=True
        )
    ]
    ladder = Ladder(quotes, range(FEED_IN_MICRO_PER_KWH, RETAIL_MICRO_PER_KWH + 1))
    clear_day(Day([ladder], []), [])
    return ladder.filled_wh(0)
