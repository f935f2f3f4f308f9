"""Forecast a member's import and export from the same time on earlier days.

Three simple rules are backtested on the last two weeks of readings, and the one with the lowest
error is used. The first rule, the same slot a week ago, is the naive baseline. Readings may be days
old; the backtest then gives each rule readings of the same age.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import date, timedelta
from functools import cached_property
from typing import NamedTuple, cast

from gridpact.core.model import Quality
from gridpact.operations.agents.history import Direction, History, SlotEnergy
from gridpact.operations.agents.standard_profile import StandardProfile

BACKTEST_DAYS = 14
_RECENT_DAYS = 14
HISTORY_DAYS = 42
"""Days of readings that a forecast can use, which allows for readings that are two weeks late."""
OPENING_AGE_DAYS = 2
"""Age of the latest daily file when a day opens for orders, which is at noon of the day before."""
USED_DAYS = OPENING_AGE_DAYS + BACKTEST_DAYS + _RECENT_DAYS
"""Age of the oldest readings that affect a forecast from complete daily files."""
_DAILY_DECAY = 0.8
"""Decay factor of a day's weight for each day of age."""
_SAME_WEEKDAY_WEIGHT = 3.0
"""Weight of the same weekday relative to other days."""

Profile = Sequence[float | None]
"""Energy in Wh for each slot of a day; None where it is unknown."""
Rule = Callable[[Mapping[int, Profile]], Profile]
"""Predicts a day from earlier days, which are given by ascending age in days."""


class Forecast(NamedTuple):
    """Forecast energy of the next slots in one direction."""

    energy_wh: list[int]
    rule: str
    error_wh: float
    """Mean absolute error of this rule per slot over the backtest period."""
    naive_error_wh: float
    """Mean absolute error of the naive baseline, the same slot a week ago."""


def _has_gaps(profile: Profile) -> bool:
    """Return `None in profile`, which takes several times as long as adding the profile up."""
    try:
        sum(cast("Sequence[float]", profile))
    except TypeError:
        return True
    return False


def _overlay(profiles: Iterable[Profile]) -> Profile:
    """Merge daily energy profiles, taking each slot from the first profile that has a value."""
    merged: Profile = []
    for profile in filter(None, profiles):
        if merged:
            pairs = zip(merged, profile, strict=True)
            merged = [other if first is None else first for first, other in pairs]
        else:
            merged = profile
        if not _has_gaps(merged):
            break
    return merged


def _predict_from_last_week(days: Mapping[int, Profile]) -> Profile:
    return _overlay(profile for age, profile in days.items() if age % 7 == 0)


def _predict_from_previous_day(days: Mapping[int, Profile]) -> Profile:
    return _overlay(days.values())


def weigh_recent_days(days: Iterable[int]) -> dict[int, float]:
    """Return the weights of the latest two weeks of days, which are given by ascending age."""
    ages = list(days)[:_RECENT_DAYS]
    return {
        age: _DAILY_DECAY ** (age - ages[0]) * (_SAME_WEEKDAY_WEIGHT if age % 7 == 0 else 1)
        for age in ages
    }


def predict_from_recent_days(days: Mapping[int, Profile]) -> Profile:
    """Predict a two-week weighted mean that favours recent days and the same weekday."""
    slots = len(next(iter(days.values()), ()))
    totals = [0.0] * slots
    complete = 0.0
    known: list[float] = []
    # Until a day has a gap, all slots have the same sum of weights, `complete`.
    for age, weight in weigh_recent_days(days).items():
        profile = days[age]
        if any(profile):
            pairs = zip(totals, profile, strict=True)
            totals = [total + weight * wh if wh else total for total, wh in pairs]
        if known or _has_gaps(profile):
            pairs = zip(known or [complete] * slots, profile, strict=True)
            known = [total if wh is None else total + weight for total, wh in pairs]
        else:
            complete += weight
    sums = zip(totals, known or [complete] * slots, strict=True)
    return [total / weight if weight else None for total, weight in sums]


NAIVE, _PREVIOUS_DAY = "last week", "the previous day"
RULES: Mapping[str, Rule] = {
    NAIVE: _predict_from_last_week,
    _PREVIOUS_DAY: _predict_from_previous_day,
    "a mean of recent days": predict_from_recent_days,
}


