"""Search of a complete day for the hours that may have a wrong factor.

A sender may join a day from two sources, so no gap and no end of a file shows where such hours
begin. The search is quick and generous, and `day_parts` judges its results.
"""

from itertools import groupby
from statistics import median, median_low
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.community.readings.checks.shapes import RANGE_FACTOR

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from numpy.typing import NDArray

    from gridpact.community.readings.checks.day_totals import DayTotal

FACTORS = (4, 10)
"""The factors that the last digits show: kW read as kWh, and any power of ten."""
ODDS_MIN = 1_000_000
"""Odds against chance for a run of multiples. They are high, because a run can begin anywhere."""
ENERGY_FACTOR = 1.5
"""Days with less than this multiple of the median energy hide too little to be searched."""


class UsualDay(NamedTuple):
    """The figures of a meter's days with which the search compares a day."""

    energy_wh: float
    high_peak_w: int
    """The peak that one day in ten exceeds."""
    resolution_wh: int


def summarize_days(totals: Collection[DayTotal]) -> UsualDay:
    """Return the usual figures of a meter's days, of which there is at least one."""
    resolutions_wh = [total.shape.resolution_wh for total in totals if total.shape]
    return UsualDay(
        energy_wh=median(total.energy_wh for total in totals),
        high_peak_w=sorted(total.peak_w for total in totals)[(len(totals) - 1) * 9 // 10],
        resolution_wh=median_low([wh for wh in resolutions_wh if wh] or [1]),
    )


def find_suspect_hours(
    wh: NDArray[np.int64], total: DayTotal, usual: UsualDay
) -> Iterator[NDArray[np.bool_]]:
    """Mark each run of a day's intervals whose last digits or whose power are unusual."""
    if not total.shape or total.energy_wh <= usual.energy_wh * ENERGY_FACTOR:
        return
    values = wh.tolist()
    runs = {
        run
        for factor in FACTORS
        for run in _list_runs((wh % (factor * usual.resolution_wh) == 0).tolist())
        if factor ** len(set(values[run.start : run.stop]) - {0}) >= ODDS_MIN * factor
    }
    if total.peak_w > usual.high_peak_w * RANGE_FACTOR:
        peak = int(wh.argmax())
        is_high = (wh > usual.energy_wh / len(wh)).tolist()
        runs |= {run for run in _list_runs(is_high) if peak in run}
    # The checks of whole days judge a run that covers the day.
    for run in sorted(runs - {range(len(wh))}, key=lambda run: (run.start, run.stop)):
        yield np.isin(np.arange(len(wh)), run)


def _list_runs(marks: Sequence[bool]) -> Iterator[range]:
    for is_marked, group in groupby(range(len(marks)), marks.__getitem__):
        if is_marked:
            indices = list(group)
            yield range(indices[0], indices[-1] + 1)
