"""The forecast of real members' agents, applied to the profiles of a scenario.

`operations/agents/forecast.py` defines the rules for one member. Here they run for all members at
once, with the same results. A day is an array of shape (times of day, series), where NaN marks a
gap. The series are all members' imports and then their exports, and all have the same gaps.
"""

from datetime import timedelta
from functools import cache, cached_property
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.units import SECONDS_PER_HOUR, W_PER_KW
from gridpact.energy.tables.calendar import midnight_s
from gridpact.operations.agents.forecast import (
    BACKTEST_DAYS,
    HISTORY_DAYS,
    RULES,
    weigh_recent_days,
)
from gridpact.operations.agents.history import History
from gridpact.operations.agents.standard_profile import StandardProfile

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date, tzinfo

    from gridpact.core.model import Profiles
    from gridpact.core.quantize import FloatArray, IntArray

_PREVIOUS_DAY = 1
"""Index of the rule that applies if none can be tested."""
_MEAN = 2
"""Index of the only rule that predicts fractions of a Wh."""


class BacktestedForecast:
    """Forecasts by each member's most accurate rule, which test each past day only once.

    Args:
        age_days: age of the latest readings; with 1, all before the forecast are known.
        rows: the members to forecast; by default all.
        registers: the rows whose load and generation are metered apart, and not as their net.

    Raises:
        InputError: the slot length does not divide an hour, which this forecast requires.
    """

    def __init__(
        self,
        profiles: Profiles,
        zone: tzinfo,
        age_days: int = 1,
        rows: Sequence[int] | None = None,
        registers: Sequence[int] = (),
    ) -> None:
        length_s = profiles.slots[0].length_s
        if SECONDS_PER_HOUR % length_s:
            text = f'"backtested" needs slots that divide an hour, not slots of {length_s} s'
            raise InputError([Problem("agents.forecast", text)])
        self._profiles, self._age_days = profiles, age_days
        self.rows = np.arange(len(profiles.load_wh)) if rows is None else np.array(rows, np.int64)
        self._is_netted = ~np.isin(self.rows, registers)
        self.lacked_readings = False
        """Whether a standard profile has stood in for the readings of any slot."""
        self._clock = History((), zone, length_s)
        self._unknown = np.full((self._clock.slots_per_day, 2 * len(self.rows)), np.nan)
        self._columns_read = 0
        self._days: dict[date, FloatArray] = {}
        """The readings, latest day first."""
        self._errors_wh: dict[date, list[FloatArray]] = {}
        """Each rule's absolute errors on the latest days, without the rows of gaps."""

    def path(self, first: int, slots: int) -> IntArray:
        """Forecast net energy as `seasonal_path` does; `first` must not decrease between calls."""
        import_wh, export_wh = self.predict_registers(first, slots)
        return export_wh - import_wh

    def predict_registers(self, first: int, slots: int) -> list[IntArray]:
        """Forecast the import and the export, each of shape (members, slots)."""
        self._read_until(first)
        rules = self._choose_rules()

        @cache
        def predict_wh(day: date) -> FloatArray:
            by_rule = self._apply_rules(day)
            return _overlay(np.choose(rules, by_rule), by_rule[_PREVIOUS_DAY])

        clock = self._clock
        starts = [self._profiles.slots[first].start_s + n * clock.length_s for n in range(slots)]
        path_wh = np.array([predict_wh(day)[time] for day, time in map(clock.localize, starts)])
        for number in np.flatnonzero(np.isnan(path_wh[:, 0])).tolist():
            standard_wh = [p.estimate_wh(starts[number], clock.length_s) for p in self._standards]
            path_wh[number] = np.transpose(standard_wh).ravel()
            self.lacked_readings = True
        return np.split(np.rint(path_wh.T).astype(np.int64, order="C"), 2)

    @cached_property
    def _standards(self) -> list[StandardProfile]:
        """The members' standard profiles. A plant's best slot stands in for its stated power."""
        peaks_wh = self._profiles.pv_wh[self.rows].max(axis=1)
        peaks_kw = peaks_wh * SECONDS_PER_HOUR / self._clock.length_s / W_PER_KW
        return [StandardProfile(self._clock.zone, plant_kw=kw) for kw in peaks_kw.tolist()]

    def _read_until(self, first: int) -> None:
        """Add the readings that are known at a slot, and test the rules on the changed days."""
        profiles, clock = self._profiles, self._clock
        origin_s = profiles.slots[first].start_s - (profiles.history + first) * clock.length_s
        end = profiles.history + first
        # A history of a single day is used however fresh it is.
        last_day = clock.localize(profiles.slots[first].start_s).day - timedelta(self._age_days)
        last_day = max(last_day, clock.localize(origin_s).day)
        if self._age_days > 1:
            unknown_s = midnight_s(last_day + timedelta(1), clock.zone)
            end = min(end, (unknown_s - origin_s) // clock.length_s)
        invariant(self._columns_read <= end, "a forecast would use readings from its future")
        while self._columns_read < end:
            start_s = origin_s + self._columns_read * clock.length_s
            day, time = clock.localize(start_s)
            count = min(end - self._columns_read, clock.slots_per_day - time)
            if clock.localize(start_s + (count - 1) * clock.length_s) != (day, time + count - 1):
                count = 1  # The clocks change later on this day.
            new = slice(self._columns_read, self._columns_read + count)
            self._columns_read = new.stop
            load_wh, pv_wh = profiles.load_wh[self.rows, new].T, profiles.pv_wh[self.rows, new].T
            own_wh = np.minimum(load_wh, pv_wh) * self._is_netted
            if day not in self._days:
                self._days[day] = self._unknown.copy()
            self._days[day][time : time + count] = np.hstack([load_wh - own_wh, pv_wh - own_wh])
            self._errors_wh.pop(day, None)
        latest = sorted(self._days, reverse=True)
        self._days = {day: self._days[day] for day in latest[:HISTORY_DAYS]}
        self._errors_wh = {
            day: self._errors_wh.get(day) or self._test_rules(day) for day in latest[:BACKTEST_DAYS]
        }

    def _test_rules(self, day: date) -> list[FloatArray]:
        errors_wh = (abs(self._days[day] - wh) for wh in self._apply_rules(day, self._age_days))
        return [wh[~np.isnan(wh[:, 0])] for wh in errors_wh]

    def _choose_rules(self) -> IntArray:
        """Return the index of the rule with the lowest mean absolute error, for each series."""
        means_wh = np.full((len(RULES), self._unknown.shape[1]), np.inf)
        for rule, by_day in enumerate(zip(*self._errors_wh.values(), strict=True)):
            if (count := sum(map(len, by_day))) < len(self._unknown):
                continue
            means_wh[rule] = sum(wh.sum(axis=0) for wh in by_day) / count
            if rule == _MEAN:
                # Rounding decides a near tie, so its errors are added as a real agent adds them.
                is_close = np.isclose(means_wh[rule], means_wh[:rule]).any(axis=0)
                is_close &= means_wh[rule] > 0
                close_wh = np.vstack([wh[:, is_close] for wh in by_day]).T.tolist()
                means_wh[rule, is_close] = [sum(wh) / count for wh in close_wh]
        return np.where(np.isinf(means_wh).all(axis=0), _PREVIOUS_DAY, means_wh.argmin(axis=0))

    def _apply_rules(self, day: date, age_days: int = 1) -> list[FloatArray]:
        """Predict a day from last week, from the previous day, and from the mean of recent days."""
        last = day - timedelta(age_days)
        earlier = {(day - other).days: wh for other, wh in self._days.items() if other <= last}
        totals_wh = np.zeros_like(self._unknown)
        weights = np.zeros((len(totals_wh), 1))
        for age, weight in weigh_recent_days(earlier).items():
            is_known = ~np.isnan(earlier[age][:, :1])
            totals_wh += weight * (earlier[age] if is_known.all() else np.fmax(earlier[age], 0))
            weights += weight * is_known
        return [
            _overlay(*(wh for age, wh in earlier.items() if age % 7 == 0), self._unknown),
            _overlay(*earlier.values(), self._unknown),
            totals_wh / np.where(weights, weights, np.nan),
        ]


def _overlay(merged: FloatArray, *others: FloatArray) -> FloatArray:
    """Fill the gaps of a day from the first of the other days that has a value."""
    for other in others:
        if not (gaps := np.isnan(merged)).any():
            break
        merged = np.where(gaps, other, merged)
    return merged
