"""Price series, grid charges, import limits, devices and planning for the market in one scenario.

The run covers the autumn clock change and the end of October.
"""

import datetime as dt

import numpy as np
import polars as pl
import pytest
from tests.properties.test_baseline import CAR, by_member, check_gains, load, write_cable

import gridpact
from gridpact.simulation.study import ARRAYS, run_study, summarize_run

pytestmark = pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")

HOURS = 73


def build_series(prices_per_mwh):
    start = dt.datetime(2016, 10, 29, 22, tzinfo=dt.UTC)
    times = [start + dt.timedelta(hours=hour) for hour in range(HOURS)]
    frame = pl.DataFrame({"time": times, "price": prices_per_mwh.round(2)})
    return {"frame": frame, "unit": "EUR/MWh", "markup": 0}


def draw_street(folder, seed):
    rng = np.random.default_rng(seed)
    spot = rng.uniform(-450, 300, HOURS)
    return {
        "version": 1,
        "name": "combined",
        "seed": seed,
        "currency": "EUR",
        "time_zone": "Europe/Berlin",
        "first_day": dt.date(2016, 10, 30),
        "days": 3,
        "slot_length_s": 2 * 3600,
        "profiles": {"source": "simbench"},
        "tariff": {
            "retail_series": build_series(spot + 200),
            "feed_in_series": build_series(spot),
            "network_fee_series": build_series(rng.uniform(0, 260, HOURS)),
        },
        "network": write_cable(folder),
        "metering": {"late_permille": 100},
        "grid_charges": {"capacity_per_kw_month": 4.0, "distance_per_ohm": 0.01},
        "import_limit": [
            {"from": "16:00", "to": "22:00", "power_w": 1000},
            {"from": "00:00", "to": "04:00", "power_w": 1000, "announced": False},
        ],
        "battery": {"capacity_wh": 10_000, "charge_w": 5_000, "discharge_w": 5_000},
        "agents": {"planning": "local_market", "peak_premium": 0.1},
        "population": {
            "homes": 6,
            "bus": ["near", "far"],
            "pv_percent": 50,
            "pv_min_w": 20_000,
            "pv_max_w": 40_000,
            "battery_percent": 34,
            "vehicle_percent": 50,
            "vehicle": [CAR | {"needed_wh": 48_000, "distance_km": 40}],
            "heat_pump_percent": 50,
            "heat_pump": {"power_w": 5000},
        },
    }


def test_arrays_equal_the_ledger_and_gains_are_the_difference_of_two_runs(tmp_path):
    street = draw_street(tmp_path, seed=1)
    market = gridpact.run(load(street), engine="memory")
    study, expected = run_study(load(street)), summarize_run(market.result)
    assert study.engine == ARRAYS
    assert study.accounts == expected.accounts
    assert study.sum_tables().equals(expected.sum_tables())
    for table in ("slots", "homes", "homes_without_market", "grid_slots"):
        assert getattr(study, table).equals(getattr(expected, table)), table

    prohibitive = street["tariff"] | {"network_fee_series": build_series(np.full(HOURS, 900.0))}
    alone = gridpact.run(load(street, tariff=prohibitive), engine="memory")
    assert alone.slots["traded_wh"].sum() == 0
    check_gains(market, alone)

    billed = market.bills.group_by("participant").agg(
        billed_nano=pl.sum("total_nano") + pl.sum("corrections_nano")
    )
    for row in market.members.join(billed, on="participant").iter_rows(named=True):
        charges_nano = row["location_fees_nano"] + row["capacity_nano"]
        assert row["total_nano"] == row["billed_nano"] + charges_nano

    assert market.slots["length_s"].sum() == HOURS * 3600
    assert market.slots.filter(pl.col("retail_micro_per_kwh") < 0)["traded_wh"].sum() > 0
    assert market.members["location_fees_nano"].sum() < 0
    assert by_member(market, "capacity_nano") != by_member(alone, "capacity_nano")
