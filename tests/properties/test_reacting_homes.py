"""Homes that are stepped together react to the meter, revise their plans and price their peaks."""

from dataclasses import replace
from datetime import date
from random import Random

import numpy as np
import pytest
from tests.properties.test_local_planner import BATTERY, HISTORY_DAYS, build_street, shine
from tests.support.device_scenarios import BOILER, CAR, DISHWASHER, EVENING, build_scenario
from tests.support.optimal_homes import simulate_costs, solve_costs

from gridpact.core.model import Forecasting, Slot
from gridpact.core.model.assets import Battery, Home, Planning, PlanPrices
from gridpact.simulation.agents import HomePlanner, forecast_risk
from gridpact.simulation.agents.device_arrays import scale_exactly
from gridpact.simulation.agents.planned_home import PlannedHome
from gridpact.simulation.runner.population import Population, Positions
from gridpact.simulation.scenario import load_profiles, prices_of
from gridpact.simulation.scenario.home_tables import PLANNINGS

GRID_BATTERY = BATTERY | {"allow_grid_charging": True}
REGULAR_CAR = {"name": "car", "capacity_wh": 60_000, "charge_w": 11_000, "from": "18:00"}
REGULAR_CAR |= {"to": "07:00", "arrival_wh": 38_000, "needed_wh": 48_000}
CAPACITY = {"capacity_per_kw_month": 31.0}


def deliver_all(scenario, positions=None):
    profiles = load_profiles(scenario)
    prices = prices_of(scenario, profiles)
    population = Population(scenario, profiles, prices, has_market=False)
    population.log.start_series(len(profiles.slots))
    for first, end in profiles.days:
        population.begin_day(first, end)
        for index in range(first, end):
            population.deliver(index, population.orders_wh(index), positions)
    return population


