"""Solve a programme with PIQP, and with Clarabel where PIQP misses the tolerances."""

from dataclasses import replace

import numpy as np

from gridpact.core.model.microgrids import Column
from gridpact.markets.microgrid.solver.model import Programme, forbid_trade
from gridpact.markets.microgrid.solver.solution import (
    GAP_MAX,
    Solution,
    SolveError,
    columns_of,
    evaluate_solution,
    good_each,
    is_good,
    scales,
)
from gridpact.markets.microgrid.solver.sparse import (
    Point,
    clarabel_point,
    form_of,
    piqp_point,
)

GAP_LAST = 1e-7
"""Fallback gap for the best attempt if no solver meets `GAP_MAX`.

Near-zero costs exhaust double precision before that gap. Replicas still verify the certificate.
"""
TIE = 1e-7
"""Reduced cost, relative to the highest price, below which a variable does not affect the cost."""
TRADE_SAVED_MIN = 1e-6
"""Smallest reduction of trade, relative to the largest energy, that is not a solver's noise."""


def solve_together(programme: Programme) -> Solution:
    """Find the plan of least total cost when all may trade with all.

    Source: [AEPS22], eqs. (14)-(17): the largest product of gains has the least total cost.

    Raises:
        SolveError: neither PIQP nor Clarabel reaches the tolerances.
    """
    return _cancel_opposite_flows(programme, _solve_with_fallback(programme))


def solve_without_fee(programme: Programme) -> Solution:
    """Solve as `solve_together` does, but faster: without a fee, a purchase is a negative sale."""
    lower, upper = programme.lower.copy(), programme.upper.copy()
    lower[..., Column.SELL] = -upper[..., Column.PURCHASE]
    upper[..., Column.PURCHASE] = 0.0
    # Cancelling the negative sale against a purchase of 0 turns it into a purchase.
    solution = _solve_with_fallback(replace(programme, lower=lower, upper=upper))
    return _cancel_opposite_flows(programme, solution)


def solve_alone(programme: Programme) -> Solution:
    """Find each microgrid's least-cost plan without trade: the disagreement point.

    All microgrids are solved together. Any that misses its own tolerances, as a small one beside
    large ones may, is solved again separately.

    Raises:
        SolveError: as `solve_together`, for the first microgrid without a solution.
    """
    programme = forbid_trade(programme)
    solution = by_piqp(programme)
    bad = np.flatnonzero(~good_each(programme, solution))
    if bad.size:
        plan, duals = solution.plan_kwh, solution.duals
        for microgrid in bad.tolist():
            single = _solve_with_fallback(programme.only(microgrid))
            plan[microgrid], duals[microgrid] = single.plan_kwh[0], single.duals[0]
        solution = evaluate_solution(
            programme,
            solution.solver,
            "mended",
            solution.iterations,
            plan,
            duals,
            solution.balance_duals,
        )
    return _cancel_opposite_flows(programme, solution)


def by_piqp(programme: Programme) -> Solution:
    """Solve a programme with PIQP, without checking the tolerances."""
    return _solution_of(programme, "PIQP", piqp_point(form_of(programme)))


def by_clarabel(programme: Programme) -> Solution:
    """Solve a programme with Clarabel, without checking the tolerances."""
    return _solution_of(programme, "Clarabel", clarabel_point(form_of(programme)))


def _solution_of(programme: Programme, solver: str, point: Point) -> Solution:
    """Reshape a solver's primal and dual values to the programme, and evaluate them."""
    count = programme.constants.size
    return evaluate_solution(
        programme,
        solver,
        point.status,
        point.iterations,
        point.columns_kwh.reshape(programme.cost.shape),
        point.duals[:count].reshape(programme.constants.shape),
        point.duals[count:],
    )


def _solve_with_fallback(programme: Programme) -> Solution:
    attempts = []
    for solver in (by_piqp, by_clarabel):
        attempts.append(solver(programme))
        if is_good(programme, attempts[-1]):
            return attempts[-1]
    tightest = min(attempts, key=lambda attempt: attempt.gap)
    if is_good(programme, tightest, GAP_LAST):
        return tightest
    raise SolveError(attempts)


def minimise_trade(programme: Programme, solution: Solution) -> Solution:
    """Return the plan with the least trade among those that cost as much as an optimal one.

    Without a network fee, a microgrid can buy energy at no cost only to export it. By complementary
    slackness, optimal plans differ only in linear variables without a reduced cost, so all others
    are fixed. The duals stay optimal. Ours: [AEPS22] does not choose among such plans.
    """
    price, energy = scales(programme)
    reduced = programme.cost - columns_of(programme, solution.duals, solution.balance_duals)
    is_free = (np.abs(reduced) <= TIE * price) & (programme.curvature == 0.0)
    lower = np.where(is_free, programme.lower, solution.plan_kwh)
    upper = np.where(is_free, programme.upper, solution.plan_kwh)
    if not (upper > lower)[..., Column.SELL].any():
        return solution
    sales = np.zeros_like(programme.cost)
    sales[..., Column.SELL] = 1.0
    ties = replace(programme, cost=sales, curvature=np.zeros_like(sales), lower=lower, upper=upper)
    plan = piqp_point(form_of(ties)).columns_kwh.reshape(sales.shape)
    if not ((solution.plan_kwh - plan) * sales).sum() > TRADE_SAVED_MIN * energy:
        return solution
    least = _cancel_opposite_flows(programme, replace(solution, plan_kwh=plan))
    return least if is_good(programme, least, max(GAP_MAX, 2 * solution.gap)) else solution


def _cancel_opposite_flows(programme: Programme, solution: Solution) -> Solution:
    """Remove simultaneous sales and purchases, and simultaneous charging and discharging.

    Neither is profitable, because curtailment is free, but interior-point methods leave some where
    they cost nothing. The avoided storage loss is curtailed, or exported if there is nothing to
    curtail and export is not a loss. Green energy is also moved to the highest unserved demand
    step, which matters if a shortage costs nothing.
    """
    plan = solution.plan_kwh.copy()
    both = np.minimum(plan[..., Column.SELL], plan[..., Column.PURCHASE])
    plan[..., Column.SELL] -= both
    plan[..., Column.PURCHASE] -= both
    efficiency = programme.kept[:, None]
    cycled = np.minimum(plan[..., Column.CHARGE], plan[..., Column.DISCHARGE] / efficiency)
    lost = cycled * (1.0 - efficiency)
    headroom = programme.upper - plan
    curtailed = np.minimum(lost, headroom[..., Column.CURTAIL])
    exported = np.minimum(lost - curtailed, headroom[..., Column.EXPORT])
    exported[programme.cost[..., Column.EXPORT] > 0.0] = 0.0
    moved = curtailed + exported
    share = np.where(lost > moved, moved / np.where(lost > 0.0, lost, 1.0), 1.0)
    plan[..., Column.CHARGE] -= share * cycled
    plan[..., Column.DISCHARGE] -= share * cycled * efficiency
    plan[..., Column.CURTAIL] += curtailed
    plan[..., Column.EXPORT] += exported
    for index, column in enumerate(programme.serving, 1):
        for later in programme.serving[index:]:
            short = programme.upper[..., column] - plan[..., column]
            first = np.minimum(short, plan[..., later])
            plan[..., column] += first
            plan[..., later] -= first
    return evaluate_solution(
        programme,
        solution.solver,
        solution.status,
        solution.iterations,
        plan,
        solution.duals,
        solution.balance_duals,
    )
