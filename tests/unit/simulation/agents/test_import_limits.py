"""Homes under the import limits of § 14a EnWG, in hourly slots from midnight."""

from dataclasses import replace

import pytest

from gridpact.core.model import Slot
from gridpact.core.model.assets import (
    Battery,
    DeferrableLoad,
    ElectricVehicle,
    Home,
    Planning,
    PlanPrices,
    Stay,
    Window,
)
from gridpact.core.model.devices import HeatPump, Weather
from gridpact.core.model.grid_terms import LimitSchedule
from gridpact.simulation.agents import HomePlanner
from gridpact.simulation.agents.import_limits import compute_limit_w

HOUR_S = 3600
START_S = 1_704_067_200
PRICES = (300_000, 310_000, 100_000, 100_000)
"""The two last hours are cheap."""
BATTERY = Battery(
    capacity_wh=20_000,
    charge_w=6000,
    discharge_w=6000,
    charge_permille=1000,
    discharge_permille=1000,
    stored_initial_wh=0,
    stored_max_wh=20_000,
    allow_grid_charging=True,
)


def build_car(needed_wh, charge_w=11_000, name="car"):
    stay = Stay(START_S, START_S + 4 * HOUR_S, 0, needed_wh)
    return ElectricVehicle(
        name=name, capacity_wh=60_000, charge_w=charge_w, charge_permille=1000, stays=(stay,)
    )


def simulate(limited, *, announced=True, forecast_wh=0, actual_wh=0, prices=PRICES, **devices):
    """Deliver four hours, of which `limited` have a limit; the net energy is that of each hour."""
    powers_w = {START_S + hour * HOUR_S: 4200 for hour in limited}
    schedule = LimitSchedule(powers_w, powers_w if announced else {})
    home = Home(participant_id="anna", **devices)
    planner = HomePlanner(home, Slot(START_S, HOUR_S), limits=schedule)
    planner.plan(START_S, 4, [forecast_wh] * 4, PlanPrices(prices, (0,) * 4, 0), [4])
    load_wh, pv_wh = max(0, -actual_wh), max(0, actual_wh)
    return planner, [planner.deliver(START_S + hour * HOUR_S, load_wh, pv_wh) for hour in range(4)]


def list_charged_wh(slots):
    return [slot.vehicle_charged_wh for slot in slots]


def sum_missing_wh(slots):
    return sum(shortfall.missing_wh for slot in slots for shortfall in slot.shortfalls)


@pytest.mark.parametrize(
    ("cars", "pump_w", "limit_w"),
    [
        (0, 4200, 0),
        (1, 4200, 4200),
        (1, 4201, 7560),
        (2, 11_000, 10_500),
        (0, 20_000, 8000),
        (1, 20_000, 11_360),
        (8, 1000, 18_900),
        (9, 1000, 19_320),
        (10, 1000, 21_210),
    ],
)
def test_limit_follows_the_formula_of_the_decision(cars, pump_w, limit_w):
    vehicles = (build_car(0),) * cars
    home = Home(participant_id="anna", vehicles=vehicles, heat_pump=HeatPump(power_w=pump_w))
    assert compute_limit_w(home) == limit_w


@pytest.mark.parametrize("planning", sorted(set(Planning) - {Planning.PLAIN}))
def test_car_charges_early_for_an_announced_limit_and_household_load_is_not_counted(planning):
    _, slots = simulate(
        (2, 3), forecast_wh=-6000, actual_wh=-6000, vehicles=(build_car(20_000),), planning=planning
    )
    assert list_charged_wh(slots) == [11_000, 600, 4200, 4200]
    assert (slots[2].imported_wh, sum_missing_wh(slots)) == (10_200, 0)


def test_unannounced_limit_causes_a_reported_shortfall():
    _, slots = simulate((2, 3), announced=False, vehicles=(build_car(20_000),))
    assert (list_charged_wh(slots), sum_missing_wh(slots)) == ([0, 0, 4200, 4200], 11_600)


def test_car_catches_up_after_a_cut():
    _, slots = simulate((2,), announced=False, vehicles=(build_car(11_000),))
    assert list_charged_wh(slots) == [0, 0, 4200, 6800]


@pytest.mark.parametrize(("actual_wh", "charged_wh"), [(3000, 7200), (1000, 5200), (-500, 4200)])
def test_only_the_actual_surplus_adds_to_the_limit(actual_wh, charged_wh):
    car = build_car(40_000)
    _, slots = simulate(range(4), forecast_wh=3000, actual_wh=actual_wh, vehicles=(car,))
    assert list_charged_wh(slots) == [charged_wh] * 4
    assert sum_missing_wh(slots) == 40_000 - 4 * charged_wh


def test_small_chargers_and_deferrable_loads_are_never_cut():
    boiler = DeferrableLoad("boiler", 24_000, 6000, True, (Window(START_S, START_S + 4 * HOUR_S),))
    cars = (build_car(14_800, 3700, "small"), build_car(40_000))
    _, slots = simulate(range(4), vehicles=cars, deferrable=(boiler,))
    assert [slot.imported_wh for slot in slots] == [6000 + 3700 + 4200] * 4


def test_two_cars_share_the_limit_by_their_needs():
    cars = (build_car(6000, name="first"), build_car(24_000, name="second"))
    _, slots = simulate(range(4), vehicles=cars)
    assert (max(list_charged_wh(slots)), sum_missing_wh(slots)) == (7560, 0)


def test_battery_is_cut_before_the_car():
    battery = replace(BATTERY, stored_final_wh=12_000)
    _, slots = simulate(
        (2, 3), announced=False, vehicles=(build_car(10_000, 5000),), battery=battery
    )
    assert [(slot.vehicle_charged_wh, slot.charged_wh) for slot in slots[2:]] == [(5000, 2560)] * 2


def test_battery_charges_early_for_an_announced_limit():
    _, slots = simulate((2, 3), battery=replace(BATTERY, stored_final_wh=12_000))
    assert [slot.charged_wh for slot in slots] == [0, 3600, 4200, 4200]


@pytest.mark.parametrize("announced", [True, False])
def test_heat_pump_stays_warm_only_if_it_can_preheat(announced):
    pump = HeatPump(power_w=10_500, heat_loss_w_per_k=340)
    planner, slots = simulate(
        (2, 3),
        announced=announced,
        heat_pump=pump,
        weather=Weather(-15_000),
        planning=Planning.ARBITRAGE,
    )
    assert [slot.heat_pump_wh for slot in slots[2:]] == [4200, 4200]
    assert (planner.state.building.cold_mkh <= 1) == announced
