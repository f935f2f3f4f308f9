"""Goal: local days are cut into slots without gap or overlap, and files give energies for them.

Method: many zones and lengths around changes of clocks; files whose rows are told apart, whose sums
a reader of a few lines adds up again.
"""

from dataclasses import replace
from datetime import date, timedelta
from itertools import chain, pairwise
from pathlib import Path
from zoneinfo import ZoneInfo

import numpy as np
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from tests.support.searches import sized
from tests.unit.energy.metering.meter_files import HOUR, Village, instants, stamp, utc, wide

from gridpact.core.model import Profiles, Quality, Slot
from gridpact.core.units import SECONDS_PER_DAY, split_by_largest_remainder
from gridpact.energy.tables.calendar import day_bounds, parse_zone, slots_of_days, wall_clock
from gridpact.simulation.scenario import builtin_scenario, check_scenario, load_profiles

ZONES = [
    "Asia/Kolkata",
    "Australia/Adelaide",
    "Australia/Lord_Howe",
    "America/Los_Angeles",
    "America/St_Johns",
    "America/Sao_Paulo",
    "America/Havana",
    "America/Nuuk",
    "Europe/Berlin",
    "Asia/Kathmandu",
    "Africa/Casablanca",
    "Pacific/Apia",
    "UTC",
    "+05:30",
    "-03:30",
    "+14:00",
]
LENGTHS = [n for n in range(60, SECONDS_PER_DAY + 1) if SECONDS_PER_DAY % n == 0]
DAYS = st.dates(date(1971, 1, 1), date(2037, 12, 20))


def changes(zone: str) -> list[date]:
    """Days from 2000 to 2037 that have no 24 hours."""
    bounds = day_bounds(date(2000, 1, 1), 38 * 365, parse_zone(zone))
    odd = [i for i, (start, end) in enumerate(bounds) if end - start != SECONDS_PER_DAY]
    return [date(2000, 1, 1) + timedelta(days=i) for i in odd]


CHANGES = {zone: found for zone in ZONES if (found := changes(zone))}


@settings(max_examples=sized(60, 300))
@given(st.data(), st.sampled_from(LENGTHS), st.integers(1, 9))
def test_days_tile_exactly(data: st.DataObject, length_s: int, days: int) -> None:
    name = data.draw(st.sampled_from(ZONES))
    near = st.sampled_from(CHANGES[name]) if name in CHANGES else DAYS
    first = data.draw(near | DAYS) - timedelta(days=data.draw(st.integers(0, 8)))
    bounds = day_bounds(first, days, parse_zone(name))
    found = slots_of_days(first, days, parse_zone(name), length_s)
    for (start_s, end_s), slots in zip(bounds, found, strict=True):
        if start_s == end_s:  # the day that Samoa left out
            assert slots == ()
            continue
        assert (slots[0].start_s, slots[-1].end_s) == (start_s, end_s)
        assert all(one.end_s == other.start_s for one, other in pairwise(slots))
        assert {slot.length_s for slot in slots[:-1]} <= {length_s}
        # No other number of slots leaves the last one nearer to the usual length.
        assert abs(slots[-1].length_s - length_s) * 2 <= length_s or len(slots) == 1
        if end_s - start_s == SECONDS_PER_DAY:
            assert slots == tuple(Slot(s, length_s) for s in range(start_s, end_s, length_s))


@pytest.mark.parametrize(
    ("zone", "day", "hours", "lengths"),
    [
        ("Europe/Berlin", date(2024, 3, 31), 1, [1] * 23),
        ("Europe/Berlin", date(2024, 10, 27), 1, [1] * 25),
        ("Europe/Berlin", date(2024, 3, 31), 2, [2] * 11 + [1]),
        ("Europe/Berlin", date(2024, 10, 27), 2, [2] * 11 + [3]),
        ("Europe/Berlin", date(2024, 3, 31), 24, [23]),
        ("Europe/Berlin", date(2024, 10, 27), 24, [25]),
        ("America/Los_Angeles", date(2024, 3, 10), 4, [4] * 5 + [3]),
        ("America/Los_Angeles", date(2024, 11, 3), 4, [4] * 5 + [5]),
        ("Australia/Lord_Howe", date(2024, 10, 6), 1, [1] * 23 + [0.5]),
        ("Australia/Lord_Howe", date(2024, 4, 7), 1, [1] * 23 + [1.5]),
        ("Asia/Kolkata", date(2024, 3, 31), 8, [8, 8, 8]),
    ],
)
def test_days_by_hand(zone: str, day: date, hours: int, lengths: list[float]) -> None:
    (slots,) = slots_of_days(day, 1, parse_zone(zone), hours * HOUR)
    assert [slot.length_s / HOUR for slot in slots] == lengths


