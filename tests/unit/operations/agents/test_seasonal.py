"""The seasonal naive forecast repeats past values, and error metrics match their definitions."""

from dataclasses import replace
from datetime import date, timedelta
from itertools import chain
from zoneinfo import ZoneInfo

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from gridpact.core.errors import InputError, InvariantError
from gridpact.core.model import Profiles, Slot
from gridpact.energy.tables.calendar import slots_of_days, wall_clock
from gridpact.simulation.agents import forecast_errors, seasonal_path
from gridpact.simulation.agents.backtested_forecast import BacktestedForecast

BERLIN = ZoneInfo("Europe/Berlin")


def counting_profiles(history: int, slots: int) -> Profiles:
    """Two members; column c has load c and 2c, and no generation."""
    columns = np.arange(history + slots, dtype=np.int64)
    return Profiles(
        slots=tuple(Slot(i * 3600, 3600) for i in range(slots)),
        days=((0, slots),),
        history=history,
        load_wh=np.stack([columns, 2 * columns]),
        pv_wh=np.zeros((2, history + slots), dtype=np.int64),
        sources=(),
    )


def test_path_repeats_values_from_before_its_first_slot() -> None:
    """From slot 5 on (column 53) with 24 slots a day: the 25th looks back two days, not one."""
    path = seasonal_path(counting_profiles(48, 24), 24, [1, 2], 5, 30)
    assert (-path[0, :24]).tolist() == list(range(29, 53))
    assert (-path[0, 24:]).tolist() == list(range(29, 35))
    assert (-path[1]).tolist() == [2 * column for column in range(5, 35)]


@given(st.integers(0, 23), st.integers(1, 48), st.sampled_from([[1, 1], [2, 1]]))
def test_path_does_not_use_data_from_its_first_slot_on(
    first: int, slots: int, season_days: list[int]
) -> None:
    past = counting_profiles(72, 24)
    hidden = replace(past, load_wh=past.load_wh.copy(), pv_wh=past.pv_wh.copy())
    hidden.load_wh[:, 72 + first :] = 10**9
    hidden.pv_wh[:, 72 + first :] = 10**9
    expected = seasonal_path(past, 24, season_days, first, slots)
    assert (seasonal_path(hidden, 24, season_days, first, slots) == expected).all()
    assert (expected[:, :1] == seasonal_path(past, 24, season_days, first, 1)).all()


def test_path_beyond_the_history_raises_invariant_error() -> None:
    with pytest.raises(InvariantError):
        seasonal_path(counting_profiles(24, 24), 24, [2, 1], 0, 1)
    with pytest.raises(InvariantError):
        seasonal_path(counting_profiles(24, 24), 24, [0, 1], 0, 1)


