"""Bounds and tests that reveal a wrong unit, a faulty register, or a curve of the wrong shape."""

from itertools import pairwise, takewhile
from math import gcd
from operator import not_
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from gridpact.core.units import SECONDS_PER_HOUR

if TYPE_CHECKING:
    from collections.abc import Sequence

    from numpy.typing import NDArray

    from gridpact.core.quantize import FloatArray

HIGHEST_W = 400_000
"""Highest plausible power of a meter: the rating of a village transformer."""
RISING_ROWS = 24
"""Minimum number of readings needed to classify a series that never falls as a register."""
RISING_W = 20
"""Minimum mean power, in W, that a rising series must imply to be classified as a register."""
MORNING_S_MAX = 16 * SECONDS_PER_HOUR
"""Time from midnight by which even a roof that faces west has passed its peak."""
LEAST_WH_A_DAY = 100
"""Daily energy that at least one member must reach, or the unit is probably wrong. A refrigerator
alone uses more."""
SOLAR_WH_MIN = 1_000
"""Energy from which a curve can show the shape of sunshine."""
LEAP_FACTOR = 50
"""A step from a register's first zeros is no energy if it is so many times the next highest."""
DISTINCT_STEPS_MIN = 4
"""Number of different rises that tell a register from a flat load with a step, or from a ramp."""
DISTINCT_VALUES_MIN = 10
"""Number of different values whose common divisor is no accident."""


class DayShape(NamedTuple):
    """The distribution of one meter's energy over a local day."""

    night_wh: int
    """Energy before 04:00 and after 22:00."""
    daytime_wh: int
    """Energy from 09:00 to 17:00."""
    base_w: int
    """Mean power in the lowest two hours from 22:00 to 06:00. An empty house still draws it."""
    never_falls: bool
    """Whether the values rise all day, as a register's do."""
    resolution_wh: int
    """The greatest common divisor of the values; 0 if too few of them differ."""
    zero_hours: int
    """Total length of the intervals without energy, in whole hours."""
    leading_zero_hours: int
    """Whole hours without energy at the day's start."""
    trailing_zero_hours: int
    """Whole hours without energy at the day's end."""


def measure_shape(wh: Sequence[int]) -> DayShape | None:
    """Summarize a day's intervals; return None if they are longer than an hour.

    On the two days with a clock change, the hours are off by up to one.
    """
    count = len(wh)
    if count < 23:
        return None

    def sum_hours(first: int, end: int) -> int:
        return sum(wh[count * first // 24 : count * end // 24])

    night = [sum_hours(22, 24), sum_hours(0, 2), sum_hours(2, 4)]
    never_falls = wh[0] < wh[-1] and all(a <= b for a, b in pairwise(wh))
    return DayShape(
        night_wh=sum(night),
        daytime_wh=sum_hours(9, 17),
        base_w=min(*night, sum_hours(4, 6)) // 2,
        never_falls=never_falls and len({b - a for a, b in pairwise(wh)}) > DISTINCT_STEPS_MIN,
        resolution_wh=gcd(*wh) if len(set(wh)) > DISTINCT_VALUES_MIN else 0,
        zero_hours=wh.count(0) * 24 // count,
        leading_zero_hours=len(list(takewhile(not_, wh))) * 24 // count,
        trailing_zero_hours=len(list(takewhile(not_, reversed(wh)))) * 24 // count,
    )


def find_dropouts(readings: NDArray[Any]) -> NDArray[np.bool_]:
    """Mark the readings at which a register has dropped, if it later leaps back to its level.

    The register of a new meter also starts low, but it climbs in ordinary steps.
    """
    dropouts = np.zeros(len(readings), dtype=np.bool_)
    steps, restarts = np.diff(readings), 0
    for first in (np.flatnonzero(steps < 0) + 1).tolist():
        if dropouts[first]:
            continue
        level = readings[first - 1]
        end = first + int((readings[first:] >= level).argmax())
        fall = level - readings[first]
        # A total that is computed from other meters steps back a little, and catches up slowly.
        is_slight = fall < level // 100
        if end > first and (is_slight or 2 * steps[end - 1] >= fall):
            dropouts[first:end] = True
        elif (restarts := restarts + 1) > 1:
            # A counter that is reset every day may pass yesterday's level in one step.
            return np.zeros_like(dropouts)
    rises = steps[steps > 0]
    # A file can also begin during a dropout.
    if (
        len(rises) > DISTINCT_STEPS_MIN
        and not readings[0]
        and rises[0] > LEAP_FACTOR * rises[1:].max()
    ):
        dropouts[: int((steps > 0).argmax()) + 1] = True
    return dropouts


def may_be_morning(numbers: FloatArray, interval_s: int) -> bool:
    """Test whether rising readings can be a solar plant's intervals on a clear morning.

    These rise from little, at an uneven pace, and end before the sun sinks. So does a counter that
    starts from zero every day, which only its column's name or its format tells apart.
    """
    if len(numbers) * interval_s > MORNING_S_MAX or not 0 <= 2 * numbers[0] < numbers[-1]:
        return False
    return len(np.unique(np.diff(numbers).round(6))) > DISTINCT_STEPS_MIN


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
