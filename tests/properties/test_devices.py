"""Heat pumps and varying trips: equal results on both paths, optimal preheating, heat balances."""

from dataclasses import replace
from datetime import date
from random import Random

import numpy as np
import pytest
from scipy.optimize import linprog
from tests.properties.test_studies import compare_paths
from tests.support.device_scenarios import BOILER, CAR, build_scenario

from gridpact.core.model import Slot, SlotRow
from gridpact.core.model.assets import Home
from gridpact.core.model.devices import Emitter, HeatPump, Weather
from gridpact.operations.agents.slot_costs import SlotMarket
from gridpact.simulation.agents.building import Building
from gridpact.simulation.agents.device_arrays import Buildings
from gridpact.simulation.agents.heating import schedule_heating
from gridpact.simulation.agents.home_state import home_state
from gridpact.simulation.scenario.home_tables import PLANNINGS


@pytest.mark.parametrize("day", [date(2016, 3, 27), date(2016, 10, 30)])
def test_arrays_equal_the_ledger_with_every_planner(day, tmp_path):
    battery = {"capacity_wh": 5000, "charge_w": 2500}
    devices = {"heat_pump": {}, "vehicle": [CAR], "deferrable": [BOILER], "battery": battery}
    homes = [devices | {"planning": planning} for planning in PLANNINGS]
    scenario = build_scenario(*homes, {"heat_pump": {"power_w": 100}}, first_day=day)
    rng, start_s = Random(1), 1_451_606_400
    series = tuple(rng.randint(-8000, 12_000) for _ in range(8784))
    compare_paths(replace(scenario, weather=Weather(None, start_s, 3600, series)), tmp_path)


def draw_case(seed):
    rng = Random(seed)
    pump = HeatPump(
        power_w=rng.choice((4500, 9000)),
        capacity_wh_per_k=rng.choice((500, 6900)),
        comfort_max_mc=rng.choice((20_500, 23_000)),
        emitter=rng.choice(list(Emitter)),
    )
    series = tuple(rng.randint(-10_000, 15_000) for _ in range(24))
    building = Building(pump, Weather(None, 0, 3600, series))
    slots = [Slot(hour * 3600, 3600) for hour in range(24)]
    markets = [SlotMarket(rng.randint(100_000, 500_000), 80_000, None) for _ in slots]
    net_wh = [rng.choice((-300, -300, 1500)) for _ in slots]
    return building, slots, [building.describe(slot) for slot in slots], net_wh, markets


def solve_linear_program(steps, net_wh, markets):
    """Return the least cost in nano; the variables are surplus and bought Wh per slot."""
    rows, free, row, level = [], [], np.zeros(len(steps)), 0.0
    for number, step in enumerate(steps):
        share = step.kept / step.kept_of
        row[number] = step.gain_uwh / 1e6
        row, level = row * share, (level - step.demand_uwh / 1e6) * share
        rows.append(np.tile(row, 2))
        free.append(level)
    heat, free = np.array(rows), np.array(free)
    return linprog(
        [m.sell_micro_per_kwh for m in markets] + [m.buy_micro_per_kwh for m in markets],
        np.vstack([-heat, heat, np.tile(np.eye(len(steps)), 2)]),
        [*free, *(steps[0].top_uwh / 1e6 - free), *(step.max_wh for step in steps)],
        bounds=[(0, max(0, net)) for net in net_wh] + [(0, None)] * len(steps),
    ).fun


@pytest.mark.parametrize("seed", range(20))
def test_preheating_reaches_the_optimum_and_conserves_heat(seed):
    building, slots, steps, net_wh, markets = draw_case(seed)
    plan = schedule_heating(0, steps, net_wh, markets, preheat=True)
    cost_nano = sum(
        market.exchange_nano(net - used) - market.exchange_nano(net)
        for market, net, used in zip(markets, net_wh, plan.energy_wh, strict=True)
    )
    assert cost_nano == pytest.approx(solve_linear_program(steps, net_wh, markets), rel=2e-3)

    pump, lost_wh = building.pump, 0.0
    home = Home(participant_id="anna", heat_pump=pump, weather=building.weather)
    buildings = Buildings([home_state(home, SlotRow(0, 3600))], slots)
    for number, outdoor_mc in enumerate(building.weather.series_mc):
        energy_wh = buildings.limit_wh(
            buildings.actual[number], np.array([plan.preheat_wh[number]])
        )
        assert energy_wh == plan.energy_wh[number]
        buildings.advance(number, slots[number], energy_wh)
        buildings.update(0, building)
        assert pump.comfort_min_mc <= building.indoor_mc <= pump.comfort_max_mc
        lost_wh += pump.heat_loss_w_per_k * (building.indoor_mc - outdoor_mc) / 1000 - pump.gains_w
    assert (building.supplied_uwh - building.heat_uwh) / 1e6 == pytest.approx(lost_wh, rel=1e-3)
    assert building.heat_uwh < 20 * 10**6  # No plan buys heat for the time after its horizon.
