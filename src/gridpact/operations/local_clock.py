"""The clock of a time zone, as the yearly rule that the ledger evaluates for price windows."""

from bisect import bisect_left
from collections import defaultdict
from datetime import date, datetime
from functools import lru_cache

from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.tables.calendar import midnight_s, parse_zone
from gridpact.ledger.rules.time_of_day import (
    SECONDS_PER_WEEK,
    ClockChange,
    LocalClock,
    compute_march_s,
)

_HORIZON_S = 13 * 366 * SECONDS_PER_DAY
"""In this time, a change of the clocks falls on each of its seven possible dates."""


@lru_cache(maxsize=32)
def build_clock(time_zone: str, first_day: date) -> LocalClock:
    """Return the rule of a time zone's clock from a day on.

    Raises:
        ValueError: the clocks do not change by a yearly rule, as in Morocco.
    """
    zone = parse_zone(time_zone)

    def get_offset_s(time_s: int) -> int:
        offset = datetime.fromtimestamp(time_s, zone).utcoffset()
        return int(offset.total_seconds()) if offset else 0

    start_s = midnight_s(first_day, zone)
    weeks_s = range(start_s, start_s + _HORIZON_S, SECONDS_PER_WEEK)
    changes_s: dict[int, list[int]] = defaultdict(list)
    for week_s in weeks_s:
        seconds = range(week_s, week_s + SECONDS_PER_WEEK + 1)
        if (offset_s := get_offset_s(seconds[-1])) != get_offset_s(week_s):
            index = bisect_left(seconds, 1, key=lambda at_s: get_offset_s(at_s) == offset_s)
            changes_s[offset_s].append(seconds[index])
    rules = sorted(
        (min(at_s - compute_march_s(at_s) for at_s in times_s), times_s[0], offset_s)
        for offset_s, times_s in changes_s.items()
    )
    changes = tuple(
        ClockChange(earliest_s, at_s % SECONDS_PER_WEEK, offset_s)
        for earliest_s, at_s, offset_s in rules[:2]
    )
    clock = LocalClock(changes[-1].offset_s if changes else get_offset_s(start_s), changes)
    edges_s = [
        at_s + step for times_s in changes_s.values() for at_s in times_s for step in (-1, 0)
    ]
    if any(clock.compute_offset_s(at_s) != get_offset_s(at_s) for at_s in (*weeks_s, *edges_s)):
        raise ValueError(
            f"the clocks in {time_zone} do not change by a yearly rule from {first_day} on; give "
            "one price for the whole day"
        )
    return clock


def is_clock_of(clock: LocalClock, time_zone: str, first_day: date) -> bool:
    """Return whether a clock is that of a time zone, by this computer's time zone data."""
    try:
        return clock == build_clock(time_zone, first_day)
    except ValueError, OverflowError:  # A proposal can name any zone and any day.
        return False
