"""The default planner and forecast of each scenario version."""

import pytest
from tests.support.noon_homes import build_scenario, list_members

import gridpact
from gridpact.apps.api.runs import choose_scenario
from gridpact.core.model import Forecasting
from gridpact.core.model.assets import Planning
from gridpact.core.registry import MARKETS
from gridpact.simulation.scenario.setting_effects import list_ineffective_settings

STORING = {"sun": {"load": 0.3, "pv": 4, "battery": {"capacity_wh": 5000, "charge_w": 3000}}}


def load(market="auction", **tables):
    return choose_scenario(build_scenario(STORING, market, **tables), days=None, seed=None)


@pytest.mark.parametrize(
    ("keys", "planning", "forecasting"),
    [
        ({"version": 1}, Planning.SELF_CONSUMPTION, Forecasting.SEASONAL_NAIVE),
        ({}, Planning.LOCAL_MARKET, Forecasting.BACKTESTED),
        ({"slot_length_s": 7200}, Planning.LOCAL_MARKET, Forecasting.SEASONAL_NAIVE),
    ],
)
def test_defaults_follow_the_version(keys, planning, forecasting):
    scenario = load(**keys)
    assert (scenario.members[0].home.planning, scenario.forecasting) == (planning, forecasting)


@pytest.mark.parametrize("market", MARKETS)
def test_defaults_raise_no_warning(market):
    assert not [text for text in list_ineffective_settings(load(market)) if "agents." in text]


def test_the_gain_holds_against_a_home_that_preheats_without_a_market():
    homes = {"sun": {"load": 0.3, "pv": 4, "heat_pump": {}}, "ada": {"load": 0.3}}
    street = build_scenario(homes, "auction", 3, weather={"temperature_c": 5})
    default, preheating = (
        list_members(gridpact.run(street | {"agents": agents}, engine="memory"))["sun"]
        for agents in ({}, {"planning": "arbitrage"})
    )
    assert default["without_market_nano"] >= preheating["without_market_nano"] - 10**8


@pytest.mark.parametrize("market", ["auction", "bilateral", "blocks", "requests"])
def test_a_car_waits_for_the_neighbours_sun_in_every_market(market):
    car = {"name": "car", "capacity_wh": 40_000, "charge_w": 11_000, "from": "01:00", "to": "23:00"}
    car |= {"arrival_wh": 30_000, "needed_wh": 38_000}
    homes = {"sun": {"load": 0.3, "pv": 4}, "ada": {"load": 0.3, "vehicle": [car]}}
    run = gridpact.run(build_scenario(homes, market), engine="memory")
    assert list_members(run)["ada"]["bought_wh"] > 9000
