"""Wrong answers from lazy or colluding providers, and the checks that detect them.

The paper names no attacks. It assumes providers that save costs, and masks with a random vector.
Our last two cases go beyond that: masks without an offset, and providers that know the masks.

Source: [SUN23], section 4.3.
"""

from collections.abc import Callable
from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING

import numpy as np

from gridpact.energy.carbon.masking import (
    Answer,
    is_right,
    mask_problem,
    same_answer,
    solve_masked,
    sparse_mask,
    unmask_solution,
)
from gridpact.energy.carbon.masking.checks import is_conserved
from gridpact.energy.carbon.masking.masks import Mask, MaskedProblem
from gridpact.energy.carbon.masking.provider import solve_clear

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray
    from gridpact.energy.carbon.masking.masks import Bits
    from gridpact.energy.carbon.masking.problem import Problem

HONEST = "both are honest"
NO_OFFSET = "both give a tenth too much, and masks have no offset"
COLLUSION = "both know the masks and exchange shares"

Attack = Callable[["FloatArray"], "FloatArray"]
"""Maps the correct answer to a masked problem to the answer that the provider returns."""


@dataclass(frozen=True, slots=True)
class CheckResults:
    """The checks that a pair of answers passes."""

    double: bool
    """Whether the two providers' solutions are equal, which is the paper's check."""
    residual: bool
    """Whether both providers' solutions satisfy the tracing equations, which is our check."""
    conserved: bool
    """Whether both providers' solutions conserve power."""


def check_both(problem: Problem, first: FloatArray, second: FloatArray) -> CheckResults:
    """Check the unmasked answers of two providers."""
    empty = np.zeros(0)
    return CheckResults(
        same_answer(Answer(first, empty, empty), Answer(second, empty, empty)),
        is_right(problem, first, bits(97)) and is_right(problem, second, bits(98)),
        is_conserved(problem, first) and is_conserved(problem, second),
    )


def bits(seed: int) -> Bits:
    """Return a deterministic source of random bytes."""
    return Random(seed).randbytes


def honest(masked: FloatArray) -> FloatArray:
    """Return the masked problem's correct solution unchanged, as an honest provider does."""
    return masked


def one_entry(masked: FloatArray) -> FloatArray:
    """Change one entry of the answer by a millionth of its largest value."""
    changed = masked.copy()
    changed[0, 0] += 1e-6 * np.abs(masked).max()
    return changed


def single_precision(masked: FloatArray) -> FloatArray:
    """Return the answer rounded to 32-bit floats."""
    return masked.astype(np.float32).astype(np.float64)


def tenth_more(masked: FloatArray) -> FloatArray:
    """Return values that are 10 % too large."""
    return 1.1 * masked


def zeros(masked: FloatArray) -> FloatArray:
    """Return all zeros."""
    return np.zeros_like(masked)


def unmask_answer(problem: Problem, mask: Mask, attack: Attack) -> FloatArray:
    """Return a provider's answer after unmasking."""
    return unmask_solution(attack(solve_masked(mask_problem(problem, mask))), mask)


def without_offset(problem: Problem, seed: int, attack: Attack) -> FloatArray:
    """Return the unmasked answer for a mask without an offset, which our masks forbid."""
    mask = sparse_mask(problem, bits(seed))
    right = np.asarray(mask.left @ (problem.right * mask.scale))
    solved = attack(solve_masked(MaskedProblem(mask_problem(problem, mask).matrix, right)))
    unmasked: FloatArray = (mask.right @ solved) / mask.scale
    return unmasked


def exchanged_shares(problem: Problem) -> FloatArray:
    """Return a wrong answer of colluding providers that know the masks.

    They swap power between two sources at two buses, so that row and column sums still hold.
    """
    x = solve_clear(problem)
    through = np.where(problem.through_mw > 0.0, problem.through_mw, np.inf)
    weight = (problem.demand_mw / through)[: problem.buses]
    nodes = np.flatnonzero(weight > 0.05)
    a, b = np.argsort(-problem.source_mw)[:2]
    i, j = nodes[np.argsort(-np.min(x[np.ix_(nodes, [a, b])], axis=1))[:2]]
    moved = 0.5 * min(x[i, a], x[j, b] * weight[j] / weight[i])
    wrong = x.copy()
    wrong[i, a] -= moved
    wrong[i, b] += moved
    wrong[j, a] += moved * weight[i] / weight[j]
    wrong[j, b] -= moved * weight[i] / weight[j]
    return wrong


def run_attacks(problem: Problem, seed: int = 0) -> dict[str, CheckResults]:
    """Check each kind of answer from two providers that have different masks."""
    seeds = (2 * seed + 1, 2 * seed + 2)
    masks = [sparse_mask(problem, bits(own)) for own in seeds]

    def both(first: Attack, second: Attack) -> CheckResults:
        answers = [
            unmask_answer(problem, mask, attack)
            for mask, attack in zip(masks, (first, second), strict=True)
        ]
        return check_both(problem, *answers)

    bare = [without_offset(problem, own, tenth_more) for own in seeds]
    exchanged = exchanged_shares(problem)
    return {
        HONEST: both(honest, honest),
        "one changes a number by a millionth": both(honest, one_entry),
        "both compute with 32 bits": both(single_precision, single_precision),
        "both give a tenth too much": both(tenth_more, tenth_more),
        "both give zeros": both(zeros, zeros),
        NO_OFFSET: check_both(problem, *bare),
        COLLUSION: check_both(problem, exchanged, exchanged.copy()),
    }
