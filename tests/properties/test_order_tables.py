"""A frame, the same rows as a file, and the ledger's matcher give the same trades in every book."""

from random import Random

import pandas as pd
import polars as pl
import pytest
from tests.support.order_books import COLUMNS, PLAIN

from gridpact.apps.api.markets import clear
from gridpact.core.registry import BUILT_IN_ORDER_BOOKS, MARKETS, load
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.orderbook.orders import Orders, Senders
from gridpact.markets.order_book.book_clearing import TIES

pytestmark = pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")
RANGES = [(range(40, 45), range(1, 6)), (range(10**6), range(1, 5000))]
RANGES.append(([0, 1, QUANTITY_MAX - 1, QUANTITY_MAX], [1, 2, QUANTITY_MAX]))


def draw_orders(seed):
    """Draw slots with many ties or extreme values, also one-sided ones, in random row order."""
    rng = Random(seed)
    rows = []
    for slot in rng.sample(range(100), rng.choice([1, 3, 40])):
        prices, energies = rng.choice(RANGES)
        sides = rng.choice([["bid"], ["offer"], *[["bid", "offer"]] * 4])
        for side in rng.choices(sides, k=rng.randint(1, 14)):
            price, other = rng.choice(prices), rng.choice(prices)
            rows.append(
                {
                    "participant": f"p{rng.randrange(8)}",
                    "slot": slot,
                    "side": side,
                    "price_micro_per_kwh": price,
                    "energy_wh": rng.choice(energies),
                    "limit_micro_per_kwh": (max if side == "bid" else min)(price, other),
                    "submitted_ms": rng.randrange(3),
                }
            )
    rng.shuffle(rows)
    ids = rng.sample(range(2000), len(rows))
    return [row | {"order_id": number} for row, number in zip(rows, ids, strict=True)]


def match_each_slot(rows, match, tie):
    """Return the trades, unmatched orders and reference prices, with one call for each slot."""
    trades, unmatched, references = [], [], []
    for slot in sorted({row["slot"] for row in rows}):
        bids, offers = (
            [row for row in rows if (row["slot"], row["side"]) == (slot, side)]
            for side in ("bid", "offer")
        )
        result = match(build_side(bids, slot), build_side(offers, slot), tie)
        made = result.trades
        trades += [
            (slot, offers[offer]["order_id"], bids[bid]["order_id"], stage, wh / 1e3, twice / 2e6)
            for offer, bid, stage, wh, twice in zip(
                made.offer, made.bid, made.stage, made.energy_wh, made.price_sum_micro_per_kwh,
                strict=True,
            )
        ]  # fmt: skip
        left_wh = [*result.remaining_bid_wh, *result.remaining_offer_wh]
        left = zip(bids + offers, left_wh, strict=True)
        unmatched += sorted((row["order_id"], wh / 1e3) for row, wh in left if wh)
        reference = result.reference_price_micro_per_kwh
        references.append(None if reference is None else reference / 1e6)
    return trades, unmatched, references


def build_side(rows, slot):
    columns = {name: [row[name.replace("rank", "order_id")] for row in rows] for name in COLUMNS}
    return Orders.of(**columns, senders=Senders(str(slot), [row["participant"] for row in rows]))


@pytest.mark.parametrize("tie", TIES)
@pytest.mark.parametrize("market", BUILT_IN_ORDER_BOOKS)
def test_frames_files_and_the_ledger_agree(market, tie, tmp_path):
    for seed in range(12):
        rows = draw_orders(seed)
        expected = match_each_slot(rows, load(MARKETS[market].match), TIES[tie])
        if market != "muda":  # Its reference draws lots by rank, not by sender.
            assert match_each_slot(rows, PLAIN[market], TIES[tie]) == expected
        pl.DataFrame(rows).write_csv(tmp_path / "orders.csv")
        for data in (pd.DataFrame(rows), pl.DataFrame(rows), tmp_path / "orders.csv"):
            tables = clear(market, data, tie=tie)
            assert (
                tables["trades"].drop("seller", "buyer", "payment").rows(),
                tables["unmatched"].select("order_id", "energy_kwh").rows(),
                tables["slots"]["reference_price_per_kwh"].to_list(),
            ) == expected, seed
