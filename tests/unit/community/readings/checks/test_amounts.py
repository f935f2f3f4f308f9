"""Amounts per member beside the usual ones, and the rules for outliers."""

import random
from datetime import timedelta

import pytest
from tests.support.community_folder import FIRST, SUN, day_file, new_office, take

from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.members.table import read_members
from gridpact.community.readings.checks.amounts import MemberAmount, compare_amounts
from gridpact.community.readings.checks.day_totals import (
    CONSUMPTION,
    FEED_IN,
    DayTotal,
    sum_intervals,
)

POINTS = [f"at{number:031}" for number in range(6)]


@pytest.fixture(scope="module")
def members(tmp_path_factory):
    path = tmp_path_factory.mktemp("table") / "members.csv"
    rows = [f"Home {point[-1]};{point.upper()};" for point in POINTS]
    path.write_text("\n".join(["Name;Zählpunkt;Richtung", *rows]), encoding="utf-8")
    return read_members(path, "AT").members


def days(*energies_kwh, start=0, peak_w=2000):
    return {
        FIRST + timedelta(start + number): DayTotal(round(kwh * 1000), peak_w)
        for number, kwh in enumerate(energies_kwh)
    }


def compare(members, new, stored, direction=CONSUMPTION):
    key = POINTS[0], direction
    return compare_amounts(members, {key: new}, {key: stored} if stored else {})


def test_the_usual_amount_is_the_median_of_the_nearest_days(members):
    stored = days(*[50] * 60, *[9, 10, 11] * 10)
    result = compare(members, days(12, 13, start=90), stored)
    assert result == ([MemberAmount("Home 0", 2, 25_000, 20_000, 0, 0, False)], [], None)


def test_too_few_days_give_no_usual_amount(members):
    amounts, outliers, note = compare(members, days(900, start=3), days(1, 1, 1))
    assert (amounts[0].usual_consumption_wh, outliers, note) == (None, [], None)


def test_a_first_import_is_compared_with_its_own_days_and_says_so(members):
    new = days(*[10] * 9) | days(40, start=9, peak_w=30_000)
    amounts, [outlier], note = compare(members, new, {})
    assert amounts[0].usual_consumption_wh == 100_000
    assert "reaches 30 kW" in str(outlier)
    assert "median day of these files" in str(note)


@pytest.mark.parametrize(
    ("direction", "usual_kwh", "new_kwh", "is_outlier"),
    [
        (CONSUMPTION, 10, 40, True),  # kW read as kWh
        (CONSUMPTION, 10, 0.01, True),  # kWh read as Wh
        (CONSUMPTION, 10, 0, True),
        (CONSUMPTION, 10, 25, False),
        (CONSUMPTION, 10, 2, False),  # a holiday
        (CONSUMPTION, 0.5, 8, False),  # a holiday home in use
        (FEED_IN, 30, 0, False),  # snow
        (FEED_IN, 30, 300, True),
    ],
)
def test_energy_far_from_the_usual_is_an_outlier(
    members, direction, usual_kwh, new_kwh, is_outlier
):
    result = compare(members, days(new_kwh, start=14), days(*[usual_kwh] * 14), direction)
    assert (result.amounts[0].outlier, len(result.outliers)) == (is_outlier, is_outlier)


@pytest.mark.parametrize(
    ("usual_kwh", "dead_days", "feed_in_kwh", "is_outlier"),
    [
        ([10] * 28, 20, 0, True),
        ([10] * 28, 1, 0, True),
        ([10] * 28, 0, 0, False),
        ([10] * 28, 6, 5, False),  # a home that lives on its plant and battery
        ([10] * 28, 7, 5, True),
        ([10, 10, 0, 0] * 7, 20, 5, False),  # It has done so before.
        ([0, 0, 0, 30] * 7, 20, 0, False),  # a charger
        ([10] * 8 + [0] * 20, 20, 0, False),  # The earlier zeros were confirmed.
    ],
)
def test_a_meter_that_fails_during_a_month_is_an_outlier(
    members, usual_kwh, dead_days, feed_in_kwh, is_outlier
):
    drawn, fed_in = (POINTS[0], CONSUMPTION), (POINTS[0], FEED_IN)
    new = {
        drawn: days(*[10] * (31 - dead_days), *[0] * dead_days, start=28),
        fed_in: days(*[feed_in_kwh] * 31, start=28),
    }
    result = compare_amounts(members, new, {drawn: days(*usual_kwh)})
    assert (result.amounts[0].outlier, len(result.outliers)) == (is_outlier, is_outlier)


def test_a_doubling_of_all_members_is_an_outlier_but_ordinary_variation_is_not(members):
    rng = random.Random(1)

    def draw(count, start, factor):
        return {
            (point, CONSUMPTION): days(
                *(factor * rng.uniform(7, 13) for _ in range(count)), start=start
            )
            for point in POINTS
        }

    stored = draw(28, 0, 1)
    assert not any(compare_amounts(members, draw(1, 28, 1), stored).outliers for _ in range(50))
    [warning] = compare_amounts(members, draw(30, 28, 2), stored).outliers
    assert "The typical member consumed 2" in str(warning)


USUAL_DAY = [300] * 17 + [1500] * 3 + [300] * 4
HOT_DAY = [800] * 12 + [1500] * 8 + [800] * 4
"""An air conditioner that runs day and night more than doubles the energy, but not the peak."""


@pytest.mark.parametrize("count", [1, 30])
@pytest.mark.parametrize(
    ("first_day", "has_hours", "is_asked"),
    [
        (HOT_DAY, True, False),
        (HOT_DAY, False, False),
        ([2 * wh for wh in USUAL_DAY], True, True),
        ([wh // 2 for wh in USUAL_DAY], True, True),
    ],
)
def test_a_day_of_all_members_is_an_outlier_if_it_is_scaled_but_not_if_it_is_hot(
    members, count, first_day, has_hours, is_asked
):
    def sum_days(start, *hours):
        by_day = {
            FIRST + timedelta(number): sum_intervals(wh if has_hours else [sum(wh)])
            for number, wh in enumerate(hours, start)
        }
        return {(point, CONSUMPTION): by_day for point in POINTS}

    new = sum_days(28, first_day, *[USUAL_DAY] * (count - 1))
    assert len(compare_amounts(members, new, sum_days(0, *[USUAL_DAY] * 28)).outliers) == is_asked


def test_an_import_compares_its_new_readings_with_the_ledger(tmp_path):
    office = new_office(tmp_path)
    week = [day_file(tmp_path, FIRST + timedelta(number)) for number in range(7)]
    take(office, *week)
    files = [week[-1], day_file(tmp_path, FIRST + timedelta(7), sun=20)]
    result = import_of(office, files, {}, estimates=False)
    assert result.comparison.amounts == [
        MemberAmount("Ada Moser", 1, 24_000, 24_000, 0, 0, False),
        MemberAmount("Sun GmbH", 1, 0, 0, 160_000, 16_000, True),
    ]
    warning = result.left_out[0]
    assert " ".join(warning.split()).startswith(f"Sun GmbH, {SUN}: feed-in is 160")