class _Model:
    """The readings of one direction, and the rule that predicts them best."""

    def __init__(self, history: History, direction: Direction, before_s: int, day: date) -> None:
        self._slots_per_day = history.slots_per_day
        self.days = history.list_profiles(direction, before_s, HISTORY_DAYS)
        self._lag_days = max(1, (day - max(self.days, default=day)).days)
        self._predictions: dict[date, Profile] = {}

    @cached_property
    def errors_wh(self) -> dict[str, float]:
        """Mean absolute error on the latest days, for each rule that can be tested on them."""
        cases = [
            (self.days[day], earlier)
            for day in list(self.days)[:BACKTEST_DAYS]
            if (earlier := self._select_earlier(day, self._lag_days))
        ]
        errors = {name: self._backtest(rule, cases) for name, rule in RULES.items()}
        return {name: error for name, error in errors.items() if error is not None}

    @property
    def rule(self) -> str:
        """Name of the rule with the lowest error."""
        return min(self.errors_wh, key=self.errors_wh.__getitem__, default=_PREVIOUS_DAY)

    def predict(self, day: date, time: int) -> float | None:
        """Return the forecast of a slot, or None if no earlier day has a reading at that time."""
        if day not in self._predictions:
            earlier = self._select_earlier(day, 1)
            # Many members never export or never import. All rules then agree, without a backtest.
            rule = self.rule if any(map(any, earlier.values())) else _PREVIOUS_DAY
            self._predictions[day] = _overlay([RULES[rule](earlier), *earlier.values()])
        return self._predictions[day][time] if self._predictions[day] else None

    def _select_earlier(self, day: date, lag_days: int) -> dict[int, Profile]:
        last = day - timedelta(days=lag_days)
        return {(day - other).days: known for other, known in self.days.items() if other <= last}

    def _backtest(
        self, rule: Rule, cases: Iterable[tuple[Profile, Mapping[int, Profile]]]
    ) -> float | None:
        """Return a rule's mean absolute error on days that are each given with earlier days."""
        errors = [
            abs(actual - expected)
            for profile, earlier in cases
            # A rule that has no earlier day to go by returns an empty profile.
            for actual, expected in zip(profile, rule(earlier), strict=False)
            if actual is not None and expected is not None
        ]
        # Require a day's worth of slots, or a rule that covers only a few could win by chance.
        return sum(errors) / len(errors) if len(errors) >= self._slots_per_day else None


def forecast(history: History, direction: Direction, from_s: int) -> Forecast | None:
    """Forecast 24 hours, or return None if there is no history to forecast from.

    Args:
        from_s: start of the first slot. Later data is ignored.
    """
    model = _Model(history, direction, from_s, history.localize(from_s).day)
    starts = range(from_s, from_s + history.slots_per_day * history.length_s, history.length_s)
    predictions = [model.predict(*history.localize(start_s)) for start_s in starts]
    if all(prediction is None for prediction in predictions):
        return None
    errors_wh = model.errors_wh
    energy_wh = [round(prediction or 0) for prediction in predictions]
    return Forecast(energy_wh, model.rule, errors_wh.get(model.rule, 0), errors_wh.get(NAIVE, 0))


def forecast_slots(
    history: History, fallback: StandardProfile, starts: Iterable[int]
) -> list[SlotEnergy]:
    """Forecast slots from the readings before them, or else from a standard profile."""
    return Forecaster(history).forecast_slots(fallback, list(starts))


class Forecaster:
    """Forecasts from a changing history, which repeat the backtest only if its inputs differ."""

    def __init__(self, history: History) -> None:
        self.history = history
        self._inputs: object = None
        self._models: list[_Model] = []
        self._expected: dict[int, SlotEnergy] = {}

    def forecast_slots(self, fallback: StandardProfile, starts: Sequence[int]) -> list[SlotEnergy]:
        """Forecast slots from the readings before them, or else from a standard profile."""
        if not starts:
            return []
        history = self.history
        first_s = min(starts)
        day = history.localize(first_s).day
        # All slots after the latest reading have the same readings before them.
        inputs = (history.revision, day, min(first_s, history.last_start_s + 1), fallback)
        if inputs != self._inputs:
            self._models = [_Model(history, direction, first_s, day) for direction in Direction]
            self._expected = {}
            self._inputs = inputs
        imports, exports = self._models
        for start_s in set(starts).difference(self._expected):
            slot = history.localize(start_s)
            import_wh, export_wh = imports.predict(*slot), exports.predict(*slot)
            if import_wh is None or export_wh is None:
                import_wh, export_wh = fallback.estimate_wh(start_s, history.length_s)
            energies_wh = round(import_wh), round(export_wh)
            self._expected[start_s] = SlotEnergy(start_s, *energies_wh, Quality.ESTIMATED)
        return [self._expected[start_s] for start_s in dict.fromkeys(starts)]
