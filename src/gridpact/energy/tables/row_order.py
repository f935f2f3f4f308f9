"""Misleading dates that only the order of a table's rows reveals."""

from datetime import date, datetime
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import shown
from gridpact.core.text.translation import Message
from gridpact.core.units import SECONDS_PER_DAY

if TYPE_CHECKING:
    from datetime import tzinfo

    import polars as pl

    from gridpact.core.quantize import IntArray

_MIDNIGHT = r"([ T])(?:0?0:00(?::00)?|12:00(?::00)? ?(?i:AM))$"
_JUMPS_MAX = 400
"""Number of jumps between months that are examined. A shuffled table has one in most rows."""


def rewrite_closing_midnights(labels: pl.Series, times_s: IntArray, codes: IntArray) -> pl.Series:
    """Write midnight as 24:00 if it closes its date, as in 1 June 23:00, 1 June 0:00, 2 June 1:00.

    Args:
        times_s: the time of each label.
        codes: each row's index into the labels.
    """
    codes = codes[np.diff(codes, prepend=-1) != 0]  # Several meters may share a time.
    rows = np.flatnonzero(labels.str.contains(_MIDNIGHT).to_numpy()[codes])
    rows = rows[rows >= 2]
    steps_s = np.append(np.diff(times_s[codes]), SECONDS_PER_DAY)
    is_a_day_early = steps_s[rows - 1] == steps_s[rows - 2] - SECONDS_PER_DAY
    closes = is_a_day_early & (steps_s[rows - 1] < 0) & (steps_s[rows] >= SECONDS_PER_DAY)
    return labels.str.replace(_MIDNIGHT, "${1}24:00") if 2 * closes.sum() > len(rows) else labels


def find_mixed_dates(times_s: IntArray, zone: tzinfo) -> int | None:
    """Return a row after which day and month change places, as in 12/6/2016, 6/13/2016.

    A spreadsheet with another country's settings swaps them wherever the day is at most 12.
    """
    is_jump = (np.abs(np.diff(times_s)) > 2 * SECONDS_PER_DAY) & (times_s[1:] >= 0)
    jumps: list[int] = np.flatnonzero(is_jump & (times_s[:-1] >= 0))[:_JUMPS_MAX].tolist()
    explained = {}
    for row in jumps:
        days = [datetime.fromtimestamp(int(s), zone).date() for s in times_s[row : row + 2]]
        before, after = (date(d.year, d.day, d.month) if d.day <= 12 else d for d in days)
        if abs((after - before).days) == 1:
            explained[row] = any(day.day > 12 for day in days)
    # Swapping also explains a third of the jumps in a year that is sorted as text.
    if len(explained) < 2 or 3 * len(explained) < 2 * len(jumps):
        return None
    return next((row for row, is_mixed in explained.items() if is_mixed), None)


def describe_mixed_dates(first: str, second: str) -> Message:
    """Return the error for two consecutive times that `find_mixed_dates` has found."""
    return Message(
        "day and month change places between {first} and {second}; export the file again, "
        "and do not save it in a spreadsheet",
        first=shown(first),
        second=shown(second),
    )
