"""Gross or net treatment of load and generation behind one meter."""

from enum import IntEnum

import numpy as np

from gridpact.core.model.carbon import FloatArray


class MeterPolicy(IntEnum):
    """How simultaneous load and generation behind one meter are traced."""

    GROSS = 1
    """Both are traced: generation mixes with the bus's inflows, and the load takes that mix."""
    NET = 2
    """Only the difference is traced: generation serves the local load before reaching the bus."""


def metered(
    load_mw: FloatArray, generated_mw: FloatArray, policy: MeterPolicy
) -> tuple[FloatArray, FloatArray]:
    """Apply a meter policy to the load and generation behind a meter.

    Args:
        load_mw: any shape, >= 0, behind the meter.
        generated_mw: the same shape, >= 0, behind the same meter.
        policy: gross or net; only `MeterPolicy.NET` nets load against generation.
    Returns:
        load and source, of the same shape; their difference is the same under both policies.

    >>> load, source = metered(np.array([2.0, 1.0]), np.array([0.5, 3.0]), MeterPolicy.NET)
    >>> load.tolist(), source.tolist()
    ([1.5, 0.0], [0.0, 2.0])
    """
    if policy == MeterPolicy.GROSS:
        return load_mw, generated_mw
    self_consumed = np.minimum(load_mw, generated_mw)
    return load_mw - self_consumed, generated_mw - self_consumed
