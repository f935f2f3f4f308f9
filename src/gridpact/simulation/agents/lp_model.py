"""The variables, constraints and costs of a home's planning horizon as a linear program.

Energies are in kWh and prices in currency per kWh, so that all values are near one.
"""

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.units import (
    MICRO_PER_CURRENCY,
    SECONDS_PER_HOUR,
    UWH_PER_KWH,
    UWH_PER_WH,
    WH_PER_KWH,
)

if TYPE_CHECKING:
    from numpy.typing import ArrayLike

    from gridpact.core.quantize import FloatArray, IntArray
    from gridpact.simulation.agents.horizon import (
        DeferrableLoad,
        HomeBattery,
        HomeHeating,
        Horizon,
        ParkedVehicle,
    )

DELAY_PER_KWH = 1e-4
"""Cost of using a device at the end of the horizon instead of its start. It breaks ties in favour
of acting early, which is safest if the forecast is wrong, and is never billed."""


class Flows(NamedTuple):
    """The columns of a device's energy in the slots in which it can run."""

    slots: IntArray
    drawn: IntArray
    supplied: IntArray | None = None


class HomeModel:
    """A horizon's linear program. Its first rows are the energy balances of the slots."""

    def __init__(self, horizon: Horizon) -> None:
        self._horizon, self._slots = horizon, np.arange(len(horizon.base_wh))
        self._leftover = horizon.leftover_micro_per_kwh / MICRO_PER_CURRENCY
        self._base = np.array(horizon.base_wh) / WH_PER_KWH
        if horizon.heating is not None:
            self._base += np.array(horizon.heating.plan.energy_wh) / WH_PER_KWH
        self._columns: list[FloatArray] = []
        self._rows: list[FloatArray] = []
        self._entries: list[FloatArray] = []
        self._add_rows(-self._base, -self._base)
        self.buy, self.sell, self.spill = self._add_exchange()
        self.battery = None if horizon.battery is None else self._add_battery(horizon.battery)
        self.heating = None if horizon.heating is None else self._add_heating(horizon.heating)
        self.vehicles = {vehicle.key: self._add_vehicle(vehicle) for vehicle in horizon.vehicles}
        self.loads = {load.key: self._add_load(load) for load in horizon.loads}
        self.low, self.high, self.cost, self.delay_cost = np.concatenate(self._columns, axis=1)
        self.row_low, self.row_high = np.concatenate(self._rows, axis=1)
        rows, columns, values = np.concatenate(self._entries, axis=1)
        order = np.lexsort((rows, columns))
        starts = np.searchsorted(columns[order], np.arange(len(self.cost) + 1))
        self.matrix = starts.astype(np.int32), rows[order].astype(np.int32), values[order]
        """The constraint matrix in compressed column form: starts, row indices and values."""

    def read_wh(self, flows: Flows | None, values: FloatArray) -> FloatArray:
        """Return a device's energy in each slot of a solution; positive if it is drawn."""
        energy_kwh = np.zeros(len(self._slots))
        if flows is not None:
            energy_kwh[flows.slots] = values[flows.drawn]
            if flows.supplied is not None:
                energy_kwh[flows.slots] -= values[flows.supplied]
        return energy_kwh * WH_PER_KWH

    def _add_columns(
        self, high: FloatArray, cost: ArrayLike = 0, low: ArrayLike = 0, delay: ArrayLike = 0
    ) -> IntArray:
        return _append(self._columns, len(high), low, high, cost, delay)

    def _add_rows(self, low: ArrayLike, high: FloatArray) -> IntArray:
        return _append(self._rows, len(high), low, high)

    def _link(self, rows: IntArray, columns: IntArray, values: ArrayLike) -> None:
        self._entries.append(_stack(np.broadcast(rows, columns).size, rows, columns, values))

    def _add_flow(self, slots: IntArray, sign: int, high: FloatArray, cost: float = 0) -> IntArray:
        """Add a device's supply (sign 1) or demand (sign -1) to the balances of some slots."""
        delay = (slots + 1) * (DELAY_PER_KWH / len(self._slots))
        columns = self._add_columns(high, cost, delay=delay)
        self._link(slots, columns, sign)
        return columns

    def _add_levels(self, levels: IntArray, kept: FloatArray, inflow_kwh: FloatArray) -> IntArray:
        """Add the rows level_t - kept_t x level_{t-1} = inflow_t; the caller links the flows."""
        rows = self._add_rows(inflow_kwh, inflow_kwh)
        self._link(rows, levels, 1)
        self._link(rows[1:], levels[:-1], -kept[1:])
        return rows

    def _add_exchange(self) -> tuple[IntArray, IntArray, IntArray]:
        markets, peak = self._horizon.markets, self._horizon.peak
        buying = np.array([market.buy_micro_per_kwh for market in markets]) / MICRO_PER_CURRENCY
        selling = np.array([market.sell_micro_per_kwh for market in markets]) / MICRO_PER_CURRENCY
        limits_wh = (market.export_max_wh for market in markets)
        export_kwh = np.array([np.inf if wh is None else wh for wh in limits_wh]) / WH_PER_KWH
        buy = self._add_columns(np.full(len(markets), np.inf), buying)
        sell = self._add_columns(export_kwh, -selling)
        # A home spills only beyond its export limit, so spilling must not undercut a negative
        # selling price. Free spilling would also make the LP unbounded at a negative buying price.
        spill = self._add_columns(np.where(export_kwh < np.inf, np.inf, 0), np.maximum(-selling, 0))
        for columns, sign in ((buy, 1), (sell, -1), (spill, -1)):
            self._link(self._slots, columns, sign)
        if peak is not None:
            hours = np.array([slot.length_s for slot in self._horizon.slots]) / SECONDS_PER_HOUR
            rise = self._add_columns(np.array([np.inf]), peak.micro_per_kw / MICRO_PER_CURRENCY)
            rows = self._add_rows(-np.inf, hours * peak.paid_w / WH_PER_KWH)
            self._link(rows, buy, 1)
            self._link(rows, rise, -hours)
        return buy, sell, spill

    def _add_battery(self, battery: HomeBattery) -> Flows:
        storage, slots = battery.storages[0], self._slots
        limits = [(s.charge_max_wh, s.discharge_max_wh) for s in battery.storages]
        charge_kwh, discharge_kwh = np.array(limits).T / WH_PER_KWH
        if not battery.from_grid:
            charge_kwh = np.minimum(charge_kwh, np.maximum(self._base, 0))
        kept = np.array([s.kept / s.kept_of for s in battery.storages])
        gain = storage.gain_uwh / UWH_PER_WH
        top_kwh = np.full(len(slots), (storage.max_uwh - storage.min_uwh) / UWH_PER_KWH)
        inflow_kwh, cost = np.zeros((2, len(slots)))
        inflow_kwh[0] = kept[0] * (battery.stored_uwh - storage.min_uwh) / UWH_PER_KWH
        cost[-1] = -self._leftover
        due_kwh = np.maximum(np.array(battery.due_uwh) - storage.min_uwh, 0) / UWH_PER_KWH
        low_kwh = _limit_to_reachable(due_kwh, kept, inflow_kwh + gain * charge_kwh, top_kwh[0])
        levels = self._add_columns(top_kwh, cost, low_kwh)
        rows = self._add_levels(levels, kept, inflow_kwh)
        if (peak := self._horizon.peak) is not None and peak.reserve_uwh:
            missing = self._add_columns(np.array([np.inf]), peak.micro_per_kw / MICRO_PER_CURRENCY)
            reserve = self._add_rows(peak.reserve_uwh / UWH_PER_KWH, np.array([np.inf]))
            self._link(reserve, np.append(missing, levels[-1]), 1)
        wear = battery.wear_micro_per_kwh / MICRO_PER_CURRENCY
        charge = self._add_flow(slots, -1, charge_kwh)
        discharge = self._add_flow(slots, 1, discharge_kwh, wear)
        self._link(rows, charge, -gain)
        self._link(rows, discharge, 1)
        return Flows(slots, charge, discharge)

    def _add_vehicle(self, vehicle: ParkedVehicle) -> Flows:
        storage, span = vehicle.storage, vehicle.span
        slots, gain = self._slots[span], storage.gain_uwh / UWH_PER_WH
        charge_kwh = np.array(vehicle.charge_limit_wh[span]) / WH_PER_KWH
        discharge_kwh = np.array(vehicle.discharge_limit_wh[span]) / WH_PER_KWH
        discharge_kwh = np.minimum(discharge_kwh, np.maximum(-self._base[span], 0))
        top_kwh, kept = np.full(len(slots), storage.max_uwh / UWH_PER_KWH), np.ones(len(slots))
        inflow_kwh, cost = np.zeros((2, len(slots)))
        inflow_kwh[0] = vehicle.stored_uwh / UWH_PER_KWH
        # Integer floors stop one charged Wh short of full; the LP should use the true target.
        floor_uwh = np.array(vehicle.floor_uwh[span])
        floor_uwh[floor_uwh > storage.max_uwh - storage.gain_uwh] = vehicle.needed_uwh
        added_kwh = inflow_kwh + gain * charge_kwh
        low_kwh = _limit_to_reachable(floor_uwh / UWH_PER_KWH, kept, added_kwh, top_kwh[0])
        if vehicle.stays_on:
            cost[-1] = -self._leftover / gain
            top_kwh[-1] = max(vehicle.needed_uwh / UWH_PER_KWH, inflow_kwh[0], low_kwh[-1])
        rows = self._add_levels(self._add_columns(top_kwh, cost, low_kwh), kept, inflow_kwh)
        charge = self._add_flow(slots, -1, charge_kwh)
        discharge = self._add_flow(slots, 1, discharge_kwh)
        self._link(rows, charge, -gain)
        self._link(rows, discharge, 1)
        return Flows(slots, charge, discharge)

    def _add_heating(self, heating: HomeHeating) -> Flows:
        gain_uwh, demand_uwh, kept, kept_of, top_uwh, max_wh = np.array(heating.steps, float).T
        kept /= kept_of
        gain, max_kwh = kept * gain_uwh / UWH_PER_WH, max_wh / WH_PER_KWH
        inflow_kwh, top_kwh = -kept * demand_uwh / UWH_PER_KWH, top_uwh / UWH_PER_KWH
        # Only free heat is vented, or a negative price would pay for heating the street.
        vented = self._add_columns(np.maximum(inflow_kwh, 0))
        inflow_kwh[0] += kept[0] * heating.heat_uwh / UWH_PER_KWH
        low_kwh = _limit_to_reachable(0, kept, inflow_kwh + gain * max_kwh, top_kwh[0])
        rows = self._add_levels(self._add_columns(top_kwh, low=low_kwh), kept, inflow_kwh)
        drawn = self._add_flow(self._slots, -1, max_kwh)
        self._link(rows, drawn, -gain)
        self._link(rows, vented, 1)
        return Flows(self._slots, drawn)

    def _add_load(self, load: DeferrableLoad) -> Flows:
        limits_kwh = np.array(load.limits_wh) / WH_PER_KWH
        slots = np.flatnonzero(limits_kwh)
        cost = -self._leftover if load.due_wh < load.most_wh else 0
        drawn = self._add_flow(slots, -1, limits_kwh[slots], cost)
        due_kwh = min(load.due_wh, sum(load.limits_wh)) / WH_PER_KWH
        self._link(self._add_rows(due_kwh, np.array([load.most_wh / WH_PER_KWH])), drawn, 1)
        return Flows(slots, drawn)


def _stack(count: int, *fields: ArrayLike) -> FloatArray:
    block = np.empty((len(fields), count))
    for number, values in enumerate(fields):
        block[number] = values
    return block


def _append(blocks: list[FloatArray], count: int, *fields: ArrayLike) -> IntArray:
    """Add a block of rows or columns with their bounds and costs; return their indices."""
    first = sum(block.shape[1] for block in blocks)
    blocks.append(_stack(count, *fields))
    return np.arange(first, first + count)


def _limit_to_reachable(
    due_kwh: ArrayLike, kept: FloatArray, added_kwh: FloatArray, top_kwh: float
) -> FloatArray:
    """Lower unreachable targets to the levels that continuous charging would reach."""
    levels_kwh, level_kwh = [], 0.0
    for share, added in zip(kept.tolist(), added_kwh.tolist(), strict=True):
        level_kwh = min(top_kwh, share * level_kwh + added)
        levels_kwh.append(level_kwh)
    return np.minimum(due_kwh, levels_kwh)
