"""Forecasts of real members: late readings, gaps, clock changes and the standard profile."""

from datetime import UTC, datetime
from random import Random
from zoneinfo import ZoneInfo

import pytest

from gridpact.core.model import Quality
from gridpact.operations.agents.forecast import Forecaster, forecast_slots
from gridpact.operations.agents.history import History, SlotEnergy
from gridpact.operations.agents.standard_profile import StandardProfile

VIENNA = ZoneInfo("Europe/Vienna")
HOUR_S, DAY_S = 3600, 86_400


def at(month, day, zone=VIENNA):
    return int(datetime(2026, month, day, tzinfo=zone).timestamp())


def history(first_s, end_s, import_wh):
    slots = [
        SlotEnergy(start_s, import_wh(datetime.fromtimestamp(start_s, VIENNA)), 0, Quality.MEASURED)
        for start_s in range(first_s, end_s, HOUR_S)
    ]
    return History(slots, VIENNA, HOUR_S)


def predict(known, first_s, hours=24, profile=None):
    starts = range(first_s, first_s + hours * HOUR_S, HOUR_S)
    slots = forecast_slots(known, profile or StandardProfile(VIENNA), starts)
    return [slot.import_wh for slot in slots]


@pytest.mark.parametrize("late_days", [0, 2, 9, 20])
def test_late_readings_keep_the_weekly_pattern(late_days):
    thursday_s = at(6, 4)
    known = history(
        at(4, 1), thursday_s - late_days * DAY_S, lambda time: 500 if time.weekday() == 3 else 50
    )
    assert predict(known, thursday_s, 48) == [500] * 24 + [50] * 24


def test_a_single_day_of_readings_is_repeated():
    known = history(at(6, 1), at(6, 2), lambda time: time.hour)
    assert predict(known, at(6, 4)) == list(range(24))


def test_hours_without_any_reading_follow_the_standard_profile():
    known = history(at(6, 1), at(6, 1) + 6 * HOUR_S, lambda _: 7)
    standard = predict(History((), VIENNA, HOUR_S), at(6, 2))
    assert predict(known, at(6, 2)) == [7] * 6 + standard[6:]


@pytest.mark.parametrize(
    ("day_s", "hours"),
    [(at(10, 25), [0, 1, 2, *range(2, 24)]), (at(3, 29), [0, 1, *range(3, 24)])],
)
def test_habits_follow_local_time_when_the_clocks_change(day_s, hours):
    known = history(day_s - 20 * DAY_S, day_s, lambda time: time.hour)
    assert predict(known, day_s, len(hours)) == hours


def sum_kwh(profile, first_s, days):
    starts = range(first_s, first_s + days * DAY_S, HOUR_S)
    energies = [profile.estimate_wh(start_s, HOUR_S) for start_s in starts]
    return [sum(column) / 1000 for column in zip(*energies, strict=True)]


def test_standard_profile_has_the_annual_consumption_and_a_plausible_yield():
    assert sum_kwh(StandardProfile(VIENNA, 2000), at(1, 1), 365) == pytest.approx([2000, 0], 1e-3)
    assert 900 < sum_kwh(StandardProfile(VIENNA, 0, plant_kw=1), at(1, 1), 365)[1] < 1200


@pytest.mark.parametrize(
    ("zone", "summer", "winter"),
    [(VIENNA, 6, 12), (ZoneInfo("Australia/Sydney"), 12, 6), (UTC, 6, 12)],
)
def test_the_sun_shines_at_local_noon_and_most_in_the_local_summer(zone, summer, winter):
    profile = StandardProfile(zone, 0, plant_kw=5)
    day_s = at(winter, 15, zone)
    assert (
        profile.estimate_wh(day_s, HOUR_S)[1]
        == 0
        < profile.estimate_wh(day_s + DAY_S // 2, HOUR_S)[1]
    )
    assert sum_kwh(profile, at(summer, 15, zone), 1)[1] > 2 * sum_kwh(profile, day_s, 1)[1]


def test_a_reused_forecaster_equals_a_new_one():
    rng = Random(1)
    first_s = 1_780_000_200 // 3600 * 3600
    forecaster = Forecaster(History((), VIENNA, 3600))
    for step in range(200):
        day_s = first_s + rng.randrange(8) * 86_400 if step % 5 == 0 else first_s + 7 * 86_400
        starts = range(day_s + rng.randrange(12) * 3600, day_s + 86_400, 3600)
        if step % 7 == 0:
            slots = (
                SlotEnergy(s - 43_200, rng.randrange(900), 0, Quality.MEASURED) for s in starts
            )
            forecaster.history.update(slots)
        if step % 33 == 0:
            forecaster.history.prune(2)
        profile = StandardProfile(VIENNA, 1000 + step // 9 * 100)
        expected = forecast_slots(forecaster.history, profile, starts)
        assert forecaster.forecast_slots(profile, starts) == expected
