"""Estimate a household's base load and detect unusual days, using easily checked medians."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import date, timedelta
from statistics import median
from typing import NamedTuple

from gridpact.apps.meter.history import History, Place, clock_text
from gridpact.apps.meter.slots import Direction

NIGHT_HOURS = 5
"""Hours after midnight that count as night, when neither cooking nor PV distorts the load."""
LOOKED_BACK_DAYS = 28
FEWEST_DAYS = 7
"""Minimum number of earlier days needed to establish a typical value."""
_SPREADS = 4.0
"""A day is unusual beyond this many median absolute deviations from the median."""
_LEAST_WH = 1000


class Base(NamedTuple):
    """A household's continuous power consumption."""

    base_w: int
    """Median of the nightly mean power."""
    standby_w: int
    """Mean power in the quietest hour of a night, as the median over all nights."""
    nights: int


class Unusual(NamedTuple):
    """A day whose energy is an outlier compared with the preceding days."""

    day: date
    direction: Direction
    energy_wh: int
    usual_wh: int
    hours: str
    """Time range in which most of the deviation occurred."""


def base_load(history: History, today: date) -> Base | None:
    """Estimate the base load from the nights of the last four weeks."""
    in_an_hour = 3600 // history.length_s
    nights = []
    for back in range(LOOKED_BACK_DAYS):
        day = today - timedelta(days=back)
        places = [Place(day, time) for time in range(NIGHT_HOURS * in_an_hour)]
        night = [history.energy_wh(place, Direction.IMPORT) for place in places]
        known = [energy_wh for energy_wh in night if energy_wh is not None]
        if len(known) == len(night):
            nights.append(known)
    if not nights:
        return None
    quietest = [
        min(sum(night[at : at + in_an_hour]) for at in range(len(night) - in_an_hour + 1))
        for night in nights
    ]
    base_w = median(sum(night) / NIGHT_HOURS for night in nights)
    return Base(round(base_w), round(median(quietest)), len(nights))


def unusual_days(history: History, last: date, count: int) -> list[Unusual]:
    """Return the recent days that deviate from their preceding weeks, latest first."""
    whole = history.whole_days()
    found = []
    for day in sorted(whole, reverse=True):
        if not last - timedelta(days=count) < day <= last:
            continue
        first = day - timedelta(days=LOOKED_BACK_DAYS)
        before = [one for one in whole if first <= one < day]
        if len(before) >= FEWEST_DAYS:
            found += [one for way in Direction if (one := _compared(history, day, before, way))]
    return found


def _compared(
    history: History, day: date, before: Sequence[date], direction: Direction
) -> Unusual | None:
    energy_wh = history.sum_wh(day, direction)
    sums = [history.sum_wh(one, direction) for one in before]
    usual_wh = median(sums)
    spread_wh = median(abs(one - usual_wh) for one in sums)
    if abs(energy_wh - usual_wh) <= max(_SPREADS * spread_wh, _LEAST_WH):
        return None
    hours = _hours(history, day, before, direction, more=energy_wh > usual_wh)
    return Unusual(day, direction, energy_wh, round(usual_wh), hours)


def _hours(
    history: History, day: date, before: Sequence[date], direction: Direction, *, more: bool
) -> str:
    """Name the three hours that differ most from the same hours of other days."""
    in_an_hour = 3600 // history.length_s

    def energy_wh(one: date, hour: int) -> int:
        times = range(hour * in_an_hour, (hour + 1) * in_an_hour)
        return sum(history.energy_wh(Place(one, time), direction) or 0 for time in times)

    beyond = [
        (energy_wh(day, hour) - median(energy_wh(one, hour) for one in before))
        * (1 if more else -1)
        for hour in range(24)
    ]
    start = max(range(22), key=lambda hour: sum(beyond[hour : hour + 3]))
    return f"{clock_text(start, 3600)} to {clock_text(start + 3, 3600)}"
