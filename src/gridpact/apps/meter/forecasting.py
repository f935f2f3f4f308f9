"""Forecast the next 24 hours from the same time on earlier days, and measure the error.

Three simple rules are backtested on the last two weeks, and the one with the lowest error is used.
The first rule, the same slot a week ago, is the naive baseline.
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
"""Decay factor of a day's weight for each day of age."""
_LIKE_TODAY = 3.0
"""Weight of the same weekday relative to other days."""

Rule = Callable[[History, Place, Direction], float | None]


class Forecast(NamedTuple):
    """Forecast energy of the next slots in one direction."""

    energy_wh: list[int]
    rule: str
    error_wh: float
    """Mean absolute error of this rule per slot over the backtest period."""
    naive_error_wh: float
    """Mean absolute error of the naive baseline, the same slot a week ago."""


def week_ago(history: History, place: Place, direction: Direction) -> float | None:
    """Predict the value of the same slot a week ago."""
    return history.energy_wh(place._replace(day=place.day - timedelta(days=7)), direction)


def day_ago(history: History, place: Place, direction: Direction) -> float | None:
    """Predict the value of the same slot on the previous day."""
    return history.energy_wh(place._replace(day=place.day - timedelta(days=1)), direction)


def recent_days(history: History, place: Place, direction: Direction) -> float | None:
    """Predict a two-week weighted mean that favours recent days and the same weekday."""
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
    """Forecast 24 hours, or return None if there is no history to forecast from.

    Args:
        from_s: start of the first slot. Later data is ignored.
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
    """Backtest a rule on past slots and return its mean absolute error."""
    distances = []
    for start_s in range(from_s - TRIED_DAYS * DAY_S, from_s, history.length_s):
        place = history.place(start_s)
        came = history.energy_wh(place, direction)
        expected = rule(history, place, direction) if came is not None else None
        if came is not None and expected is not None:
            distances.append(abs(came - expected))
    # Require a day's worth of slots, or a rule that covers only a few could win by chance.
    enough = len(distances) >= history.in_a_day
    return sum(distances) / len(distances) if enough else None
