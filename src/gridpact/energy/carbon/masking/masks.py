"""Masks that hide a snapshot's linear system from the provider that solves it.

    A' = L A_u R,  B' = L (B D + A_u Z),  X = (R X' - Z) D^-1

L and R are non-singular, D is a positive diagonal matrix, and Z is an offset. All are drawn afresh
for each task and provider, and used once. The three mask families differ in L and R;
`docs/explanation/outsourcing.md` describes the leakage of each. None is encryption in the
cryptographic sense, because there is no uniform distribution over the reals.

The caller supplies randomness as a function that returns a given number of bytes. Use
`secrets.token_bytes`; a seeded generator is for tests only.

Source: [SUN23], sections 4.1.2 and 4.1.3, reconstructed, as our copy lacks the formulas.
Ours: the offset has full rank. The paper's "random vector" could also mean a rank-one offset
u v^T, which the provider can detect in B' and remove if L is sparse.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np
from scipy.sparse import csc_array, eye_array, tril, triu

from gridpact.core.errors import GridpactError, InputError
from gridpact.core.errors import Problem as Wrong

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray, IntArray
    from gridpact.energy.carbon.masking.problem import Problem

Bits = Callable[[int], bytes]
"""A function that returns the given number of random bytes."""

DENSE_NODES_MAX = 2_000
"""Size limit for dense masks; at this size L takes 32 MB and a second to generate."""
SPREAD = 4.0
"""Scale factors lie between 1 / SPREAD and SPREAD."""
OFFSET_TO_POWER = 8.0
"""Ratio of the largest offset to the largest scaled source power.

A larger ratio hides more but loses correspondingly more digits of precision.
"""
MIX_MIN, MIX_MAX = 0.25, 0.75
"""Range of the coefficients that mix rows; they are below 1 to keep the inverse bounded."""
FILL_MAX = 16
"""Bound on the factor by which a sparse mask increases the number of nonzeros.

L and R have two factors each, and each factor has at most two nonzeros per row and column.
"""


class MaskError(GridpactError):
    """A mask is too weak to hide its data, or a result does not match its mask."""


@dataclass(frozen=True, slots=True)
class MaskedProblem:
    """The masked system A' X' = B', which is all that a provider learns of the flow."""

    matrix: csc_array
    """Masked matrix A', shape (N, N)."""
    right: FloatArray
    """Masked right-hand side B', shape (N, g)."""


@dataclass(frozen=True, slots=True)
class Mask:
    """The secret mask of one task for one provider."""

    left: csc_array | FloatArray
    """Matrix L, which multiplies the system from the left; shape (N, N)."""
    right: csc_array
    """Matrix R, which multiplies the system matrix from the right; shape (N, N)."""
    scale: FloatArray
    """Diagonal of D, a positive scale factor for each source; shape (g,)."""
    offset: FloatArray
    """Offset Z that is added to the solution, in MW; shape (N, g)."""

    def __post_init__(self) -> None:
        """Reject a mask that would not hide the data.

        Raises:
            MaskError: a source has no offset, or a scale is not positive. Without an offset, two
                providers that both return zeros, or both scale the result by 1.1, would agree
                without colluding.
        """
        without_offset = np.flatnonzero(~self.offset.any(axis=0))
        if len(without_offset):
            message = f"source {without_offset[0]} has no offset, so its zeros stay zeros"
            raise MaskError(f"{message}; draw an offset for every source")
        if not (np.isfinite(self.scale) & (self.scale > 0.0)).all():
            raise MaskError("scales must be finite and above 0; draw them again")


def mask_problem(problem: Problem, mask: Mask) -> MaskedProblem:
    """Mask the linear system before it is sent to a provider. Source: eq. (10)-(11)."""
    shifted = problem.right * mask.scale + problem.matrix @ mask.offset
    matrix = csc_array(mask.left @ (problem.matrix @ mask.right))
    matrix.sort_indices()
    return MaskedProblem(matrix, np.asarray(mask.left @ shifted))


def unmask_solution(masked_mw: FloatArray, mask: Mask) -> FloatArray:
    """Recover X from the masked solution X'. Source: section 4.1.3.

    Raises:
        MaskError: the solution has the wrong shape or is not finite.
    """
    if masked_mw.shape != mask.offset.shape:
        raise MaskError(
            f"the provider's result has shape {masked_mw.shape} instead of {mask.offset.shape}, "
            "so it is invalid"
        )
    if not np.isfinite(masked_mw).all():
        raise MaskError("the provider's result contains NaN or infinity, so it is invalid")
    solved: FloatArray = (mask.right @ masked_mw - mask.offset) / mask.scale
    return solved


