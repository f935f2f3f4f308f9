"""Forecast the next 24 hours from the same time of day before, and measure how good that is.

Three plain rules compete on the last two weeks; the one that would have been nearest is used. The
first, the same slot a week ago, is what the others have to beat.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import timedelta
from typing import NamedTuple

from gridpact.apps.meter.history import DAY_S, History, Place
from gridpact.apps.meter.slots import Direction

TRIED_DAYS = 14
_RECENT_DAYS = 14
_FADING = 0.8
"""Weight of a day against the next one."""
_LIKE_TODAY = 3.0
"""Weight of the same day of the week against others."""

Rule = Callable[[History, Place, Direction], float | None]


class Forecast(NamedTuple):
    """Energy of the next slots, one direction."""

    energy_wh: list[int]
    rule: str
    error_wh: float
    """Mean distance of this rule from what came, in a slot, over the days it was tried on."""
    naive_error_wh: float
    """The same of a week ago."""


def week_ago(history: History, place: Place, direction: Direction) -> float | None:
    """Expect the same slot of a week ago."""
    return history.energy_wh(place._replace(day=place.day - timedelta(days=7)), direction)


def day_ago(history: History, place: Place, direction: Direction) -> float | None:
    """Expect the same slot of the day before."""
    return history.energy_wh(place._replace(day=place.day - timedelta(days=1)), direction)


def recent_days(history: History, place: Place, direction: Direction) -> float | None:
    """Expect a mean of the last two weeks, in which later days and the same weekday weigh more."""
    total = weights = 0.0
    for back in range(1, _RECENT_DAYS + 1):
        then = place._replace(day=place.day - timedelta(days=back))
        energy_wh = history.energy_wh(then, direction)
        if energy_wh is not None:
            weight = _FADING**back * (_LIKE_TODAY if back % 7 == 0 else 1)
            total, weights = total + weight * energy_wh, weights + weight
    return total / weights if weights else None


NAIVE = "a week ago"
RULES: Mapping[str, Rule] = {
    NAIVE: week_ago,
    "the day before": day_ago,
    "a mean of recent days": recent_days,
}


def forecast(history: History, direction: Direction, from_s: int) -> Forecast | None:
    """Forecast 24 hours; None before there is a day to look back on.

    Args:
        from_s: start of the first slot. What came later is not looked at.
    """
    errors = {name: _error_wh(history, rule, direction, from_s) for name, rule in RULES.items()}
    tried = {name: error for name, error in errors.items() if error is not None}
    name = min(tried, key=lambda one: tried[one]) if tried else "the day before"
    places = [
        history.place(from_s + number * history.length_s) for number in range(history.in_a_day)
    ]
    found = [
        next(
            (
                wh
                for rule in (RULES[name], recent_days)
                if (wh := rule(history, place, direction)) is not None
            ),
            None,
        )
        for place in places
    ]
    if all(one is None for one in found):
        return None
    energy_wh = [round(one or 0) for one in found]
    return Forecast(energy_wh, name, tried.get(name, 0.0), errors[NAIVE] or 0.0)


def _error_wh(history: History, rule: Rule, direction: Direction, from_s: int) -> float | None:
    """Measure a rule on slots that have passed, as if each of them were to come."""
    distances = []
    for start_s in range(from_s - TRIED_DAYS * DAY_S, from_s, history.length_s):
        place = history.place(start_s)
        came = history.energy_wh(place, direction)
        expected = rule(history, place, direction) if came is not None else None
        if came is not None and expected is not None:
            distances.append(abs(came - expected))
    # Rules are compared on many slots, or one that knows three of them may win.
    enough = len(distances) >= history.in_a_day
    return sum(distances) / len(distances) if enough else None
