"""The batteries, cars and heat pumps of many homes, as arrays with homes on the last axis.

Each class repeats the integer model that plans use, `storage.step` or `HeatStep`, for all homes at
once. A home without the device has one of size zero.
"""

from operator import attrgetter
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.grid_terms import DEVICE_MIN_W
from gridpact.core.units import SECONDS_PER_HOUR, UWH_PER_WH
from gridpact.operations.agents.storage import Storage
from gridpact.simulation.agents.building import UWH_PER_MWH, HeatStep

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Slot
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.agents.building import Building
    from gridpact.simulation.agents.home_state import HomeState, VehicleStay

UNLIMITED = 2**44
"""A power or energy above all valid ones, whose product with a slot's seconds fits 64 bits."""
_NO_STORAGE = Storage(0, 0, 1, 0, 0, 1, 1, 1)
_NO_VEHICLE = (0, 1, 0, 1, 0, 0, 0, 0, 0)
_NO_HEATING = HeatStep(1, 0, 1, 1, 0, 0)
_get_slot_limits = attrgetter("charge_max_wh", "discharge_max_wh", "kept", "kept_of")
_get_size = attrgetter("gain_uwh", "min_uwh", "max_uwh", "cell_uwh")


def scale_exactly(values: IntArray, numerators: IntArray, denominators: IntArray) -> IntArray:
    """Return values x numerators // denominators, also where the product exceeds 64 bits."""
    estimates: IntArray = (values * (numerators / denominators)).astype(np.int64)
    # Both products may wrap around, but their difference is small and therefore exact.
    remainders: IntArray = np.subtract(values * numerators, estimates * denominators)
    return estimates + remainders // denominators


