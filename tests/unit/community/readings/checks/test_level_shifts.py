"""Small factors, swaps and copied days, which only a run of days shows."""

from dataclasses import replace
from datetime import timedelta
from random import Random

import pytest
from tests.support.community_folder import FIRST

from gridpact.community.findings import Level
from gridpact.community.invoicing.types import Party
from gridpact.community.member_types import Holding, Member
from gridpact.community.readings.checks.amounts import find_new_records, find_scaled_replacements
from gridpact.community.readings.checks.day_totals import CONSUMPTION, FEED_IN, sum_intervals
from gridpact.community.readings.checks.repeated_days import (
    find_equal_meters,
    find_repeated_days,
    find_stuck_meters,
)
from gridpact.community.readings.checks.shapes import check_shapes
from gridpact.community.readings.checks.swapped_meters import find_swapped_meters

LOAD = [200 + 130 * (hour * 5 % 7) * (hour > 6) for hour in range(24)]
SOLAR = [max(0, 4000 - 700 * abs(hour - 13)) for hour in range(24)]


def invent(day, factors, seed=0):
    rng = Random(seed)
    return [[round(wh * factor * rng.uniform(0.9, 1.1)) for wh in day] for factor in factors]


def split(side, meters, known=28):
    """Return the members, the new days, and the first days as the stored ones."""
    members, new, stored = [], {}, {}
    for name, days in meters.items():
        holding = Holding(point=name, takes=side == CONSUMPTION, gives=side == FEED_IN)
        members.append(Member(party=Party(id=name, name=name), holdings=(holding,)))
        totals = [(FIRST + timedelta(n), sum_intervals(wh)) for n, wh in enumerate(days)]
        stored[name, side], new[name, side] = dict(totals[:known]), dict(totals[known:])
    return members, new, stored


def list_asked(side, meters, known=28):
    findings = check_shapes(*split(side, meters, known))
    assert {(item.code, item.level) for item in findings} <= {("constant_factor", Level.CONFIRM)}
    return [item.values["name"] for item in findings]


@pytest.mark.parametrize(
    ("factors", "asked"),
    [
        ([1] * 28 + [2] * 30, ["a"]),
        ([1] * 28 + [0.5] * 14, ["a"]),
        ([1] * 43 + [2] * 15, ["a"]),
        ([1] * 28 + [1.3] * 30, []),
        ([1] * 37 + [2] * 11 + [1] * 10, ["a"]),
        ([1] * 51 + [2] * 7, ["a"]),
        ([1] * 28 + [2] * 2, []),
        ([1] * 28 + [2, 1] * 15, []),
        ([1] * 5 + [2] * 23 + [1] * 14, []),  # the end of a cold spell
        ([1.025**day for day in range(58)], []),  # a season
    ],
)
def test_a_consumers_level_must_shift_at_once_and_stay(factors, asked):
    assert list_asked(CONSUMPTION, {"a": invent(LOAD, factors)}) == asked


@pytest.mark.parametrize(("side", "day"), [(CONSUMPTION, LOAD), (FEED_IN, SOLAR)])
@pytest.mark.parametrize("start", [31, 40, 47])
def test_a_shift_has_its_first_day_and_its_factor(side, day, start):
    meters = {name: invent(day, [4] * 58, name) for name in "bcd"}
    meters["a"] = invent(day, [1] * start + [0.5] * (58 - start))
    [finding] = check_shapes(*split(side, meters))
    assert finding.values["day"] == str(FIRST + timedelta(start))
    fault = finding.message.parameters["fault"]
    if side == CONSUMPTION:  # A second part says that a low consumption can be right.
        fault = fault.parameters["part0"]
    assert 0.45 <= fault.parameters["factor"] <= 0.55


def test_daily_files_ask_about_a_shift_once_and_within_a_week():
    days = invent(LOAD, [1] * 28 + [2] * 40)
    asked = [n for n in range(28, 68) if list_asked(CONSUMPTION, {"a": days[: n + 1]}, n)]
    assert len(asked) == 1
    assert asked[0] < 35


def test_a_file_before_the_stored_days_is_compared_with_them():
    members, later, earlier = split(CONSUMPTION, {"a": invent(LOAD, [2] * 28 + [1] * 28)})
    assert [item.code for item in check_shapes(members, earlier, later)] == ["constant_factor"]


