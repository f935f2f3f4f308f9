"""The lowest possible cost of a home over a whole run, by a linear program in CVXPY.

It shares no code with the planners, and needs hourly slots and cars that come at full hours.
"""

import cvxpy as cp
import numpy as np

from gridpact.simulation.agents.building import compute_cop
from gridpact.simulation.agents.weather import measure_outdoor_mc
from gridpact.simulation.runner.population import Population
from gridpact.simulation.scenario import homes_of, load_profiles, prices_of


def read_tariffs(scenario, profiles):
    prices = prices_of(scenario, profiles)
    return np.array([(p.retail_micro_per_kwh, p.feed_in_micro_per_kwh) for p in prices]).T / 1e6


def simulate_costs(scenario, per_kw=0.0):
    """Return each member's cost without a market, and its peak in kW."""
    profiles = load_profiles(scenario)
    population = Population(scenario, profiles, prices_of(scenario, profiles), has_market=False)
    for first, end in profiles.days:
        population.begin_day(first, end)
        for index in range(first, end):
            population.deliver(index, ())
    assert not any(home.shortfalls or home.cold_mkh for home in population.homes())
    retail, feed_in = read_tariffs(scenario, profiles)
    bought, sold = (np.maximum(sign * population.metered_wh, 0) / 1000 for sign in (-1, 1))
    peaks = bought.max(axis=1)
    return bought @ retail - sold @ feed_in + per_kw * peaks, peaks


def solve_costs(scenario, per_kw):
    """Return each member's lowest cost without a market, and its peak in kW."""
    profiles = load_profiles(scenario)
    retail, feed_in = read_tariffs(scenario, profiles)
    homes, results = homes_of(scenario, profiles), []
    demands = (profiles.load_wh - profiles.pv_wh)[:, profiles.history :] / 1000
    for member, demand in zip(scenario.members, demands, strict=True):
        bought, sold = (cp.Variable(len(demand), nonneg=True) for _ in range(2))
        drawn, limits = model_devices(homes[member.participant_id], profiles.slots, demand)
        cost = retail @ bought - feed_in @ sold + per_kw * cp.max(bought)
        problem = cp.Problem(cp.Minimize(cost), [bought - sold == demand + drawn, *limits])
        results.append((problem.solve(cp.HIGHS), bought.value.max()))
    return np.array(results).T


def model_devices(home, slots, demand):
    drawn, limits = 0, []

    def add_power(max_w):
        power = cp.Variable(len(slots), nonneg=True)
        limits.append(power <= max_w / 1000)
        return power

    if battery := home.battery:
        charge, discharge = add_power(battery.charge_w), add_power(battery.discharge_w)
        change = charge * battery.charge_permille - discharge * 1e6 / battery.discharge_permille
        level = battery.stored_initial_wh + cp.cumsum(change)
        limits += [level >= battery.stored_min_wh, level <= battery.stored_max_wh]
        if not battery.allow_grid_charging:
            limits.append(charge <= np.maximum(-demand, 0))
        drawn += charge - discharge
    for car in home.vehicles:
        power = add_power(car.charge_w)
        for stay in car.stays:
            if stay.departure_s <= slots[-1].end_s:
                present = [float(stay.arrival_s <= s.start_s < stay.departure_s) for s in slots]
                added_wh = np.array(present) @ power * car.charge_permille
                limits.append(stay.arrival_wh + added_wh >= stay.needed_wh)
        drawn += power
    if pump := home.heat_pump:
        outdoor_mc = np.array([measure_outdoor_mc(home.weather, s.start_s, s.end_s) for s in slots])
        cop = np.array([compute_cop(pump.emitter, mc) for mc in outdoor_mc])
        power, indoor = add_power(pump.power_w), cp.Variable(len(slots) + 1)
        loss_w = pump.heat_loss_w_per_k * (indoor[1:] - outdoor_mc / 1000)
        supplied_w = 1000 * cp.multiply(cop, power) + pump.gains_w
        low, high = pump.comfort_min_mc / 1000, pump.comfort_max_mc / 1000
        limits += [indoor[0] == low, indoor >= low, indoor <= high]
        limits.append(pump.capacity_wh_per_k * cp.diff(indoor) <= supplied_w - loss_w)
        drawn += power
    return drawn, limits