def test_scaling_is_exact_beyond_64_bits():
    rng = Random(1)
    cases = [
        (rng.randint(-(2**52), 2**52), *sorted(rng.sample(range(2**40), 2))) for _ in range(500)
    ]
    assert scale_exactly(*np.array(cases).T).tolist() == [x * a // b for x, a, b in cases]


def test_a_home_acts_in_a_fleet_as_it_does_alone():
    second = CAR | {"name": "van", "discharge_w": 3000, "from": "15:00"}
    homes = [
        {"battery": GRID_BATTERY | {"self_discharge_ppm_per_hour": 500}, "planning": "arbitrage"},
        {"vehicle": [CAR, second], "heat_pump": {"power_w": 5000}, "planning": "optimised"},
        {"deferrable": [BOILER, DISHWASHER]},
        {"vehicle": [CAR], "heat_pump": {"power_w": 300}, "planning": "plain"},
    ]
    limit = {"from": "17:00", "to": "23:00", "announced": False}
    scenario = build_scenario(*homes, grid_charges=CAPACITY, import_limit=[limit])
    together = deliver_all(scenario)
    for row, member in enumerate(scenario.members):
        alone = deliver_all(replace(scenario, members=(member,)))
        assert (alone.metered_wh[0] == together.metered_wh[row]).all()
        assert alone.homes() == together.homes()[row : row + 1]


def test_scheduling_only_the_arriving_car_equals_a_full_revision(monkeypatch):
    devices = {"vehicle": [CAR], "heat_pump": {}, "deferrable": [BOILER]}
    scenario = build_scenario(*[devices] * 4, *[devices | {"planning": "plain"}] * 2, days=4)
    quick = deliver_all(scenario)
    monkeypatch.setattr(PlannedHome, "admit_cars", lambda *_: False)
    assert (deliver_all(scenario).metered_wh == quick.metered_wh).all()


def test_plain_devices_run_at_once_although_the_evening_is_dear():
    loads = [BOILER, DISHWASHER | {"from": "16:00", "to": "23:30"}]
    home = {"vehicle": [REGULAR_CAR], "heat_pump": {}, "deferrable": loads, "planning": "plain"}
    series = deliver_all(build_scenario(home, grid_charges=CAPACITY)).log.series
    assert series.vehicle_wh[0, 17:20].tolist() == [0, 10_527, 0]
    assert series.deferrable_wh[0, 16:22].tolist() == [1000, 500, 0, 0, 1000, 500]
    assert set(series.indoor_mc[0]) == {20_000}


def test_a_battery_delivers_what_was_sold_firmly():
    scenario = build_street([{"battery": BATTERY | {"stored_initial_wh": 8000}}])
    sold_wh, zeros = [0, 100], [0, 0]
    assert not deliver_all(scenario, Positions(sold_wh, sold_wh, zeros)).metered_wh[1].any()
    assert set(
        deliver_all(scenario, Positions(sold_wh, sold_wh, zeros, sold_wh)).metered_wh[1]
    ) == {100}


def test_a_plan_is_revised_when_the_sun_has_failed():
    sizes = dict.fromkeys(("capacity_wh", "stored_max_wh", "charge_w", "discharge_w"), 900)
    battery = Battery(
        charge_permille=1000,
        discharge_permille=1000,
        stored_initial_wh=0,
        allow_grid_charging=True,
        **sizes,
    )
    home = Home(participant_id="anna", planning=Planning.OPTIMISED, battery=battery)
    planner = HomePlanner(home, Slot(0, 3600))
    prices = PlanPrices((200_000,) * 4 + (500_000,), (0,) * 5, 0)
    assert not any(planner.plan(0, 5, [300, 300, 300, 0, -900], prices).net_wh)
    slots = [planner.deliver(3600 * hour, 900 * (hour == 4), 0) for hour in range(5)]
    assert [slot.imported_wh for slot in slots] == [0, 0, 0, 900, 0]


def compute_cost_under_clouds(planning):
    """Charging at night gains 2.5 cents on a dark day, and loses 24 on a sunny one."""
    home = {"id": "home", "load": "load-0", "pv": "sun", "battery": GRID_BATTERY}
    scenario = build_street(
        [{}],
        lambda day, hour: shine(day, hour) / 8 * (day == 0 or day % 2 or day >= HISTORY_DAYS),
        lambda day, hour: 2 * (16 <= hour < 21) + 0.3 * (day % 3),
        days=5,
        participant=[home | {"planning": planning}],
        tariff={
            "retail": 0.32,
            "feed_in": 0.08,
            "network_fee": 0,
            "window": [EVENING | {"retail": 0.38}],
        },
    )
    return simulate_costs(scenario)[0].item()


@pytest.mark.parametrize("planning", ["arbitrage", "optimised", "local_market"])
def test_a_wrong_forecast_costs_no_more_than_following_the_meter(planning):
    assert compute_cost_under_clouds(planning) <= compute_cost_under_clouds("plain") + 0.01


def test_a_planner_that_trusts_its_forecast_fails_that_check(monkeypatch):
    monkeypatch.setattr(forecast_risk, "_pays_despite_errors", lambda *_: True)
    assert compute_cost_under_clouds("optimised") > compute_cost_under_clouds("plain") + 1


def test_optimised_homes_reach_the_optimum_under_a_capacity_charge():
    devices = {"vehicle": [REGULAR_CAR], "heat_pump": {}}
    homes = devices, devices | {"battery": GRID_BATTERY}, {"battery": GRID_BATTERY}
    scenario = build_scenario(
        *homes, days=5, grid_charges=CAPACITY, agents={"planning": "optimised"}
    )
    scenario = replace(scenario, forecasting=Forecasting.CERTAIN)
    assert simulate_costs(scenario, 5)[0] == pytest.approx(solve_costs(scenario, 5)[0], rel=0.02)


def test_a_battery_keeps_energy_for_a_peak_beyond_its_daily_plan():
    home = {"battery": BATTERY | {"stored_initial_wh": 4000}, "planning": "optimised"}
    scenario = build_street(
        [home],
        load=lambda *time: 4 if time == (HISTORY_DAYS + 3, 18) else 1,
        days=4,
        grid_charges=CAPACITY,
    )
    assert simulate_costs(replace(scenario, forecasting=Forecasting.CERTAIN))[1][1] < 1.1


@pytest.mark.parametrize("planning", sorted(PLANNINGS.keys() - {"plain"}))
def test_a_car_spreads_its_charging_and_yields_to_an_unexpected_load(planning):
    car = REGULAR_CAR | {"from": "08:00", "to": "18:00", "needed_wh": 57_000}
    scenario = build_street(
        [{"vehicle": [car], "planning": planning}],
        load=lambda *time: 2 * (time == (HISTORY_DAYS, 9)),
        grid_charges=CAPACITY,
    )
    assert 2.2 <= simulate_costs(scenario)[1][1] < 2.4  # The home needs 22 kWh in ten hours.


def test_a_new_month_starts_without_a_peak():
    car = REGULAR_CAR | {"from": "08:00", "to": "18:00"}
    hurried = car | {"name": "van", "to": "09:00", "days": "sun"}
    home = {"vehicle": [car, hurried]}
    scenario = build_scenario(home, first_day=date(2016, 1, 31), grid_charges=CAPACITY)
    sunday_wh, monday_wh = -deliver_all(scenario).metered_wh.reshape(2, 24).min(axis=1)
    assert sunday_wh > 10_000 > 2 * monday_wh
