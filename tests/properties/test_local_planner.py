"""Homes that plan for the local market use its surplus, neither herding nor oscillating."""

import datetime as dt
from dataclasses import replace
from itertools import product
from random import Random

import numpy as np
import polars as pl
import pytest
from tests.support.searches import cases

from gridpact.apps.api.runs import choose_scenario
from gridpact.core.model import Settlement
from gridpact.core.model.assets import FlexibleLoad
from gridpact.core.units import UWH_PER_WH
from gridpact.operations.agents.slot_costs import SlotMarket, SlotOutlook, Tier, add_outlook
from gridpact.operations.agents.storage import Storage
from gridpact.operations.agents.store_schedule import Store, schedule_store
from gridpact.simulation.agents import local_shares
from gridpact.simulation.agents.loads import choose_flexible_wh, disutility_pico
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.runner.population import Population
from gridpact.simulation.scenario import load_profiles, prices_of
from gridpact.simulation.scenario.setting_effects import list_ineffective_settings
from gridpact.simulation.study import ARRAYS, run_study, summarize_run

HISTORY_DAYS, HOMES = 7, 30
BELL_KWH = dict(zip(range(8, 17), (5, 12, 20, 26, 28, 26, 20, 12, 5), strict=True))
"""A daily surplus of 154 kWh by hour, for 30 boilers that need 120 kWh and could draw 60 kW."""
BOILER = {"name": "boiler", "energy_wh": 4000, "power_w": 2000, "from": "00:00", "to": "23:00"}
BOILER |= {"interruptible": True}
CAR = {"name": "car", "capacity_wh": 40_000, "charge_w": 11_000, "from": "01:00", "to": "22:00"}
CAR |= {"arrival_wh": 20_000, "needed_wh": 23_800}
BATTERY = {"capacity_wh": 8000, "charge_w": 4000, "discharge_w": 4000}


def shine(day, hour):
    return BELL_KWH.get(hour, 0)


def build_street(homes, sun=shine, load=lambda *_: 0, days=1, **tables):
    """Return a scenario of one plant and some homes; the series are kWh by day and hour."""
    hours = range(24 * (HISTORY_DAYS + days))
    start = dt.datetime(2025, 6, 1, tzinfo=dt.UTC)
    series = {"sun": sun} | {f"load-{number}": load for number in range(len(homes))}
    columns = {name: [float(f(*divmod(h, 24))) for h in hours] for name, f in series.items()}
    frame = pl.DataFrame({"time": [start + dt.timedelta(hours=h) for h in hours], **columns})
    members = [{"id": f"home-{n}", "load": f"load-{n}", **home} for n, home in enumerate(homes)]
    scenario = {
        "version": 1,
        "name": "street",
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": dt.date(2025, 6, 8),
        "days": days,
        "slot_length_s": 3600,
        "tariff": {"retail": 0.32, "feed_in": 0.08, "network_fee": 0.05},
        "profiles": {"frame": frame, "unit": "kwh"},
        "agents": {"planning": "local_market"},
        "accounts": {"mode": "postpaid"},
        "participant": [{"id": "plant", "pv": "sun"}, *members],
    }
    return choose_scenario(scenario | tables, days=None, seed=None)


def read_days(study, column):
    return study.slots[column].to_numpy().reshape(-1, 24)


def check_crowd(device, sun_factor, missed_percent):
    """Assert that equal homes use a limited surplus from the first day on, and steadily."""
    scenario = build_street([device] * HOMES, lambda *time: shine(*time) * sun_factor, days=10)
    study = run_study(scenario)
    load_wh, import_wh = read_days(study, "load_wh"), read_days(study, "grid_import_wh")
    demand_wh, supply_wh = HOMES * 4000, 1000 * sum(BELL_KWH.values()) * sun_factor
    assert (load_wh.sum(axis=1) == demand_wh).all()
    assert load_wh.max() <= 0.3 * demand_wh  # All boilers at once would draw half of it.
    missed_wh = import_wh.sum(axis=1) - max(0, demand_wh - supply_wh)
    assert missed_wh.max() <= demand_wh * missed_percent / 100
    moved_wh = np.abs(np.diff(load_wh, axis=0)).sum(axis=1) / 2
    assert moved_wh.max() <= 0.15 * demand_wh
    assert moved_wh[-1] <= 0.01 * demand_wh


CROWDS = {
    "interruptible": ({"deferrable": [BOILER]}, 1),
    "uninterruptible": ({"deferrable": [BOILER | {"interruptible": False}]}, 15),
    "car": ({"vehicle": [CAR]}, 1),
}
"""Each home's device, and the percentage of the demand that may miss the surplus."""


@cases(
    ("crowd", "sun_factor"),
    [("interruptible", 1), ("uninterruptible", 1), ("car", 0.5)],
    [("interruptible", 0.5), ("uninterruptible", 0.5), ("car", 1)],
)
def test_equal_homes_share_a_limited_surplus_steadily(crowd, sun_factor):
    device, missed_percent = CROWDS[crowd]
    check_crowd(device, sun_factor, missed_percent)


