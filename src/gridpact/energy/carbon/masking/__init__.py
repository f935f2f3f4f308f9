"""Outsourcing of carbon tracing to untrusted providers: input masking and result verification.

It needs scipy, which the `outsourcing` extra installs. Outsourcing saves no time, because tracing
locally with `carbon` is faster than the masking alone. Its purpose is to study auditability and
privacy; see `docs/explanation/outsourcing.md`.
"""

from gridpact.energy.carbon.masking.checks import Answer, is_right, same_answer
from gridpact.energy.carbon.masking.curves import mask_curves, unmask_curves
from gridpact.energy.carbon.masking.masks import (
    MaskError,
    dense_mask,
    diagonal_mask,
    mask_problem,
    sparse_mask,
    unmask_solution,
)
from gridpact.energy.carbon.masking.problem import carbon_rates, problem_of
from gridpact.energy.carbon.masking.provider import price_masked, solve_masked

__all__ = [
    "Answer",
    "MaskError",
    "carbon_rates",
    "dense_mask",
    "diagonal_mask",
    "is_right",
    "mask_curves",
    "mask_problem",
    "price_masked",
    "problem_of",
    "same_answer",
    "solve_masked",
    "sparse_mask",
    "unmask_curves",
    "unmask_solution",
]
