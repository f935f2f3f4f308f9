"""Dictionaries, data frames, market rules and strategies in `gridpact.run`."""

from __future__ import annotations

import asyncio
import re
import traceback
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

import polars as pl
import pytest

import gridpact
from gridpact.core.errors import InputError
from gridpact.ledger.orderbook.matching import match_quotes

TIMES = [datetime(2024, 6, 1, tzinfo=UTC) + timedelta(hours=hour) for hour in range(48)]
FRAME = pl.DataFrame({"time": TIMES, "a": 0.125, "sun": 0.25, "b": 0.5})
MANUAL: dict = {}
PAGE = (Path(__file__).parents[4] / "docs/how-to/python.md").read_text()
exec(re.search(r"import numpy.*?(?=\nresult =)", PAGE, re.DOTALL)[0], MANUAL)  # noqa: S102


def run(profiles=None, **arguments):
    """Trade three slots, in each of which ada offers 1 kWh and bob bids for 4 kWh."""
    scenario = {
        "version": 1,
        "name": "pair",
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": "2024-06-02",
        "slot_length_s": 28_800,
        "agents": {"season_days": 1},
        "market": {"scores": True},
        "tariff": {"retail": 0.35, "feed_in": 0.10, "network_fee": 0.05},
        "profiles": profiles or {"frame": FRAME, "unit": "kwh"},
        "participant": [{"id": "ada", "load": "a", "pv": "sun"}, {"id": "bob", "load": "b"}],
    }
    return gridpact.run(scenario, **{"engine": "memory", **arguments})


# The band is 10 to 30 cents. With a ratio of 1/4: 10 * 30 / (20 / 4 + 10) = 20.
# With a ratio of 1/2: 10 * 30 / (20 / 2 + 10) = 15.
@pytest.mark.parametrize(
    ("rule", "demand", "price"),
    [
        ("mid_market", 0.25, 200_000),
        ("supply_demand_ratio", 0.5, 200_000),
        ("supply_demand_ratio", 0.25, 150_000),
        ("supply_demand_ratio", 0.125, 100_000),
    ],
)
def test_the_rules_of_the_manual_match_a_calculation_by_hand(rule, demand, price):
    result = run({"frame": FRAME.with_columns(b=demand), "unit": "kwh"}, market=MANUAL[rule])
    trades = result.trades.select("seller", "buyer", "energy_wh", "price_micro_per_kwh")
    assert trades.rows() == [("ada", "bob", 1000, price)] * 3
    assert result.members["sales_nano"].sum() == 3 * 1000 * price
    assert result.all_orders["side"].to_list() == ["offer", "bid"] * 3
    assert result.scores["participant"].to_list() == ["ada", "bob"]


def test_the_manuals_ratio_rule_stays_between_the_quotes_of_its_strategy():
    frame = FRAME.with_columns(b=0.125)  # the ratio alone gives 10 cents, but ada asks for 11
    rule, strategy = MANUAL["supply_demand_ratio"], MANUAL["keep_margin"]
    result = run({"frame": frame, "unit": "kwh"}, market=rule, strategy=strategy)
    assert result.trades["price_micro_per_kwh"].to_list() == [110_000] * 3


def test_a_users_error_is_not_chained_to_the_event_loop():
    with pytest.raises(ZeroDivisionError) as caught:
        run(strategy=lambda _: 1 // 0, engine="embedded")
    assert caught.value.__context__ is None


def test_an_audit_needs_the_same_rule(tmp_path):
    def fixed(book, price):
        return price

    result = run(market=partial(fixed, price=120_000), engine="embedded", out=tmp_path / "out")

    async def audit_in_a_notebook():
        return result.audit()

    assert asyncio.run(audit_in_a_notebook()).ok
    assert gridpact.verify_bill(result.prove_bill("ada"), result.manifest.record_hash)
    assert gridpact.audit(result.ledger.parent, market=partial(fixed, price=120_000)).ok
    assert not gridpact.audit(result.ledger, market=partial(fixed, price=120_001)).ok
    with pytest.raises(InputError, match="Python function fixed"):
        gridpact.audit(result.ledger)


def test_a_strategy_sees_its_last_result_and_sets_its_order():
    seen = []

    def half(context):
        seen.append(context.last)
        return gridpact.Quote(140_000, context.forecast_wh // 2)

    assert run(strategy={"ada": half}).trades["energy_wh"].to_list() == [500] * 3
    assert seen[:2] == [None, gridpact.LastResult(500, 500, 220_000, 220_000, 1000)]


def test_a_strategy_offers_no_more_than_its_member_can_deliver():
    def sell(_):
        return gridpact.Quote(140_000, 50_000)

    # Ada's plant has generated at most 2 kWh in a slot, and Bob has none.
    assert run(strategy={"ada": sell}).trades["energy_wh"].to_list() == [2000] * 3
    assert run(
        strategy={"bob": sell, "ada": lambda _: gridpact.Quote(300_000, -500)}
    ).trades.is_empty()


def divide(context):
    return 1 // 0


@pytest.mark.parametrize(("argument", "engine"), [("market", "embedded"), ("strategy", "memory")])
def test_an_error_shows_only_the_frames_of_the_user(argument, engine):
    with pytest.raises(ZeroDivisionError) as caught:
        run(engine=engine, **{argument: divide})
    assert {frame.filename for frame in traceback.extract_tb(caught.tb)} == {__file__}
    assert re.search("divide.* in the slot at 2024-06-02 00:00 UTC", caught.value.__notes__[0])


def floats(bids, offers, tie):
    matching = match_quotes(bids, offers, tie)
    sums = matching.trades.price_sum_micro_per_kwh * 1.0
    return replace(matching, trades=replace(matching.trades, price_sum_micro_per_kwh=sums))


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ({"market": floats, "engine": "embedded"}, r"floats returned 400000.0 \(float\)"),
        ({"market": lambda _: float("nan")}, "returned nan"),
        ({"market": lambda _: [1, 2]}, "returned 2 values"),
        ({"market": lambda _: 5}, "not between the two quotes: 5 "),
        ({"market": divide, "engine": "raft"}, "process for each validator"),
        ({"strategy": lambda _: 0.2}, "for ada .* returned the price 0.2"),
        ({"strategy": {"eve": divide}}, "'eve' is not a member"),
        ({"profiles": {"frame": FRAME}}, "unit: is missing"),
    ],
)
def test_invalid_functions_and_frames_are_rejected(arguments, words):
    with pytest.raises(InputError, match=words):
        run(**arguments)


def test_a_pandas_frame_needs_a_time_zone():
    pandas = pytest.importorskip("pandas")
    frame = pandas.DataFrame(FRAME.drop("time").to_dict(as_series=False), index=TIMES)
    assert run({"frame": frame, "unit": "kwh"}).bills.equals(run().bills)
    with pytest.raises(InputError, match="time_zone: is missing"):
        run({"frame": frame.tz_localize(None), "unit": "kwh"})
