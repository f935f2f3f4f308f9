"""The learned forecast beats the seasonal naive one and never uses future data.

The synthetic members have loads that depend on hour and weekday, and PV that depends on the day's
weather.
"""

import sys
from dataclasses import replace
from datetime import date, timedelta
from itertools import chain, pairwise
from zoneinfo import ZoneInfo

import numpy as np
import pytest

from gridpact.core.errors import InputError, InvariantError
from gridpact.core.model import Profiles, Slot
from gridpact.energy.tables.calendar import slots_of_days, wall_clock
from gridpact.simulation.agents import LearnedForecast, forecast_errors, seasonal_path

BERLIN = ZoneInfo("Europe/Berlin")
START_S = 1_711_839_600  # 2024-03-31 00:00 in Berlin
PER_DAY = 24


def habits(members: int = 6, history_days: int = 28, days: int = 10, seed: int = 5) -> Profiles:
    rng = np.random.default_rng(seed)
    columns = (history_days + days) * PER_DAY
    hour = np.arange(columns) % 24
    day = np.arange(columns) // 24
    weekend = (day % 7 >= 5)[np.newaxis]
    size = rng.uniform(200, 900, (members, 1))
    load = size * (0.4 + 0.6 * np.exp(-(((hour - 19) / 3) ** 2))) * np.where(weekend, 1.4, 1.0)
    load = load * rng.lognormal(0, 0.3, (members, columns))
    weather = rng.uniform(0.2, 1.0, day[-1] + 1)[day]
    sun = np.maximum(0, np.sin((hour - 6) / 12 * np.pi)) * weather
    pv = size * rng.choice([0.0, 3.0], (members, 1)) * sun
    return Profiles(
        slots=tuple(Slot(START_S + i * 3600, 3600) for i in range(days * PER_DAY)),
        days=tuple((first, first + PER_DAY) for first in range(0, days * PER_DAY, PER_DAY)),
        history=history_days * PER_DAY,
        load_wh=load.astype(np.int64),
        pv_wh=pv.astype(np.int64),
        sources=(),
    )


def small_model(past: Profiles, seed: int = 1) -> LearnedForecast:
    """Return a small, fast model for tests that only compare forecasts for equality."""
    return LearnedForecast(past, BERLIN, seed, rows_max=500, rounds=4)


def same(one: LearnedForecast, two: LearnedForecast, first: int, slots: int) -> bool:
    a, b = one.path(first, slots), two.path(first, slots)
    return all((a.quantiles()[q] == b.quantiles()[q]).all() for q in a.quantiles())


def test_forecast_beats_the_weekly_baseline_and_has_plausible_quantiles() -> None:
    past = habits()
    forecast = LearnedForecast(past, BERLIN, seed=1)
    series = {"metered": [], "naive": [], 0.1: [], 0.5: [], 0.9: []}
    for first, end in past.days:
        band = forecast.path(first, end - first)
        assert band.learned
        columns = slice(past.history + first, past.history + end)
        series["metered"].append(past.pv_wh[:, columns] - past.load_wh[:, columns])
        series["naive"].append(seasonal_path(past, PER_DAY, [7] * 6, first, end - first))
        for share, values in band.quantiles().items():
            series[share].append(values)
    metered, naive, low, middle, high = (np.concatenate(rows, axis=1) for rows in series.values())
    errors = forecast_errors(metered, middle, naive, {0.1: low, 0.5: middle, 0.9: high})
    assert errors.skill > 0.15  # measured: 0.28
    assert (low <= middle).all()
    assert (middle <= high).all()
    assert errors.below[0.1] < 0.3
    assert errors.below[0.9] > 0.7
    assert errors.pinball_wh[0.5] == pytest.approx(errors.mae_wh / 2)


def test_forecast_does_not_use_data_from_the_first_slot_on() -> None:
    """Replacing all future data by extreme values changes no forecast."""
    past = habits()
    for first in (0, 3 * PER_DAY, 3 * PER_DAY + 7):
        hidden = replace(past, load_wh=past.load_wh.copy(), pv_wh=past.pv_wh.copy())
        hidden.load_wh[:, past.history + first :] = 10**9
        hidden.pv_wh[:, past.history + first :] = 0
        assert same(small_model(past), small_model(hidden), first, 30)