def test_a_file_that_corrects_a_shift_raises_no_question():
    members, wrong, stored = split(CONSUMPTION, {"a": invent(LOAD, [1] * 28 + [2] * 30)})
    _, right, _ = split(CONSUMPTION, {"a": invent(LOAD, [1] * 58)})
    assert check_shapes(members, right, {key: stored[key] | wrong[key] for key in stored}) == []


def test_a_long_weekend_of_a_business_is_compared_with_its_weekends():
    week = [1, 1, 1, 1, 0.5, 0.5, 0.5]
    days = [[round(wh * factor) for wh in LOAD] for factor in week * 8]
    assert list_asked(CONSUMPTION, {"a": days}) == []


@pytest.mark.parametrize(("others", "has_hint"), [(1, False), (4, True)])
def test_the_unit_is_suspected_only_if_the_other_meters_are_off_too(others, has_hint):
    meters = {name: invent(LOAD, [1] * 28 + [others], name) for name in "bcd"}
    finding, *_ = check_shapes(*split(CONSUMPTION, {"a": invent(LOAD, [1] * 28 + [4.5])} | meters))
    assert ("unit=kw" in str(finding.message)) == has_hint


@pytest.mark.parametrize("is_swapped", [False, True])
def test_a_swap_shows_while_the_season_raises_all_meters(is_swapped):
    sizes = {"a": 1, "b": 1.5, "c": 3, "d": 5, "e": 8}
    after = sizes | ({"a": 1.5, "b": 1} if is_swapped else {})
    meters = {n: invent(LOAD, [sizes[n]] * 28 + [1.5 * after[n]] * 30, n) for n in sizes}
    texts = find_swapped_meters(*split(CONSUMPTION, meters))
    assert [set(text.parameters.values()) for text in texts] == ([{"a", "b"}] if is_swapped else [])


@pytest.mark.parametrize(
    "after",
    [[200] * 24, [wh + 900 for wh in LOAD], [wh + 3000 * (n > 19) for n, wh in enumerate(LOAD)]],
    ids=["holiday", "heater", "car"],
)
def test_a_change_in_a_households_life_is_no_factor(after):
    assert list_asked(CONSUMPTION, {"a": invent(LOAD, [1] * 28) + invent(after, [1] * 30)}) == []


def test_a_change_that_the_neighbours_share_is_no_factor():
    meters = {name: invent(LOAD, [1] * 28 + [1.5] * 30, name) for name in "bcd"}
    assert list_asked(CONSUMPTION, meters | {"a": invent(LOAD, [1] * 28 + [2] * 30)}) == []


@pytest.mark.parametrize(
    ("factor", "others", "asked"),
    [(2, "bcd", ["a"]), (0.5, "bcd", ["a"]), (2, "b", ["a", "b"]), (1.3, "b", []), (2, "", [])],
)
def test_a_plant_is_compared_with_the_other_plants(factor, others, asked):
    meters = {"a": invent(SOLAR, [1] * 28 + [0.75 * factor] * 30)}
    meters |= {name: invent(SOLAR, [4] * 28 + [3] * 30, name) for name in others}
    assert list_asked(FEED_IN, meters) == asked


@pytest.mark.parametrize(
    ("factors", "asked"), [((2, 1), ["a"]), ((1, 1), []), ((1, 2), ["a", "b"])]
)
def test_a_lone_plant_is_compared_with_the_households_plants(factors, asked):
    plant, roof = (invent(SOLAR, [1] * 28 + [0.9 * own] * 30) for own in factors)
    members, new, stored = split(FEED_IN, {"a": plant, "b": roof})
    members[1] = replace(members[1], holdings=(Holding(point="b", takes=True, gives=True),))
    assert [item.values["name"] for item in check_shapes(members, new, stored)] == asked


@pytest.mark.parametrize(("earlier", "asked"), [([1] * 28, ["a"]), ([2] * 12 + [1] * 16, [])])
def test_a_households_plant_in_autumn_is_compared_for_the_same_sunshine(earlier, asked):
    sun = [0.985**day for day in range(86)]
    own = [*earlier, *[1] * 28, *[2] * 30]
    meters = {name: invent(SOLAR, sun, name) for name in "bc"}
    meters["a"] = invent(SOLAR, [light * factor for light, factor in zip(sun, own, strict=True)])
    members, new, stored = split(FEED_IN, meters, known=56)
    members[2] = replace(members[2], holdings=(Holding(point="a", takes=True, gives=True),))
    assert [item.values["name"] for item in check_shapes(members, new, stored)] == asked


