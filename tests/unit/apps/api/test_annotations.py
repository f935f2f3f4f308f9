"""Users' functions whose annotations name types that are imported only for a type checker."""

from datetime import UTC, datetime, timedelta

import polars as pl
import pytest

import gridpact

NOTEBOOK = """
from dataclasses import dataclass
from functools import cache
from typing import TYPE_CHECKING

from gridpact.ledger.orderbook.matching import match_quotes

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact import OrderBook, QuoteContext
    from gridpact.core.model import TieRule
    from gridpact.ledger.orderbook.matching import Matching
    from gridpact.ledger.orderbook.orders import Orders

def price(book: OrderBook) -> Sequence[int]:
    return book.offers.price_micro_per_kwh[book.trades.offer]

def match(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    return match_quotes(bids, offers, tie)

@cache
def find_margins(cents: int) -> Sequence[int]:
    return [cents * 10_000]

def keep_margin(context: QuoteContext, cents: int = 1) -> int:
    if context.forecast_wh > 0:
        return context.lowest_micro_per_kwh + find_margins(cents)[0]
    return context.highest_micro_per_kwh - find_margins(cents)[0]

@dataclass
class Margins:
    cents: Sequence[int]

    def __call__(self, context: QuoteContext) -> int:
        return keep_margin(context, self.cents[0])
"""
USER = {"__name__": "__main__"}
exec(NOTEBOOK, USER)  # noqa: S102

ORDERS = pl.DataFrame(
    {
        "slot": ["2024-06-02T12:00:00+00:00"] * 2,
        "participant": ["ada", "bob"],
        "side": ["offer", "bid"],
        "energy_kwh": [1.0, 4.0],
        "price_per_kwh": [0.10, 0.30],
    }
)
TIMES = [datetime(2024, 6, 1, tzinfo=UTC) + timedelta(hours=hour) for hour in range(48)]
SCENARIO = {
    "version": 2,
    "name": "pair",
    "currency": "EUR",
    "time_zone": "UTC",
    "first_day": "2024-06-02",
    "slot_length_s": 3600,
    "agents": {"season_days": 1},
    "tariff": {"retail": 0.35, "feed_in": 0.10, "network_fee": 0},
    "profiles": {
        "frame": pl.DataFrame({"time": TIMES, "a": 0.1, "sun": 0.3, "b": 0.5}),
        "unit": "kwh",
    },
    "participant": [{"id": "ada", "load": "a", "pv": "sun"}, {"id": "bob", "load": "b"}],
}


@pytest.mark.parametrize(("rule", "price"), [("price", 0.10), ("match", 0.20)])
def test_an_annotated_rule_clears_orders(rule, price):
    trades = gridpact.clear(USER[rule], ORDERS, retail=0.35, feed_in=0.08)["trades"]
    assert trades.select("energy_kwh", "price_per_kwh").rows() == [(1, price)]


@pytest.mark.parametrize("strategy", [USER["keep_margin"], USER["Margins"]([1])])
def test_a_sweep_copies_annotated_functions_and_gives_the_result_of_a_run(strategy):
    result = gridpact.run(SCENARIO, engine="memory", market=USER["price"], strategy=strategy)
    vary = {"market": [USER["price"]], "strategy": [strategy]}
    swept = gridpact.sweep_gains(SCENARIO, vary, jobs=1).members.sort("participant")
    assert set(result.trades["price_micro_per_kwh"]) == {110_000}  # feed-in and the margin
    assert swept["total_nano"].equals(result.members.sort("participant")["total_nano"])
