"""Solve a programme with PIQP, and with Clarabel where PIQP misses the tolerances."""

from __future__ import annotations

import numpy as np

from gridpact.core.model.microgrids import Column
from gridpact.markets.microgrid.solver.model import Programme, alone
from gridpact.markets.microgrid.solver.solution import (
    Solution,
    SolveError,
    good_each,
    is_good,
    judged,
)
from gridpact.markets.microgrid.solver.sparse import (
    Point,
    clarabel_point,
    form_of,
    piqp_point,
)

GAP_LAST = 1e-7
"""Largest gap of the tightest solution when none is good: where next to nothing costs next to
nothing, doubles end before. Replicas check the certificate all the same."""


def solve_together(programme: Programme) -> Solution:
    """Find the plan of least total cost when all may trade with all.

    Source: [AEPS22], eqs. (14)-(17): the largest product of gains has the least total cost.

    Raises:
        SolveError: neither PIQP nor Clarabel reaches the tolerances.
    """
    return _netted(programme, _first_good(programme))


def solve_alone(programme: Programme) -> Solution:
    """Find the plan of least cost of each microgrid without trade: the disagreement point.

    All are solved at once, and those by themselves that then miss their own tolerances, as small
    ones beside large ones may.

    Raises:
        SolveError: as `solve_together`, for the first microgrid without a solution.
    """
    programme = alone(programme)
    found = by_piqp(programme)
    bad = np.flatnonzero(~good_each(programme, found))
    if bad.size:
        plan, duals = found.plan_kwh, found.duals
        for microgrid in bad.tolist():
            one = _first_good(programme.only(microgrid))
            plan[microgrid], duals[microgrid] = one.plan_kwh[0], one.duals[0]
        found = judged(
            programme, found.solver, "mended", found.iterations, plan, duals, found.balance_duals
        )
    return _netted(programme, found)


def by_piqp(programme: Programme) -> Solution:
    """Solve a programme with PIQP, whatever it reaches."""
    return _solution_of(programme, "PIQP", piqp_point(form_of(programme)))


def by_clarabel(programme: Programme) -> Solution:
    """Solve a programme with Clarabel, whatever it reaches."""
    return _solution_of(programme, "Clarabel", clarabel_point(form_of(programme)))


def _solution_of(programme: Programme, solver: str, point: Point) -> Solution:
    """Bring columns and duals into the shapes of the programme, and judge them."""
    count = programme.constants.size
    return judged(
        programme,
        solver,
        point.status,
        point.iterations,
        point.columns_kwh.reshape(programme.cost.shape),
        point.duals[:count].reshape(programme.constants.shape),
        point.duals[count:],
    )


def _first_good(programme: Programme) -> Solution:
    attempts = []
    for solver in (by_piqp, by_clarabel):
        attempts.append(solver(programme))
        if is_good(programme, attempts[-1]):
            return attempts[-1]
    tightest = min(attempts, key=lambda attempt: attempt.gap)
    if is_good(programme, tightest, GAP_LAST):
        return tightest
    raise SolveError(attempts)


def _netted(programme: Programme, found: Solution) -> Solution:
    """Remove flows that cancel: sold and purchased, charged and discharged.

    Neither pays, as green energy may be curtailed for nothing, but where it costs nothing either
    interior points leave some. What the storage no longer loses is curtailed, or exported where
    there is nothing to curtail and export is no loss. Green energy serves the demand for it first,
    and its higher steps before lower ones, which matters to the plan where a shortage costs
    nothing.
    """
    plan = found.plan_kwh.copy()
    both = np.minimum(plan[..., Column.SELL], plan[..., Column.PURCHASE])
    plan[..., Column.SELL] -= both
    plan[..., Column.PURCHASE] -= both
    kept = programme.kept[:, None]
    cycled = np.minimum(plan[..., Column.CHARGE], plan[..., Column.DISCHARGE] / kept)
    lost = cycled * (1.0 - kept)
    room = programme.upper - plan
    curtailed = np.minimum(lost, room[..., Column.CURTAIL])
    exported = np.minimum(lost - curtailed, room[..., Column.EXPORT])
    exported[programme.cost[..., Column.EXPORT] > 0.0] = 0.0
    moved = curtailed + exported
    share = np.where(lost > moved, moved / np.where(lost > 0.0, lost, 1.0), 1.0)
    plan[..., Column.CHARGE] -= share * cycled
    plan[..., Column.DISCHARGE] -= share * cycled * kept
    plan[..., Column.CURTAIL] += curtailed
    plan[..., Column.EXPORT] += exported
    for place, column in enumerate(programme.serving, 1):
        for later in programme.serving[place:]:
            short = programme.upper[..., column] - plan[..., column]
            first = np.minimum(short, plan[..., later])
            plan[..., column] += first
            plan[..., later] -= first
    return judged(
        programme,
        found.solver,
        found.status,
        found.iterations,
        plan,
        found.duals,
        found.balance_duals,
    )
