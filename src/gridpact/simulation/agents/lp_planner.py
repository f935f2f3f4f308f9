"""A home's planning horizon as a linear program (LP), solved by HiGHS.

The constraint matrix depends only on the shape of the home, so it is built once per shape; only
bounds and costs change between homes and days. Every solve is a cold start, so that a solution does
not depend on earlier solves. Floats become integers only through `quantize`.

Internally, energies are in kWh and prices in currency per kWh, so that all values are near one.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.errors import GridpactError, InputError, Problem, install
from gridpact.core.highs import run_solver
from gridpact.core.units import MICRO_PER_CURRENCY, UWH_PER_KWH, UWH_PER_WH, WH_PER_KWH

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.quantize import FloatArray
    from gridpact.simulation.agents.horizon import HomeBattery, Horizon, Key, ParkedVehicle

ITERATIONS_MAX = 100_000
"""Simplex iteration limit. Unlike a time limit, it gives the same result on every machine."""
TIDY_PASSES = 4
"""Maximum number of re-solves to remove slots in which the battery charges from imports."""
TOUCH_KWH = 1e-6
"""Flows below this count as zero: 0.001 Wh, well above the solver's tolerance of 1e-7 kWh."""


class PlanSolveError(GridpactError):
    """The solver found no optimal solution of the linear program."""

    def __init__(self, status: str, iterations: int) -> None:
        self.status, self.iterations = status, iterations
        super().__init__(
            f"the planning LP ended with status {status} after {iterations} iterations"
        )


@dataclass(frozen=True, slots=True)
class LinearPlan:
    """An optimal plan before rounding to whole Wh."""

    cost: float
    """Objective in currency: grid exchange plus battery wear, minus the terminal value of energy
    stored above the minimum or delivered early to vehicles and loads."""
    battery_wh: FloatArray
    """Battery energy, shape (T,); positive to charge."""
    loads_wh: dict[Key, FloatArray]
    vehicles_wh: dict[Key, FloatArray]
    """Energy of each vehicle per slot; positive to charge."""


@dataclass(frozen=True, slots=True)
class _Shape:
    """The properties of a horizon that determine the constraint matrix."""

    slots: int
    storages: tuple[tuple[int, tuple[float, ...]], ...]
    """For each storage: round-trip efficiency in ppm, and the share retained in each slot."""
    loads: int

    @property
    def columns(self) -> int:
        """Number of variables: buy, sell, spill; charge, discharge, level per storage; loads."""
        return self.slots * (3 + 3 * len(self.storages) + self.loads)

    @property
    def rows(self) -> int:
        """Number of constraints: balances, storage levels per slot, and one total per load."""
        return self.slots * (1 + len(self.storages)) + self.loads


