"""Sparse standard form of a programme, and the interfaces to PIQP and Clarabel.

PIQP (BSD-2) is a proximal interior-point method; Clarabel is Apache-2. Numbers are scaled so that
the largest energy and the highest price are one, and fixed variables are eliminated.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import clarabel
import numpy as np
import piqp
from scipy import sparse

from gridpact.markets.microgrid.solver.model import Programme
from gridpact.markets.microgrid.solver.solution import scales

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray

ITERATIONS_MAX = 200
GAP_RELATIVE = 1e-10
RESIDUAL = 1e-10
"""Feasibility tolerance passed to the solvers, in scaled units."""


@dataclass(frozen=True, slots=True, eq=False)
class Form:
    """A scaled QP in standard form: min 1/2 x'Qx + c'x with A x = b and lower <= x <= upper."""

    curvature: FloatArray
    cost: FloatArray
    lower: FloatArray
    upper: FloatArray
    """Upper bounds of the variables. Like the vectors above, it has the shape (n,)."""
    matrix: Any
    """Constraint matrix A in scipy CSC format, shape (m, n)."""
    constants: FloatArray
    """Right-hand sides b of the equations, shape (m,)."""
    price: float
    energy_kwh: float
    """Energy scale in kWh; `price` is the price scale."""


@dataclass(frozen=True, slots=True, eq=False)
class Point:
    """A solver's primal and dual values, in kWh and currency per kWh."""

    status: str
    iterations: int
    columns_kwh: FloatArray
    """Primal values of the variables, shape (n,)."""
    duals: FloatArray
    """Dual values of the equations, shape (m,)."""


def form_of(programme: Programme) -> Form:
    """Scale a programme and flatten it to standard form."""
    price, energy = scales(programme)
    constants = np.concatenate([programme.constants.ravel(), np.zeros(programme.periods)])
    return Form(
        curvature=programme.curvature.ravel() * (energy / price),
        cost=programme.cost.ravel() / price,
        lower=programme.lower.ravel() / energy,
        upper=programme.upper.ravel() / energy,
        matrix=programme.matrix,
        constants=constants / energy,
        price=price,
        energy_kwh=energy,
    )


class _PresolvedForm:
    """A presolved form, without fixed variables and the rows that they leave empty."""

    def __init__(self, form: Form) -> None:
        self.form = form
        self.free = form.upper > form.lower
        # Both matrices are built from their arrays: for a day of a few microgrids, SciPy's
        # conversions between formats take longer than the solver.
        lengths = np.diff(form.matrix.indptr)
        entries = np.flatnonzero(self.free.repeat(lengths))
        starts = np.append(0, lengths[self.free]).cumsum(dtype=np.int32)
        count = len(starts) - 1
        rows = form.matrix.indices[entries]
        self.filled = np.bincount(rows, minlength=len(form.constants)) > 0
        arrays = form.matrix.data[entries], self.filled.cumsum(dtype=np.int32)[rows] - 1, starts
        self.matrix = sparse.csc_matrix(arrays, shape=(np.count_nonzero(self.filled), count))
        curvature = form.curvature[self.free]
        curved = np.flatnonzero(curvature != 0.0)
        starts = np.append(0, curvature != 0.0).cumsum(dtype=np.int32)
        arrays = curvature[curved], curved.astype(np.int32), starts
        self.curvature = sparse.csc_matrix(arrays, shape=(count, count))
        fixed = np.where(self.free, 0.0, form.lower)
        self.constants = (form.constants - form.matrix @ fixed)[self.filled]
        self.cost = form.cost[self.free]
        self.lower, self.upper = form.lower[self.free], form.upper[self.free]

    def point(self, status: str, iterations: int, x: FloatArray, duals: FloatArray) -> Point:
        """Undo the presolve; `duals` have the solvers' sign convention, y'(A x - b)."""
        columns = self.form.lower.copy()
        columns[self.free] = x
        rows = np.zeros(len(self.form.constants))
        rows[self.filled] = -np.asarray(duals)
        return Point(status, iterations, columns * self.form.energy_kwh, rows * self.form.price)


def piqp_point(form: Form) -> Point:
    """Solve with PIQP; the caller checks the status."""
    reduced = _PresolvedForm(form)
    solver = piqp.SparseSolver()
    solver.settings.max_iter = ITERATIONS_MAX
    solver.settings.eps_abs = solver.settings.eps_rel = RESIDUAL
    solver.settings.eps_duality_gap_abs = solver.settings.eps_duality_gap_rel = GAP_RELATIVE
    solver.setup(
        reduced.curvature, reduced.cost, reduced.matrix, reduced.constants,
        x_l=reduced.lower, x_u=reduced.upper,
    )  # fmt: skip
    status = solver.solve()
    result = solver.result
    return reduced.point(str(status).rpartition(".")[2], result.info.iter, result.x, result.y)


def clarabel_point(form: Form) -> Point:
    """Solve with Clarabel; the caller checks the status."""
    reduced = _PresolvedForm(form)
    count, rows = len(reduced.cost), len(reduced.constants)
    eye = sparse.eye_array(count)
    settings = clarabel.DefaultSettings()
    settings.verbose = False
    settings.max_iter = ITERATIONS_MAX
    settings.tol_gap_abs = settings.tol_gap_rel = GAP_RELATIVE
    settings.tol_feas = RESIDUAL
    solver = clarabel.DefaultSolver(
        reduced.curvature,
        reduced.cost,
        sparse.csc_matrix(sparse.vstack([reduced.matrix, -eye, eye])),
        np.concatenate([reduced.constants, -reduced.lower, reduced.upper]),
        [clarabel.ZeroConeT(rows), clarabel.NonnegativeConeT(2 * count)],
        settings,
    )
    result = solver.solve()
    return reduced.point(
        str(result.status), result.iterations, np.array(result.x), np.array(result.z)[:rows]
    )
