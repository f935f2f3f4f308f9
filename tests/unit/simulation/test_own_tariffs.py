"""Participants with a tariff of their own: reading it, every market, and the comparison."""

from collections import Counter
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import polars as pl
import pytest

import gridpact
from gridpact.apps.api.runs import choose_scenario
from gridpact.core.errors import InputError
from gridpact.core.model import LineKind, Settlement
from gridpact.core.registry import BUILT_IN_ORDER_BOOKS
from gridpact.node import SimulatedKeys
from gridpact.simulation.comparison.metrics import Comparison, market_day
from gridpact.simulation.comparison.page import comparison_page
from gridpact.simulation.comparison.summary import comparison_json
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.totals import accounts_of
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.runner.genesis import genesis_of
from gridpact.simulation.scenario import load_profiles
from gridpact.simulation.scenario.own_tariffs import MemberPrices
from gridpact.simulation.study import run_study

START = datetime(2027, 6, 7, tzinfo=UTC)
SLOT_S = 6 * 3600
NET_WH = {"cheap": -1000, "dear": -1000, "usual": -1000, "old": 1000, "new": 1000}
TARIFFS = {"cheap": {"retail": 0.15}, "dear": {"retail": 0.40}, "old": {"feed_in": 0.25}}
EVENING = {"days": "all", "from": "18:00", "to": "24:00"}
CENT_NANO = 10**7


def describe(tariffs=TARIFFS, net_wh=NET_WH, **keys):
    """Return a street with the same energy in every slot. The band is 8 to 27 cents."""
    times = [START + timedelta(seconds=SLOT_S * n) for n in range(-12, 4)]
    frame = pl.DataFrame({"time": times, **{name: [abs(wh)] * 16 for name, wh in net_wh.items()}})
    return {
        "version": 2,
        "name": "street",
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": START.date(),
        "slot_length_s": SLOT_S,
        "tariff": {"retail": 0.32, "feed_in": 0.08, "network_fee": 0.05},
        "profiles": {"frame": frame, "unit": "wh"},
        "agents": {"season_days": 3},
        "participant": [
            {"id": name, "pv" if wh > 0 else "load": name, "tariff": tariffs.get(name, {})}
            for name, wh in net_wh.items()
        ],
        **keys,
    }


def load(tariffs=TARIFFS, **keys):
    return choose_scenario(describe(tariffs, **keys), days=None, seed=None)


def sum_gains_nano(result):
    return {account.participant_id: account.difference_nano for account in accounts_of(result)}


