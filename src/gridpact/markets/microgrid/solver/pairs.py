"""Joint planning with a fee and an energy limit for each pair of microgrids.

Each pair that may trade has its own flow variable in each period. If all pairs have the same fee
and no limit, `solve_together` finds the same cost faster.
"""

from dataclasses import dataclass

import numpy as np
from scipy import sparse

from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.model.microgrids import Column
from gridpact.core.quantize import FloatArray, IntArray
from gridpact.markets.microgrid.solver.model import Programme
from gridpact.markets.microgrid.solver.solution import MISSING_MAX, scales
from gridpact.markets.microgrid.solver.sparse import Form, Point, clarabel_point, piqp_point

PAIR_GAP_MAX = 1e-7
"""Largest duality gap, relative to turnover. The solvers reach it even if almost nothing trades."""


class PairSolveError(GridpactError):
    """Neither PIQP nor Clarabel reached the tolerances."""

    def __init__(self, statuses: list[str]) -> None:
        self.statuses = tuple(statuses)
        super().__init__(f"No optimal trade between the pairs was found: {'; '.join(statuses)}")


@dataclass(frozen=True, slots=True, eq=False)
class Pairs:
    """The E directed pairs that may trade in T periods. Pairs that are not listed do not trade."""

    seller: IntArray
    """Index of the selling microgrid, shape (E,)."""
    buyer: IntArray
    """Index of the buying microgrid, shape (E,)."""
    fee_per_side: FloatArray
    """Fee that seller and buyer each pay, in currency per kWh, shape (E,)."""
    most_kwh: FloatArray
    """Finite energy limit of each pair and period, shape (E, T); 0 forbids trade."""


@dataclass(frozen=True, slots=True, eq=False)
class PairSolution:
    """An optimal plan with the energy that each pair trades."""

    solver: str
    plan_kwh: FloatArray
    """Plan in the shape of `Programme.cost`; SELL and PURCHASE are sums over pairs."""
    flows_kwh: FloatArray
    """Traded energy, shape (E, T)."""
    costs: FloatArray
    """Cost of each microgrid and period including its fees, in currency, shape (M, T)."""
    gap: float
    """Duality gap, relative to turnover."""
    missing_kwh: float
    """Largest absolute residual of the equality constraints."""


def solve_pairs(programme: Programme, pairs: Pairs) -> PairSolution:
    """Find the plan of least total cost when only the given pairs trade.

    The fees of the pairs replace the uniform fee of the programme.

    Raises:
        InputError: a pair does not name two microgrids, or a fee or limit is invalid.
        PairSolveError: no solver reaches the tolerances.

    Source: [AEPS22], eqs. (1), (5), (12), with the pairwise flows P_ij.
    """
    _validate_pairs(programme, pairs)
    form = _build_form(programme, pairs)
    statuses = []
    for name, solve in (("PIQP", piqp_point), ("Clarabel", clarabel_point)):
        solution = _evaluate_point(programme, pairs, form, name, solve(form))
        if solution.gap <= PAIR_GAP_MAX and solution.missing_kwh <= MISSING_MAX * form.energy_kwh:
            return solution
        statuses.append(f"{name}: gap {solution.gap:.1e}, residual {solution.missing_kwh:.1e} kWh")
    raise PairSolveError(statuses)


def _validate_pairs(programme: Programme, pairs: Pairs) -> None:
    problems = []
    count, last = len(pairs.seller), programme.microgrids - 1
    for index, (seller, buyer) in enumerate(zip(pairs.seller, pairs.buyer, strict=False)):
        if seller == buyer or not (0 <= seller <= last and 0 <= buyer <= last):
            message = f"is ({seller}, {buyer}); name two different microgrids from 0 to {last}"
            problems.append(Problem(f"pairs[{index}]", message))
    if len(pairs.buyer) != count:
        message = f"has {len(pairs.buyer)} entries for {count} sellers; give one buyer per seller"
        problems.append(Problem("pairs.buyer", message))
    for name, shape in (("fee_per_side", (count,)), ("most_kwh", (count, programme.periods))):
        values = getattr(pairs, name)
        invalid = values[~(np.isfinite(values) & (values >= 0))]
        if values.shape != shape:
            message = f"has the shape {values.shape}; give an array of the shape {shape}"
            problems.append(Problem(f"pairs.{name}", message))
        elif invalid.size:
            message = f"contains {invalid[0]}; give finite numbers that are not negative"
            problems.append(Problem(f"pairs.{name}", message))
    if problems:
        raise InputError(problems)


