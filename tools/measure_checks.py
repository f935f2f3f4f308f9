"""Measure the questions that true readings raise in an import, and those that faults raise.

    python tools/measure_checks.py [HOMES.csv ...]

Without a file, the bundled homes are used. A file has a year of homes: an hour per row, a timestamp
in the first column, and kWh in the columns `load_N` and `pv_N`.
"""

import csv
import sys
from collections import Counter
from datetime import UTC, date, timedelta
from itertools import combinations, product
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

import gridpact
from gridpact.community.findings import Level
from gridpact.community.invoicing.types import Party
from gridpact.community.member_types import Holding, Member
from gridpact.community.members.terms import point_id
from gridpact.community.readings.checks.amounts import compare_amounts
from gridpact.community.readings.checks.day_parts import compare_part, select_scaled
from gridpact.community.readings.checks.day_totals import (
    CONSUMPTION,
    FEED_IN,
    HISTORY_DAYS,
    REFERENCE_DAYS,
    sum_intervals,
)
from gridpact.community.readings.checks.repeated_days import find_equal_meters, find_stuck_meters
from gridpact.community.readings.checks.shapes import check_shapes
from gridpact.community.readings.checks.shifted_times import find_shifted_times
from gridpact.community.readings.checks.suspect_hours import find_suspect_hours, summarize_days
from gridpact.community.readings.checks.swapped_meters import find_swapped_meters

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator

    from gridpact.community.readings.checks.day_parts import PartComparison
    from gridpact.community.readings.checks.day_totals import DayTotals
    from gridpact.core.quantize import IntArray

    Meter = dict[int, IntArray]
    """Wh by direction, with a row per day."""

DATA = Path(gridpact.__file__).parent / "data"
FIRST, MONTH = date(2017, 1, 1), 30


def scale(direction: int, factor: float) -> Callable[[Meter], Meter]:
    """Return the fault that multiplies one direction."""
    return lambda meter: {direction: (meter[direction] * factor).round().astype(int)}


def swap(meter: Meter) -> Meter:
    """Exchange consumption and feed-in."""
    return {CONSUMPTION: meter[FEED_IN], FEED_IN: meter[CONSUMPTION]}


def add_load(hourly_w: list[int], every_days: int = 1) -> Callable[[Meter], Meter]:
    """Return the change that adds a device with this power in each hour of a day."""

    def change(meter: Meter) -> Meter:
        wh = meter[CONSUMPTION].copy()
        per_hour = wh.shape[1] // 24
        wh[::every_days] += np.repeat(hourly_w, per_hour) // per_hour
        return {CONSUMPTION: wh}

    return change


