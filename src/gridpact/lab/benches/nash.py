"""Benchmark of microgrid clearing against other solvers of the same problem.

The ratio is comparable between machines; absolute times are not. All times are wall-clock and
include building the solver's input.
"""

import importlib
from collections.abc import Sequence
from functools import partial
from typing import Any

import numpy as np

from gridpact.core.errors import invariant
from gridpact.lab.benches.timer import best_of
from gridpact.lab.microgrid_windows import random_bids
from gridpact.markets.microgrid.solver import (
    Programme,
    clear_microgrids,
    programme_of,
    solve_alone,
    solve_together,
)
from gridpact.markets.microgrid.solver.solve import by_clarabel
from gridpact.markets.microgrid.solver.sparse import form_of

SIZES = (4, 20, 100, 500)
"""Numbers of microgrids."""
PERIODS = 24
AGREE = 1e-6
"""Relative tolerance within which the optimal costs of all solvers must agree."""
PEER_MAX = 100
"""Largest size at which cvxpy is timed; above it, cvxpy takes tens of seconds."""


def bench_nash(sizes: Sequence[int] = SIZES) -> dict[str, dict[str, float | int | str]]:
    """Time solving and clearing, and compare the joint plan with Clarabel's and cvxpy's.

    Args:
        sizes: numbers of microgrids, each with `PERIODS` hours.

    Returns:
        For each size, the seconds, the time ratios to our solver, the relative gaps and the largest
        constraint residuals in kWh.
    """
    figures: dict[str, dict[str, float | int | str]] = {}
    for size in sizes:
        terms, bids = random_bids(size, PERIODS, seed=size)
        programme = programme_of(terms, bids)
        clearing_s, _ = best_of(partial(clear_microgrids, terms, bids))
        alone_s, apart = best_of(partial(solve_alone, programme))
        ours_s, ours = best_of(partial(solve_together, programme))
        clarabel_s, clarabel = best_of(partial(by_clarabel, programme))
        _check_costs_agree(ours.cost, clarabel.cost)
        row: dict[str, float | int | str] = {
            "clearing_s": clearing_s,
            "alone_s": alone_s,
            "ours_s": ours_s,
            "ours_gap": ours.gap,
            "ours_misses_kwh": ours.missing_kwh,
            "iterations": ours.iterations,
            "solver": f"{ours.solver}, {apart.solver}",
            "clarabel_s": clarabel_s,
            "clarabel_ratio": clarabel_s / ours_s,
            "clarabel_gap": clarabel.gap,
            "clarabel_misses_kwh": clarabel.missing_kwh,
        }
        figures[f"{size}x{PERIODS}"] = row | _by_cvxpy(programme, ours.cost, ours_s)
    return figures


def _by_cvxpy(programme: Programme, cost: float, ours_s: float) -> dict[str, float | int | str]:
    """Time cvxpy with Clarabel on the quadratic programme that our solver was given."""
    if programme.microgrids > PEER_MAX:
        return {"cvxpy_s": f"not timed above {PEER_MAX}"}
    try:
        cvxpy: Any = importlib.import_module("cvxpy")
    except ImportError:
        return {"cvxpy_s": "not installed"}

    def solve() -> float:
        form = form_of(programme)
        x = cvxpy.Variable(len(form.cost))
        objective = 0.5 * cvxpy.sum_squares(cvxpy.multiply(np.sqrt(form.curvature), x))
        problem = cvxpy.Problem(
            cvxpy.Minimize(objective + form.cost @ x),
            [form.matrix @ x == form.constants, x >= form.lower, x <= form.upper],
        )
        problem.solve(solver="CLARABEL")
        scaled = float(problem.value)
        return scaled * form.price * form.energy_kwh + float(programme.shortage.sum())

    seconds, cvxpy_cost = best_of(solve)
    _check_costs_agree(cost, cvxpy_cost)
    return {"cvxpy_s": seconds, "cvxpy_ratio": seconds / ours_s}


def _check_costs_agree(ours: float, other: float) -> None:
    invariant(
        abs(ours - other) <= AGREE * abs(ours),
        f"the solvers' optimal costs differ: {ours} and {other}",
    )
