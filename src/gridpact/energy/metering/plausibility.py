"""Mistakes that numbers betray: a unit a thousand times too large, a register read as energy."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import ProfileUnit
from gridpact.energy.tables.fixed_point import ONE, above

if TYPE_CHECKING:
    from fractions import Fraction

    import polars as pl

    from gridpact.core.quantize import FloatArray, IntArray

HIGHEST_W = 400_000
"""What the transformer of a village can carry: no meter behind it takes or gives more."""
RISING_ROWS = 24
"""Readings of a meter after which one that never falls is no load: no home has such a day."""
RISING_W = 20
"""Least mean power that a register has counted; less is too little for a connection."""
LEAST_WH_A_DAY = 100
"""What one member at least has on average; a home with an empty refrigerator has more."""
_SMALLER = {ProfileUnit.KWH: ("kWh", "wh"), ProfileUnit.KW: ("kW", "w")}


def thousandfold(numbers: pl.Series, limit: int, unit: ProfileUnit, interval_s: int) -> str:
    """Say that values are too high by a factor of thousand; empty when they are not."""
    high = numbers.filter(above(numbers, limit))
    some = numbers.filter(numbers != 0).len()
    if unit not in _SMALLER or len(high) < 3 or len(high) * 20 < some:
        return ""
    name, smaller = _SMALLER[unit]
    value = int(high[0]) / ONE
    kw = value * 3600 / interval_s if unit is ProfileUnit.KWH else value
    return (
        f"{value:g} {name} is {kw:g} kW on average, and {len(high)} of {some} values are above "
        f'{HIGHEST_W // 1000} kW; they look like {name[1:]}: set profiles.unit = "{smaller}", or '
        "profiles.highest_w if the meter is that large"
    )


def running_total(
    numbers: pl.Series, meters: IntArray, factor: Fraction, interval_s: int
) -> tuple[int, str] | None:
    """Find a meter whose values never fall and rise far above any load: a register.

    Args:
        numbers: in the order of time, meter by meter.
        factor: Wh in one unit.
    Returns:
        the index of its first reading, or of the first one after it was reset, and what is wrong,
        with `{time}` for the time of that reading.
    """
    import polars as pl

    wh = numbers.cast(pl.Float64).to_numpy() / ONE * float(factor)
    firsts = np.flatnonzero(np.diff(meters, prepend=-1))
    for first, end in zip(firsts.tolist(), [*firsts[1:].tolist(), len(wh)], strict=True):
        held = np.flatnonzero(~np.isnan(wh[first:end])) + first
        part = wh[held]
        reset = register_in(part)
        if reset is None:
            continue
        steps = np.diff(part)
        counted_wh = float(steps[steps > 0].sum())
        if counted_wh * 3600 / (len(steps) * interval_s) < RISING_W:
            continue
        remedy = f'set profiles.values = "total", which counts {counted_wh / 1000:g} kWh in all'
        if reset:
            return int(held[reset]), (
                f"this is a register that was reset at {{time}} (meter replaced?): {remedy}"
            )
        return first, (
            f"never falls, from {part[0] / 1000:g} to {part[-1] / 1000:g} kWh: this is a register, "
            f"not the energy of each interval; {remedy}; where the reading at the end of the last "
            'day lacks, set profiles.gaps = "substitute" too'
        )
    return None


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
