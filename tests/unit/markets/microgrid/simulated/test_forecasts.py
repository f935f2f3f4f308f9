"""Simulated microgrids of version 2 bid forecasts from past readings, as real members do."""

from dataclasses import replace
from datetime import date

import pytest
from tests.support.hourly_street import HISTORY_DAYS, describe_street

from gridpact.apps.api import choose_scenario
from gridpact.markets.microgrid.io.days import rural_quarters
from gridpact.markets.microgrid.simulated.days import Data, Day
from gridpact.markets.microgrid.simulated.operators import NO_READINGS
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import load_profiles, prices_of
from gridpact.simulation.scenario.setting_effects import NO_EFFECT, list_ineffective_settings

NOON = 12
HOMES = {
    # The load is 100 Wh on the first day of the history, 700 Wh on its last, and then 3000 Wh.
    "ada": {"load": lambda day, _: 0.1 * (day + 1) if day < HISTORY_DAYS else 3},
    "sun": {"load": lambda *_: 1, "pv": lambda _, hour: 4 * (hour == NOON)},
}
BATTERY = {"capacity_wh": 4000, "charge_w": 1000, "discharge_w": 1000}
EXACT = {"mechanism": "microgrid", "forecast_error_permille": 0, "forecast_news_permille": 0}


def load_data(folder, days=1, **changes):
    content = describe_street(folder, HOMES, "microgrid", days=days) | {"days": days} | changes
    scenario = choose_scenario(content, days=None, seed=None, market=None)
    profiles = load_profiles(scenario)
    return Data(scenario, profiles, prices_of(scenario, profiles))


def bid_at_noon(data, day=0):
    """Return the load and the generation that each microgrid bids for noon."""
    bids = Day(data, day, None).bids(24 * day + NOON)
    return [(bid.load_wh[0], bid.renewable_wh[0]) for bid in bids]


def test_bids_know_the_previous_day_but_not_their_own(tmp_path):
    data = load_data(tmp_path, days=2)
    assert [bid_at_noon(data, day)[0] for day in (0, 1)] == [(700, 0), (3000, 0)]
    assert Day(data, 0, None).read_meters(NOON)[0].consumed_wh == 3000


@pytest.mark.parametrize(
    ("changes", "bid"), [({}, (0, 3000)), ({"battery": BATTERY}, (1000, 4000))]
)
def test_only_a_microgrid_with_plants_to_schedule_bids_gross_energy(changes, bid, tmp_path):
    assert bid_at_noon(load_data(tmp_path, **changes))[1] == bid


@pytest.mark.parametrize(
    ("changes", "load_wh"),
    [
        ({"agents": {"forecast": "seasonal_naive"}}, 100),
        ({"agents": {"forecast": "seasonal_naive", "season_days": 3}}, 500),
        ({"agents": {"forecast": "learned"}}, 100),
        # Without a whole season of history, the real agents' forecast stands in.
        ({"agents": {"forecast": "seasonal_naive", "season_days": 14}}, 700),
        ({"market": EXACT}, 3000),
    ],
)
def test_keys_apply_when_set(changes, load_wh, tmp_path):
    assert bid_at_noon(load_data(tmp_path, **changes))[0] == (load_wh, 0)


def test_one_error_key_gives_the_bids_of_version_1(tmp_path):
    market = {"mechanism": "microgrid", "forecast_error_permille": 50}
    bids = bid_at_noon(load_data(tmp_path, market=market))
    assert bids == bid_at_noon(load_data(tmp_path, version=1))
    assert 0 < abs(bids[0][0] - 3000) < 500


def test_rural_quarters_have_the_history_of_their_households():
    scenario = rural_quarters()
    data = Data(scenario, scenario.profiles, ())
    assert not data.forecasts.lacked_readings
    assert replace(data, scenario=rural_quarters(village="rural-day-v1")).forecasts is None


@pytest.mark.parametrize(("first_day", "is_reported"), [(5, True), (6, False)])
def test_a_first_day_without_readings_is_reported(first_day, is_reported, tmp_path):
    content = describe_street(tmp_path, HOMES, "microgrid")
    content |= {"first_day": date(2025, 5, first_day), "battery": BATTERY}
    result = run_scenario(
        choose_scenario(content, days=None, seed=None, market=None), tmp_path / "run"
    )
    assert (NO_READINGS in result.remarks) == is_reported


@pytest.mark.parametrize(
    ("changes", "is_unused"), [({}, False), ({"version": 1}, True), ({"market": EXACT}, True)]
)
def test_an_unused_forecast_key_is_reported(changes, is_unused, tmp_path):
    scenario = load_data(tmp_path, agents={"season_days": 3}, **changes).scenario
    warnings = list_ineffective_settings(scenario)
    assert any(f"agents.season_days{NO_EFFECT}" in warning for warning in warnings) == is_unused
