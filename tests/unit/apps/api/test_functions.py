"""Dictionaries, data frames, market rules and strategies in `gridpact.run`."""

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
from gridpact.simulation.scenario.dictionary import convert_dictionary

TIMES = [datetime(2024, 6, 1, tzinfo=UTC) + timedelta(hours=hour) for hour in range(48)]
FRAME = pl.DataFrame({"time": TIMES, "a": 0.125, "sun": 0.25, "b": 0.5})
MANUAL: dict = {}
PAGE = (Path(__file__).parents[4] / "docs/how-to/python.md").read_text()
exec(re.search(r"def pay_as_offered.*?(?=\nresult =)", PAGE, re.DOTALL)[0], MANUAL)  # noqa: S102


def run(profiles=None, participants=None, **arguments):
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
        "participant": participants
        or [{"id": "ada", "load": "a", "pv": "sun"}, {"id": "bob", "load": "b"}],
    }
    return gridpact.run(scenario, **{"engine": "memory", **arguments})


def test_the_rule_and_strategy_of_the_manual_match_a_calculation_by_hand():
    result = run(market=MANUAL["pay_as_offered"], strategy=MANUAL["keep_margin"])
    price = 110_000  # the feed-in price and a margin of one cent
    trades = result.trades.select("seller", "buyer", "energy_wh", "price_micro_per_kwh")
    assert trades.rows() == [("ada", "bob", 1000, price)] * 3
    assert result.members["sales_nano"].sum() == 3 * 1000 * price
    assert result.all_orders["side"].to_list() == ["offer", "bid"] * 3
    assert result.scores["participant"].to_list() == ["ada", "bob"]


def street(**tables):
    return {
        "version": 2,
        "name": "street",
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": "2016-06-09",
        "slot_length_s": 7200,
        "tariff": {"retail": 0.30, "feed_in": 0.08, "network_fee": 0.04},
        "profiles": {"source": "simbench"},
        "population": {"homes": 6, "pv_percent": 34},
        **tables,
    }


@pytest.mark.parametrize(
    "tables",
    [
        {},
        {"agents": {"quoting": "adaptive"}, "market": {"settlement": "firm"}},
        {"agents": {"quoting": "random"}, "market": {"gates": 3}},
        {"population": {"homes": 6, "pv_percent": 34, "tariff": {"retail": 0.28, "feed_in": 0.09}}},
    ],
)
def test_the_default_quote_gives_the_default_bills(tables):
    default = gridpact.run(street(**tables), engine="memory")
    same = gridpact.run(street(**tables), engine="memory", strategy=lambda context: context.default)
    assert len(default.trades)
    assert same.all_orders.equals(default.all_orders)
    assert same.bills.equals(default.bills)


@pytest.mark.parametrize(("limit", "second_stage_wh"), [(None, 0), (210_000, 0), (200_000, 300)])
def test_a_limit_admits_an_order_to_the_second_stage(limit, second_stage_wh):
    participants = [
        {"id": "ada", "pv": "sun"},
        {"id": "bob", "load": "b"},
        {"id": "cyd", "pv": "a"},
    ]
    quotes = {  # Ada and Bob trade at 20 cents in the first stage, where Cyd asks too much.
        "ada": gridpact.Quote(150_000, 500),
        "bob": gridpact.Quote(250_000, -2000),
        "cyd": gridpact.Quote(290_000, 300, limit),
    }
    result = run(
        participants=participants,
        strategy=lambda context: quotes[context.member],
    )
    assert result.slots["second_stage_wh"].to_list() == [second_stage_wh] * 3


def test_the_manuals_strategy_keeps_the_default_energy_and_sets_a_limit():
    seen = []

    def concede(context):
        seen.append((context, MANUAL["concede_later"](context)))
        return seen[-1][1]

    run(strategy={"ada": concede})
    assert len(seen) == 3
    for context, quote in seen:
        assert quote == (context.highest_micro_per_kwh, context.default.energy_wh, 100_000)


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
        ({"strategy": lambda _: gridpact.Quote(200_000, 5, 200_001)}, "limit 200001"),
        ({"strategy": lambda _: gridpact.Quote(200_000, -5, 199_999)}, "limit 199999"),
        ({"market": lambda _a, _b, c, d: (c, d)}, "sweep_gains"),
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


def test_frames_are_read_without_a_file(monkeypatch):
    def write_text_only(frame, file=None, **options):
        assert file is None
        return write_csv(frame, **options)

    write_csv = pl.DataFrame.write_csv
    monkeypatch.setattr(pl.DataFrame, "write_csv", write_text_only)
    # Polars prints this float with an exponent, and the names could pass for a row of numbers.
    frame = FRAME.rename({"a": "1", "sun": "2"}).with_columns(b=1e-7)
    members = [{"id": "ada", "load": "1", "pv": "2"}, {"id": "bob", "load": "b"}]
    result = run({"frame": frame, "unit": "kwh"}, members)
    assert result.bills.equals(run({"frame": FRAME.with_columns(b=0.0), "unit": "kwh"}).bills)


def test_a_dictionary_takes_a_midnight_as_a_day_and_a_computed_price():
    content = convert_dictionary({"first_day": TIMES[0], "retail": 0.1 * 3, "share": 1 / 3})
    assert content == {"first_day": TIMES[0].date(), "retail": 0.3, "share": 1 / 3}
    with pytest.raises(InputError):
        convert_dictionary({"first_day": TIMES[1]})