def test_a_price_that_a_tariff_omits_is_the_scenarios_with_its_windows():
    common = {"retail": 0.32, "feed_in": 0.08, "network_fee": 0.05}
    common["window"] = [{**EVENING, "retail": 0.5, "feed_in": 0.1}]
    spot = pl.DataFrame({"time": describe()["profiles"]["frame"]["time"], "price": range(-8, 8)})
    series = {"frame": spot, "unit": "ct/kWh", "markup": -0.05}
    tariffs = {
        "cheap": {"retail": 0.2, "window": [{**EVENING, "retail": 0.25}]},
        "dear": {"retail_series": series},
        "old": {"feed_in": 0.25},
    }
    scenario = load(tariffs, tariff=common)
    retail, feed_in = (MemberPrices(scenario, load_profiles(scenario)).table // 10_000).tolist()
    assert retail[:3] == [[20, 20, 20, 25], [-1, 0, 1, 2], [32, 32, 32, 50]]
    assert (feed_in[0], feed_in[3]) == ([8, 8, 8, 10], [25] * 4)


@pytest.mark.parametrize(
    ("tariff", "version", "where"),
    [
        ({"retail": 0.3}, 1, "tariff"),
        ({"retail": 30}, 2, "tariff.retail"),
        ({"network_fee": 0.01}, 2, "tariff.network_fee"),
        ({"feed_in": 0.1, "window": [{**EVENING, "retail": 0.4}]}, 2, "tariff.window[1].retail"),
    ],
)
def test_a_wrong_tariff_is_rejected(tariff, version, where):
    with pytest.raises(InputError) as caught:
        load({"cheap": tariff}, version=version)
    assert f"scenario: participant[1].{where}" in [
        problem.where for problem in caught.value.problems
    ]


@pytest.mark.parametrize(
    "market",
    [
        *(
            {"mechanism": name}
            for name in (*BUILT_IN_ORDER_BOOKS, "requests", "blocks", "bilateral")
        ),
        {"mechanism": "microgrid"},
        {"settlement": Settlement.FIRM},
    ],
    ids=lambda market: market.get("mechanism", "firm"),
)
def test_nobody_loses_against_its_own_tariff(market, tmp_path):
    result = run_scenario(replace(load(), **market), tmp_path, engine="memory")
    accounts = {account.participant_id: account for account in accounts_of(result)}
    assert accounts["cheap"].baseline_nano == -4 * 15 * CENT_NANO
    assert accounts["old"].baseline_nano == 4 * 25 * CENT_NANO
    gains_nano = sum_gains_nano(result)
    assert min(gains_nano.values()) >= 0 < max(gains_nano.values())
    assert result.money_residual_nano == result.energy_residual_wh == 0


def test_scarce_energy_goes_to_the_dearest_supplier():
    # Five on each side make the sums public, from which the default quotes know the scarcity.
    net_wh = {
        f"{side}{n}": wh for side, wh in (("seller", 200), ("buyer", -1000)) for n in range(5)
    }
    study = run_study(load({"buyer3": {"retail": 0.33}}, net_wh=net_wh))
    assert +Counter({a.participant_id: a.bought_wh for a in study.accounts}) == {"buyer3": 4000}


def test_members_can_lose_by_plain_sharing(tmp_path):
    result = run_scenario(replace(load(), mechanism="sharing"), tmp_path, engine="memory")
    assert sum_gains_nano(result)["old"] == 4 * (175 - 250) * CENT_NANO // 10
    assert "own supplier" in market_report(result).bills_text()
    lines = [line for bill in result.bills if bill.participant_id == "cheap" for line in bill.lines]
    prices = {line.price_sum_micro_per_kwh for line in lines if line.kind == LineKind.GRID_IMPORT}
    assert prices == {2 * 150_000}


def test_a_strategy_sees_its_own_tariff_and_is_bound_by_it():
    seen = set()

    def bid_highest(context):
        seen.add(context.tariff.retail_micro_per_kwh)
        return context.highest_micro_per_kwh

    result = gridpact.run(describe(), engine="memory", strategy={"cheap": bid_highest})
    assert seen == {150_000}
    assert result.members["difference_nano"].min() >= 0


@pytest.mark.parametrize("planning", ["optimised", "local_market"])
def test_a_battery_plans_by_its_own_tariff(planning):
    def charge_wh(tariff):
        content = describe({"cheap": tariff})
        battery = {"capacity_wh": 2000, "charge_w": 1000, "allow_grid_charging": True}
        content["participant"] = content["participant"][:1]
        content["participant"][0] |= {"own_battery": True, "battery": battery, "planning": planning}
        return (
            run_study(choose_scenario(content, days=None, seed=None)).homes["discharged_wh"].sum()
        )

    assert charge_wh({"retail": 0.2, "window": [{**EVENING, "retail": 0.6}]}) > 900 > charge_wh({})


def test_a_comparison_shows_the_gain_over_sharing_and_the_losers():
    scenario = load()
    days = [
        market_day(run_study(replace(scenario, mechanism=name)), name)
        for name in ("auction", "sharing")
    ]
    comparison = Comparison("street", "", "", 1, "EUR", 5, 4, tuple(days), {}, "", "", 3)
    auction, sharing = comparison_json(comparison)["markets"].values()
    assert auction["gain_over_sharing_nano"] == auction["gain_nano"] - sharing["gain_nano"] > 0
    assert (auction["losers"], sharing["losers"]) == ([], ["old", "cheap"])
    assert "old loses 0.30" in comparison_page(comparison)


def test_version_1_stays_with_the_first_rules_that_have_own_tariffs():
    assert genesis_of(replace(load(), version=1), SimulatedKeys(1)).app_version == 10