def leave_home(meter: Meter) -> Meter:
    """Keep only the base load, which a refrigerator's cycles vary by a tenth."""
    wh = meter[CONSUMPTION]
    base_wh = int(np.quantile(wh[:, : wh.shape[1] // 4], 0.25))
    return {CONSUMPTION: wh.clip(0, base_wh + np.arange(wh.shape[1]) % 2 * base_wh // 10)}


FAULTS: dict[str, Callable[[Meter], Meter]] = {
    "consumption as a register": lambda m: {CONSUMPTION: _add_up(m[CONSUMPTION])},
    "swapped directions": swap,
    "feed-in 12 hours late": lambda m: {FEED_IN: np.roll(m[FEED_IN], m[FEED_IN].shape[1] // 2, 1)},
    # A factor of 4.1 or 10.1 leaves no trace in the last digits of the values.
    **{f"consumption x {n}": scale(CONSUMPTION, n) for n in (0.001, 0.1, 4, 4.1, 10, 10.1, 1000)},
    **{f"feed-in x {n}": scale(FEED_IN, n) for n in (4, 10)},
    "double consumption": scale(CONSUMPTION, 2),
    "triple consumption": scale(CONSUMPTION, 3),
    "double feed-in": scale(FEED_IN, 2),
    "a tenth of the feed-in": scale(FEED_IN, 0.1),
    "no feed-in": scale(FEED_IN, 0),
}
"""Each fault returns the series that it changes, and raises KeyError if the meter lacks one."""
CHANGES: dict[str, Callable[[Meter], Meter]] = {
    "no fault: a holiday": leave_home,
    "no fault: a new car": add_load([0] * 18 + [11_000] * 3 + [0] * 3, every_days=2),
    "no fault: a new heat pump": add_load([2_000, 1_500, 0] * 8),
}
"""Changes in a household's life, which should raise no question."""
DELIVERIES = {
    "a day": (1, 0, HISTORY_DAYS),
    "a month": (MONTH, 0, HISTORY_DAYS),
    "its last 10 days": (MONTH, MONTH - 10, HISTORY_DAYS),
    "a first month": (MONTH, 0, 0),
    "its last 10": (MONTH, MONTH - 10, 0),
}
"""The days in a file, the number of true ones before the fault, and the days that are stored."""
PARTS = [(0, 6), (6, 24), (0, 12), (12, 24), (0, 18), (18, 24)]
"""The first and the end hour of the parts of a day that a file may have."""
GROUP_SIZES, GROUP_FACTORS = (6, 11, 16), (2, 3, 4)
"""Numbers of households that form a community, and the factors that all their meters get."""


def _add_up(wh: IntArray) -> IntArray:
    return wh.cumsum().reshape(wh.shape)


class Community:
    """Meters whose readings are checked as an import would check them."""

    def __init__(self, meters: dict[str, Meter]) -> None:
        self.meters = meters
        self.days = len(next(iter(next(iter(meters.values())).values())))
        self._totals = {name: sum_meter(name, meter, 0) for name, meter in meters.items()}
        self.members = {
            name: Member(
                party=Party(id=name, name=name),
                holdings=(Holding(point=name, takes=CONSUMPTION in own, gives=FEED_IN in own),),
            )
            for name, own in meters.items()
        }

    def select(self, first: int, end: int, names: Iterable[str] = ()) -> DayTotals:
        """Return the true totals of some meters, or of all, on a range of days."""
        days = [FIRST + timedelta(day) for day in range(max(first, 0), end)]
        return {
            series: {day: by_day[day] for day in days}
            for name in names or self.meters
            for series, by_day in self._totals[name].items()
            if days
        }


def sum_meter(name: str, meter: Meter, first: int) -> DayTotals:
    """Return the totals of a meter's days, which begin on the day `first` of the year."""
    return {
        (point_id(name), direction): {
            FIRST + timedelta(day): sum_intervals(wh) for day, wh in enumerate(days.tolist(), first)
        }
        for direction, days in meter.items()
    }


def ask(members: list[Member], new: DayTotals, stored: DayTotals) -> set[tuple[str, str]]:
    """Return the code and the member of each question; the member is "" if it concerns all."""
    findings = [*check_shapes(members, new, stored), *find_shifted_times(members, new, stored, UTC)]
    texts = [(item.code, item.message) for item in findings if item.level is Level.CONFIRM]
    texts += [("unusual_amount", text) for text in compare_amounts(members, new, stored).outliers]
    for find in find_equal_meters, find_stuck_meters:
        texts += [("unusual_amount", text) for text in find(members, new, stored)]
    return {(code, str(text.parameters.get("name", ""))) for code, text in texts}


def find_alarms(community: Community, length: int) -> Iterator[tuple[int, str, str]]:
    """Import the true readings in files of `length` days; yield month, code and member."""
    members = list(community.members.values())
    for first in range(0, community.days // MONTH * MONTH, length):
        new = community.select(first, first + length)
        for code, name in ask(members, new, community.select(first - HISTORY_DAYS, first)):
            yield first // MONTH, code, name


def plant_faults(
    community: Community, length: int, true_days: int, history_days: int
) -> Iterator[tuple[str, bool]]:
    """Plant each fault and change in each meter every fourth month; yield whether it is asked."""
    for first in range(MONTH, community.days - length + 1, 4 * MONTH):
        names = list(community.meters)
        for number, (name, meter) in enumerate(community.meters.items()):
            # Three neighbours are enough to tell the weather, and all would be slow.
            near = [names[number - back] for back in range(4)]
            stored = community.select(first - history_days, first, near)
            new = community.select(first, first + length, near)
            start, end = first + true_days, first + length
            # A fault in a series that is nearly zero moves no money, and cannot be seen.
            active = {side: wh[start:end] for side, wh in meter.items()}
            active = {side: wh for side, wh in active.items() if wh.sum() >= 1000 * len(wh)}
            for label, fault in (FAULTS | CHANGES).items():
                try:
                    changed = sum_meter(name, fault(active), start)
                except KeyError:
                    continue
                faulty = new | {series: new[series] | days for series, days in changed.items()}
                questions = ask([community.members[other] for other in near], faulty, stored)
                yield label, any(subject in {name, ""} for _, subject in questions)


def compare_parts(
    community: Community, change: Callable[[Meter], Meter], hours: tuple[int, int], number: int
) -> Iterator[tuple[str, int, IntArray, PartComparison | None]]:
    """Change some hours of a day of each meter; yield name, direction, the day and the result."""
    for name, meter in community.meters.items():
        active = {side: wh[number : number + 1] for side, wh in meter.items()}
        try:
            changed = change({side: wh for side, wh in active.items() if wh.sum() >= 1000})
        except KeyError:
            continue
        for side, (wh,) in changed.items():
            hour = np.arange(len(wh)) * 24 // len(wh)
            is_included = (hours[0] <= hour) & (hour < hours[1])
            earlier = range(number - REFERENCE_DAYS, number)
            usual = {FIRST + timedelta(day): meter[side][day].tolist() for day in earlier}
            result = compare_part(wh.tolist(), is_included, usual, FIRST + timedelta(number), side)
            yield name, side, np.where(is_included, wh, meter[side][number]), result


def check_parts(
    community: Community, change: Callable[[Meter], Meter], hours: tuple[int, int]
) -> Iterator[tuple[bool, bool, bool, int]]:
    """Change a part of every tenth day.

    Yields:
        Whether the meter's own file of this part is asked, whether a file of five changed meters
        is, whether a file with the complete day is, and the surplus Wh that pass in that file.
    """
    for number in range(REFERENCE_DAYS, community.days, 10):
        parts = list(compare_parts(community, change, hours, number))
        for index, (name, side, wh, result) in enumerate(parts):
            file = (parts[index - back] for back in range(5))
            group = {other: item for other, own, _, item in file if item and own == side}
            is_asked = bool(result and result.is_scaled)
            is_day_asked = ask_whole_day(community, name, side, wh, number)
            surplus_wh = int((wh - community.meters[name][side][number]).sum())
            yield (
                is_asked,
                bool(select_scaled(group)),
                is_day_asked,
                0 if is_day_asked else surplus_wh,
            )


def print_swaps(community: Community) -> None:
    """Print how often a month of households without plants is asked, with and without a swap."""
    names = [name for name in community.meters if name.startswith("load")]
    members = [community.members[name] for name in names]
    true, swapped = [], []
    for first in range(MONTH, community.days - MONTH + 1, MONTH):
        new = community.select(first, first + MONTH, names)
        stored = community.select(first - HISTORY_DAYS, first, names)
        true.append(any(find_swapped_meters(members, new, stored)))
        for pair in combinations(names, 2):
            left, right = ((point_id(name), CONSUMPTION) for name in pair)
            faulty = new | {left: new[right], right: new[left]}
            swapped.append(any(find_swapped_meters(members, faulty, stored)))
    if true:
        print(f"Asked: {sum(true)} of {len(true)} true months, {np.mean(swapped):.0%} of swaps")


def count_common_factors(members: list[Member], new: DayTotals, stored: DayTotals) -> int:
    """Return the number of questions about a factor that most meters share."""
    outliers = compare_amounts(members, new, stored).outliers
    return sum("factor" in text.parameters for text in outliers)


def check_group(community: Community, names: list[str]) -> tuple[int, list[list[bool]]]:
    """Import the consumption of some households as that of a community of their own.

    Returns:
        The number of questions about a common factor in true monthly files, which judge each day
        too, and whether each of `GROUP_FACTORS` is asked in a file of every tenth day.
    """
    members = [community.members[name] for name in names]

    def select(first: int, end: int) -> DayTotals:
        totals = community.select(first, end, names)
        return {series: days for series, days in totals.items() if series[1] == CONSUMPTION}

    def is_asked(day: int, factor: int) -> bool:
        new: DayTotals = {}
        for name in names:
            wh = community.meters[name][CONSUMPTION][day : day + 1]
            new |= sum_meter(name, {CONSUMPTION: wh * factor}, day)
        return bool(count_common_factors(members, new, select(day - REFERENCE_DAYS, day)))

    alarms = sum(
        count_common_factors(members, select(first, first + MONTH), select(first - MONTH, first))
        for first in range(0, community.days - MONTH + 1, MONTH)
    )
    days = range(REFERENCE_DAYS, community.days, 10)
    return alarms, [[is_asked(day, factor) for factor in GROUP_FACTORS] for day in days]


def print_common_factors(community: Community) -> None:
    """Print how often a factor of all meters is asked, in the first and the last households.

    Weather moves a small group of one kind further than a mixture of all meters.
    """
    print("Common factor: questions in a true year; asked days with the factors", *GROUP_FACTORS)
    for kind, size in product(("load", "home"), GROUP_SIZES):
        names = [name for name in community.meters if name.startswith(kind)]
        if size <= len(names):
            groups = names[:size], names[-size:]
            alarms, asked = zip(*(check_group(community, group) for group in groups), strict=True)
            shares = (f"{share:5.0%}" for share in np.mean(asked, axis=(0, 1)))
            print(f"{size:2} {kind}s: {alarms[0]:2} and {alarms[1]:2};", *shares)


def ask_whole_day(community: Community, name: str, side: int, wh: IntArray, number: int) -> bool:
    """Return whether a file with this complete day of one meter raises a question."""
    day, series = FIRST + timedelta(number), (point_id(name), side)
    new = sum_meter(name, {side: wh[np.newaxis]}, number)
    stored = community.select(number - HISTORY_DAYS, number, [name])
    if ask([community.members[name]], new, stored):
        return True
    earlier = range(number - REFERENCE_DAYS, number)
    usual = {FIRST + timedelta(n): community.meters[name][side][n].tolist() for n in earlier}
    summary = summarize_days((stored[series] | new[series]).values())
    parts = find_suspect_hours(wh, new[series][day], summary)
    results = (compare_part(wh.tolist(), part, usual, day, side) for part in parts)
    return any(result and result.is_scaled for result in results)


def print_parts(communities: Collection[Community]) -> None:
    """Print how often a file's part of a day raises a question."""
    factors = {label: fault for label, fault in FAULTS.items() if " x " in label}
    print("Asked in a file of one meter, of five, and of the whole day; the largest surplus in kWh")
    print(" " * 26, *(f"{f'{first} to {end} h':>25}" for first, end in PARTS))
    for label, change in ({"true readings": lambda meter: meter} | factors | CHANGES).items():
        cells = []
        for hours in PARTS:
            results = [
                result for item in communities for result in check_parts(item, change, hours)
            ]
            *asked, surplus_wh = np.array(results).T
            shares = "".join(f"{column.mean():7.1%}" for column in asked)
            cells.append(f"{shares}{surplus_wh.max() / 1000:4.0f}")
        print(f"{label:26}", *cells)


def build_homes(loads: list[IntArray], plants: list[IntArray]) -> Community:
    """Meter each load and each plant by itself, and each pair as a household with a plant."""
    meters: dict[str, Meter] = {f"load{n}": {CONSUMPTION: wh} for n, wh in enumerate(loads)}
    meters |= {f"plant{n}": {FEED_IN: wh} for n, wh in enumerate(plants)}
    for number, load in enumerate(loads):
        net = load - plants[number % len(plants)]
        meters[f"home{number}"] = {CONSUMPTION: net.clip(0), FEED_IN: (-net).clip(0)}
    return Community(meters)


def read_homes(path: Path, wh_per_unit: int, repeats: int = 1) -> Community:
    """Read an hourly table, from its first midnight on."""
    with path.open(encoding="utf-8") as file:
        header, *rows = csv.reader(file)
    start = next(n for n, row in enumerate(rows) if row[0] == "0" or row[0].endswith("00:00"))
    rows = rows[start : start + (len(rows) - start) // 24 * 24] * repeats
    wh = (np.array([row[1:] for row in rows], dtype=float).T * wh_per_unit).round().astype(int)
    columns = dict(zip(header[1:], wh.reshape(len(wh), -1, 24), strict=True))
    return build_homes(
        *([columns[name] for name in columns if name.startswith(kind)] for kind in ("load", "pv"))
    )


def read_simbench() -> Community:
    """Scale SimBench's profiles to 4,000 kWh a year for loads and 5,000 kWh for plants."""
    with np.load(DATA / "lv_rural2" / "profiles.npz") as file:
        loads, plants = (
            [(row * (wh / row.sum())).round().astype(int).reshape(-1, 96) for row in file[key]]
            for key, wh in (("load_p_ppm", 4e6), ("pv_p_ppm", 5e6))
        )
    return build_homes(loads, plants)


def main(paths: list[str]) -> None:
    """Print the false alarms of each data set, and how often each fault raises a question."""
    communities = {Path(path).stem: read_homes(Path(path), 1000) for path in paths} or {
        "NSW": read_homes(DATA / "nsw_november" / "homes.csv", 1, repeats=MONTH // 2),
        "SimBench": read_simbench(),
    }
    for title, community in communities.items():
        for length in (1, MONTH):
            alarms = set(find_alarms(community, length))
            raised = len({(month, name) for month, _, name in alarms})
            count = len(community.meters) * (community.days // MONTH)
            codes = dict(Counter(code for _, code, _ in alarms))
            print(f"{title}, {length} days a file: {raised} of {count} meter-months", codes)
    results = [
        Counter(result for item in communities.values() for result in plant_faults(item, *days))
        for days in DELIVERIES.values()
    ]
    print(" " * 26, *(f"{title:>17}" for title in DELIVERIES))
    for label in FAULTS | CHANGES:
        shares = (r[label, True] / max(r[label, True] + r[label, False], 1) for r in results)
        print(f"{label:26}", *(f"{share:17.1%}" for share in shares))
    print_parts(communities.values())
    for community in communities.values():
        print_swaps(community)
        print_common_factors(community)


if __name__ == "__main__":
    main(sys.argv[1:])