def diagonal_mask(problem: Problem, bits: Bits) -> Mask:
    """Draw a mask L = Pi1 Lambda1, R = Lambda2 Pi2, which preserves sparsity and the graph."""
    nodes = len(problem.through_mw)
    return _draw_mask(
        problem,
        _draw_scaled_permutation(nodes, bits),
        _draw_scaled_permutation(nodes, bits).T,
        bits,
    )


def sparse_mask(problem: Problem, bits: Bits) -> Mask:
    """Draw a mask of scaled permutations around products of sparse unimodular matrices.

    It changes the graph and increases the number of nonzeros by a factor of at most `FILL_MAX`.
    """
    nodes = len(problem.through_mw)
    left = _draw_scaled_permutation(nodes, bits) @ _draw_unimodular(nodes, bits)
    right = _draw_unimodular(nodes, bits) @ _draw_scaled_permutation(nodes, bits).T
    return _draw_mask(problem, csc_array(left), csc_array(right), bits)


def dense_mask(problem: Problem, bits: Bits) -> Mask:
    """Draw a dense mask L = Q Lambda with a random orthogonal Q, for small networks.

    Ours: Q is orthogonal, because a matrix of independent entries is occasionally near-singular,
    and an honest provider's result would then fail verification.

    Raises:
        InputError: the problem has more than `DENSE_NODES_MAX` nodes.
    """
    nodes = len(problem.through_mw)
    if nodes > DENSE_NODES_MAX:
        message = (
            f"the network has {nodes} buses and branches; allowed: up to {DENSE_NODES_MAX}; use "
            "sparse_mask"
        )
        raise InputError([Wrong("dense_mask", message)])
    random_matrix = 2.0 * uniform(nodes * nodes, bits).reshape(nodes, nodes) - 1.0
    left = np.linalg.qr(random_matrix).Q * (scales(nodes, bits) * signs(nodes, bits))
    return _draw_mask(problem, left, _draw_scaled_permutation(nodes, bits).T, bits)


def uniform(count: int, bits: Bits) -> FloatArray:
    """Draw uniform numbers in [0, 1), each from 53 random bits."""
    mantissas = np.frombuffer(bits(8 * count), dtype="<u8") >> np.uint64(11)
    samples: FloatArray = mantissas.astype(np.float64) * 2.0**-53
    return samples


def scales(count: int, bits: Bits) -> FloatArray:
    """Draw log-uniform positive scale factors."""
    factors: FloatArray = SPREAD ** (2.0 * uniform(count, bits) - 1.0)
    return factors


def signs(count: int, bits: Bits) -> FloatArray:
    """Draw random signs, +1 or -1."""
    return np.where(uniform(count, bits) < 0.5, -1.0, 1.0)


def _draw_permutation(count: int, bits: Bits) -> IntArray:
    """Draw a permutation by sorting random 64-bit keys; collisions are negligible."""
    keys = np.frombuffer(bits(8 * count), dtype="<u8")
    return np.argsort(keys, kind="stable").astype(np.int64)


def _draw_mask(
    problem: Problem, left: csc_array | FloatArray, right: csc_array, bits: Bits
) -> Mask:
    nodes, sources = problem.right.shape
    scale = scales(sources, bits)
    largest = OFFSET_TO_POWER * float((problem.source_mw * scale).max(initial=0.0)) or 1.0
    offset = largest * (2.0 * uniform(nodes * sources, bits).reshape(nodes, sources) - 1.0)
    return Mask(left, csc_array(right), scale, offset)


def _draw_scaled_permutation(count: int, bits: Bits) -> csc_array:
    """Draw Pi Lambda: a permutation matrix whose entries have random scales and signs."""
    values = scales(count, bits) * signs(count, bits)
    return csc_array(
        (values, (_draw_permutation(count, bits), np.arange(count))), shape=(count, count)
    )


def _draw_unimodular(count: int, bits: Bits) -> csc_array:
    """Draw (I + S)(I + T), with S strictly lower and T strictly upper triangular.

    The determinant is 1. S and T have at most one entry per row and column, which bounds the
    fill-in.
    """
    values = MIX_MIN + (MIX_MAX - MIX_MIN) * uniform(count, bits)
    indices = np.arange(count), _draw_permutation(count, bits)
    entries = csc_array((values * signs(count, bits), indices), shape=(count, count))
    identity = eye_array(count)
    return csc_array((identity + tril(entries, -1)) @ (identity + triu(entries, 1)))