def test_forecast_depends_on_past_data() -> None:
    past = habits()
    other = replace(past, load_wh=past.load_wh.copy())
    other.load_wh[:, past.history - PER_DAY : past.history] += 500
    assert not same(small_model(past), small_model(other), 0, PER_DAY)


def test_forecast_does_not_depend_on_earlier_calls() -> None:
    """In particular, a model trained on later days must not be used for an earlier day."""
    past = habits()
    asked = small_model(past)
    for first in (8 * PER_DAY, 0, 5 * PER_DAY):
        asked.path(first, PER_DAY)
    for first in (PER_DAY, 3 * PER_DAY, 6 * PER_DAY):
        assert same(asked, small_model(past), first, PER_DAY)


def test_forecast_depends_on_the_seed() -> None:
    past = habits()
    assert same(small_model(past, seed=2**63 - 1), small_model(past, seed=2**63 - 1), 0, PER_DAY)
    assert not same(small_model(past, seed=1), small_model(past, seed=2), 0, PER_DAY)


def test_a_day_is_forecast_once() -> None:
    forecast = small_model(habits())
    assert forecast.path(0, PER_DAY) is forecast.path(0, PER_DAY)


@pytest.mark.parametrize("slots", [23, 24, 25, 72])
def test_days_of_23_and_25_hours_and_beyond_the_end(slots: int) -> None:
    past = habits()
    band = small_model(past).path(9 * PER_DAY, slots)
    assert band.middle_wh.shape == (6, slots)


def test_short_history_falls_back_to_the_naive_forecast() -> None:
    for history_days, back in ((1, 1), (7, 7), (13, 7)):
        past = habits(history_days=history_days, days=3)
        band = small_model(past).path(0, 25)
        assert not band.learned
        assert (band.middle_wh == seasonal_path(past, PER_DAY, [back] * 6, 0, 25)).all()
        assert band.low_wh is band.high_wh


def test_training_starts_once_the_history_is_long_enough() -> None:
    forecast = small_model(habits(history_days=7, days=16))
    assert [forecast.path(day * PER_DAY, PER_DAY).learned for day in (0, 6, 7, 13, 14)] == [
        False,
        False,
        True,
        True,
        True,
    ]


def test_invalid_horizon_raises_invariant_error() -> None:
    forecast = small_model(habits())
    for first, slots in ((-1, 24), (240, 24), (0, 0), (0, 73)):
        with pytest.raises(InvariantError):
            forecast.path(first, slots)


@pytest.mark.parametrize(("length_s", "off"), [(3600, 0.05), (4 * 3600, 0.15), (86_400, 0.05)])
def test_days_on_which_clocks_change_are_no_worse(length_s: int, off: float) -> None:
    """Habits follow the wall clock, so the days around a change are forecast as well as others."""
    first_day = date(2024, 3, 27)
    days = slots_of_days(first_day - timedelta(days=28), 28 + 8, BERLIN, length_s)
    clock = wall_clock(days, BERLIN)
    hour = clock.start_s // 3600 % 24
    power_w = np.stack([size + 400 * (hour >= 16) for size in (300, 500, 700, 900)])
    traded = days[28:]
    ends = np.cumsum([0, *map(len, traded)]).tolist()
    past = Profiles(
        slots=tuple(chain.from_iterable(traded)),
        days=tuple(pairwise(ends)),
        history=sum(map(len, days[:28])),
        load_wh=power_w * clock.length_s // 3600,
        pv_wh=np.zeros_like(power_w),
        sources=(),
        stated_clock=clock,
    )
    forecast = LearnedForecast(past, BERLIN, 1, rounds=60)
    for first, end in past.days:
        band = forecast.path(first, end - first)
        assert band.learned
        actual_wh = past.load_wh[:, past.history + first : past.history + end]
        assert (np.abs(band.middle_wh + actual_wh) <= off * actual_wh + 1).all()


def test_missing_scikit_learn_gives_an_install_hint(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "sklearn.ensemble", None)
    with pytest.raises(InputError, match=r"\.\[agents\]"):
        small_model(habits())
