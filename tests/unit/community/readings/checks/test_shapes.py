"""The checks of readings' shapes, on deliveries of one day of one meter."""

import re
from datetime import timedelta
from itertools import accumulate

import pytest
from tests.support.community_folder import ADA, FIRST, KEY, SUN, day_file, new_office, take, unlock

from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.actions.readings.imports.inbox import process_inbox
from gridpact.community.actions.readings.imports.records import keep_findings
from gridpact.community.findings import Level
from gridpact.community.invoicing.types import Party
from gridpact.community.member_types import Holding, Member
from gridpact.community.readings.checks.amounts import compare_amounts
from gridpact.community.readings.checks.day_totals import (
    CONSUMPTION,
    FEED_IN,
    sum_intervals,
    sum_ledger,
)
from gridpact.community.readings.checks.shapes import check_shapes
from gridpact.community.readings.inbox import Reason
from gridpact.core.errors import InputError
from gridpact.core.text.translation import select_browser_variant

LOAD = [200 + 130 * (hour * 5 % 7) * (hour > 6) for hour in range(24)]
SOLAR = [max(0, 4000 - 700 * abs(hour - 13)) for hour in range(24)]
MEMBERS = {
    side: [Member(party=Party(id="1", name="Ada"), holdings=(Holding(point="a", takes=not side),))]
    for side in (CONSUMPTION, FEED_IN)
}


def scale(wh, factor):
    return [round(value * factor) for value in wh]


def totals(side, days, first=0, point="a"):
    by_day = {FIRST + timedelta(n): sum_intervals(wh) for n, wh in enumerate(days, first)}
    return {(point, side): by_day}


def check(side, history, today, neighbours=None):
    stored = totals(side, history)
    for point in "bc" if neighbours else "":
        stored |= totals(side, neighbours, point=point)
    findings = check_shapes(MEMBERS[side], totals(side, [today], len(history)), stored)
    return [(finding.code, finding.level) for finding in findings]


@pytest.mark.parametrize(
    ("side", "today", "code"),
    [
        (CONSUMPTION, scale(LOAD, 0.1), "constant_factor"),
        (CONSUMPTION, scale(LOAD, 4), "constant_factor"),
        (CONSUMPTION, list(accumulate(LOAD)), "register_as_energy"),
        (CONSUMPTION, SOLAR, "swapped_directions"),
        (CONSUMPTION, [110] * 24, None),  # a holiday
        (CONSUMPTION, [*LOAD[:12], *[11_000] * 6, *LOAD[18:]], None),  # a car
        (FEED_IN, SOLAR[12:] + SOLAR[:12], "night_feed_in"),
        (FEED_IN, scale(SOLAR, 4), "constant_factor"),
        (FEED_IN, scale(SOLAR, 0.02), None),  # snow
    ],
)
def test_one_day_is_judged_by_the_meters_history(side, today, code):
    history = [SOLAR if side == FEED_IN else LOAD] * 10
    assert check(side, history, today) == ([(code, Level.CONFIRM)] if code else [])


VARIED = [wh + hour for hour, wh in enumerate(LOAD)]
HOT_NIGHT = [900] * 7 + VARIED[7:]


def ask(history, days):
    """Return the codes of the questions that a file of one meter's consumption raises."""
    new, stored = totals(CONSUMPTION, days, len(history)), totals(CONSUMPTION, history)
    outliers = compare_amounts(MEMBERS[CONSUMPTION], new, stored if history else {}).outliers
    findings = check_shapes(MEMBERS[CONSUMPTION], new, stored)
    return {finding.code for finding in findings} | {"unusual_amount" for _ in outliers}


@pytest.mark.parametrize("count", [1, 30])
@pytest.mark.parametrize(
    "day",
    [
        pytest.param([wh + 11_000 * (hour > 18) for hour, wh in enumerate(VARIED)], id="car"),
        pytest.param([wh + 3_000 * (hour > 1) for hour, wh in enumerate(VARIED)], id="heater"),
        pytest.param([min(wh, 150) for wh in VARIED], id="holiday"),
        pytest.param([round(wh, -1) for wh in scale(VARIED, 1.5)], id="coarser meter"),
    ],
)
def test_a_change_in_a_household_raises_no_question(day, count):
    assert ask([VARIED] * 28, [day] * count) == set()


