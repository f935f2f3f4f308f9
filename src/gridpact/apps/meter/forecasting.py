"""Forecast the next 24 hours from the same time on earlier days, and measure the error.

Three simple rules are backtested on the last two weeks, and the one with the lowest error is used.
The first rule, the same slot a week ago, is the naive baseline.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import timedelta
from typing import NamedTuple

from gridpact.apps.meter.history import History, LocalSlot
from gridpact.apps.meter.slots import Direction
from gridpact.core.units import SECONDS_PER_DAY

BACKTEST_DAYS = 14
_RECENT_DAYS = 14
_DAILY_DECAY = 0.8
"""Decay factor of a day's weight for each day of age."""
_SAME_WEEKDAY_WEIGHT = 3.0
"""Weight of the same weekday relative to other days."""

Rule = Callable[[History, LocalSlot, Direction], float | None]


class Forecast(NamedTuple):
    """Forecast energy of the next slots in one direction."""

    energy_wh: list[int]
    rule: str
    error_wh: float
    """Mean absolute error of this rule per slot over the backtest period."""
    naive_error_wh: float
    """Mean absolute error of the naive baseline, the same slot a week ago."""


def predict_from_last_week(history: History, slot: LocalSlot, direction: Direction) -> float | None:
    """Predict the value of the same slot a week ago."""
    return history.energy_wh(slot._replace(day=slot.day - timedelta(days=7)), direction)


def predict_from_previous_day(
    history: History, slot: LocalSlot, direction: Direction
) -> float | None:
    """Predict the value of the same slot on the previous day."""
    return history.energy_wh(slot._replace(day=slot.day - timedelta(days=1)), direction)


def predict_from_recent_days(
    history: History, slot: LocalSlot, direction: Direction
) -> float | None:
    """Predict a two-week weighted mean that favours recent days and the same weekday."""
    total = weights = 0.0
    for days_ago in range(1, _RECENT_DAYS + 1):
        earlier = slot._replace(day=slot.day - timedelta(days=days_ago))
        energy_wh = history.energy_wh(earlier, direction)
        if energy_wh is not None:
            weight = _DAILY_DECAY**days_ago * (_SAME_WEEKDAY_WEIGHT if days_ago % 7 == 0 else 1)
            total, weights = total + weight * energy_wh, weights + weight
    return total / weights if weights else None


NAIVE = "last week"
RULES: Mapping[str, Rule] = {
    NAIVE: predict_from_last_week,
    "the previous day": predict_from_previous_day,
    "a mean of recent days": predict_from_recent_days,
}


def forecast(history: History, direction: Direction, from_s: int) -> Forecast | None:
    """Forecast 24 hours, or return None if there is no history to forecast from.

    Args:
        from_s: start of the first slot. Later data is ignored.
    """
    errors = {name: _backtest(history, rule, direction, from_s) for name, rule in RULES.items()}
    scores = {name: error for name, error in errors.items() if error is not None}
    name = min(scores, key=lambda item: scores[item]) if scores else "the previous day"
    slots = [
        history.localize(from_s + index * history.length_s)
        for index in range(history.slots_per_day)
    ]
    predictions = [
        next(
            (
                wh
                for rule in (RULES[name], predict_from_recent_days)
                if (wh := rule(history, slot, direction)) is not None
            ),
            None,
        )
        for slot in slots
    ]
    if all(item is None for item in predictions):
        return None
    energy_wh = [round(item or 0) for item in predictions]
    return Forecast(energy_wh, name, scores.get(name, 0.0), errors[NAIVE] or 0.0)


def _backtest(history: History, rule: Rule, direction: Direction, from_s: int) -> float | None:
    """Backtest a rule on past slots and return its mean absolute error."""
    errors = []
    for start_s in range(from_s - BACKTEST_DAYS * SECONDS_PER_DAY, from_s, history.length_s):
        slot = history.localize(start_s)
        actual = history.energy_wh(slot, direction)
        expected = rule(history, slot, direction) if actual is not None else None
        if actual is not None and expected is not None:
            errors.append(abs(actual - expected))
    # Require a day's worth of slots, or a rule that covers only a few could win by chance.
    enough = len(errors) >= history.slots_per_day
    return sum(errors) / len(errors) if enough else None
