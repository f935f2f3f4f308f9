"""An order book in which nothing trades gives no member a gain."""

import datetime as dt
from itertools import product

import numpy as np
import polars as pl
import pytest
from tests.support.searches import search, sized

import gridpact
from gridpact.apps.api.runs import choose_scenario
from gridpact.core.model.assets import Planning
from gridpact.simulation.study import run_study

pytestmark = pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")

SLOT_HOURS, DAYS, HISTORY_DAYS = 3, sized(2, 3), 7
NIGHT = {"days": "all", "from": "00:00", "to": "06:00", "retail": 0.15}
BOILER = {"name": "boiler", "energy_wh": 3_000, "power_w": 1_000, "from": "00:00", "to": "18:00"}


def draw_street(seed, planning, settlement, has_pv):
    """Draw homes without a counterparty: three that only buy, or a single one with PV."""
    rng = np.random.default_rng(seed)
    hours = np.arange(0, 24 * (HISTORY_DAYS + DAYS), SLOT_HOURS)
    start = dt.datetime(2025, 3, 1, tzinfo=dt.UTC)
    columns = {"time": [start + dt.timedelta(hours=int(hour)) for hour in hours]}
    columns["pv"] = rng.uniform(2, 15, len(hours)).round(2) * np.isin(hours % 24, (9, 12))
    battery = {"capacity_wh": 6_000, "charge_w": 1_000, "allow_grid_charging": True}
    homes = []
    for number in range(1 if has_pv else 3):
        # Without PV, the load exceeds the battery's power, so that no home ever exports.
        low_kwh = 0.2 if has_pv else 3.5
        columns[f"load{number}"] = rng.uniform(low_kwh, low_kwh + 1, len(hours)).round(2)
        home = {"id": f"home{number}", "load": f"load{number}", "battery": battery}
        if has_pv:
            home["pv"] = "pv"
        if (seed + number) % 2:  # Homes with further devices are dispatched by other code.
            home["deferrable"] = [BOILER]
        homes.append(home)
    street = {
        "version": 1,
        "name": "street",
        "seed": seed,
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": dt.date(2025, 3, 1 + HISTORY_DAYS),
        "days": DAYS,
        "slot_length_s": SLOT_HOURS * 3600,
        "market": {"settlement": settlement},
        "tariff": {"retail": 0.35, "feed_in": 0.08, "network_fee": 0.02, "window": [NIGHT]},
        "profiles": {"frame": pl.DataFrame(columns), "unit": "kwh"},
        "agents": {"planning": planning.name.lower()},
        "participant": homes,
    }
    return choose_scenario(street, days=None, seed=None)


CASES = list(product(Planning, ("metered", "firm"), (False, True)))


@search
@pytest.mark.parametrize(("planning", "settlement", "has_pv"), CASES)
def test_without_trades_nobody_gains_and_only_a_poor_planner_loses(planning, settlement, has_pv):
    # The seed decides which homes have a boiler. Three homes include both kinds with any seed.
    for seed in range(2 if has_pv else sized(1, 2)):
        scenario = draw_street(seed, planning, settlement, has_pv)
        market = gridpact.run(scenario, engine="memory")
        assert market.slots["orders"].sum() > 0
        assert market.slots["traded_wh"].sum() == 0
        paired = market.result.homes_without_market
        poor = {home.participant_id for home in paired if home.planning is not planning}
        for name, gain_nano in market.members.select("participant", "difference_nano").rows():
            assert gain_nano < 0 if name in poor else gain_nano == 0
        assert set(market.result.changed_members) == poor
        columns = ["metered_net_wh", "net_without_market_wh"]
        assert run_study(scenario).slots[columns].equals(market.slots[columns])