@pytest.mark.parametrize(("count", "codes"), [(1, set()), (30, {"constant_factor"})])
def test_twice_the_consumption_in_every_hour_is_a_question_only_in_a_long_file(count, codes):
    assert ask([VARIED] * 28, [[round(wh, -1) for wh in scale(VARIED, 2)]] * count) == codes


def test_a_hot_day_within_the_known_peaks_raises_no_question():
    assert ask([VARIED] * 27 + [[*VARIED[:-1], 3_000]], [[2_500] * 24]) == set()


@pytest.mark.parametrize("factor", [0.001, 0.1, 4.1, 10.1, 1000])
@pytest.mark.parametrize(("stored", "true"), [(28, 0), (28, 20), (0, 20)])
def test_a_factor_raises_a_question_also_in_a_part_of_a_first_file(factor, stored, true):
    days = [VARIED, VARIED, HOT_NIGHT] * 10
    assert ask(days[:stored], days[:true] + [scale(wh, factor) for wh in days[true:]])


def test_a_day_of_kilowatts_shows_in_the_last_digits():
    history = [VARIED, scale(HOT_NIGHT, 3)] * 7 + [VARIED]
    assert ask(history, [scale(VARIED, 4)]) == {"constant_factor"}
    assert ask(history, [scale(VARIED, 4.1)]) == set()


@pytest.mark.parametrize(("factor", "unit"), [(4, ["kw"]), (0.25, ["kwh"]), (10, []), (0.1, [])])
def test_a_factor_between_power_and_energy_names_the_unit_to_set(factor, unit):
    new = totals(CONSUMPTION, [scale(LOAD, factor)], 10)
    [finding] = check_shapes(MEMBERS[CONSUMPTION], new, totals(CONSUMPTION, [LOAD] * 10))
    assert re.findall(r"--set unit=(\w+)", str(finding.message)) == unit
    assert "--set" not in str(select_browser_variant(finding.message))


@pytest.mark.parametrize(("side", "day"), [(CONSUMPTION, LOAD), (FEED_IN, SOLAR)])
def test_one_usual_column_is_enough_to_keep_the_files_unit(side, day):
    stored = totals(CONSUMPTION, [LOAD] * 10) | totals(side, [day] * 10, point="b")
    new = totals(CONSUMPTION, [scale(LOAD, 4)], 10) | totals(side, [day], 10, point="b")
    [finding] = check_shapes(MEMBERS[CONSUMPTION], new, stored)
    assert "--set" not in str(finding)


BEHIND_BATTERY = [0] * 7 + LOAD[7:]


@pytest.mark.parametrize("factor", [0.1, 10])
def test_a_factor_on_a_meter_without_base_load_is_found_within_a_week(factor):
    history, wrong = [BEHIND_BATTERY] * 20, scale(BEHIND_BATTERY, factor)
    assert check(CONSUMPTION, history, wrong) == []
    assert check(CONSUMPTION, history + [wrong] * 6, wrong) == [("constant_factor", Level.CONFIRM)]
    assert check(CONSUMPTION, history + [wrong] * 6, BEHIND_BATTERY) == []


def test_a_week_of_holiday_keeps_the_base_load_and_is_no_factor():
    busy, empty = [200] * 7 + [3000] * 17, [190] * 24
    assert check(CONSUMPTION, [busy] * 20 + [empty] * 6, empty) == []


def test_a_households_dim_week_warns_unless_all_roofs_are_dim():
    holding = Holding(point="a", takes=True, gives=True)
    members = [Member(party=Party(id="1", name="Ada"), holdings=(holding,))]
    days = [SOLAR] * 20 + [scale(SOLAR, 0.1)] * 7
    stored, new = totals(FEED_IN, days[:-1]), totals(FEED_IN, days[-1:], len(days) - 1)
    [finding] = check_shapes(members, new, stored)
    assert (finding.code, finding.level) == ("weak_plant", Level.WARNING)
    for point in "bc":
        stored |= totals(FEED_IN, days, point=point)
    assert check_shapes(members, new, stored) == []


