"""A home's planning horizon as a linear program (LP), solved by HiGHS.

Every solve is a cold start, so that a solution does not depend on earlier solves. Floats become
integers only through `quantize`.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.errors import GridpactError, InputError, Problem, install
from gridpact.core.highs import run_solver
from gridpact.simulation.agents.lp_model import HomeModel

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray
    from gridpact.simulation.agents.horizon import Horizon, Key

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
    heat_pump_wh: FloatArray | None = None
    """Energy of the heat pump, if the horizon leaves it open."""


class LinearSolver:
    """Solves horizons one at a time.

    Args:
        price_scale: factor on the cost that breaks ties, which suits a retail price of 0.32.

    Raises:
        InputError: HiGHS is not installed.
    """

    def __init__(self, price_scale: float = 1.0) -> None:
        self._price_scale = price_scale
        try:
            import highspy
        except ImportError as error:
            message = (
                f"planning by linear programme needs highspy; {install('agents')}, or choose "
                "another planning method"
            )
            raise InputError([Problem("planning", message)]) from error
        self._highs = highspy
        self._solver: Any = highspy.Highs()  # type: ignore[no-untyped-call]
        for option, value in (
            ("output_flag", False),
            ("threads", 1),
            ("solver", "simplex"),
            ("presolve", "off"),
            ("simplex_iteration_limit", ITERATIONS_MAX),
        ):
            self._solver.setOptionValue(option, value)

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
        model = HomeModel(horizon)
        values = self._run(model)
        for _ in range(TIDY_PASSES if horizon.battery and not horizon.battery.from_grid else 0):
            if not _forbid_grid_charging(model, values):
                break
            try:
                values = self._run(model)
            except PlanSolveError:
                # The targets make the restricted LP infeasible; the integer steps clamp instead.
                break
        return LinearPlan(
            float(model.cost @ values),
            model.read_wh(model.battery, values),
            {key: model.read_wh(flows, values) for key, flows in model.loads.items()},
            {key: model.read_wh(flows, values) for key, flows in model.vehicles.items()},
            None if model.heating is None else model.read_wh(model.heating, values),
        )

    def _run(self, model: HomeModel) -> FloatArray:
        solver, highs = self._solver, self._highs
        sizes = len(model.cost), len(model.row_low), len(model.matrix[2])
        form = int(highs.MatrixFormat.kColwise), int(highs.ObjSense.kMinimize), 0.0
        bounds = model.low, model.high, model.row_low, model.row_high
        cost = model.cost + self._price_scale * model.delay_cost
        is_integer = np.zeros(len(model.cost), np.int32)
        solver.passModel(*sizes, *form, cost, *bounds, *model.matrix, is_integer)
        run_solver(solver)
        status = solver.getModelStatus()
        if status != highs.HighsModelStatus.kOptimal:
            iterations = int(solver.getInfo().simplex_iteration_count)
            raise PlanSolveError(solver.modelStatusToString(status), iterations)
        return np.asarray(solver.getSolution().col_value, dtype=np.float64)


def _forbid_grid_charging(model: HomeModel, values: FloatArray) -> bool:
    """Where the battery charges while the home imports, fix the smaller of the two flows to 0.

    Returns:
        Whether there was such a slot.
    """
    if model.battery is None:
        return False
    # At equal prices, buying and selling may both be positive; only the net is meaningful.
    imported = values[model.buy] - values[model.sell] - values[model.spill]
    charged = values[model.battery.drawn]
    both = (imported > TOUCH_KWH) & (charged > TOUCH_KWH)
    model.high[np.where(charged >= imported, model.buy, model.battery.drawn)[both]] = 0.0
    return bool(both.any())
