"""Estimate a household's base load and detect unusual days, using easily checked medians."""

from collections.abc import Sequence
from datetime import date, timedelta
from statistics import median
from typing import NamedTuple

from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.operations.agents.history import Direction, History, LocalSlot, format_time_of_day

NIGHT_HOURS = 5
"""Hours after midnight that count as night, when neither cooking nor PV distorts the load."""
HISTORY_DAYS = 28
MIN_DAYS = 7
"""Minimum number of earlier days needed to establish a typical value."""
_OUTLIER_DEVIATIONS = 4.0
"""A day is unusual beyond this many median absolute deviations from the median."""
_MIN_DEVIATION_WH = 1000


class BaseLoad(NamedTuple):
    """A household's continuous power consumption."""

    base_w: int
    """Median of the nightly mean power."""
    standby_w: int
    """Mean power in the quietest hour of a night, as the median over all nights."""
    nights: int


class UnusualDay(NamedTuple):
    """A day whose energy is an outlier compared with the preceding days."""

    day: date
    direction: Direction
    energy_wh: int
    usual_wh: int
    hours: str
    """Time range in which most of the deviation occurred."""


def estimate_base_load(history: History, today: date) -> BaseLoad | None:
    """Estimate the base load from the nights of the last four weeks."""
    slots_per_hour = SECONDS_PER_HOUR // history.length_s
    nights = []
    for days_ago in range(HISTORY_DAYS):
        day = today - timedelta(days=days_ago)
        local_slots = [LocalSlot(day, time) for time in range(NIGHT_HOURS * slots_per_hour)]
        night = [history.energy_wh(local_slot, Direction.IMPORT) for local_slot in local_slots]
        known = [energy_wh for energy_wh in night if energy_wh is not None]
        if len(known) == len(night):
            nights.append(known)
    if not nights:
        return None
    quietest = [
        min(
            sum(night[start : start + slots_per_hour])
            for start in range(len(night) - slots_per_hour + 1)
        )
        for night in nights
    ]
    base_w = median(sum(night) / NIGHT_HOURS for night in nights)
    return BaseLoad(round(base_w), round(median(quietest)), len(nights))


def find_unusual_days(history: History, last: date, count: int) -> list[UnusualDay]:
    """Return the recent days that deviate from their preceding weeks, latest first."""
    complete = history.complete_days()
    outliers = []
    for day in sorted(complete, reverse=True):
        if not last - timedelta(days=count) < day <= last:
            continue
        first = day - timedelta(days=HISTORY_DAYS)
        before = [item for item in complete if first <= item < day]
        if len(before) >= MIN_DAYS:
            outliers += [
                item
                for direction in Direction
                if (item := _compare_day(history, day, before, direction))
            ]
    return outliers


def _compare_day(
    history: History, day: date, before: Sequence[date], direction: Direction
) -> UnusualDay | None:
    energy_wh = history.sum_wh(day, direction)
    sums = [history.sum_wh(other, direction) for other in before]
    usual_wh = median(sums)
    spread_wh = median(abs(other - usual_wh) for other in sums)
    if abs(energy_wh - usual_wh) <= max(_OUTLIER_DEVIATIONS * spread_wh, _MIN_DEVIATION_WH):
        return None
    hours = _find_deviating_hours(history, day, before, direction, more=energy_wh > usual_wh)
    return UnusualDay(day, direction, energy_wh, round(usual_wh), hours)


def _find_deviating_hours(
    history: History, day: date, before: Sequence[date], direction: Direction, *, more: bool
) -> str:
    """Return the three-hour window in which a day's energy deviates most from earlier days."""
    slots_per_hour = SECONDS_PER_HOUR // history.length_s

    def energy_wh(other: date, hour: int) -> int:
        times = range(hour * slots_per_hour, (hour + 1) * slots_per_hour)
        return sum(history.energy_wh(LocalSlot(other, time), direction) or 0 for time in times)

    deviations = [
        (energy_wh(day, hour) - median(energy_wh(other, hour) for other in before))
        * (1 if more else -1)
        for hour in range(24)
    ]
    start = max(range(22), key=lambda hour: sum(deviations[hour : hour + 3]))
    first, last = (format_time_of_day(hour, SECONDS_PER_HOUR) for hour in (start, start + 3))
    return f"{first} to {last}"