def by_the_clock(first_day: date, length_s: int, season_days: int) -> Profiles:
    """Five days in Berlin; each slot has the power of its hour by the wall clock, in kW."""
    days = slots_of_days(first_day - timedelta(days=season_days), season_days + 5, BERLIN, length_s)
    clock = wall_clock(days, BERLIN)
    hour = clock.start_s // 3600 % 24 + 1
    load_wh = (1000 * hour * clock.length_s // 3600)[np.newaxis]
    history = sum(map(len, days[:season_days]))
    slots = tuple(chain.from_iterable(days[season_days:]))
    return Profiles(
        slots, ((0, len(slots)),), history, load_wh, 0 * load_wh, (), stated_clock=clock
    )


@pytest.mark.parametrize("change", [date(2024, 3, 31), date(2024, 10, 27)])
@pytest.mark.parametrize("season_days", [1, 2, 7])
def test_slots_are_matched_by_wall_clock_time(change: date, season_days: int) -> None:
    """Only the skipped hour has no earlier value; the following hour is used in its place."""
    past = by_the_clock(change - timedelta(days=1), 900, season_days)
    for first in (0, 96, 192, 300):
        slots = len(past.slots) - first
        path = seasonal_path(past, 96, [season_days], first, slots)[0]
        off = np.flatnonzero(path + past.load_wh[0, past.history + first :])
        hours = past.clock.start_s[past.history + first + off] // 3600 % 24
        assert set(hours.tolist()) <= ({2} if change.month == 3 else set())


@pytest.mark.parametrize("change", [date(2024, 3, 31), date(2024, 10, 27)])
def test_energy_scales_with_slot_length(change: date) -> None:
    past = by_the_clock(change, 86_400, 1)
    hours = 23 if change.month == 3 else 25
    assert past.load_wh.tolist() == [[24_000, 1000 * hours, 24_000, 24_000, 24_000, 24_000]]
    for first in range(5):
        actual_wh = past.load_wh[0, 1 + first]
        assert seasonal_path(past, 1, [1], first, 1).tolist() == [[-actual_wh]]
    assert seasonal_path(past, 1, [1], 0, 3).tolist() == [[-1000 * hours, -24_000, -24_000]]


def test_errors_by_hand() -> None:
    """The forecast errors are +10, -20, 0, 0; the naive errors have magnitudes 20, 20, 0, 0."""
    metered = np.array([[100, 100], [-50, 0]])
    errors = forecast_errors(
        metered,
        np.array([[110, 80], [-50, 0]]),
        np.array([[120, 80], [-50, 0]]),
        {0.1: np.array([[90, 110], [-50, -10]])},
    )
    assert errors.values == 4
    assert (errors.mae_wh, errors.naive_mae_wh, errors.skill) == (7.5, 10.0, 0.25)
    assert errors.bias_wh == -2.5
    assert errors.rmse_wh == pytest.approx((500 / 4) ** 0.5)
    # 10 above costs 0.1 x 10, 10 below 0.9 x 10, then 0 and 0.1 x 10
    assert errors.pinball_wh[0.1] == pytest.approx((1 + 9 + 0 + 1) / 4)
    assert errors.below[0.1] == 0.5


def test_skill_against_a_perfect_baseline_is_nan() -> None:
    metered = np.array([1, 2])
    assert np.isnan(forecast_errors(metered, metered + 1, metered).skill)


def test_shapes_that_differ_are_named_with_expected_and_found() -> None:
    with pytest.raises(InputError) as caught:
        forecast_errors(
            np.zeros((2, 3), np.int64),
            np.zeros((2, 2), np.int64),
            np.zeros(6, np.int64),
            {0.9: np.zeros((3, 2), np.int64)},
        )
    assert [str(problem) for problem in caught.value.problems] == [
        "forecast_wh: shape (2, 2); expected (2, 3), that of the readings",
        "naive_wh: shape (6,); expected (2, 3), that of the readings",
        "quantiles[0.9]: shape (3, 2); expected (2, 3), that of the readings",
    ]
    with pytest.raises(InputError, match="empty"):
        forecast_errors(*(np.zeros(0, np.int64),) * 3)


def test_simulations_can_use_the_forecast_of_real_members():
    """With a single day of history, every rule repeats that day, as the seasonal forecast does."""
    rng = np.random.default_rng(3)
    start_s = 1_780_264_800  # midnight of 1 June 2026 in Berlin
    slots = tuple(Slot(start_s + hour * 3600, 3600) for hour in range(24))
    load_wh, pv_wh = rng.integers(0, 900, (2, 3, 48))
    profiles = Profiles(slots, ((0, 24),), 24, load_wh, pv_wh, ())
    expected_wh = seasonal_path(profiles, 24, [1] * 3, 0, 36)
    assert (BacktestedForecast(profiles, BERLIN).path(0, 36) == expected_wh).all()
    long_slots = replace(profiles, slots=(Slot(start_s, 7200),))
    with pytest.raises(InputError, match="divide an hour"):
        BacktestedForecast(long_slots, BERLIN)
