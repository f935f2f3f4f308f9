"""Masking of coal consumption curves, so that a provider can evaluate them without a, b and c.

    K' = diag(s) K Q,  T' = Q^-1 T,  zeta' = sz zeta,  theta' = t theta
    w = w' / (s sz),  e = e' / (s sz t)

K has a row (a P0, b, c / P0) for each unit, T a column (P / P0, 1, P0 / P), and
theta = eta xi (1 - mu). Ours: each unit has a secret base power P0 near its output P. In MW, T'
would show the outputs, and rounding would make honest results wrong for very large or small units.

Known leak: the masks hide sizes only within `SPREAD`, and five units give away the ratio
a P : b : c / P of each. `docs/explanation/outsourcing.md` lists all that a provider learns.

Source: [SUN23], section 4.2.2-4.2.3, eq. (23)-(36), reconstructed, as our copy lacks the formulas.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.energy.carbon.masking.masks import MaskError, scales, uniform

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.carbon import FloatArray
    from gridpact.energy.carbon.emissions import CoalCurve
    from gridpact.energy.carbon.masking.masks import Bits

CONDITION_MAX = 1e3
"""Maximum condition number of Q, so that at most three digits of precision are lost."""


@dataclass(frozen=True, slots=True)
class MaskedCurves:
    """The masked data of k units that is sent to a provider."""

    curves: FloatArray
    """Masked curve coefficients K'; shape (k, 3)."""
    powers: FloatArray
    """Masked power terms T'; shape (k, 3), a row for each unit."""
    zeta: FloatArray
    """Masked factors zeta'; shape (k,)."""
    theta: FloatArray
    """Masked factors theta'; shape (k,)."""


@dataclass(frozen=True, slots=True)
class CurveMask:
    """The secret factors that unmask a provider's result."""

    coal: FloatArray
    """Products of the secret positive scales s and sz, which unmask the coal rate; shape (k,)."""
    carbon: FloatArray
    """Products of the secret positive scales s, sz, t, which unmask the intensity; shape (k,)."""


def mask_curves(
    curves: Sequence[CoalCurve], p_mw: FloatArray, bits: Bits
) -> tuple[MaskedCurves, CurveMask]:
    """Mask the curves of k running units; return the masked data and the secret mask.

    Args:
        p_mw: shape (k,), > 0; omit units that are offline, because they have no intensity.

    Raises:
        InputError: the number of powers differs from that of the curves, or a power is not
            positive.
    """
    p = np.asarray(p_mw, dtype=np.float64)
    if p.shape != (len(curves),):
        message = f"has shape {p.shape}; allowed: ({len(curves)},), one for each curve"
        raise InputError([Problem("p_mw", message)])
    if not (np.isfinite(p) & (p > 0.0)).all():
        bad = int(np.flatnonzero(~(np.isfinite(p) & (p > 0.0)))[0])
        message = f"{p[bad]:g} MW is not allowed; allowed: above 0; leave out units that are off"
        raise InputError([Problem(f"p_mw[{bad}]", message)])
    count = len(curves)
    basis = _draw_basis(bits)
    k = np.array([[c.a, c.b, c.c] for c in curves], dtype=np.float64).reshape(count, 3)
    zeta = np.array([c.zeta for c in curves], dtype=np.float64)
    theta = np.array([c.eta * c.xi * (1.0 - c.mu) for c in curves], dtype=np.float64)
    s, sz, st, p_pu = (scales(count, bits) for _ in range(4))
    base_mw = p / p_pu
    k *= np.column_stack([base_mw, np.ones(count), 1.0 / base_mw])
    t = np.column_stack([p_pu, np.ones(count), 1.0 / p_pu])
    powers: FloatArray = np.linalg.solve(basis, t.T).T.astype(np.float64)
    masked = MaskedCurves(s[:, None] * (k @ basis), powers, sz * zeta, st * theta)
    return masked, CurveMask(s * sz, s * sz * st)


def unmask_curves(
    coal: FloatArray, carbon: FloatArray, mask: CurveMask
) -> tuple[FloatArray, FloatArray]:
    """Unmask the coal rate w in t coal/MWh and the intensity e in t/MWh, each of shape (k,).

    Raises:
        MaskError: a result has the wrong shape or is not finite.

    Source: eq. (34)-(36).
    """
    for result in (coal, carbon):
        if result.shape != mask.coal.shape or not np.isfinite(result).all():
            message = (
                f"curves of shape {result.shape}; allowed: {mask.coal.shape} of finite numbers"
            )
            raise MaskError(f"{message}; the provider's result is invalid")
    return coal / mask.coal, carbon / mask.carbon


def _draw_basis(bits: Bits) -> FloatArray:
    """Draw a well-conditioned random 3 x 3 matrix Q; about one draw in a hundred is rejected."""
    while True:
        candidate = 2.0 * uniform(9, bits).reshape(3, 3) - 1.0
        if np.linalg.cond(candidate) <= CONDITION_MAX:
            return candidate
