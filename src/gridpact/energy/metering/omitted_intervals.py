"""Intervals without a reading whose energy is known: from a register's rise, or stated as zero."""

from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.units import MINUTES_PER_DAY
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.calendar import day_bounds

if TYPE_CHECKING:
    from datetime import tzinfo

    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.slots import Intervals

GAP_MINUTES_MAX = 366 * MINUTES_PER_DAY
"""Longest gap over which a rise is divided, and its highest number of intervals."""


def divide_rises(
    intervals: Intervals, lasts: IntArray, counts: IntArray, rises: NDArray[Any], interval_s: int
) -> Intervals:
    """Divide a register's rise evenly over each of its G gaps.

    Args:
        lasts: shape (G,), the index of each gap's last interval.
        counts: shape (G,), the number of intervals in each gap.
    """
    gaps = np.repeat(np.arange(len(counts)), counts)
    later = np.cumsum(counts)[gaps] - 1 - np.arange(len(gaps))
    # Each slot is rounded, so only shares of whole Wh add up to the rise.
    one_wh = int(1 / intervals.wh_per_amount)
    rises_wh = (rises // one_wh).astype(np.int64)
    shares_wh = np.diff([rises_wh[gaps] * n // counts[gaps] for n in (later, later + 1)], axis=0)[0]
    amounts = shares_wh.astype(rises.dtype) * one_wh + (rises % one_wh)[gaps] * (later == 0)
    # A register that did not rise has measured zero throughout.
    flags = np.where(rises > 0, Flag.PROVISIONAL, Flag.MEASURED)
    starts_s = intervals.starts_s[lasts][gaps] - later * interval_s
    # The second pass of a repeated hour without rows of its own is one of the gaps.
    return _insert(replace(intervals, repeats_s=None), starts_s, amounts, flags[gaps])


def add_zeros(
    intervals: Intervals, is_blank: NDArray[np.bool_], zone: tzinfo, interval_s: int
) -> Intervals:
    """Add a zero for each interval without a value, on the local days that have any reading."""
    read_s = intervals.starts_s[intervals.valid]
    if not len(read_s):
        return intervals
    midnights_s = list_midnights(int(read_s[0]), int(read_s[-1]), zone)
    days = np.unique(np.searchsorted(midnights_s, read_s, side="right"))
    firsts_s = midnights_s + (read_s[0] - midnights_s) % interval_s
    all_s = np.concatenate([np.arange(firsts_s[d - 1], firsts_s[d], interval_s) for d in days])
    starts_s = np.setdiff1d(all_s, intervals.starts_s[~is_blank])
    zeros = np.zeros_like(starts_s)
    return _insert(intervals, starts_s, zeros, zeros)


def list_midnights(first_s: int, last_s: int, zone: tzinfo) -> IntArray:
    """Return the start of each local day from one instant to another, and the end of the last."""
    first, last = (datetime.fromtimestamp(time_s, zone).date() for time_s in (first_s, last_s))
    return np.unique(day_bounds(first, (last - first).days + 1, zone))


def _insert(
    intervals: Intervals, starts_s: IntArray, amounts: NDArray[Any], flags: NDArray[Any]
) -> Intervals:
    """Return the valid intervals together with further ones."""
    kept = intervals.valid
    order = np.argsort(np.append(intervals.starts_s[kept], starts_s), kind="stable")

    def merge(old: NDArray[Any], new: NDArray[Any]) -> NDArray[Any]:
        return np.append(old[kept], new.astype(old.dtype))[order]

    repeats_s = intervals.repeats_s
    return replace(
        intervals,
        starts_s=merge(intervals.starts_s, starts_s),
        repeats_s=None if repeats_s is None else merge(repeats_s, np.full_like(starts_s, -1)),
        amounts=merge(intervals.amounts, amounts),
        valid=np.ones(len(order), dtype=np.bool_),
        flags=merge(
            np.zeros(len(kept), np.uint8) if intervals.flags is None else intervals.flags, flags
        ),
    )
