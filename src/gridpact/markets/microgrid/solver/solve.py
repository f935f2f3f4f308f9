"""Solve a programme with PIQP, and with Clarabel where PIQP misses the tolerances."""

from __future__ import annotations

import numpy as np

from gridpact.core.model.microgrids import Column
from gridpact.markets.microgrid.solver.model import Programme, forbid_trade
from gridpact.markets.microgrid.solver.solution import (
    Solution,
    SolveError,
    evaluate_solution,
    good_each,
    is_good,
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


def solve_together(programme: Programme) -> Solution:
    """Find the plan of least total cost when all may trade with all.

    Source: [AEPS22], eqs. (14)-(17): the largest product of gains has the least total cost.

    Raises:
        SolveError: neither PIQP nor Clarabel reaches the tolerances.
    """
    return _cancel_opposite_flows(programme, _solve_with_fallback(programme))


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
