"""Dispatch of all homes in one slot, applying their plans to the actual load and PV output.

Nothing here changes a device's state. All results are integers, with homes on the last axis.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.grid_terms import DEVICE_MIN_W
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.operations.agents.controller import compute_setpoints_wh
from gridpact.simulation.agents.device_arrays import UNLIMITED, Batteries, Buildings, Chargers

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Slot
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.agents.planned_home import PlannedHome


@dataclass(slots=True)
class Dispatch:
    """Operation of the homes' devices in one slot. Positive energy is drawn by a device."""

    heat_pump_wh: IntArray
    vehicles_wh: IntArray
    """Shape (charging points, homes)."""
    battery_wh: IntArray
    net_wh: IntArray
    """Net energy at the meter; positive for export."""
    spilled_wh: IntArray
    postponed_wh: IntArray
    """Planned energy that was cut, and for which a new plan must find another slot."""


class Dispatcher:
    """The devices of many homes, and their plans as arrays of the shape (slots, homes)."""

    def __init__(self, homes: Sequence[PlannedHome], slots: Sequence[Slot]) -> None:
        self._slots, states = slots, [home.state for home in homes]
        self.batteries, self.buildings = Batteries(states, slots), Buildings(states, slots)
        self.chargers: list[Chargers] = []
        plans = np.zeros((8, len(slots), len(homes)), np.int64)
        self.flexible_wh, self.deferrable_wh, self.preheat_wh = plans[:3]
        self.modes, self.battery_wh, self.surplus_wh, self.stored_uwh, self.floor_uwh = plans[3:]
        self.forecast_wh = np.array([home.forecast_wh[: len(slots)] for home in homes], np.int64).T
        self.setpoints_wh: dict[int, int] = {}
        """Battery energies that replace the plan in the next slot, by row."""
        self.prices_peaks = any(home.peak for home in homes)
        self.import_max_w = np.full((len(slots), len(homes)), UNLIMITED)
        """Import above which a home would pay for a higher peak than it has planned."""
        limits_w = (state.home.export_max_w for state in states)
        export_w = np.array([UNLIMITED if limit_w is None else limit_w for limit_w in limits_w])
        lengths_s = {slot.length_s for slot in slots}
        self._export_max_wh = {s: export_w * s // SECONDS_PER_HOUR for s in lengths_s}
        self._limiters = {row: home.limiter for row, home in enumerate(homes) if home.limiter}
        self.zeros: IntArray = np.zeros(len(homes), np.int64)
        self.zeros.flags.writeable = False

    def anticipate(self, number: int) -> Dispatch:
        """Dispatch a slot for the forecast load, generation and weather."""
        devices = self._run_loads(number, self.forecast_wh[number], self.buildings.expected)
        wanted_wh = self._control(number, devices.net_wh, self.zeros)
        for row, setpoint_wh in self.setpoints_wh.items():
            wanted_wh[row] = setpoint_wh
        return self._run_batteries(number, devices, wanted_wh)

    def dispatch(
        self, number: int, base_wh: IntArray, unmatched_wh: IntArray, firm_wh: IntArray
    ) -> Dispatch:
        """Dispatch a slot as it actually comes.

        Args:
            base_wh: generation minus the base load from the profile.
            unmatched_wh: part of the order that neither the market nor the grid fills, such as a
                cut. That of an offer (positive) is stored; that of a bid is not charged.
            firm_wh: sales (positive) or purchases that are due whatever the meter shows.
        """
        devices = self._run_loads(number, base_wh, self.buildings.actual)
        surplus_wh = devices.net_wh
        wanted_wh = self._control(number, surplus_wh, firm_wh)
        if self.batteries.exist and (self.setpoints_wh or np.count_nonzero(unmatched_wh)):
            as_ordered_wh = surplus_wh - self.anticipate(number).net_wh
            # A replaced setpoint has no mode, so the battery keeps the meter at the order.
            steered = list(self.setpoints_wh)
            wanted_wh[steered] = as_ordered_wh[steered]
            # A battery does not buy from the grid to store what it could not sell, and vice versa.
            filled_wh = as_ordered_wh + unmatched_wh
            low_wh = np.where(unmatched_wh > 0, np.minimum(filled_wh, surplus_wh), -UNLIMITED)
            own_wh = np.maximum(surplus_wh, 0)
            high_wh = np.where(unmatched_wh < 0, np.maximum(filled_wh, own_wh), UNLIMITED)
            wanted_wh = wanted_wh.clip(low_wh, high_wh)
        return self._run_batteries(number, devices, wanted_wh)

    def _run_loads(self, number: int, base_wh: IntArray, heat_steps: IntArray) -> Dispatch:
        """Dispatch all devices except the batteries."""
        zeros = pump_wh = self.zeros
        if self.buildings.exist:
            pump_wh = self.buildings.limit_wh(heat_steps[number], self.preheat_wh[number])
        surplus_wh = base_wh - self.flexible_wh[number] - self.deferrable_wh[number] - pump_wh
        cars_wh = np.empty((len(self.chargers), len(base_wh)), np.int64)
        for point, chargers in enumerate(self.chargers):
            wanted_wh = chargers.planned_wh[number]
            cars_wh[point] = chargers.limit_wh(self._slots[number], wanted_wh, surplus_wh)
            surplus_wh -= cars_wh[point]
        devices = Dispatch(pump_wh, cars_wh, zeros, surplus_wh, zeros, zeros)
        if self.prices_peaks:
            self._avoid_peaks(number, devices, heat_steps)
        return devices

    def _avoid_peaks(self, number: int, devices: Dispatch, heat_steps: IntArray) -> None:
        """Postpone preheating and charging that would cause a higher peak and can still wait."""
        import_wh = np.minimum(self.battery_wh[number], 0) - devices.net_wh
        excess_wh = np.maximum(import_wh - self._get_import_max_wh(number), 0)
        if not np.count_nonzero(excess_wh):
            return
        if self.buildings.exist:
            needed_wh = self.buildings.limit_wh(heat_steps[number], self.zeros)
            cut_wh = np.minimum(excess_wh, devices.heat_pump_wh - needed_wh)
            devices.heat_pump_wh -= cut_wh
            devices.net_wh += cut_wh
            excess_wh -= cut_wh
        if self.chargers:
            urgent_wh = np.array([cars.compute_urgent_wh(number) for cars in self.chargers])
            self._cut_cars(devices, np.maximum(devices.vehicles_wh - urgent_wh, 0), excess_wh)

    def _control(self, number: int, surplus_wh: IntArray, firm_wh: IntArray) -> IntArray:
        """Return the energy that each battery's mode requests."""
        planned_wh = self.battery_wh[number]
        # The grid's tariffs apply to the deviation from a firm trade, so that is what counts.
        open_wh = np.maximum(self.surplus_wh[number] - planned_wh - firm_wh, 0)
        modes = self.modes[number]
        wanted_wh = compute_setpoints_wh(modes, planned_wh, open_wh, surplus_wh - firm_wh)
        if self.prices_peaks:
            wanted_wh = np.minimum(wanted_wh, surplus_wh + self._get_import_max_wh(number))
        return wanted_wh

    def _run_batteries(self, number: int, devices: Dispatch, wanted_wh: IntArray) -> Dispatch:
        """Complete a dispatch with the batteries, and the limits on export and import."""
        slot = self._slots[number]
        export_max_wh = self._export_max_wh[slot.length_s]
        if self.batteries.exist:
            devices.battery_wh = self.batteries.limit_wh(
                slot, wanted_wh, devices.net_wh, export_max_wh, self.floor_uwh[number]
            )
        left_wh = devices.net_wh - devices.battery_wh
        devices.net_wh = np.minimum(left_wh, export_max_wh)
        devices.spilled_wh = left_wh - devices.net_wh
        if self._limiters and slot.start_s in next(iter(self._limiters.values())).schedule.actual_w:
            self._limit_import(slot, devices)
        return devices

    def _limit_import(self, slot: Slot, devices: Dispatch) -> None:
        """Cut battery, cars and heat pump to the grid operator's limit, in that order."""
        limits_wh = np.full(len(devices.net_wh), UNLIMITED)
        for row, limiter in self._limiters.items():
            limits_wh[row] = limiter.find_limit_wh(limiter.schedule.actual_w, slot)
        battery_wh = np.maximum(devices.battery_wh, 0) * self.batteries.is_controllable
        cars_wh = np.maximum(devices.vehicles_wh, 0)
        for point, chargers in enumerate(self.chargers):
            cars_wh[point] *= chargers.charge_w > DEVICE_MIN_W
        pump_wh = devices.heat_pump_wh * self.buildings.is_controllable
        drawn_wh = np.minimum(battery_wh + cars_wh.sum(axis=0) + pump_wh, -devices.net_wh)
        excess_wh = np.maximum(drawn_wh - limits_wh, 0)
        battery_cut_wh = np.minimum(excess_wh, battery_wh)
        excess_wh -= battery_cut_wh
        if self.chargers:
            excess_wh -= self._cut_cars(devices, cars_wh, excess_wh)
        devices.battery_wh = devices.battery_wh - battery_cut_wh
        devices.heat_pump_wh = devices.heat_pump_wh - excess_wh
        devices.net_wh += battery_cut_wh + excess_wh

    def _cut_cars(self, devices: Dispatch, max_wh: IntArray, excess_wh: IntArray) -> IntArray:
        """Cut each car by up to `max_wh` until the excess is gone; return each home's cut."""
        rows, total_wh = np.arange(len(excess_wh)), np.zeros_like(excess_wh)
        # The car that leaves last has the most time to catch up.
        for points in np.argsort([-c.departure_s for c in self.chargers], axis=0, kind="stable"):
            cut_wh = np.minimum(excess_wh - total_wh, max_wh[points, rows])
            devices.vehicles_wh[points, rows] -= cut_wh
            total_wh += cut_wh
        devices.net_wh += total_wh
        devices.postponed_wh = devices.postponed_wh + total_wh
        return total_wh

    def _get_import_max_wh(self, number: int) -> IntArray:
        # Peaks are rounded down to watts, so this rounds up to admit the planned energy.
        limit_wh: IntArray = (self.import_max_w[number] + 1) * self._slots[number].length_s - 1
        return limit_wh // SECONDS_PER_HOUR
