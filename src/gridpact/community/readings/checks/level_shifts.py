"""Search for meters whose level has shifted by a small factor, such as 2 or 3.

A replaced current transformer does that. No single day proves it, but a run of days can, and the
steadier a meter is, the fewer days it takes. Stored days count, so that daily files show it too.
"""

from collections import defaultdict
from datetime import timedelta
from itertools import chain, islice
from math import exp, inf
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from gridpact.community.readings.checks.day_totals import (
    CONSUMPTION,
    LOW_USUAL_WH,
    REFERENCE_DAYS,
)
from gridpact.community.readings.checks.swapped_meters import NOISE_W, OTHERS_MIN

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.readings.checks.day_totals import DayTotal, DayTotals
    from gridpact.core.quantize import FloatArray

    Series = tuple[str, int]
    Days = Mapping[Series, Sequence[DayTotal | None]]


class _Test(NamedTuple):
    """The evidence that a run of days must give."""

    days: int
    spread_factor: float
    """Largest ratio between the changes of a meter's powers. A new heater moves them unevenly."""
    day_factor: float
    day_count: int
    """Number of days on which each power must have changed by `day_factor`."""


# Looser tests ask about true weeks of the CityLearn homes; see `tools/measure_checks.py`.
CONSUMER_TESTS = _Test(4, 1.2, 1.5, 4), _Test(7, 1.5, 1.2, 7), _Test(14, 1.5, 1.15, 12)
PLANT_TESTS = _Test(5, inf, 1.7, 5), _Test(7, inf, 1.4, 7), _Test(14, inf, 1.4, 11)
OTHER_PLANT_TESTS = CONSUMER_TESTS[-1:]
"""Wind and water have no comparison, and a flood or a storm can last for a week."""
RECORD_FACTOR = 1.35
"""Rain, a second engine and a household's own use truly make the feed-in step. For such plants, the
new peaks must also exceed all earlier ones by this factor."""
LEVEL_FACTOR = 1.6
"""Change beyond that of the other meters."""
STEP_FACTOR = 1.4
"""Change from one week to the next. The seasons take longer."""
KNOWN_FACTOR, KNOWN_DAYS_MAX = 1.4, 2
"""Change by which a reference day resembles the new level, and the number that may do so."""
PLANTS_MAX = 7
"""Number of other plants with which a plant is compared."""
WEEK_DAYS = 7
USUAL_DAYS_MIN = 14
"""With fewer reference days, a new meter's first cold spell would count as its usual level."""
RUN_DAYS_MAX = max(test.days for test in (*CONSUMER_TESTS, *PLANT_TESTS))


class Shift(NamedTuple):
    """A meter's change of level."""

    first_day: date
    """The day that fits the change best. It can be off by a few days."""
    factor: float
    is_relative: bool
    """Whether the factor is measured against other solar plants."""


class _Step(NamedTuple):
    """A shift as positions in an array of levels."""

    row: int
    day: int
    change: float
    """The logarithm of the factor."""


def find_shifts(
    new: DayTotals, stored: DayTotals, plants: Mapping[Series, bool]
) -> dict[Series, Shift]:
    """Return each meter's first shift that the stored days alone do not show.

    Args:
        plants: whether each solar plant's owner consumes too.
    """
    dates = {day for days in new.values() for day in days}
    if not dates:
        return {}
    first = min(dates) - timedelta(REFERENCE_DAYS + RUN_DAYS_MAX)
    count = (max(dates) - first).days + 1 + RUN_DAYS_MAX
    calendar = [first + timedelta(number) for number in range(count)]
    consumers = [series for series in new if series[1] == CONSUMPTION]
    others = [series for series in new if series[1] != CONSUMPTION and series not in plants]
    keys = *consumers, *plants, *others

    def search(totals: DayTotals) -> Iterator[tuple[Series, Shift]]:
        days = {key: list(map(totals.get(key, {}).get, calendar)) for key in keys}
        steps = chain(
            _search_meters(days, consumers, CONSUMER_TESTS, has_season=len(consumers) > OTHERS_MIN),
            _search_meters(days, others, OTHER_PLANT_TESTS, has_season=False),
            _search_plants(days, plants),
        )
        for key, step in steps:
            shift = Shift(calendar[step.day], exp(step.change), is_relative=key in plants)
            may_truly_step = key[1] != CONSUMPTION and plants.get(key, True)
            if not may_truly_step or _is_record(totals[key], shift):
                yield key, shift
            elif key in plants:
                neighbours = (totals.get(other, {}) for other in plants if other != key)
                if _is_relative_record(totals[key], list(islice(neighbours, PLANTS_MAX)), shift):
                    yield key, shift

    joined = {key: stored.get(key, {}) | new.get(key, {}) for key in keys}
    candidates = list(search(joined))
    answered = defaultdict(list)
    for series, shift in search(stored) if candidates else ():
        answered[series].append(shift)
    shifts: dict[Series, Shift] = {}
    for series, shift in candidates:
        if not any(_is_same(shift, other) for other in answered[series]):
            shifts.setdefault(series, shift)
    return shifts


