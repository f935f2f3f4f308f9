"""Verification of providers' results, by comparing two of them or by their residual.

The double check of [SUN23] tests whether two differently masked results agree after unmasking, so
it relies on secret masks. Our residual check substitutes the result into the equations. It costs
about as much as reading the result and needs only one provider.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.energy.carbon.masking.masks import Bits, uniform

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray
    from gridpact.energy.carbon.masking.problem import Problem

AGREEMENT_TOLERANCE = 1e-8
"""Tolerance for two results to agree, relative to their largest value.

Honest results differ by 1e-15 to 1e-11, and single-precision results by 5e-8 or more.
"""
RESIDUAL_MAX = 1e-9
"""Maximum residual of a correct result, relative to the right-hand side."""
CONSERVATION_TOLERANCE = 1e-9
"""Tolerance of the conservation check, relative to total generation."""
DRAWS = 3
"""Number of random test vectors in the residual check. In exact arithmetic, one would detect an
error with probability 1."""


@dataclass(frozen=True, slots=True)
class Answer:
    """A provider's result after unmasking."""

    x_mw: FloatArray
    """Solution X: the power from each of g sources through each of N nodes, shape (N, g)."""
    coal_t_per_mwh: FloatArray
    """Coal consumption rate w of the units with a curve, shape (k,)."""
    t_per_mwh: FloatArray
    """Carbon intensity e of the units with a curve, shape (k,)."""


def difference(first: FloatArray, second: FloatArray) -> float:
    """Return the largest difference between two arrays, relative to their largest value.

    The result is infinite if a value is NaN or the shapes differ.
    """
    if first.shape != second.shape or not (np.isfinite(first).all() and np.isfinite(second).all()):
        return float("inf")
    if not first.size:
        return 0.0
    error = float(np.abs(first - second).max())
    magnitude = max(float(np.abs(first).max()), float(np.abs(second).max()))
    return error / magnitude if magnitude > 0.0 else 0.0


def same_answer(one: Answer, other: Answer) -> bool:
    """Return whether two providers' results agree. Source: [SUN23], 4.3, eq. (40)-(44)."""
    return all(
        difference(first, second) <= AGREEMENT_TOLERANCE
        for first, second in (
            (one.x_mw, other.x_mw),
            (one.coal_t_per_mwh, other.coal_t_per_mwh),
            (one.t_per_mwh, other.t_per_mwh),
        )
    )


def residual(problem: Problem, x_mw: FloatArray, bits: Bits) -> float:
    """Return the largest relative residual of A_u X r = B r over `DRAWS` random directions r.

    The residual is infinite for NaN or a wrong shape. The directions are drawn after the result
    arrives, so a provider cannot fit the result to them. Each draw costs O(nonzeros + N g).

    Source: ours, after R. Freivalds' verification of matrix products.
    """
    if x_mw.shape != problem.right.shape or not np.isfinite(x_mw).all():
        return float("inf")
    worst = 0.0
    for _ in range(DRAWS):
        direction = 2.0 * uniform(x_mw.shape[1], bits) - 1.0
        right = problem.right @ direction
        left = problem.matrix @ (x_mw @ direction)
        magnitude = float(np.linalg.norm(right))
        error = float(np.linalg.norm(left - right))
        worst = max(worst, error / magnitude if magnitude > 0.0 else error)
    return worst


def is_right(problem: Problem, x_mw: FloatArray, bits: Bits) -> bool:
    """Return whether a provider's solution satisfies the tracing equations, by its residual."""
    return residual(problem, x_mw, bits) <= RESIDUAL_MAX


def is_conserved(problem: Problem, x_mw: FloatArray) -> bool:
    """Return whether the result conserves the power through each node and from each source.

    The condition is necessary but not sufficient: a wrong result with exchanged shares also passes.
    The tolerance includes the power flow's own mismatch, which `check_flow` bounds.

    Source: X 1 = P and (P_L / P)^T X = p^T.
    """
    if x_mw.shape != problem.right.shape or not np.isfinite(x_mw).all():
        return False
    through, source = problem.through_mw, problem.source_mw
    demand_share = np.divide(
        problem.demand_mw, through, where=through > 0.0, out=np.zeros_like(through)
    )
    column_sums = np.asarray(problem.matrix.sum(axis=0)).ravel()
    # A column of A_u sums to the share of the node's throughflow that is not passed on: its load
    # plus the power flow's mismatch.
    mismatch_mw = np.abs(column_sums - demand_share) @ through
    by_node = np.abs(x_mw.sum(axis=1) - through).max(initial=0.0)
    by_source = np.abs(demand_share @ x_mw - source).max(initial=0.0)
    allowed = CONSERVATION_TOLERANCE * float(source.sum())
    return bool(by_node <= allowed and by_source <= allowed + mismatch_mw)