@pytest.mark.parametrize(("takes", "level"), [(False, Level.CONFIRM), (True, Level.WARNING)])
def test_a_tenth_of_the_feed_in_in_july_is_a_question_unless_a_household_may_use_it(takes, level):
    holding = Holding(point="a", takes=takes, gives=True)
    members = [Member(party=Party(id="1", name="Ada"), holdings=(holding,))]
    july = 242
    stored = totals(FEED_IN, [SOLAR] * 20, july - 20)
    [finding] = check_shapes(members, totals(FEED_IN, [scale(SOLAR, 0.1)] * 7, july), stored)
    assert (finding.code, finding.level) == ("weak_plant", level)


@pytest.mark.parametrize(
    ("is_household", "days", "is_asked"), [(False, 3, True), (True, 3, False), (True, 7, True)]
)
def test_own_use_explains_a_few_weak_days_on_a_separate_feed_in_point(is_household, days, is_asked):
    plant = Holding(point="a", takes=False, gives=True)
    holdings = (plant, Holding(point="home", takes=True)) if is_household else (plant,)
    members = [Member(party=Party(id="1", name="Ada"), holdings=holdings)]
    july = 242
    stored = totals(FEED_IN, [SOLAR] * 20, july - 20)
    for point in "bc":
        stored |= totals(FEED_IN, [SOLAR] * (20 + days), july - 20, point)
    findings = check_shapes(members, totals(FEED_IN, [scale(SOLAR, 0.1)] * days, july), stored)
    expected = [("weak_plant", Level.CONFIRM)] if is_asked else []
    assert [(finding.code, finding.level) for finding in findings] == expected


def test_the_wind_may_rise_all_day():
    rising = [3 * hour**2 for hour in range(24)]
    assert check(FEED_IN, [[900] * 24] * 10, rising) == []


def test_a_water_wheel_may_run_at_night():
    assert check(FEED_IN, [[900] * 24] * 10, [900] * 24) == []


def test_neighbours_explain_a_cold_day_but_not_a_common_factor():
    history, today = [LOAD] * 10, scale(LOAD, 4)
    assert check(CONSUMPTION, history, today, [*history, scale(LOAD, 1.8)]) == []
    assert check(CONSUMPTION, history, today, [*history, today]) != []


def test_snow_on_one_roof_is_asked_about_once_and_the_thaw_is_no_outlier():
    snow, sunny = scale(SOLAR, 0.02), [SOLAR] * 50
    assert check(FEED_IN, [SOLAR] * 10 + [snow] * 2, snow, sunny) == [("weak_plant", Level.CONFIRM)]
    assert check(FEED_IN, [SOLAR] * 10 + [snow] * 3, snow, sunny) == [("weak_plant", Level.WARNING)]
    assert check_file([SOLAR] * 20 + [snow] * 7, [snow] * 30) == [("weak_plant", Level.CONFIRM)]
    history = [SOLAR] * 10 + [snow] * 30
    assert check(FEED_IN, history, SOLAR, sunny) == []
    new, stored = totals(FEED_IN, [SOLAR], len(history)), totals(FEED_IN, history)
    assert compare_amounts(MEMBERS[FEED_IN], new, stored).outliers == []


ZEROS, DARK = [0] * 24, scale(SOLAR, 0.02)
SILENT = [("silent_plant", Level.CONFIRM)]
JULY = 242


def check_file(history, days, neighbours=None, *, takes=False, first=0):
    holding = Holding(point="a", takes=takes, gives=True)
    members = [Member(party=Party(id="1", name="Ada"), holdings=(holding,))]
    stored = totals(FEED_IN, history, first)
    if neighbours:
        stored |= totals(FEED_IN, [SOLAR] * len(history) + [neighbours] * len(days), first, "b")
    findings = check_shapes(members, totals(FEED_IN, days, first + len(history)), stored)
    return [(finding.code, finding.level) for finding in findings]


