"""Identical homes that plan for the local market do not all move to a tariff's cheapest hour."""

import datetime as dt
from itertools import cycle

import polars as pl
import pytest
from tests.properties.test_local_planner import BATTERY, BOILER, CAR, build_street
from tests.support.searches import cases

from gridpact.core.errors import InputError
from gridpact.simulation.study import run_study

HOMES, DAYS = 20, 2
DEVICES = {
    "car": {"vehicle": [CAR | {"needed_wh": 30_000}]},
    "boiler": {"deferrable": [BOILER]},
    "uninterruptible": {"deferrable": [BOILER | {"interruptible": False}]},
    "battery": {"battery": BATTERY | {"allow_grid_charging": True, "charge_w": 8000}},
    "heat pump": {"heat_pump": {"power_w": 6000}},
}


def run_street(device, lowest, **agents):
    """Run homes without sun whose price is `lowest` at 06:00 and 20 cents higher in the evening."""
    hours = range(24 * (DAYS + 1))
    start = dt.datetime(2025, 6, 8, tzinfo=dt.UTC)
    prices = [lowest + (0.2 if 17 <= h % 24 < 22 else 0.003 * abs(h % 24 - 6)) for h in hours]
    frame = pl.DataFrame({"time": [start + dt.timedelta(hours=h) for h in hours], "price": prices})
    scenario = build_street(
        [device] * HOMES,
        sun=lambda *_: 0,
        load=lambda _, hour: 1.5 * (17 <= hour < 22 and "battery" in device),
        days=DAYS,
        tariff={
            "retail_series": {"frame": frame, "unit": "EUR/kWh", "markup": 0},
            "feed_in": min(0, lowest),
            "network_fee": 0,
        },
        weather={"temperature_c": 8},
        agents={"planning": "local_market", **agents},
    )
    return run_study(scenario)


@cases(("device", "lowest"), zip(DEVICES, cycle((0.2, -0.1))), zip(DEVICES, cycle((-0.1, 0.2))))
def test_the_premium_lowers_the_peak_at_a_bounded_cost(device, lowest):
    study = run_street(DEVICES[device], lowest)
    follower = run_street(DEVICES[device], lowest, peak_premium=0)
    assert study.import_peak_w <= 0.7 * follower.import_peak_w
    assert study.import_peak_without_market_w <= 0.7 * follower.import_peak_without_market_w
    assert study.homes["missing_wh"].sum() == study.homes["cold_mkh"].sum() == 0
    paid_nano, least_nano = (-sum(a.total_nano for a in s.accounts) for s in (study, follower))
    assert paid_nano - least_nano <= 30_000 * follower.slots["grid_import_wh"].sum()


def test_without_the_premium_all_cars_charge_in_the_cheapest_hour():
    load_wh = run_street(DEVICES["car"], 0.2, peak_premium=0).slots["load_wh"]
    assert (load_wh > 0).arg_true().to_list() == [6, 30]


def test_a_negative_premium_is_rejected():
    with pytest.raises(InputError, match="peak_premium"):
        run_street(DEVICES["car"], 0.2, peak_premium=-0.01)
