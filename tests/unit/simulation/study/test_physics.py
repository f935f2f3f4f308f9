"""Runs share power flows and carbon only if all inputs of these are equal."""

from dataclasses import replace

import msgspec
import pytest

from gridpact.simulation.scenario import builtin_scenario, load_profiles
from gridpact.simulation.study import run_study

VILLAGE = replace(builtin_scenario(), slot_length_s=6 * 3600, days=2)
# With emissions from the plants, batteries carry carbon from one day to the next.
RULES = msgspec.structs.replace(VILLAGE.carbon.rules, generation_mg_per_kwh=50_000)
NETWORK, CARBON = VILLAGE.network, replace(VILLAGE.carbon, rules=RULES)
VILLAGE = replace(VILLAGE, carbon=CARBON)


def change_last_day(scenario):
    profiles = load_profiles(scenario)
    load_wh = profiles.load_wh.copy()
    load_wh[0, -1] += 1_000
    return replace(scenario, profiles=replace(profiles, load_wh=load_wh))


@pytest.fixture(scope="module")
def filled():
    run_study(VILLAGE, cache := {})
    return cache


@pytest.mark.parametrize(
    ("changes", "new_days"),
    [
        ({"seed": 2}, 0),
        ({"mechanism": "uniform"}, 0),
        ({"profiles": change_last_day(VILLAGE).profiles}, 1),
        ({"carbon": None}, 2),
        ({"carbon": replace(CARBON, import_mg_per_kwh=100_000)}, 2),
        ({"network": replace(NETWORK, power_factor_permille=900)}, 2),
        ({"network": replace(NETWORK, limits=replace(NETWORK.limits, loading_max_percent=5))}, 2),
    ],
)
def test_a_cache_changes_no_result(changes, new_days, filled):
    scenario, cache = replace(VILLAGE, **changes), dict(filled)
    cached, plain = run_study(scenario, cache), run_study(scenario)
    assert len(cache) - len(filled) == new_days
    assert cached.grid_slots.equals(plain.grid_slots)
    assert cached.carbon_slots.equals(plain.carbon_slots)
    assert (cached.carbon, cached.transaction_bytes) == (plain.carbon, plain.transaction_bytes)