class Batteries:
    """The stationary batteries."""

    def __init__(self, states: Sequence[HomeState], slots: Sequence[Slot]) -> None:
        batteries = [state.home.battery for state in states]
        self.exist = any(batteries)
        self.is_controllable = np.array([bool(b and b.charge_w > DEVICE_MIN_W) for b in batteries])
        self.stored_uwh = np.array([state.stored_uwh for state in states], np.int64)
        sizes = np.array([_get_size(state.storage or _NO_STORAGE) for state in states], np.int64)
        self.gain_uwh, self.min_uwh, self.max_uwh, self.cell_uwh = sizes.T
        self._from_grid_wh = np.array(
            [UNLIMITED if battery and battery.allow_grid_charging else 0 for battery in batteries]
        )
        self._leak = any(b and b.self_discharge_ppm_per_hour for b in batteries)
        self._limits = {
            length_s: tuple(
                np.array([_get_slot_limits(s.storage_in(slot) or _NO_STORAGE) for s in states]).T
            )
            for length_s, slot in {slot.length_s: slot for slot in slots}.items()
        }

    def limit_wh(
        self,
        slot: Slot,
        wanted_wh: IntArray,
        surplus_wh: IntArray,
        export_max_wh: IntArray,
        floor_uwh: IntArray,
    ) -> IntArray:
        """Return the energies nearest to `wanted_wh` that all limits allow; positive to charge."""
        charge_wh, discharge_wh, _, _ = self._limits[slot.length_s]
        rested_uwh = self._rest_uwh(slot)
        high_wh = np.minimum(charge_wh, (self.max_uwh - rested_uwh) // self.gain_uwh)
        high_wh = np.minimum(high_wh, np.maximum(surplus_wh, self._from_grid_wh))
        out_wh = np.minimum(discharge_wh, np.maximum(export_max_wh - surplus_wh, 0))
        low_wh = np.maximum(-out_wh, _reach_wh(rested_uwh, floor_uwh, self.gain_uwh))
        energy_wh: IntArray = np.minimum(np.maximum(wanted_wh, low_wh), high_wh)
        return energy_wh

    def advance(self, slot: Slot, energy_wh: IntArray) -> None:
        """Apply a slot's self-discharge and energies."""
        self.stored_uwh = self._rest_uwh(slot) + _convert_uwh(energy_wh, self.gain_uwh)

    def _rest_uwh(self, slot: Slot) -> IntArray:
        if not self._leak:
            return self.stored_uwh
        _, _, kept, kept_of = self._limits[slot.length_s]
        rested_uwh: IntArray = self.min_uwh + scale_exactly(
            self.stored_uwh - self.min_uwh, kept, kept_of
        )
        return rested_uwh


class Chargers:
    """One charging point of each home, with the car that is connected to it in the next slot."""

    def __init__(self, homes: int, slots: int) -> None:
        self.stays: list[VehicleStay | None] = [None] * homes
        self._table = np.repeat(np.array(_NO_VEHICLE, np.int64)[:, None], homes, axis=1)
        self.stored_uwh, self._gain_uwh, self._max_uwh, self.cell_uwh = self._table[:4]
        self.capacity_wh, self.charge_w, self._discharge_w = self._table[4:7]
        self._arrival_s, self.departure_s = self._table[7:]
        self.planned_wh, self.floor_uwh = np.zeros((2, slots, homes), np.int64)

    def connect(self, row: int, parked: VehicleStay | None) -> None:
        """Connect a car to a home's charging point, or free the point."""
        self.stays[row] = parked
        if parked is None:
            self._table[:, row] = _NO_VEHICLE
            return
        storage, vehicle, stay = parked.storage, parked.vehicle, parked.stay
        self._table[:, row] = (
            *(parked.stored_uwh, storage.gain_uwh, storage.max_uwh, storage.cell_uwh),
            *(vehicle.capacity_wh, vehicle.charge_w, vehicle.discharge_w),
            *(stay.arrival_s, stay.departure_s),
        )

    def limit_wh(self, slot: Slot, wanted_wh: IntArray, surplus_wh: IntArray) -> IntArray:
        """Return the energies nearest to `wanted_wh`; a car discharges only into its own home."""
        end_s = np.minimum(self.departure_s, slot.end_s)
        connected_s = end_s - np.maximum(self._arrival_s, slot.start_s)
        room_wh = (self._max_uwh - self.stored_uwh) // self._gain_uwh
        in_wh: IntArray = np.minimum(self.charge_w * connected_s // SECONDS_PER_HOUR, room_wh)
        if wanted_wh.min() >= 0:
            return np.minimum(wanted_wh, in_wh)
        out_wh = np.minimum(self._discharge_w * connected_s // SECONDS_PER_HOUR, -surplus_wh)
        out_wh = np.maximum(np.minimum(out_wh, self.stored_uwh // UWH_PER_WH), 0)
        energy_wh: IntArray = np.minimum(np.maximum(wanted_wh, -out_wh), in_wh)
        return energy_wh

    def compute_urgent_wh(self, number: int) -> IntArray:
        """Return the energy that the cars must charge in a slot to be ready in time."""
        return np.maximum(_reach_wh(self.stored_uwh, self.floor_uwh[number], self._gain_uwh), 0)

    def advance(self, energy_wh: IntArray) -> IntArray:
        """Apply a slot's energies; return the change of drawable energy."""
        change_uwh = _convert_uwh(energy_wh, self._gain_uwh)
        self.stored_uwh += change_uwh
        return change_uwh


class Buildings:
    """The heated buildings."""

    def __init__(self, states: Sequence[HomeState], slots: Sequence[Slot]) -> None:
        self.exist = any(state.building for state in states)
        shape = (len(slots) if self.exist else 0, len(_NO_HEATING), len(states))
        self.actual: IntArray = np.broadcast_to(np.array(_NO_HEATING)[:, None], shape).copy()
        """The fields of `HeatStep` by slot and home; `expected` has them for the forecast."""
        self.expected = self.actual.copy()
        self.is_controllable = np.zeros(len(states), np.bool_)
        zeros = np.zeros((3, len(states)), np.int64)
        self._heat_uwh, self._supplied_uwh, self._lowest_mc = zeros
        self._gain_uwh, self._uwh_per_mk = np.ones((2, len(states)), np.int64)
        self._cold_uwh_s = np.zeros(len(states), object)  # It can exceed 64 bits.
        for row, state in enumerate(states):
            if (building := state.building) is not None:
                pump = building.pump
                self.actual[:, :, row] = building.describe_all(state.row, slots).table
                self._heat_uwh[row], self._lowest_mc[row] = building.heat_uwh, pump.comfort_min_mc
                self._uwh_per_mk[row] = pump.capacity_wh_per_k * UWH_PER_MWH
                self.is_controllable[row] = pump.power_w > DEVICE_MIN_W

    def limit_wh(self, steps: IntArray, wanted_wh: IntArray) -> IntArray:
        """Return the energies nearest to `wanted_wh` that the comfort band and the power allow."""
        gain_uwh, demand_uwh, kept, kept_of, top_uwh, max_wh = steps
        spare_uwh = self._heat_uwh - demand_uwh
        energy_wh: IntArray = np.maximum(-(spare_uwh // gain_uwh), 0)
        if np.count_nonzero(wanted_wh):
            room_wh = (scale_exactly(top_uwh, kept_of, kept) - spare_uwh) // gain_uwh
            energy_wh = np.maximum(energy_wh, np.minimum(wanted_wh, room_wh))
        limited_wh: IntArray = np.minimum(energy_wh, max_wh)
        return limited_wh

    def advance(self, number: int, slot: Slot, energy_wh: IntArray) -> IntArray:
        """Apply a slot's weather and energies; return the indoor temperatures."""
        self._gain_uwh, demand_uwh, kept, kept_of, top_uwh, _ = self.actual[number]
        supplied_uwh = energy_wh * self._gain_uwh
        self._supplied_uwh += supplied_uwh
        left_uwh = scale_exactly(self._heat_uwh + supplied_uwh - demand_uwh, kept, kept_of)
        self._heat_uwh = np.minimum(top_uwh, left_uwh)
        if np.count_nonzero(is_cold := self._heat_uwh < 0):
            self._cold_uwh_s[is_cold] -= self._heat_uwh[is_cold].astype(object) * slot.length_s
        indoor_mc: IntArray = self._lowest_mc + self._heat_uwh // self._uwh_per_mk
        return indoor_mc

    def update(self, row: int, building: Building) -> None:
        """Give a building its current heat, and the totals since its last update."""
        building.heat_uwh, building.gain_uwh = self._heat_uwh.item(row), self._gain_uwh.item(row)
        building.supplied_uwh += self._supplied_uwh.item(row)
        building.cold_uwh_s += self._cold_uwh_s[row]
        self._supplied_uwh[row] = self._cold_uwh_s[row] = 0


def _convert_uwh(energy_wh: IntArray, gain_uwh: IntArray) -> IntArray:
    """Convert energy at the terminals to the change of drawable energy."""
    return energy_wh * np.where(energy_wh > 0, gain_uwh, UWH_PER_WH)


def _reach_wh(stored_uwh: IntArray, floor_uwh: IntArray, gain_uwh: IntArray) -> IntArray:
    """Return the lowest energy at the terminals that ends a slot at or above the floor."""
    spare_uwh = stored_uwh - floor_uwh
    return -np.minimum(spare_uwh // gain_uwh, spare_uwh // UWH_PER_WH)
