"""Bounds and tests that reveal a wrong unit, or a register that is read as interval energy."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray, IntArray

HIGHEST_W = 400_000
"""Highest plausible power of a meter: the rating of a village transformer."""
RISING_ROWS = 24
"""Minimum number of readings needed to classify a series that never falls as a register."""
RISING_W = 20
"""Minimum mean power, in W, that a rising series must imply to be classified as a register."""
LEAST_WH_A_DAY = 100
"""Daily energy that at least one member must reach, or the unit is probably wrong. A refrigerator
alone uses more."""


def register_in(numbers: FloatArray) -> int | None:
    """Test whether readings are a cumulative meter register, which rises except for one reset.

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
    # A replaced register starts high. A load that ramps up and drops again starts near zero.
    return int(falls[0]) + 1 if numbers[0] > 10 * highest else None


def thousandth(load_wh: IntArray, pv_wh: IntArray, days: int) -> str:
    """Return a warning if every member has too little energy for a household, or else "".

    Energies have the shape (members, slots).
    """
    most_wh = int(max(load_wh.sum(axis=1).max(initial=0), pv_wh.sum(axis=1).max(initial=0)))
    if most_wh >= LEAST_WH_A_DAY * days:
        return ""
    return (
        f"no member has more than {most_wh / 1000:g} kWh in {days} days; if the files are in kWh, "
        'set profiles.unit = "kwh"'
    )
