"""Answers of providers who spare themselves the work, or agree on a wrong one, and who sees it.

The paper names no lies. These are of the kind that it means: a provider that saves costs.

Source: [SUN23], section 4.3.
"""

from __future__ import annotations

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

Lie = Callable[["FloatArray"], "FloatArray"]
"""From the right answer to a masked problem to the one that is given."""


@dataclass(frozen=True, slots=True)
class Passed:
    """Which checks two answers pass."""

    double: bool
    """The paper's: both are the same."""
    residual: bool
    """Ours: both solve the equations."""
    conserved: bool
    """Both account for all power."""


def check_both(problem: Problem, one: FloatArray, other: FloatArray) -> Passed:
    """Check the unmasked answers of two providers."""
    nothing = np.zeros(0)
    return Passed(
        same_answer(Answer(one, nothing, nothing), Answer(other, nothing, nothing)),
        is_right(problem, one, bits(97)) and is_right(problem, other, bits(98)),
        is_conserved(problem, one) and is_conserved(problem, other),
    )


def bits(seed: int) -> Bits:
    """Return a source of bytes that gives the same ones each time."""
    return Random(seed).randbytes


def honest(masked: FloatArray) -> FloatArray:
    """Give the right answer."""
    return masked


def one_entry(masked: FloatArray) -> FloatArray:
    """Change one number by a millionth of the largest."""
    changed = masked.copy()
    changed[0, 0] += 1e-6 * np.abs(masked).max()
    return changed


def single_precision(masked: FloatArray) -> FloatArray:
    """Compute with 32 bits."""
    return masked.astype(np.float32).astype(np.float64)


def tenth_more(masked: FloatArray) -> FloatArray:
    """Give a tenth too much."""
    return 1.1 * masked


def zeros(masked: FloatArray) -> FloatArray:
    """Give nothing."""
    return np.zeros_like(masked)


def given_back(problem: Problem, mask: Mask, lie: Lie) -> FloatArray:
    """Return what a provider's answer comes to without its mask."""
    return unmask_solution(lie(solve_masked(mask_problem(problem, mask))), mask)


def without_offset(problem: Problem, seed: int, lie: Lie) -> FloatArray:
    """Return the same where the mask has no offset, which ours refuse."""
    mask = sparse_mask(problem, bits(seed))
    right = np.asarray(mask.left @ (problem.right * mask.scale))
    solved = lie(solve_masked(MaskedProblem(mask_problem(problem, mask).matrix, right)))
    unmasked: FloatArray = (mask.right @ solved) / mask.scale
    return unmasked


def exchanged_shares(problem: Problem) -> FloatArray:
    """Return an answer of two providers who know the masks: rows and columns still add up.

    They move power between two sources at two nodes.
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


def told(problem: Problem) -> dict[str, Passed]:
    """Let two providers, with a mask each, give answers of each kind."""
    masks = [sparse_mask(problem, bits(seed)) for seed in (1, 2)]

    def both(first: Lie, second: Lie) -> Passed:
        answers = [
            given_back(problem, mask, lie) for mask, lie in zip(masks, (first, second), strict=True)
        ]
        return check_both(problem, *answers)

    bare = [without_offset(problem, seed, tenth_more) for seed in (1, 2)]
    exchanged = exchanged_shares(problem)
    return {
        "both are honest": both(honest, honest),
        "one changes a number by a millionth": both(honest, one_entry),
        "both compute with 32 bits": both(single_precision, single_precision),
        "both give a tenth too much": both(tenth_more, tenth_more),
        "both give zeros": both(zeros, zeros),
        "both give a tenth too much, and masks have no offset": check_both(problem, *bare),
        "both know the masks and exchange shares": check_both(problem, exchanged, exchanged.copy()),
    }
