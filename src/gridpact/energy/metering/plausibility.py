"""Mistakes that numbers betray: a unit a thousand times too large, a register read as energy."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray, IntArray

HIGHEST_W = 400_000
"""What the transformer of a village can carry: no meter behind it takes or gives more."""
RISING_ROWS = 24
"""Readings of a meter after which one that never falls is no load: no home has such a day."""
RISING_W = 20
"""Least mean power that a register has counted; less is too little for a connection."""
LEAST_WH_A_DAY = 100
"""What one member at least has on average; a home with an empty refrigerator has more."""


def register_in(numbers: FloatArray) -> int | None:
    """Tell whether readings of a meter are a register's, which only rises until it is replaced.

    Returns:
        the place of the first reading after it was reset, 0 when it never was; None for no
        register.
    """
    if len(numbers) < RISING_ROWS:
        return None
    steps = np.diff(numbers)
    falls = np.flatnonzero(steps < 0)
    highest = steps.max()
    if highest <= 0 or len(falls) > 1 or numbers.max() <= 10 * highest:
        return None
    if not len(falls):
        return 0
    # A load that rises for a day and starts again from nothing has counted little before.
    return int(falls[0]) + 1 if numbers[0] > 10 * highest else None


def thousandth(load_wh: IntArray, pv_wh: IntArray, days: int) -> str:
    """Say that all members have too little energy for homes; empty when they have enough.

    Energies have the shape (members, slots).
    """
    most_wh = int(max(load_wh.sum(axis=1).max(initial=0), pv_wh.sum(axis=1).max(initial=0)))
    if most_wh >= LEAST_WH_A_DAY * days:
        return ""
    return (
        f"nobody has more than {most_wh / 1000:g} kWh in {days} days; are the numbers of the files "
        'kWh? Then set profiles.unit = "kwh"'
    )