@settings(max_examples=sized(50, 100))
@given(st.sampled_from(sorted(CHANGES)), st.data(), st.sampled_from([900, HOUR, 4 * HOUR]))
def test_the_wall_clock_is_that_of_the_zone(zone: str, data: st.DataObject, length_s: int) -> None:
    day = data.draw(st.sampled_from(CHANGES[zone]))
    days = slots_of_days(day - timedelta(days=1), 3, ZoneInfo(zone), length_s)
    shown = [stamp(int(start_s)) for start_s in wall_clock(days, ZoneInfo(zone)).start_s]
    assert shown == [stamp(slot.start_s, zone) for slot in chain.from_iterable(days)]


# Energies of files


def village(folder: Path, zone: str, day: date, slot_s: int, **keys: str) -> Village:
    made = Village(folder, zone=zone, first_day=day.isoformat(), days=3, slot_s=slot_s)
    made.members = [("load_a", "")]
    made.keys |= {"time_zone": '"UTC"', **keys}
    return made


def readings(day: date, step_s: int, offset_s: int = 0) -> tuple[list[int], list[int]]:
    """Starts and energies of rows around a day."""
    first = f"{day - timedelta(days=4)} 00:00"
    starts = [start + offset_s for start in instants(first, 11 * 24 * HOUR // step_s, step_s)]
    return starts, [1000 + 7 * i % 1009 for i in range(len(starts))]


def edges(profiles: Profiles) -> list[int]:
    """Start of all slots, history first, and the end of the last."""
    lengths = profiles.clock.length_s
    first_s = profiles.slots[0].start_s - int(lengths[: profiles.history].sum())
    return [first_s, *(first_s + np.cumsum(lengths)).tolist()]


@settings(
    suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow],
    max_examples=sized(15, 60),
)
@given(st.data(), st.sampled_from([900, HOUR, 2 * HOUR, 4 * HOUR, 8 * HOUR, 24 * HOUR]))
def test_slots_are_the_sums_of_their_rows(tmp_path: Path, data: st.DataObject, slot_s: int) -> None:
    zone = data.draw(st.sampled_from(sorted(set(CHANGES) - {"Pacific/Apia"})))
    day = data.draw(st.sampled_from(CHANGES[zone])) - timedelta(days=data.draw(st.integers(0, 3)))
    starts, values = readings(day, 900)
    text = wide([stamp(start) for start in starts], values, names="load_a")
    profiles = village(tmp_path, zone, day, slot_s).load(text)
    bounds = edges(profiles)
    assert bounds[-1] == profiles.slots[-1].end_s
    expected = [
        sum(value for start, value in zip(starts, values, strict=True) if since <= start < until)
        for since, until in pairwise(bounds)
    ]
    assert profiles.load_wh[0].tolist() == expected
    assert (profiles.quality == Quality.MEASURED).all()


@settings(
    suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow],
    max_examples=sized(10, 40),
)
@given(st.data(), st.sampled_from([HOUR, 4 * HOUR, 24 * HOUR]), st.sampled_from([0, 600, 1800]))
def test_intervals_that_slots_cut_are_divided(
    tmp_path: Path, data: st.DataObject, slot_s: int, offset_s: int
) -> None:
    """Against rows written out in parts of ten minutes."""
    zone = data.draw(st.sampled_from(["Asia/Kolkata", "Australia/Lord_Howe", "Europe/Berlin"]))
    day = data.draw(st.sampled_from(CHANGES.get(zone, [date(2024, 3, 31)])))
    starts, values = readings(day, HOUR, offset_s)
    made = village(tmp_path, zone, day, slot_s, split='"even"')
    profiles = made.load(wide([stamp(start) for start in starts], values, names="load_a"))
    bounds = np.array(edges(profiles))
    inside = (bounds - offset_s) % HOUR
    part_s = int(np.gcd.reduce([HOUR, *inside]))
    count = HOUR // part_s
    parts = {
        start + number * part_s: part
        for start, value in zip(starts, values, strict=True)
        for number, part in enumerate(split_by_largest_remainder(value, [1] * count))
    }
    expected = [
        sum(parts[start] for start in range(since, until, part_s))
        for since, until in pairwise(bounds.tolist())
    ]
    assert profiles.load_wh[0].tolist() == expected
    cut = (inside[:-1] > 0) | (inside[1:] > 0)
    assert ((profiles.quality[0] == Quality.ESTIMATED) == cut).all()


