"""A battery without a stated charge starts as the days before the run have left it."""

from datetime import timedelta

import pytest
from tests.support.hourly_street import HISTORY_DAYS, describe_street

import gridpact
from gridpact.apps.api import choose_scenario
from gridpact.simulation.scenario import homes_of, load_profiles

BATTERY = {
    "capacity_wh": 5_000,
    "charge_w": 2_500,
    "charge_permille": 1_000,
    "discharge_permille": 1_000,
    "stored_min_wh": 500,
}
CAR = {
    "name": "car",
    "capacity_wh": 60_000,
    "charge_w": 11_000,
    "from": "18:00",
    "to": "07:00",
    "arrival_wh": 40_000,
    "needed_wh": 48_000,
}


def describe_home(folder, market="auction", version=2, dark_days=0):
    """Return a home that needs 100 Wh an hour, and whose battery is full at 14:00 on sunny days."""

    def plant(day, hour):
        return 2 * (10 <= hour < 14 and day < HISTORY_DAYS - dark_days)

    homes = {"sun": {"load": lambda *_: 0.1, "pv": plant}, "ada": {"load": lambda *_: 1}}
    content = describe_street(folder, homes, market, version)
    return content | {"battery": dict(BATTERY)}


def find_start_wh(content):
    scenario = choose_scenario(content, days=None, seed=None)
    return homes_of(scenario, load_profiles(scenario))["sun"].battery.stored_initial_wh


@pytest.mark.parametrize(("dark_days", "start_wh"), [(0, 4_000), (1, 1_600), (2, 500)])
def test_the_charge_follows_from_self_consumption(dark_days, start_wh, tmp_path):
    assert find_start_wh(describe_home(tmp_path, dark_days=dark_days)) == start_wh


def test_a_market_that_needs_no_history_starts_with_the_same_charge(tmp_path):
    content = describe_home(tmp_path, "sharing") | {"agents": {"planning": "plain"}}
    assert find_start_wh(content) == 4_000


@pytest.mark.parametrize("market", ["auction", "sharing", "microgrid"])
def test_a_run_equals_one_that_states_the_derived_charge(market, tmp_path):
    def list_gains_nano(**charge):
        content = describe_home(tmp_path, market) | {"battery": BATTERY | charge}
        members = gridpact.run(content, engine="memory").members
        return members.select("total_nano", "difference_nano").rows()

    derived = list_gains_nano()
    assert derived == list_gains_nano(stored_initial_wh=4_000)
    assert derived != list_gains_nano(stored_initial_wh=500)


def test_without_earlier_days_a_battery_starts_at_its_minimum(tmp_path):
    content = describe_home(tmp_path, "sharing")
    content["first_day"] -= timedelta(HISTORY_DAYS)
    assert find_start_wh(content) == 500


def test_version_1_starts_at_the_minimum(tmp_path):
    assert find_start_wh(describe_home(tmp_path, version=1)) == 500


@pytest.mark.parametrize("version", [1, 2])
@pytest.mark.parametrize("stated_wh", [500, 2_000])
def test_a_stated_charge_is_kept(version, stated_wh, tmp_path):
    content = describe_home(tmp_path, version=version)
    content["battery"]["stored_initial_wh"] = stated_wh
    assert find_start_wh(content) == stated_wh


@pytest.mark.parametrize("device", [{"vehicle": [CAR]}, {"heat_pump": {}}])
def test_a_home_whose_profile_lacks_a_large_load_starts_at_the_minimum(device, tmp_path):
    content = describe_home(tmp_path)
    content["participant"][0] |= device
    assert find_start_wh(content) == 500