def test_homes_that_each_count_on_the_whole_surplus_fail_that_check(monkeypatch):
    share_out = local_shares._share_out
    monkeypatch.setattr(local_shares, "_share_out", lambda *given: share_out(*given[:3], 1))
    with pytest.raises(AssertionError):
        check_crowd({"vehicle": [CAR]}, 0.5, 1)


def test_plans_do_not_depend_on_the_future():
    def cloud_over(day, hour):
        return shine(day, hour + 5 * (day > HISTORY_DAYS))

    homes = [{"deferrable": [BOILER]}] * 3
    usual, shifted = (
        read_days(run_study(build_street(homes, sun, days=3)), "load_wh")
        for sun in (shine, cloud_over)
    )
    assert (usual[:2] == shifted[:2]).all()
    assert (usual[2] != shifted[2]).any()


@pytest.mark.parametrize(("sunny_days", "is_at_noon"), [(1, False), (7, True)])
def test_a_rare_surplus_does_not_beat_a_cheap_night(sunny_days, is_at_noon):
    night = {"days": "all", "from": "00:00", "to": "05:00", "retail": 0.27}
    scenario = build_street(
        [{"deferrable": [BOILER]}],
        lambda day, hour: shine(day, hour) * (day >= HISTORY_DAYS - sunny_days),
        tariff={"retail": 0.32, "feed_in": 0.08, "network_fee": 0.05, "window": [night]},
    )
    (load_wh,) = read_days(run_study(scenario), "load_wh")
    assert load_wh[8:17].sum() == 4000 * is_at_noon
    assert load_wh[:5].sum() == 4000 * (not is_at_noon)


def test_a_battery_buys_the_surplus_only_with_a_market():
    home = {"battery": BATTERY | {"allow_grid_charging": True}}
    scenario = build_street([home], load=lambda _, hour: hour in {19, 20})
    assert run_study(scenario).slots["grid_import_wh"].sum() == 0
    profiles = load_profiles(scenario)
    alone = Population(scenario, profiles, prices_of(scenario, profiles), has_market=False)
    alone.begin_day(0, 24)
    assert alone.planned_wh(0, 24)[1].tolist() == [-1000 * (h in {19, 20}) for h in range(24)]


@pytest.mark.parametrize(("wear", "sold_wh"), [(0, 2000), (0.1, 0)])
def test_a_battery_sells_what_neighbours_need_if_that_covers_its_wear(wear, sold_wh):
    battery = BATTERY | {"wear_micro_per_kwh": round(wear * 1e6)}
    owner = {"id": "plant", "pv": "sun", "battery": battery}
    scenario = build_street(
        [{}],
        load=lambda _, hour: hour in {19, 20},
        days=2,
        participant=[owner, {"id": "neighbour", "load": "load-0"}],
    )
    assert read_days(run_study(scenario), "traded_wh")[0].sum() == sold_wh


def test_homes_learn_the_price_at_which_the_market_clears():
    scenario = build_street([{"deferrable": [BOILER]}], days=2)
    profiles = load_profiles(scenario)
    population = Population(scenario, profiles, prices_of(scenario, profiles))
    population.shares.record_price(12, 80_000)  # The history counts at the middle, 175,000.
    population.metered_wh[:, :24] = profiles.pv_wh[:, :24]
    outlooks = population.shares.look_ahead(24, np.zeros((2, 24), np.int64), population.metered_wh)[
        1
    ]
    mean = (6 * 175_000 + 80_000) // 7
    assert outlooks[profiles.slots[36].start_s].purchases == (Tier(mean + 50_000, 28_000),)


def test_a_home_that_has_not_joined_claims_no_share():
    boiler = {"deferrable": [BOILER]}
    scenario = build_street([boiler, boiler | {"from": dt.date(2025, 6, 9)}], days=2)
    profiles = load_profiles(scenario)
    population = Population(scenario, profiles, prices_of(scenario, profiles))
    population.begin_day(0, 24)
    (tier,) = population.get_planner(1).outlooks[profiles.slots[12].start_s].purchases
    assert tier.energy_wh == 1000 * BELL_KWH[12]


def test_nobody_counts_on_a_plant_that_has_left():
    plant = {"id": "plant", "pv": "sun", "to": dt.date(2025, 6, 8)}
    home = {"id": "home", "load": "load-0", "deferrable": [BOILER]}
    scenario = build_street([{}], days=2, participant=[plant, home])
    profiles = load_profiles(scenario)
    population = Population(scenario, profiles, prices_of(scenario, profiles))
    for first, has_share in ((0, True), (24, False)):
        population.begin_day(first, first + 24)
        outlook = population.get_planner(1).outlooks[profiles.slots[first + 12].start_s]
        assert bool(outlook.purchases) == has_share


