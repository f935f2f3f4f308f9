"""Values computed by hand from the equations in docs/papers/cesdt23.md, compared with the code."""

import msgspec
import numpy as np
import pytest

from gridpact.core.model.assets import Battery
from gridpact.markets.requests.rules import DEFAULT_RULES
from gridpact.markets.requests.suggested_price import suggested_price
from gridpact.markets.requests.terms import RecentTrades
from gridpact.operations.agents.storage import step, storage_of
from gridpact.simulation.agents.solar import pv_simple

HALF_HOUR_S = 1800


def test_a_panels_output():
    # P = 25 m2 * 0.18 * 0.8 kW/m2 = 3.6 kW
    assert pv_simple(25.0, 0.18, np.array([0.8]), HALF_HOUR_S).tolist() == [1800]


@pytest.mark.parametrize(
    ("power_w", "stored_wh"),
    [
        (0, 2980),  # E' = 3 - 0.02 * 0.5 * (3 - 1)
        (2000, 3880),  # 2.98 + 0.9 * 2 * 0.5
        (-1600, 1980),  # 2.98 - 1.6 * 0.5 / 0.8
        (4000, 4105),  # 2.98 + 0.9 * 2.5 * 0.5, at the rating
    ],
)
def test_a_batterys_energy_after_half_an_hour(power_w, stored_wh):
    battery = Battery(
        capacity_wh=5000,
        charge_w=2500,
        discharge_w=2500,
        charge_permille=900,
        discharge_permille=800,
        stored_initial_wh=3000,
        stored_min_wh=1000,
        stored_max_wh=5000,
        self_discharge_ppm_per_hour=20_000,
    )
    storage = storage_of(battery, HALF_HOUR_S)
    result = step(storage, storage.level_uwh(battery.stored_initial_wh), power_w // 2)
    assert result.stored_uwh == storage.level_uwh(stored_wh)


@pytest.mark.parametrize(
    ("recent", "price_micro_per_kwh"),
    [
        (RecentTrades([160_000, 200_000], 6000, 2000), 202_000),  # 0.18 + 0.4 * 0.11 * 4 / 8
        (RecentTrades([160_000, 200_000], 1000, 7000), 147_000),  # 0.18 - 0.4 * 0.11 * 6 / 8
        (RecentTrades([110_000], 1000, 7000), 100_000),  # 0.077 is below the band
        (RecentTrades([], 0, 0), 210_000),  # (0.10 + 0.32) / 2
    ],
)
def test_the_suggested_price(recent, price_micro_per_kwh):
    rules = msgspec.structs.replace(DEFAULT_RULES, scarcity_percent=40)
    assert suggested_price(rules, recent, range(100_000, 320_001)) == price_micro_per_kwh
