"""Conversion of readings at irregular times into one reading for each fixed interval."""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.energy.metering.numbers import Numbers
from gridpact.energy.metering.timeline import Track

if TYPE_CHECKING:
    from gridpact.energy.metering.layout import Channel


def resample(
    channel: Channel, track: Track, numbers: Numbers, interval_s: int, *, is_end: bool
) -> tuple[Track, Numbers]:
    """Return a register's nearest reading, the mean power or the total energy of each interval.

    An interval without a number is left out, and so becomes a gap.
    """
    rows, times_s = track.rows[numbers.valid], track.starts_s[numbers.valid]
    amounts = numbers.scaled[numbers.valid]
    if len(rows) < 2:
        return track, numbers
    steps_s = np.diff(times_s)
    usual_s = int(np.median(steps_s))
    # A quarter-hourly reading at 12:14:58 stands for 12:15, but one of many belongs to 12:00.
    is_late_or_early = channel.total or 2 * usual_s > interval_s
    shift_s = interval_s // 2 if is_late_or_early else (interval_s - 1 if is_end else 0)
    starts_s = (times_s + shift_s) // interval_s * interval_s
    firsts = np.flatnonzero(np.diff(starts_s, prepend=-1))
    if int(np.abs(amounts).max()) * 2 * interval_s >= 2**62:
        amounts = amounts.astype(object)  # the sums could overflow 64 bits
    if channel.total:
        firsts = np.lexsort((np.abs(times_s - starts_s), starts_s))[firsts]
        amounts = amounts[firsts]
    elif channel.unit.endswith("h"):
        amounts = np.add.reduceat(amounts, firsts)
    else:
        # Loggers that write each change have more rows while the power varies.
        held_s = np.insert(steps_s, 0 if is_end else len(steps_s), usual_s).clip(1, interval_s)
        amounts = np.add.reduceat(amounts * held_s, firsts) // np.add.reduceat(held_s, firsts)
    valid = np.ones(len(firsts), dtype=np.bool_)
    return Track(rows[firsts], starts_s[firsts]), Numbers(amounts, numbers.scale, valid, ~valid)