def _is_same(shift: Shift, other: Shift) -> bool:
    is_near = abs(shift.first_day - other.first_day).days <= WEEK_DAYS
    return is_near and (shift.factor > 1) == (other.factor > 1)


def _is_record(days: Mapping[date, DayTotal], shift: Shift) -> bool:
    """Return whether a shift takes a plant's usual peak beyond all its earlier ones."""
    first = shift.first_day
    run_w = [days[day].peak_w for day in days if 0 <= (day - first).days < WEEK_DAYS]
    known_w = max((days[day].peak_w for day in days if day < first), default=inf)
    return shift.factor > 1 and median(run_w or [0]) > RECORD_FACTOR * known_w


def _is_relative_record(
    days: Mapping[date, DayTotal], neighbours: Sequence[Mapping[date, DayTotal]], shift: Shift
) -> bool:
    """Return whether a solar plant's peaks exceed nearly all earlier ones for the same sunshine.

    In autumn, even a doubled plant stays below its peaks of the summer.
    """
    plants = days, *neighbours
    peaks = np.log([[_get_peak(plant.get(day)) for day in days] for plant in plants])
    ratios = _find_common_course(peaks[0] - peaks[1:])
    ages = np.array([(day - shift.first_day).days for day in days])
    is_known = ~np.isnan(ratios)
    run = ratios[is_known & (ages >= 0) & (ages < WEEK_DAYS)]
    earlier = ratios[is_known & (ages < 0)]
    if not run.size or earlier.size < REFERENCE_DAYS:
        return False
    return bool(np.median(run) > np.log(RECORD_FACTOR) + np.percentile(earlier, 90))


def _search_meters(
    days: Days, meters: Sequence[Series], tests: Sequence[_Test], *, has_season: bool
) -> Iterator[tuple[Series, _Step]]:
    """Yield the steps that a meter's mean, peak, night and base power take together.

    Args:
        has_season: whether a change that most of these meters share is the season's.
    """
    if not meters:
        return
    levels = np.log(np.array([list(map(_list_powers, days[key])) for key in meters]) + NOISE_W)
    season = _find_common_course(levels) if has_season else np.zeros(levels.shape[1:])
    for step in _find_steps(levels, season, tests):
        yield meters[step.row], step


def _search_plants(days: Days, plants: Mapping[Series, bool]) -> Iterator[tuple[Series, _Step]]:
    """Yield the steps of each plant's peaks against the other plants'.

    Of two plants, both are yielded, because either may be wrong.
    """
    if len(plants) <= 1:
        return
    # Own use blurs a household's peaks, so separately metered plants are the better comparison.
    ordered = sorted(plants, key=plants.__getitem__)
    separate = [series for series in ordered if not plants[series]]
    peaks = {series: np.log(list(map(_get_peak, days[series]))) for series in ordered}
    ratios = []
    for series in ordered:
        references = separate if len(separate) > 1 and not plants[series] else ordered
        others = islice((peaks[other] for other in references if other != series), PLANTS_MAX)
        ratios.append(_find_common_course(peaks[series] - np.array(list(others))))
    levels = np.array(ratios)[..., np.newaxis]
    for step in _find_steps(levels, np.zeros(levels.shape[1:]), PLANT_TESTS):
        yield ordered[step.row], step


def _find_common_course(levels: FloatArray) -> FloatArray:
    """Return for each day the median of the rows' deviations from their own medians."""
    return _median(levels - _median(levels, axis=1)[:, np.newaxis], axis=0)