def test_an_engine_is_not_compared_with_the_sun():
    engine = invent([900 * (hour % 2) + wh for hour, wh in enumerate(SOLAR)], [1] * 58)
    assert list_asked(FEED_IN, {"a": engine, "b": invent(SOLAR, [1] * 28 + [0.5] * 30)}) == []


@pytest.mark.parametrize(
    ("factors", "asked"),
    [
        ([1] * 28 + [2] * 14, ["a"]),
        ([1] * 28 + [2] * 8 + [1] * 14, []),  # a flood
        ([1] * 28 + [0.5] * 30, []),  # a drought
        ([2] + [1] * 27 + [2] * 30, []),  # It has delivered as much before.
    ],
)
def test_a_water_plant_must_stay_beyond_all_its_earlier_peaks(factors, asked):
    assert list_asked(FEED_IN, {"a": invent([1500] * 24, factors)}) == asked


@pytest.mark.parametrize(
    ("factor", "days", "is_asked"), [(2.4, 3, True), (2.4, 2, False), (1.7, 30, False)]
)
def test_a_water_plant_may_rise_to_twice_its_highest_peak(factor, days, is_asked):
    factors = [1] + [0.4] * 30 + [factor] * days
    for day, expected in ([1500] * 24, is_asked), (SOLAR, False):
        assert any(find_new_records(*split(FEED_IN, {"a": invent(day, factors)}))) == expected


@pytest.mark.parametrize(("old", "now", "is_asked"), [(1, 2, True), (2, 1, False), (1, 1.2, False)])
def test_a_factor_on_the_replaced_days_of_a_file_must_lead_to_the_usual(old, now, is_asked):
    members, _, stored = split(
        CONSUMPTION, {name: invent(LOAD, [1] * 26 + [old] * 2, name) for name in "abcde"}
    )
    meters = {name: invent(LOAD, [1] * 26 + [now] * 2 + [1] * 5, name) for name in "abcde"}
    _, new, _ = split(CONSUMPTION, meters, known=26)
    assert any(find_scaled_replacements(members, new, stored)) == is_asked


def test_two_meters_with_equal_days_are_asked_about_once():
    days = invent(LOAD, [1] * 40)
    meters = {"a": days, "b": invent(LOAD, [1] * 30, "b") + days[30:]}
    [text] = find_equal_meters(*split(CONSUMPTION, meters))
    assert text.parameters == {"first": "a", "second": "b", "day": FIRST + timedelta(30)}
    assert not any(find_equal_meters(*split(CONSUMPTION, meters, known=31)))


@pytest.mark.parametrize(
    ("wh", "known", "is_asked"), [(300, 28, True), (300, 31, False), (10, 28, False)]
)
def test_a_meter_that_repeats_one_value_is_asked_about_once(wh, known, is_asked):
    meters = {"a": invent(LOAD, [1] * 30) + [[wh] * 24] * 3}
    assert any(find_stuck_meters(*split(CONSUMPTION, meters, known))) == is_asked
    assert not any(find_stuck_meters(*split(CONSUMPTION, {"a": [[wh] * 24] * 30}, known=0)))


@pytest.mark.parametrize(("copied", "is_asked"), [(6, False), (7, True)])
def test_a_week_of_copied_days_is_a_question(copied, is_asked):
    days = invent(LOAD, [1] * 40)
    texts = list(find_repeated_days(*split(CONSUMPTION, {"a": days + days[:copied]})))
    assert [text.parameters["original"] for text in texts] == ([FIRST] if is_asked else [])


def test_a_standard_profile_and_a_file_that_is_read_again_repeat_nothing():
    week = invent(LOAD, [1] * 7)
    assert not any(find_repeated_days(*split(CONSUMPTION, {"a": week * 8})))
    members, _, stored = split(CONSUMPTION, {"a": invent(LOAD, [1] * 28)})
    assert not any(find_repeated_days(members, stored, stored))
