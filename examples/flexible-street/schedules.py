"""Schedules for cars and heat pumps that use none of gridpact's planners.

Only the inputs come from gridpact: profiles, prices, trips, weather and the heat pumps' COP.
Arrays have one row per home and one column per slot, and energy is in kWh.
"""

from dataclasses import dataclass
from datetime import datetime
from zoneinfo import ZoneInfo

import cvxpy as cp
import numpy as np

from gridpact.simulation.agents.building import compute_cop
from gridpact.simulation.agents.weather import measure_outdoor_mc
from gridpact.simulation.scenario import homes_of, prices_of

TIMER_HOURS = (12, 13, 14)
PEAK_EUR_PER_KWH = 1e-4
"""Weight that picks the lowest peak among the cheapest schedules; it adds at most a cent or two."""


@dataclass
class Charge:
    """The energy that a car needs during one stay, and its limit in each slot."""

    home: int
    energy_kwh: float
    limit_kwh: np.ndarray


class Street:
    """A scenario's homes, which all have cars and the same heat pump, and no battery."""

    def __init__(self, scenario, profiles):
        homes = list(homes_of(scenario, profiles).values())
        slots, pump = profiles.slots, homes[0].heat_pump
        if len(homes) < len(scenario.members) or any(
            home.heat_pump != pump or home.battery or home.deferrable or home.flexible
            for home in homes
        ):
            raise ValueError("every home needs the same heat pump, and only cars besides")
        zone = ZoneInfo(scenario.time_zone)
        self.hour = np.array([datetime.fromtimestamp(slot.start_s, zone).hour for slot in slots])
        self.base_kwh = (profiles.load_wh - profiles.pv_wh)[:, profiles.history :] / 1000
        self.retail, self.feed_in, self.fee = np.transpose([
            (p.retail_micro_per_kwh, p.feed_in_micro_per_kwh, p.network_fee_micro_per_kwh)
            for p in prices_of(scenario, profiles)
        ]) / 1e6  # fmt: skip

        # A building's state is its temperature above the lower end of the comfort band, in K.
        hours = np.array([slot.length_s for slot in slots]) / 3600
        outdoor_mc = [measure_outdoor_mc(homes[0].weather, s.start_s, s.end_s) for s in slots]
        self.cop = np.array([compute_cop(pump.emitter, mc) for mc in outdoor_mc])
        self.band_k = (pump.comfort_max_mc - pump.comfort_min_mc) / 1000
        self.capacity_kwh_per_k = pump.capacity_wh_per_k / 1000
        self.loss_kwh_per_k = pump.heat_loss_w_per_k / 1000 * hours
        below_k = (pump.comfort_min_mc - np.array(outdoor_mc)) / 1000
        self.demand_kwh = self.loss_kwh_per_k * below_k - pump.gains_w / 1000 * hours
        self.pump_max_kwh = pump.power_w / 1000 * hours

        self.charges = []
        for row, home in enumerate(homes):
            for car in home.vehicles:
                for stay in car.stays:
                    if stay.departure_s > slots[-1].end_s:
                        raise ValueError("every car must leave before the run ends")
                    parked_s = np.array([stay.window.overlap_s(s.start_s, s.end_s) for s in slots])
                    energy_kwh = (stay.needed_wh - stay.arrival_wh) / car.charge_permille
                    self.charges.append(Charge(row, energy_kwh, car.charge_w * parked_s / 3.6e6))


def follow_timer(street):
    """Preheat in the timer's hours, and let cars that arrive before them wait."""
    devices_kwh, above_k = np.zeros_like(street.base_kwh), 0.0
    for slot, hour in enumerate(street.hour):
        goal_k = street.band_k if hour in TIMER_HOURS else 0
        kwh_per_k = street.capacity_kwh_per_k + street.loss_kwh_per_k[slot]
        left_kwh = above_k * street.capacity_kwh_per_k - street.demand_kwh[slot]
        wanted_kwh = (goal_k * kwh_per_k - left_kwh) / street.cop[slot]
        devices_kwh[:, slot] = used_kwh = np.clip(wanted_kwh, 0, street.pump_max_kwh[slot])
        above_k = min(street.band_k, (left_kwh + used_kwh * street.cop[slot]) / kwh_per_k)
    for charge in street.charges:
        limit_kwh, arrival = charge.limit_kwh.copy(), np.argmax(charge.limit_kwh > 0)
        waiting = max(0, TIMER_HOURS[0] - street.hour[arrival])
        limit_kwh[: arrival + waiting] = 0
        charged_kwh = np.minimum(limit_kwh.cumsum(), charge.energy_kwh)
        devices_kwh[charge.home] += np.diff(charged_kwh, prepend=0)
    return devices_kwh


def optimise(street, *, has_market):
    """Return the devices' energy and the cost in EUR that are best for the street as a whole.

    The linear program knows all weather, trips and loads in advance, so no control that keeps the
    buildings warm and the cars charged can cost less.
    """
    homes, slots = shape = street.base_kwh.shape
    pump, bought, sold = (cp.Variable(shape, nonneg=True) for _ in range(3))
    above_k = cp.Variable((homes, slots + 1), bounds=[0, street.band_k])
    limits_kwh = np.array([charge.limit_kwh for charge in street.charges])
    cars = cp.Variable(limits_kwh.shape, bounds=[np.zeros_like(limits_kwh), limits_kwh])
    owners = np.equal.outer(range(homes), [charge.home for charge in street.charges])
    devices = pump + owners @ cars
    shared = cp.Variable(slots, nonneg=True)
    warming = street.capacity_kwh_per_k * (above_k[:, 1:] - above_k[:, :-1])
    losses = cp.multiply(street.loss_kwh_per_k[None], above_k[:, 1:]) + street.demand_kwh[None]
    imports, exports = cp.sum(bought, axis=0), cp.sum(sold, axis=0)
    constraints = [
        above_k[:, 0] == 0,
        warming + losses <= cp.multiply(street.cop[None], pump),  # Excess heat can be vented.
        pump <= street.pump_max_kwh[None],
        cp.sum(cars, axis=1) == np.array([charge.energy_kwh for charge in street.charges]),
        bought - sold == street.base_kwh + devices,
        shared <= imports,
        shared <= exports * has_market,
    ]
    # A shared kWh saves the retail price, forgoes the feed-in tariff and bears the network fee.
    margin = street.retail - street.feed_in - street.fee
    cost = street.retail @ imports - street.feed_in @ exports - margin @ shared
    peak = cp.max(imports - exports)
    problem = cp.Problem(cp.Minimize(cost + PEAK_EUR_PER_KWH * peak), constraints)
    problem.solve(solver=cp.HIGHS, canon_backend=cp.SCIPY_CANON_BACKEND)
    if problem.status != cp.OPTIMAL:
        raise RuntimeError(f"the optimum was not found: {problem.status}")
    return devices.value, cost.value
