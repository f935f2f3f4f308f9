"""Benchmark of auction clearing against the reference implementation on the same order books.

The ratio is comparable between machines; absolute times are not.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from time import perf_counter

import numpy as np
import polars as pl

from gridpact.core.errors import invariant
from gridpact.core.jit import force_path
from gridpact.core.model import Side, TieRule
from gridpact.core.model.preferences import Preference, SellerChoice
from gridpact.core.registry import load, order_books
from gridpact.lab.benches.timer import best_of, processor_ms
from gridpact.ledger.orderbook.orders import Orders, Senders
from gridpact.markets.auction.matching import match
from gridpact.markets.auction.reference import match_plain
from gridpact.markets.blocks.clearing import Day, clear_day
from gridpact.markets.blocks.ladder import Ladder
from gridpact.markets.order_book.result_tables import tabulate_trades
from gridpact.markets.order_book.table_clearing import clear_table
from gridpact.markets.requests.matching import accept_offers

SIZES = (1_000, 10_000, 100_000, 500_000)
"""Orders per side."""
SHAPES = ((96, 100), (8_760, 16), (1, 10_000))
"""Slots of a data frame, and orders in each."""

FEED_IN_MICRO_PER_KWH = 450_000
RETAIL_MICRO_PER_KWH = 670_000
"""The tariffs of [WANG24], section 4.1. Our quotes lie between them."""


def random_book(orders_per_side: int, seed: int) -> tuple[Orders, Orders]:
    """Return bids and offers with uniform prices between the tariffs and slightly wider limits.

    Ranks and submission times are random, so that the input is not presorted.
    """
    rng = np.random.default_rng(seed)
    sides = []
    for towards_limit in (1, -1):
        price = rng.integers(FEED_IN_MICRO_PER_KWH, RETAIL_MICRO_PER_KWH, orders_per_side)
        sides.append(
            Orders(
                price_micro_per_kwh=price,
                energy_wh=rng.integers(1, 5_000, orders_per_side),
                limit_micro_per_kwh=price + towards_limit * rng.integers(30_000, size=len(price)),
                submitted_ms=rng.integers(900_000, size=orders_per_side),
                rank=rng.permutation(orders_per_side),
            )
        )
    bids, offers = sides
    return bids, offers


@force_path(compiled=True)
def bench_clearing(
    sizes: Sequence[int] = SIZES, shapes: Sequence[tuple[int, int]] = SHAPES
) -> dict[str, dict[str, float | int]]:
    """Time the compiled pro-rata auction against the reference, and compare their results.

    Args:
        sizes: orders per side.
        shapes: slots of a data frame, and orders in each.

    Returns:
        For each book: `ours_s`, `baseline_s`, `ratio` (speed-up), `orders` of both sides, `trades`,
        the time of every other order-book market by name, `requests_s`, `blocks_s` for joint
        clearing of slots, and `preferring_s` for an auction in which all bidders prefer local green
        energy. `first_call` has `ours_s` of the first clearing in this process, which compiles the
        kernel or loads it from numba's cache; no other time includes that. For each shape: the
        processor time from a frame of orders to one of trades, in three markets by name.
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
        invariant(
            ours == baseline, f"compiled and reference clearing differ at {size} orders per side"
        )
        figures[f"{size}+{size}"] = {
            "ours_s": ours_s,
            "baseline_s": baseline_s,
            "ratio": baseline_s / ours_s,
            "orders": 2 * size,
            "trades": len(ours.trades),
        }
        figures[f"{size}+{size}"] |= {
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
    for slots, each in shapes:
        frame = random_frame(slots, each)
        figures[f"{slots}x{each}"] = {
            f"{name.replace('-', '_')}_ms": processor_ms(partial(clear_frame, frame, name))[0]
            for name in ("uniform", "auction", "pay-as-bid")
        }
    return figures


def random_frame(slots: int, orders_per_slot: int) -> pl.DataFrame:
    """Return orders as a researcher has them: texts as ids, times in a zone, and floats."""
    rng = np.random.default_rng(slots)
    rows = np.arange(slots * orders_per_slot)
    starts = pl.from_epoch(pl.Series(1_704_067_200 + rows // orders_per_slot * 900))
    return pl.DataFrame(
        {
            "order_id": [f"o{row}" for row in rows],
            "participant": [f"home-{row % orders_per_slot}" for row in rows],
            "slot": starts.dt.convert_time_zone("Europe/Berlin"),
            "side": rng.choice(["bid", "offer"], len(rows)),
            "price": rng.integers(800, 3_200, len(rows)) / 10_000,
            "energy_kwh": rng.integers(1, 3_000, len(rows)) / 1_000,
        }
    )


def clear_frame(frame: pl.DataFrame, market: str) -> pl.DataFrame:
    """Return the trades of a frame of orders, as `gridpact.clear` finds them."""
    return tabulate_trades(*clear_table(frame, market, "pro_rata", None))


def preferring(bids: Orders, offers: Orders) -> tuple[Orders, Orders]:
    """Add preferences to a book: streets of ten members, half of them with certified plants."""
    sides = {"buyer": bids, "seller": offers}
    names = {role: [f"{role}-{row}" for row in range(len(side))] for role, side in sides.items()}
    members = {
        name: SellerChoice(Preference(f"street-{row // 10}", 1, 1), is_green=row % 2 == 0)
        for side in names.values()
        for row, name in enumerate(side)
    }
    buyers, sellers = (
        replace(side, senders=Senders("", names[role], members)) for role, side in sides.items()
    )
    return buyers, sellers


def clear_slot(bids: Orders, offers: Orders, _: TieRule) -> list[int]:
    """Return each order's filled energy from joint clearing of a day with a single slot."""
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