def _list_powers(day: DayTotal | None) -> tuple[float, ...]:
    """Return the mean, peak, night and base power, or NaN if they are unknown.

    The power by day is left out, because a solar plant keeps it at zero under any factor.
    """
    if day is None or day.shape is None or not day.energy_wh:
        return (np.nan,) * 4
    return day.energy_wh / 24, day.peak_w, day.shape.night_wh / 6, day.shape.base_w


def _get_peak(day: DayTotal | None) -> float:
    """Return a running plant's peak, which own use changes far less than the day's surplus."""
    return day.peak_w if day and day.shape and day.energy_wh >= LOW_USUAL_WH else np.nan


def _find_steps(levels: FloatArray, season: FloatArray, tests: Sequence[_Test]) -> list[_Step]:
    """Return the steps that pass one of the tests, in the order of their rows and days.

    Args:
        levels: logarithms by meter, day and kind of power.
        season: the course that all meters share, by day and kind of power.
    """
    steps = set()
    weeks = _smooth(levels, WEEK_DAYS)
    for test in tests:
        after = weeks if test.days >= WEEK_DAYS else _smooth(levels, test.days)
        starts = np.arange(REFERENCE_DAYS, levels.shape[1] - test.days + 1)
        step = after[:, starts] - weeks[:, starts - WEEK_DAYS]
        has_stepped = (np.sign(step[..., :1]) * step).min(axis=2) > np.log(STEP_FACTOR)
        rows, columns = np.nonzero(has_stepped)
        if not rows.size:
            continue
        days = starts[columns, np.newaxis] + np.arange(-REFERENCE_DAYS, test.days)
        windows = levels[rows[:, np.newaxis], days]
        before, daily = np.split(_compare_weekdays(windows), [REFERENCE_DAYS], axis=1)
        change = _median(daily, axis=1)
        sign = np.sign(change[:, :1])
        shared = _median(_compare_weekdays(season[days])[:, REFERENCE_DAYS:], axis=1)
        own = sign * change - np.fmax(sign * shared, 0)
        passes = own.min(axis=1) > np.log(LEVEL_FACTOR)
        passes &= np.ptp(change, axis=1) < np.log(test.spread_factor)
        passes &= (~np.isnan(windows[:, :REFERENCE_DAYS, 0])).sum(axis=1) >= USUAL_DAYS_MIN
        agrees = (sign[:, np.newaxis] * daily).min(axis=2) > np.log(test.day_factor)
        passes &= agrees.sum(axis=1) >= test.day_count
        # A level that the meter has had before is no shift, as when a cold spell ends.
        is_known = (sign[:, np.newaxis] * before).min(axis=2) > np.log(KNOWN_FACTOR)
        passes &= is_known.sum(axis=1) <= KNOWN_DAYS_MAX
        for index in np.flatnonzero(passes):
            offset = _locate_step(windows[index].mean(axis=1), float(change[index].mean()))
            steps.add(_Step(int(rows[index]), int(days[index, offset]), float(change[index, 0])))
    return sorted(steps)


def _smooth(levels: FloatArray, days: int) -> FloatArray:
    """Return the medians of the runs that begin on each day, if most of their days are known."""
    return _median(sliding_window_view(levels, days, axis=1), axis=3, count_min=days // 2 + 1)


def _compare_weekdays(windows: FloatArray) -> FloatArray:
    """Subtract from each day the median of the same weekday among the reference days."""
    count, days, powers = windows.shape
    weeks = windows[:, :REFERENCE_DAYS].reshape(
        count, REFERENCE_DAYS // WEEK_DAYS, WEEK_DAYS, powers
    )
    usual = _median(weeks, axis=1)
    return windows - usual[:, np.arange(days) % WEEK_DAYS]


def _locate_step(window: FloatArray, change: float) -> int:
    """Return the position from which the days fit the new level best, by least squares."""
    usual = _median(window[:REFERENCE_DAYS], axis=0)
    gains = np.nan_to_num((window - usual) ** 2 - (window - usual - change) ** 2)
    return int(gains[::-1].cumsum()[::-1].argmax())


def _median(values: FloatArray, axis: int, count_min: int = 1) -> FloatArray:
    """Return the median of the known values, or NaN where fewer than `count_min` are known."""
    ordered = np.sort(values, axis=axis)
    count = (~np.isnan(values)).sum(axis=axis, keepdims=True)
    low, high = (np.take_along_axis(ordered, n // 2, axis) for n in (count - 1, count))
    return np.where(count >= count_min, (low + high) / 2, np.nan).squeeze(axis)
