"""Bounds and tests that reveal a wrong unit, or a register that is read as interval energy."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray, IntArray

HIGHEST_W = 400_000
"""Rating of a village transformer, which no meter behind it can exceed."""
RISING_ROWS = 24
"""Number of readings from which a series that never falls cannot be a load."""
RISING_W = 20
"""Minimum mean power that the register of a connection counts."""
LEAST_WH_A_DAY = 100
"""Minimum daily energy of the largest member. A refrigerator alone uses more."""


def register_in(numbers: FloatArray) -> int | None:
    """Test whether readings come from a register, which only rises until it is replaced.

    Returns:
        The index of the first reading after a reset, 0 without a reset, or None for no register.
    """
    if len(numbers) < RISING_ROWS:
        return None
    steps = numbers[1:] - numbers[:-1]
    if np.count_nonzero(steps < 0) > 1:
        return None
    falls, highest = np.flatnonzero(steps < 0), steps.max()
    if highest <= 0 or numbers.max() <= 10 * highest:
        return None
    if not len(falls):
        return 0
    # A load that rises for a day and starts again from nothing has counted little before.
    return int(falls[0]) + 1 if numbers[0] > 10 * highest else None


def thousandth(load_wh: IntArray, pv_wh: IntArray, days: int) -> str:
    """Return a warning if every member has too little energy for a household, or else "".

    Energies have the shape (members, slots).
    """
    most_wh = int(max(load_wh.sum(axis=1).max(initial=0), pv_wh.sum(axis=1).max(initial=0)))
    if most_wh >= LEAST_WH_A_DAY * days:
        return ""
    return (
        f"nobody has more than {most_wh / 1000:g} kWh in {days} days; are the numbers of the files "
        'kWh? Then set profiles.unit = "kwh"'
    )
