"""Solver results, and their solver-independent quality measures."""

from dataclasses import dataclass
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from gridpact.core.errors import GridpactError
from gridpact.core.model.microgrids import Column
from gridpact.core.quantize import FloatArray
from gridpact.markets.microgrid.solver.model import Programme

GAP_MAX = 1e-8
"""Largest gap of a solution, relative to turnover; certificates need 1e-6 after rounding."""
MISSING_MAX = 1e-9
"""Largest equality residual relative to the largest energy; far below the 1 Wh of rounding."""
IDLE_SHARE = 1e-3
"""Share of highest price x largest energy that is added to the turnover.

It keeps the relative gap of an idle microgrid finite.
"""


class SolveError(GridpactError):
    """No solver reached the tolerances; `attempts` holds each solver's result."""

    def __init__(self, attempts: list[Solution]) -> None:
        self.attempts = tuple(attempts)
        lines = "; ".join(
            f"{attempt.solver}: {attempt.status} after {attempt.iterations} iterations, relative "
            f"gap {attempt.gap:.1e}, residual {attempt.missing_kwh:.1e} kWh"
            for attempt in attempts
        )
        super().__init__(
            f"no optimum within gap {GAP_MAX:g} and {MISSING_MAX:g} of the largest energy: {lines}"
        )


@dataclass(frozen=True, slots=True, eq=False)
class Solution:
    """A plan of a programme with the duals that bound its optimality gap."""

    solver: str
    """Name of the solver."""
    status: str
    """Termination status as reported by the solver."""
    iterations: int
    plan_kwh: FloatArray
    """Values of the variables, within their bounds, in the shape of `Programme.cost`."""
    duals: FloatArray
    """Dual values y of the equations in currency per kWh, shape (M, T, 3), ordered as in `Row`.

    The Lagrangian is cost + y'(b - A x). The dual of STORED is per kWh of storage content.
    """
    balance_duals: FloatArray
    """Dual value of each period's trade balance in currency per kWh, shape (T,)."""
    costs: FloatArray
    """Shape (M, T): each microgrid's cost before transfers, in currency."""
    bounds: FloatArray
    """Each microgrid's part of the lower bound g(y) in currency, shape (M,).

    Their sum bounds the total cost. Without trade, each part bounds its own microgrid's cost.
    """
    turnovers: FloatArray
    """Each microgrid's sum of absolute costs and revenues in currency, shape (M,)."""
    missing_kwh: float
    """Primal residual: the largest absolute entry of b - A x."""
    dual_residual: float
    """Largest violation of complementary slackness, in currency per kWh.

    For each variable, this is the smaller of its absolute reduced cost and its distance from the
    bound that the reduced cost favours. The distance is scaled by highest price / largest energy.
    """
    gap: float
    """Relative duality gap: the cost minus the lower bound, divided by the turnover."""

    @property
    def cost(self) -> float:
        """Total cost of all microgrids over the window, in currency."""
        return float(self.costs.sum())

    @property
    def slack(self) -> float:
        """Absolute duality gap, in currency."""
        return max(float(self.cost - self.bounds.sum()), 0.0)

    @property
    def net_sales_kwh(self) -> FloatArray:
        """Net energy sold to the other microgrids, shape (M, T); negative for purchases."""
        net: FloatArray = self.plan_kwh[..., Column.SELL] - self.plan_kwh[..., Column.PURCHASE]
        return net


def columns_of(programme: Programme, duals: FloatArray, balance: FloatArray) -> FloatArray:
    """Multiply the transposed constraint matrix by the duals: A'y, shape (M, T, 12)."""
    prices: FloatArray = programme.transposed @ np.concatenate([duals.ravel(), balance])
    return prices.reshape(programme.cost.shape)


def rows_of(programme: Programme, plan: FloatArray) -> tuple[FloatArray, FloatArray]:
    """Compute A x for the equations, shape (M, T, 3), and for the trade balances, shape (T,)."""
    rows: FloatArray = programme.matrix @ plan.ravel()
    count = programme.constants.size
    return rows[:count].reshape(programme.constants.shape), rows[count:]


