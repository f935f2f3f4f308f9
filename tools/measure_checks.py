"""Measure the false alarms of the checks of readings' shapes, and their detection of faults.

    python tools/measure_checks.py [HOMES.csv]

The bundled homes are always used. HOMES.csv adds a year of others: an hour per row, a timestamp in
the first column, and kWh in the columns `load_N` and `pv_N`.
"""

from __future__ import annotations

import csv
import sys
from collections import Counter, defaultdict
from datetime import date, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

import gridpact
from gridpact.community.invoicing.types import Party
from gridpact.community.member_types import Holding, Member
from gridpact.community.members.terms import point_id
from gridpact.community.readings.amounts import CONSUMPTION, FEED_IN, HISTORY_DAYS, sum_intervals
from gridpact.community.readings.shapes import SILENT_DAYS, check_shapes
from gridpact.energy.metering.plausibility import find_dropouts

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from gridpact.community.readings.amounts import DayTotals
    from gridpact.core.quantize import IntArray

    Meter = dict[int, IntArray]
    """Wh by direction, with a row per day."""
    Report = tuple[str, str]
    """A finding's code and text. The text tells a planted fault from a false alarm beside it."""

DATA = Path(gridpact.__file__).parent / "data"
FIRST, MONTH = date(2017, 1, 1), 30


def scale(direction: int, factor: float) -> Callable[[Meter], Meter]:
    """Return the fault that multiplies one direction."""
    return lambda meter: {direction: (meter[direction] * factor).round().astype(int)}


def swap(meter: Meter) -> Meter:
    """Exchange consumption and feed-in."""
    return {CONSUMPTION: meter[FEED_IN], FEED_IN: meter[CONSUMPTION]}


FAULTS: dict[str, Callable[[Meter], Meter]] = {
    "consumption as a register": lambda m: {CONSUMPTION: _add_up(m[CONSUMPTION])},
    "feed-in as a register": lambda m: {FEED_IN: _add_up(m[FEED_IN])},
    "swapped directions": swap,
    "feed-in 12 hours late": lambda m: {FEED_IN: np.roll(m[FEED_IN], m[FEED_IN].shape[1] // 2, 1)},
    **{f"consumption x {factor}": scale(CONSUMPTION, factor) for factor in (0.1, 0.25, 4, 10)},
    **{f"feed-in x {factor}": scale(FEED_IN, factor) for factor in (0, 0.1, 4, 10)},
}
"""Each fault returns the series that it changes, and raises KeyError if the meter lacks one."""


def _add_up(wh: IntArray) -> IntArray:
    return wh.cumsum().reshape(wh.shape)


class Community:
    """Meters whose readings are delivered to `check_shapes` as an import would."""

    def __init__(self, meters: dict[str, Meter]) -> None:
        self.meters = meters
        self.days = len(next(iter(next(iter(meters.values())).values())))
        self._totals = {name: self._sum(name, meter, 0) for name, meter in meters.items()}

    @staticmethod
    def _sum(name: str, meter: Meter, first: int) -> DayTotals:
        return {
            (point_id(name), direction): {
                FIRST + timedelta(day): sum_intervals(wh)
                for day, wh in enumerate(days.tolist(), first)
            }
            for direction, days in meter.items()
        }

    def select(self, first: int, end: int) -> DayTotals:
        """Return the true totals of all meters on a range of days."""
        days = [FIRST + timedelta(day) for day in range(max(first, 0), end)]
        return {
            series: {day: by_day[day] for day in days}
            for totals in self._totals.values()
            for series, by_day in totals.items()
        }

    def deliver(self, name: str, meter: Meter, first: int, stored: DayTotals) -> set[Report]:
        """Return the findings on one meter's days from `first` on."""
        own = self.meters[name]
        holding = Holding(point=name, takes=CONSUMPTION in own, gives=FEED_IN in own)
        member = Member(party=Party(id=name, name=name), holdings=(holding,))
        new = self._sum(name, meter, first)
        stored = stored | {
            series: {day: total for day, total in stored[series].items() if day not in days}
            for series, days in new.items()
        }
        return {(item.code, str(item.message)) for item in check_shapes([member], new, stored)}


def cut(meter: Meter, first: int, count: int) -> Meter:
    """Return some days of a meter."""
    return {direction: wh[first : first + count] for direction, wh in meter.items()}


def find_alarms(community: Community, length: int) -> dict[tuple[str, int], set[str]]:
    """Deliver the true readings in files of `length` days; return the codes by meter and month."""
    alarms = defaultdict(set)
    for first in range(0, community.days // MONTH * MONTH, length):
        stored = community.select(first - HISTORY_DAYS, first + length)
        for name, meter in community.meters.items():
            reports = community.deliver(name, cut(meter, first, length), first, stored)
            # Some real plants are silent for weeks, so that warning is no false alarm.
            alarms[name, first // MONTH] |= {code for code, _ in reports} - {"silent_plant"}
    return alarms


def plant_faults(community: Community, length: int) -> Iterator[tuple[str, bool]]:
    """Plant each fault in each meter every third month; yield whether it was found."""
    for first in range(MONTH, community.days - length + 1, 3 * MONTH):
        stored = community.select(first - HISTORY_DAYS, first + length)
        for name, meter in community.meters.items():
            true = cut(meter, first, length)
            # A fault in a series that is nearly zero moves no money, and cannot be seen.
            active = {side: wh for side, wh in true.items() if wh.sum() >= 1000 * length}
            before = community.deliver(name, true, first, stored)
            for label, fault in FAULTS.items():
                try:
                    faulty = true | fault(active)
                except KeyError:
                    continue
                yield label, bool(community.deliver(name, faulty, first, stored) - before)
            for wh in active.values():
                register = 100_000 + wh.cumsum()
                register[len(register) // 2] = 0
                yield "register reads 0 once", bool(find_dropouts(register).any())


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
    """Print the false alarms of each data set, and the share of each fault that was found."""
    communities = {
        "NSW": read_homes(DATA / "nsw_november" / "homes.csv", 1, repeats=MONTH),
        "SimBench": read_simbench(),
        **{Path(path).stem: read_homes(Path(path), 1000) for path in paths},
    }
    for title, community in communities.items():
        for length in (1, MONTH):
            alarms = find_alarms(community, length)
            raised = {key: sorted(codes) for key, codes in alarms.items() if codes}
            print(f"{title}, {length} days a file: {len(raised)} of {len(alarms)} meter-months")
            print(*(f"  {key}: {codes}\n" for key, codes in raised.items()), sep="", end="")
    for length in (1, SILENT_DAYS):
        results = Counter(r for item in communities.values() for r in plant_faults(item, length))
        for label in dict.fromkeys(label for label, _ in results):
            count = results[label, True] + results[label, False]
            print(f"{label}, {length} days: {results[label, True] / count:.1%} of {count}")


if __name__ == "__main__":
    main(sys.argv[1:])