class LinearSolver:
    """Solves horizons one at a time, caching one model per shape.

    Raises:
        InputError: HiGHS is not installed.
    """

    def __init__(self) -> None:
        try:
            import highspy
        except ImportError as error:
            message = (
                f"planning by linear programme needs highspy; {install('agents')}, or choose "
                "another planning method"
            )
            raise InputError([Problem("planning", message)]) from error
        self._highs = highspy
        self._models: dict[_Shape, Any] = {}

    def solve(self, horizon: Horizon) -> LinearPlan:
        """Find the least-cost plan for a horizon's forecast.

        All limits of the integer steps apply, but fractions are allowed. A battery that may charge
        only from surplus is bounded by the surplus before deferrable loads. If these loads then
        cause imports while the battery charges, the smaller of the two flows is fixed to zero in
        that slot and the LP is solved again. The plan is therefore optimal without such loads, and
        feasible but possibly suboptimal with them.

        Raises:
            PlanSolveError: no optimum was found; the error carries the solver's status.

        Source: [CESDT23], eq. (2)-(11). Ours: the objective; the paper's (5), (6) set prices.
        """
        problem = _LinearProgram(horizon)
        model = self._model(problem.shape)
        self._pass(model, problem)
        values = self._run(model)
        for _ in range(TIDY_PASSES):
            if not problem.tidy(values):
                break
            self._pass(model, problem)
            try:
                values = self._run(model)
            except PlanSolveError:
                # The targets make the restricted LP infeasible; the integer steps clamp instead.
                break
        return problem.plan(values)

    def _model(self, shape: _Shape) -> Any:
        if shape not in self._models:
            highs = self._highs
            model = highs.Highs()
            for option, value in (
                ("output_flag", False),
                ("threads", 1),
                ("solver", "simplex"),
                ("presolve", "off"),
                ("simplex_iteration_limit", ITERATIONS_MAX),
            ):
                model.setOptionValue(option, value)
            lp = highs.HighsLp()
            lp.num_col_, lp.num_row_ = shape.columns, shape.rows
            lp.col_cost_ = np.zeros(shape.columns)
            lp.col_lower_ = lp.col_upper_ = np.zeros(shape.columns)
            lp.row_lower_ = lp.row_upper_ = np.zeros(shape.rows)
            start, index, value = _build_matrix(shape)
            lp.a_matrix_.format_ = highs.MatrixFormat.kColwise
            lp.a_matrix_.start_ = start
            lp.a_matrix_.index_ = index
            lp.a_matrix_.value_ = value
            model.passModel(lp)
            self._models[shape] = model
        return self._models[shape]

    def _pass(self, model: Any, programme: _LinearProgram) -> None:
        """Load a horizon's bounds and costs into the model, and discard the previous basis."""
        columns = np.arange(programme.shape.columns, dtype=np.int32)
        rows = np.arange(programme.shape.rows, dtype=np.int32)
        model.clearSolver()
        model.changeColsBounds(len(columns), columns, programme.low, programme.high)
        model.changeColsCost(len(columns), columns, programme.cost)
        model.changeRowsBounds(len(rows), rows, programme.row_low, programme.row_high)

    def _run(self, model: Any) -> FloatArray:
        run_solver(model)
        status = model.getModelStatus()
        if status != self._highs.HighsModelStatus.kOptimal:
            iterations = int(model.getInfo().simplex_iteration_count)
            raise PlanSolveError(model.modelStatusToString(status), iterations)
        return np.asarray(model.getSolution().col_value, dtype=np.float64)


def _build_matrix(shape: _Shape) -> tuple[Any, Any, Any]:
    """Return the constraint matrix in compressed column form: starts, row indices, values.

    Energy balance of slot t: buy - sell - spill - charge + discharge - loads = -base.
    Storage level after slot t: store_t - kept x store_{t-1} - gain x charge + discharge = 0. In the
    first slot, the right-hand side is kept x the initial level.
    Total of a load: the sum of its energy over all slots.
    """
    slots = np.arange(shape.slots)
    entries: list[tuple[Any, Any, Any]] = []
    for block, sign in enumerate((1.0, -1.0, -1.0)):
        entries.append((slots, slots + block * shape.slots, sign))
    column = 3 * shape.slots
    for number, (gain, kept) in enumerate(shape.storages, 1):
        state = slots + number * shape.slots
        charge, discharge = slots + column, slots + column + shape.slots
        store = slots + column + 2 * shape.slots
        entries += [
            (slots, charge, -1.0),
            (slots, discharge, 1.0),
            (state, charge, -gain / UWH_PER_WH),
            (state, discharge, 1.0),
            (state, store, 1.0),
            (state[1:], store[:-1], -np.asarray(kept[1:])),
        ]
        column += 3 * shape.slots
    row = (1 + len(shape.storages)) * shape.slots
    for number in range(shape.loads):
        used = slots + column + number * shape.slots
        entries += [(slots, used, -1.0), (np.full(shape.slots, row + number), used, 1.0)]
    rows = np.concatenate([entry[0] for entry in entries])
    columns = np.concatenate([entry[1] for entry in entries])
    values = np.concatenate([np.broadcast_to(entry[2], len(entry[0])) for entry in entries])
    order = np.lexsort((rows, columns))
    starts = np.searchsorted(columns[order], np.arange(shape.columns + 1))
    return starts.astype(np.int32), rows[order].astype(np.int32), values[order]