def evaluate_solution(
    programme: Programme,
    solver: str,
    status: str,
    iterations: int,
    plan: FloatArray,
    duals: FloatArray,
    balance: FloatArray,
) -> Solution:
    """Build a `Solution` with the costs, residuals and gap of a solver's result."""
    plan = np.minimum(np.maximum(plan, programme.lower), programme.upper)
    rows, traded = rows_of(programme, plan)
    missing = max(np.abs(programme.constants - rows).max(), np.abs(traded).max())
    costs = programme.costs(plan)
    turnovers = programme.turnovers(plan)
    reduced = programme.cost - columns_of(programme, duals, balance)
    bounds = _bounds(programme, reduced, duals)
    price, energy = scales(programme)
    slope = reduced + programme.curvature * plan
    target = np.where(slope > 0, programme.lower, programme.upper)
    distance = np.abs(plan - target) * (price / energy)
    scale = float(turnovers.sum()) + IDLE_SHARE * price * energy
    return Solution(
        solver=solver,
        status=status,
        iterations=iterations,
        plan_kwh=plan,
        duals=duals,
        balance_duals=balance,
        costs=costs,
        bounds=bounds,
        turnovers=turnovers,
        missing_kwh=float(missing),
        dual_residual=float(np.minimum(np.abs(slope), distance).max()),
        gap=float(costs.sum() - bounds.sum()) / scale,
    )


def _bounds(programme: Programme, reduced: FloatArray, duals: FloatArray) -> FloatArray:
    """Return each microgrid's part of the Lagrangian lower bound, shape (M,).

    It is b'y plus, for each variable, the minimum of 1/2 q x^2 + (c - A'y) x within its bounds.
    """
    best = np.where(reduced > 0, programme.lower, programme.upper)
    np.divide(-reduced, programme.curvature, out=best, where=programme.curvature > 0)
    best = np.minimum(np.maximum(best, programme.lower), programme.upper)
    minima = best * (reduced + 0.5 * programme.curvature * best)
    own = (duals * programme.constants).sum(axis=2) + programme.shortage
    bounds: FloatArray = own.sum(axis=1) + minima.sum(axis=(1, 2))
    return bounds


@lru_cache(maxsize=2)  # Solving and checking one programme needs them several times.
def scales_each(programme: Programme) -> tuple[FloatArray, FloatArray]:
    """Return each microgrid's highest price (currency per kWh) and largest energy (kWh).

    A turbine's price is its marginal cost at full output. The storage content is used only if all
    other energies are zero, and the scale is 1 if everything is zero.
    """
    moves = programme.upper > programme.lower
    price = np.abs(programme.cost) + programme.curvature * programme.upper
    prices = np.where(moves, price, 0.0).max(axis=(1, 2))
    peaks = programme.upper.max(axis=1)
    energies = np.delete(peaks, Column.CONTENT, axis=1).max(axis=1)
    energies = np.where(energies > 0.0, energies, peaks[:, Column.CONTENT])
    return np.where(prices > 0.0, prices, 1.0), np.where(energies > 0.0, energies, 1.0)


@lru_cache(maxsize=4)
def scales(programme: Programme) -> tuple[float, float]:
    """Return the highest price (currency per kWh) and largest energy (kWh) of all microgrids."""
    prices, energies = scales_each(programme)
    return float(prices.max()), float(energies.max())


def is_good(programme: Programme, solution: Solution, gap: float = GAP_MAX) -> bool:
    """Return whether a solution is within the tolerances; one with NaN is not."""
    _, energy = scales(programme)
    return solution.gap <= gap and solution.missing_kwh <= MISSING_MAX * energy


def good_each(programme: Programme, solution: Solution) -> NDArray[np.bool_]:
    """Return whether each microgrid of a programme without trade meets the tolerances."""
    rows, _ = rows_of(programme, solution.plan_kwh)
    missing = np.abs(programme.constants - rows).max(axis=(1, 2))
    prices, energies = scales_each(programme)
    gaps = solution.costs.sum(axis=1) - solution.bounds
    gap_scales = solution.turnovers + IDLE_SHARE * prices * energies
    good: NDArray[np.bool_] = (gaps <= GAP_MAX * gap_scales) & (missing <= MISSING_MAX * energies)
    return good
