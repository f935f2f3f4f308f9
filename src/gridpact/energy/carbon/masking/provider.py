"""The computations of an honest provider on masked data, and their unmasked counterparts."""

from typing import TYPE_CHECKING

import numpy as np
from scipy.sparse.linalg import splu

from gridpact.core.errors import InputError
from gridpact.core.errors import Problem as Wrong
from gridpact.energy.carbon.emissions import CO2_PER_CARBON

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.carbon import FloatArray
    from gridpact.energy.carbon.emissions import CoalCurve
    from gridpact.energy.carbon.masking.curves import MaskedCurves
    from gridpact.energy.carbon.masking.masks import MaskedProblem
    from gridpact.energy.carbon.masking.problem import Problem

DENSE_SHARE = 0.25
"""Matrix density from which a dense solver is faster than a sparse one."""


def solve_masked(task: MaskedProblem) -> FloatArray:
    """Solve A' X' = B' for X', shape (N, g). Source: [SUN23], eq. (12)-(14).

    Raises:
        InputError: the matrix is singular.
    """
    nodes = len(task.right)
    try:
        if task.matrix.nnz >= DENSE_SHARE * nodes * nodes:
            solved: FloatArray = np.linalg.solve(task.matrix.toarray(), task.right)
        else:
            solved = splu(task.matrix).solve(task.right)
    except RuntimeError, np.linalg.LinAlgError:
        message = f"of {nodes} rows is singular; give a non-singular matrix"
        raise InputError([Wrong("matrix", message)]) from None
    return solved


def price_masked(task: MaskedCurves) -> tuple[FloatArray, FloatArray]:
    """Compute the masked coal rate w' and carbon intensity e' of k units, each of shape (k,).

    Source: [SUN23], eq. (24)-(26) and (29)-(33).
    """
    coal = task.zeta * np.einsum("ki,ki->k", task.curves, task.powers)
    return coal, CO2_PER_CARBON * task.theta * coal


def solve_clear(problem: Problem) -> FloatArray:
    """Return each source's power through each node, (N, g), unmasked. Source: [SUN23], 4.1.1."""
    solved: FloatArray = splu(problem.matrix).solve(problem.right)
    return solved


def price_clear(curves: Sequence[CoalCurve], p_mw: FloatArray) -> tuple[FloatArray, FloatArray]:
    """Return each unit's coal rate and CO2 intensity, unmasked. Source: [SUN23], 4.2.1."""
    units = list(zip(curves, p_mw, strict=True))
    coal = np.array([float(curve.coal_t_per_mwh(p)) for curve, p in units])
    return coal, np.array([float(curve.t_per_mwh(p)) for curve, p in units])