def test_validate_names_the_midnight_inside_an_interval(tmp_path: Path) -> None:
    day = date(2024, 6, 1)
    starts, values = readings(day, HOUR)
    made = village(tmp_path, "Asia/Kolkata", day, HOUR)
    path = made.write(wide([stamp(start) for start in starts], values, names="load_a"))
    (found,) = check_scenario(path).problems
    assert str(found) == (
        "time_zone: midnight of 2024-06-01 in Asia/Kolkata is 2024-05-31 18:30Z, inside an "
        "interval of 3600 s of the profiles; allowed: days that begin with an interval; change "
        "time_zone, give the profiles in shorter intervals, or "
        'set profiles.split = "even" to divide each interval evenly'
    )
    made.keys["split"] = '"even"'
    assert check_scenario(made.write()).problems == ()


def test_daily_rows_across_a_change_of_clocks_are_named(tmp_path: Path) -> None:
    """The row is right, and the day before it has 23 hours."""
    made = village(tmp_path, "Europe/Berlin", date(2024, 3, 30), 24 * HOUR)
    made.keys["time_zone"] = '"Europe/Berlin"'
    labels = [f"2024-03-{day} 00:00" for day in range(25, 32)] + ["2024-04-01 00:00"]
    found = made.refusal(wide(labels, [1] * 8, names="load_a"))
    assert found[0] == (
        "meters.csv:9: 2024-04-01 00:00 is 82800 s after line 8 (2024-03-31 00:00); allowed: steps "
        "of 86400 s; clocks change in between: give the file in shorter intervals"
    )


def test_a_day_that_does_not_exist_is_refused(tmp_path: Path) -> None:
    starts, values = readings(date(2011, 12, 30), HOUR)
    made = village(tmp_path, "Pacific/Apia", date(2011, 12, 29), HOUR)
    path = made.write(wide([stamp(start) for start in starts], values, names="load_a"))
    (found,) = check_scenario(path).problems
    assert str(found).startswith("first_day: 2011-12-30 does not exist in Pacific/Apia")
    made.first_day = "2011-12-31"
    assert check_scenario(made.write()).problems == ()


@pytest.mark.parametrize("hours", [1, 4, 24])
def test_gaps_take_the_same_time_of_day_across_a_change(tmp_path: Path, hours: int) -> None:
    """Hours hold their number by the wall clock; one lacks three days after a day of 25 hours."""
    zone, day = "Europe/Berlin", date(2025, 10, 29)
    starts = instants("2025-10-19 22:00", 13 * 24, HOUR)
    values = [int(stamp(start, zone)[11:13]) for start in starts]
    gone = starts.index(utc("2025-10-29 12:00"))
    del starts[gone], values[gone]
    made = village(tmp_path, zone, day, hours * HOUR, gaps='"substitute"')
    made.days = 1
    profiles = made.load(wide([stamp(start) for start in starts], values, names="load_a"))
    assert profiles.load_wh[0, -24 // hours :].reshape(-1).tolist() == [
        sum(range(hour, hour + hours)) for hour in range(0, 24, hours)
    ]
    assert (profiles.quality[0, -24 // hours :] == Quality.SUBSTITUTED).sum() == 1


def test_the_built_in_profiles_in_longer_slots() -> None:
    """Each slot is the sum of its quarter-hours, also on the day of 23 hours."""
    scenario = replace(builtin_scenario(), first_day=date(2016, 3, 26), days=3)
    quarters = load_profiles(scenario)
    bounds = np.array(edges(quarters))
    for hours in (1, 4, 24):
        profiles = load_profiles(replace(scenario, slot_length_s=hours * HOUR))
        first = np.searchsorted(bounds, edges(profiles)[:-1])
        assert (profiles.load_wh == np.add.reduceat(quarters.load_wh, first, axis=1)).all()
        assert (profiles.pv_wh == np.add.reduceat(quarters.pv_wh, first, axis=1)).all()