@pytest.mark.parametrize(
    ("dark_days", "neighbours", "options", "limit"),
    [
        (0, SOLAR, {}, 1),
        (0, None, {}, 2),
        (0, ZEROS, {}, 8),  # snow
        (0, ZEROS, {"first": JULY}, 2),
        (0, SOLAR, {"takes": True}, 3),
        (0, None, {"takes": True}, 4),
        (5, None, {}, 7),
    ],
)
def test_zeros_are_asked_about_once_the_history_and_the_weather_no_longer_explain_them(
    dark_days, neighbours, options, limit
):
    history = [DARK, SOLAR] * dark_days + [SOLAR] * (20 - 2 * dark_days)
    for count, expected in ((limit - 1, []), (limit, SILENT)):
        findings = check_file(history, [SOLAR] + [ZEROS] * count, neighbours, **options)
        assert [item for item in findings if item[0] == "silent_plant"] == expected


def test_a_households_weak_feed_in_becomes_a_question_on_its_thirteenth_day():
    history, weak = [SOLAR] * 30, scale(SOLAR, 0.1)
    question = [("weak_plant", Level.CONFIRM)]
    daily = [check_file(history + [weak] * known, [weak], takes=True) for known in range(20)]
    assert [known for known, findings in enumerate(daily) if findings == question] == [12]
    assert check_file(history, [weak] * 12, takes=True) == [("weak_plant", Level.WARNING)]
    assert check_file(history, [weak] * 13, takes=True) == question


def test_daily_files_ask_about_a_silent_plant_on_its_second_and_fourteenth_day():
    results = [check_file([SOLAR] * 20 + [ZEROS] * known, [ZEROS]) for known in range(20)]
    assert results == [SILENT if known in {1, 13} else [] for known in range(20)]


def test_a_plant_that_has_never_run_is_asked_about_after_two_weeks():
    assert check_file([], [ZEROS] * 13 + [SOLAR]) == []
    assert check_file([], [ZEROS] * 14) == SILENT
    assert check_file([], [ZEROS] * 14, takes=True) == []


def test_a_household_that_rarely_has_a_surplus_is_only_warned_of():
    history = [ZEROS, DARK, SOLAR] * 8
    assert check_file(history, [ZEROS] * 13, takes=True) == []
    assert check_file(history, [ZEROS] * 30, takes=True) == [("silent_plant", Level.WARNING)]


def test_a_wrong_shape_waits_in_the_inbox(tmp_path):
    office = new_office(tmp_path)
    week = [day_file(tmp_path, FIRST + timedelta(number)) for number in range(7)]
    take(office, *week)
    (office.folder / "inbox").mkdir()
    path = day_file(office.folder / "inbox", FIRST + timedelta(7))
    assert keep_findings(office, import_of(office, week[:1], {}, estimates=False))
    path.write_text(path.read_text("utf-8").replace(";1,000;", ";0,110;"), "utf-8")
    [held] = process_inbox(office, lambda: unlock(office.folder / KEY), 4e9).held
    assert held.reason is Reason.OUTLIER


def test_an_import_reads_only_the_nearest_stored_days(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.readings.checks.day_totals.HISTORY_DAYS", 2)
    office, days = new_office(tmp_path), [FIRST + timedelta(number) for number in range(4)]
    take(office, *(day_file(tmp_path, day) for day in days))
    history = sum_ledger(office, near=totals(CONSUMPTION, [LOAD], first=4))
    assert [list(by_day) for by_day in history.values()] == [days[2:]] * 2


def test_energy_before_and_after_sharing_gives_the_operators_allocation(tmp_path):
    office, path = new_office(tmp_path), tmp_path / "edc.csv"
    rows = [f"01.11.2026;{hour:02}:00;;-1,0;-0,7;0,5;0,2" for hour in range(24)]
    header = f"Datum;Cas od;Cas do;IN-{ADA}-O;OUT-{ADA}-O;IN-{SUN}-D;OUT-{SUN}-D"
    path.write_text("\n".join([header, *rows]), "utf-8")
    plan = import_of(office, [path], {}, estimates=False)
    assert (plan.taken_wh, plan.fed_in_wh, plan.settled) == (24_000, 12_000, [FIRST])
    assert {difference.operator_wh for difference in plan.differences} == {300}
    path.write_text(path.read_text("utf-8").replace("-0,7", "-1,2"), "utf-8")
    with pytest.raises(InputError):
        import_of(office, [path], {}, estimates=False)