def test_a_load_waits_for_own_sunshine_that_the_forecast_lacks():
    def shine_at_noon(day, hour):
        return 5 * (day > 0 and hour in {12, 13})  # The forecast repeats day 0.

    home = {"id": "home", "pv": "sun", "deferrable": [BOILER]}
    study = run_study(build_street([], shine_at_noon, participant=[home]))
    assert study.slots["grid_import_wh"].sum() == 0


def test_a_market_without_a_slot_price_is_reported():
    scenario = build_street([{"deferrable": [BOILER]}])
    assert not list_ineffective_settings(scenario)
    (warning,) = list_ineffective_settings(replace(scenario, mechanism="bilateral"))
    assert warning.startswith("agents.planning ")


def test_a_sharing_community_uses_its_surplus():
    scenario = build_street([{"deferrable": [BOILER]}], days=2, market={"mechanism": "sharing"})
    assert read_days(run_study(scenario), "grid_import_wh")[1].sum() == 0


@cases("seed", [0, 3], [1, 2])
def test_arrays_equal_the_ledger(seed, tmp_path):
    rng = Random(seed)
    homes = [
        {"battery": BATTERY | {"allow_grid_charging": True}, "deferrable": [BOILER]},
        {"vehicle": [CAR | {"discharge_w": 3000}], "heat_pump": {}},
        {"deferrable": [BOILER | {"interruptible": False}]},
    ]
    scenario = build_street(
        homes,
        lambda day, hour: round(shine(day, hour) * rng.random() / 2, 3),
        lambda *_: round(rng.random(), 3),
        days=2,
        seed=seed,
        weather={"temperature_c": 5},
        agents={"planning": "local_market", "quoting": "random"},
        market={"mechanism": ("auction", "uniform")[seed // 2]},
    )
    scenario = replace(scenario, settlement=list(Settlement)[seed % 2])
    arrays = run_study(scenario)
    ledger = summarize_run(run_scenario(scenario, tmp_path / "ledger", engine="memory"), ())
    assert arrays.engine == ARRAYS
    assert arrays.accounts == ledger.accounts
    assert arrays.slots.equals(ledger.slots)
    assert arrays.homes.equals(ledger.homes)
    assert arrays.homes["shortfalls"].sum() == 0


def draw_market(rng):
    sell, low_sale, high_sale, low_buy, high_buy, buy = sorted(rng.sample(range(1, 40), 6))
    purchases = (Tier(low_buy, rng.randint(1, 2)), Tier(high_buy, 1))
    sales = (Tier(high_sale, rng.randint(1, 2)), Tier(low_sale, 1))
    market = SlotMarket(buy, sell, rng.choice((None, 3)))
    return add_outlook(market, SlotOutlook(purchases, sales, 0), 16, rng.choice((0, 32)))


@pytest.mark.parametrize("seed", range(20))
def test_the_merit_order_adds_up_to_the_cost_and_gives_the_best_flexible_load(seed):
    rng = Random(seed)
    market, net_wh = draw_market(rng), rng.randint(-6, 6)
    prices = [price for price, wh in market.steps(net_wh) for _ in range(wh or 30)]
    costs = [market.exchange_nano(net_wh - used_wh) for used_wh in range(31)]
    assert np.diff(costs).tolist() == prices[:30] == sorted(prices[:30])
    load = FlexibleLoad(
        name="pump",
        power_min_w=0,
        power_nominal_w=20,
        power_max_w=30,
        disutility_micro_per_kw2h=rng.choice((200, 500, 1500)),
    )
    totals = [1000 * cost + disutility_pico(load, 3600, wh - 20) for wh, cost in enumerate(costs)]
    assert totals[choose_flexible_wh(load, 3600, net_wh, market)[0]] == min(totals)


@pytest.mark.parametrize("seed", range(20))
def test_a_store_costs_as_little_as_the_best_of_all_schedules(seed):
    rng = Random(seed)
    markets = [draw_market(rng).strip_steering() for _ in range(4)]
    surplus_wh = [rng.randint(-4, 4) for _ in markets]
    stored_wh, leftover, wear = rng.randint(0, 4), rng.randint(1, 40), rng.randint(0, 5)
    storage = Storage(2, 2, UWH_PER_WH, 0, 4 * UWH_PER_WH, 1, 1, UWH_PER_WH)
    floors_uwh = [0, 2 * UWH_PER_WH, 0, 0]
    store = Store(storage, stored_wh * UWH_PER_WH, [2] * 4, [2] * 4, floors_uwh, wear, 4_000_000)

    def compute_cost(flows_wh):
        levels_wh = stored_wh + np.cumsum(flows_wh)
        if levels_wh.min() < 0 or levels_wh.max() > 4 or levels_wh[1] < 2:
            return float("inf")
        slots = zip(markets, surplus_wh, flows_wh, strict=True)
        paid = sum(m.exchange_nano(left - flow) + wear * max(0, -flow) for m, left, flow in slots)
        return paid - leftover * levels_wh[-1]

    best = min(map(compute_cost, product(range(-2, 3), repeat=4)))
    assert compute_cost(schedule_store(store, surplus_wh, markets, leftover)) == best