def _build_form(programme: Programme, pairs: Pairs) -> Form:
    """Build the scaled QP: the variables of the microgrids, followed by the (E, T) flows."""
    price, energy = scales(programme)
    microgrids, periods, columns = programme.cost.shape
    count = len(pairs.seller)
    cost = programme.cost.copy()
    cost[..., [Column.SELL, Column.PURCHASE]] = 0.0
    # The pool's balance rows give way to rows that equate sales and purchases with sums of flows.
    blocks = [[programme.matrix[: programme.constants.size], None]]
    for column, side in ((Column.SELL, pairs.seller), (Column.PURCHASE, pairs.buyer)):
        selector = sparse.csr_array(([1.0], ([0], [int(column)])), shape=(1, columns))
        totals = sparse.kron(sparse.eye_array(microgrids * periods), selector)
        incidence = sparse.csr_array(
            (-np.ones(count), (side, np.arange(count))), shape=(microgrids, count)
        )
        blocks.append([totals, sparse.kron(incidence, sparse.eye_array(periods))])
    zero_flows = np.zeros(count * periods)
    constants = np.concatenate([programme.constants.ravel(), np.zeros(2 * microgrids * periods)])
    return Form(
        curvature=np.concatenate([programme.curvature.ravel() * (energy / price), zero_flows]),
        cost=np.concatenate([cost.ravel(), np.repeat(2 * pairs.fee_per_side, periods)]) / price,
        lower=np.concatenate([programme.lower.ravel(), zero_flows]) / energy,
        upper=np.concatenate([programme.upper.ravel(), pairs.most_kwh.ravel()]) / energy,
        matrix=sparse.csc_array(sparse.block_array(blocks)),
        constants=constants / energy,
        price=price,
        energy_kwh=energy,
    )


def _evaluate_point(
    programme: Programme, pairs: Pairs, form: Form, solver: str, point: Point
) -> PairSolution:
    """Unscale a solver's point, and compute its costs, duality gap and residual."""
    money = form.price * form.energy_kwh
    x = np.clip(point.columns_kwh / form.energy_kwh, form.lower, form.upper)
    duals = point.duals / form.price
    # The Lagrangian is separable, so each variable is minimised over its own bounds.
    reduced_cost = form.cost - form.matrix.T @ duals
    with np.errstate(divide="ignore", invalid="ignore"):
        vertex = np.clip(-reduced_cost / form.curvature, form.lower, form.upper)
    cheaper_bound = np.where(reduced_cost > 0, form.lower, form.upper)
    minimiser = np.where(form.curvature > 0, vertex, cheaper_bound)
    dual = duals @ form.constants + minimiser @ (reduced_cost + 0.5 * form.curvature * minimiser)
    primal = x @ (form.cost + 0.5 * form.curvature * x)

    split = programme.cost.size
    plan = x[:split].reshape(programme.cost.shape) * form.energy_kwh
    flows = x[split:].reshape(-1, programme.periods) * form.energy_kwh
    fees = flows * pairs.fee_per_side[:, None]
    without_trade = plan.copy()
    without_trade[..., [Column.SELL, Column.PURCHASE]] = 0.0
    costs = programme.costs(without_trade)
    for side in (pairs.seller, pairs.buyer):
        np.add.at(costs, side, fees)
    # The last term keeps the relative gap finite in a window without turnover.
    turnover = float(programme.turnovers(without_trade).sum() + 2 * fees.sum()) + 1e-3 * money
    return PairSolution(
        solver=solver,
        plan_kwh=plan,
        flows_kwh=flows,
        costs=costs,
        gap=float(primal - dual) * money / turnover,
        missing_kwh=float(np.abs(form.constants - form.matrix @ x).max()) * form.energy_kwh,
    )