class _LinearProgram:
    """Bounds and costs of one horizon, in the order of the constraint matrix."""

    def __init__(self, horizon: Horizon) -> None:
        self.horizon = horizon
        battery = [] if horizon.battery is None else [horizon.battery]
        storages = [storage.storages for storage in battery]
        storages += [[vehicle.storage] * len(horizon.base_wh) for vehicle in horizon.vehicles]
        self.shape = _Shape(
            len(horizon.base_wh),
            tuple(
                (
                    per_slot[0].gain_uwh,
                    tuple(storage.kept / storage.kept_of for storage in per_slot),
                )
                for per_slot in storages
            ),
            len(horizon.loads),
        )
        slots = self.shape.slots
        self.cost = np.zeros(self.shape.columns)
        self.low = np.zeros(self.shape.columns)
        self.high = np.full(self.shape.columns, np.inf)
        self.row_low = np.zeros(self.shape.rows)
        self.base = np.asarray(horizon.base_wh, dtype=np.float64) / WH_PER_KWH
        self.row_low[:slots] = -self.base
        self._exchange()
        for number, storage in enumerate(battery):
            self._battery(number, storage)
        for number, vehicle in enumerate(horizon.vehicles, len(battery)):
            self._vehicle(number, vehicle)
        self.row_high = self.row_low.copy()
        self._loads()

    def _block(self, number: int) -> slice:
        return slice(number * self.shape.slots, (number + 1) * self.shape.slots)

    def _exchange(self) -> None:
        markets = self.horizon.markets
        buy, sell, spill = (self._block(number) for number in range(3))
        self.cost[buy] = [market.buy_micro_per_kwh / MICRO_PER_CURRENCY for market in markets]
        self.cost[sell] = [-market.sell_micro_per_kwh / MICRO_PER_CURRENCY for market in markets]
        export = [market.export_max_wh for market in markets]
        self.high[sell] = [
            np.inf if limit_wh is None else limit_wh / WH_PER_KWH for limit_wh in export
        ]
        # A home spills only beyond its export limit, so spilling must not undercut a negative
        # selling price. Free spilling would also make the LP unbounded at a negative buying price.
        self.cost[spill] = np.maximum(self.cost[sell], 0.0)
        self.high[spill] = [0.0 if limit_wh is None else np.inf for limit_wh in export]

    def _battery(self, number: int, battery: HomeBattery) -> None:
        storage, slots = battery.storages[0], self.shape.slots
        charge, discharge, store = (self._block(3 + 3 * number + block) for block in range(3))
        limits_wh = np.asarray(
            [(item.charge_max_wh, item.discharge_max_wh) for item in battery.storages]
        )
        charge_kwh, discharge_kwh = limits_wh.T / WH_PER_KWH
        if not battery.from_grid:
            charge_kwh = np.minimum(charge_kwh, np.maximum(self.base, 0.0))
        self.high[charge] = charge_kwh
        self.high[discharge] = discharge_kwh
        self.cost[discharge] = battery.wear_micro_per_kwh / MICRO_PER_CURRENCY
        self.high[store] = (storage.max_uwh - storage.min_uwh) / UWH_PER_KWH
        start_kwh = (battery.stored_uwh - storage.min_uwh) / UWH_PER_KWH
        # Lower an unreachable target to the level that continuous charging would reach.
        due = np.asarray([max(0, item - storage.min_uwh) for item in battery.due_uwh]) / UWH_PER_KWH
        kept = self.shape.storages[number][1]
        added = charge_kwh * storage.gain_uwh / UWH_PER_WH
        reached = _max_reachable_kwh(start_kwh, kept, added, float(self.high[store.start]))
        self.low[store] = np.minimum(due, reached)
        self.cost[store.stop - 1] = -self.horizon.leftover_micro_per_kwh / MICRO_PER_CURRENCY
        self.row_low[slots * (1 + number)] = start_kwh * kept[0]

    def _vehicle(self, number: int, vehicle: ParkedVehicle) -> None:
        storage, slots = vehicle.storage, self.shape.slots
        charge, discharge, store = (self._block(3 + 3 * number + block) for block in range(3))
        charge_kwh = np.asarray(vehicle.charge_limit_wh, dtype=np.float64) / WH_PER_KWH
        self.high[charge] = charge_kwh
        limit = np.asarray(vehicle.discharge_limit_wh, dtype=np.float64) / WH_PER_KWH
        self.high[discharge] = np.minimum(limit, np.maximum(-self.base, 0.0))
        self.high[store] = storage.max_uwh / UWH_PER_KWH
        start_kwh = vehicle.stored_uwh / UWH_PER_KWH
        # Integer floors stop one charged Wh short of full; the LP should use the true target.
        top_uwh = storage.max_uwh - storage.gain_uwh
        floors = [
            floor_uwh if floor_uwh <= top_uwh else vehicle.needed_uwh
            for floor_uwh in vehicle.floor_uwh
        ]
        floor = np.asarray(floors, dtype=np.float64) / UWH_PER_KWH
        reached = start_kwh + np.cumsum(charge_kwh) * storage.gain_uwh / UWH_PER_WH
        self.low[store] = np.minimum(floor, np.minimum(reached, self.high[store]))
        if vehicle.stays_on:
            per_stored = UWH_PER_WH / storage.gain_uwh / MICRO_PER_CURRENCY
            self.cost[store.stop - 1] = -self.horizon.leftover_micro_per_kwh * per_stored
            max_kwh = max(vehicle.needed_uwh, vehicle.stored_uwh) / UWH_PER_KWH
            self.high[store.stop - 1] = max(max_kwh, self.low[store.stop - 1])
        self.row_low[slots * (1 + number)] = start_kwh

    def _loads(self) -> None:
        first = 3 + 3 * len(self.shape.storages)
        row = self.shape.slots * (1 + len(self.shape.storages))
        for number, load in enumerate(self.horizon.loads):
            used = self._block(first + number)
            self.high[used] = np.asarray(load.limits_wh, dtype=np.float64) / WH_PER_KWH
            if load.due_wh < load.most_wh:
                self.cost[used] = -self.horizon.leftover_micro_per_kwh / MICRO_PER_CURRENCY
            self.row_low[row + number] = min(load.due_wh, sum(load.limits_wh)) / WH_PER_KWH
            self.row_high[row + number] = load.most_wh / WH_PER_KWH

    def tidy(self, values: FloatArray) -> bool:
        """Where the battery charges while the home imports, fix the smaller of the two flows to 0.

        Returns:
            Whether there was such a slot.
        """
        battery = self.horizon.battery
        if battery is None or battery.from_grid:
            return False
        buy, sell, spill, charge = (self._block(number) for number in range(4))
        # At equal prices, buying and selling may both be positive; only the net is meaningful.
        imported = values[buy] - values[sell] - values[spill]
        both = (imported > TOUCH_KWH) & (values[charge] > TOUCH_KWH)
        keep_charging = values[charge] >= imported
        self.high[buy][both & keep_charging] = 0.0
        self.high[charge][both & ~keep_charging] = 0.0
        return bool(both.any())

    def plan(self, values: FloatArray) -> LinearPlan:
        """Build the plan from the solution vector."""
        horizon = self.horizon
        flows = []
        for number in range(len(self.shape.storages)):
            charge, discharge = (self._block(3 + 3 * number + block) for block in range(2))
            flows.append((values[charge] - values[discharge]) * WH_PER_KWH)
        zeros = np.zeros(self.shape.slots)
        battery = zeros if horizon.battery is None else flows.pop(0)
        first = 3 + 3 * len(self.shape.storages)
        loads = {
            load.key: values[self._block(first + number)] * WH_PER_KWH
            for number, load in enumerate(horizon.loads)
        }
        keys = [vehicle.key for vehicle in horizon.vehicles]
        cost = float(self.cost @ values)
        return LinearPlan(cost, battery, loads, dict(zip(keys, flows, strict=True)))


def _max_reachable_kwh(
    start_kwh: float, kept: Sequence[float], added_kwh: FloatArray, most_kwh: float
) -> FloatArray:
    """Return the stored energy after each slot when every slot charges at its limit."""
    reached = []
    stored_kwh = start_kwh
    for share, added in zip(kept, added_kwh.tolist(), strict=True):
        stored_kwh = min(most_kwh, share * stored_kwh + added)
        reached.append(stored_kwh)
    return np.asarray(reached)
