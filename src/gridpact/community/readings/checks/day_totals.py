"""Daily totals of new and stored readings, on which the checks of an import work."""

from collections import defaultdict
from datetime import date
from functools import lru_cache
from heapq import nlargest
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.community.ledger_days import energy_of
from gridpact.community.members.directory import read_people
from gridpact.community.members.terms import point_id
from gridpact.community.readings.series import FED_IN, TAKEN
from gridpact.energy.metering.plausibility import DayShape, measure_shape
from gridpact.energy.metering.types import Flag
from gridpact.ledger.days.types import DayEnergy

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from gridpact.community.member_types import Member
    from gridpact.community.office import Office
    from gridpact.community.readings.series import Readings
    from gridpact.ledger.days.types import MarkedEnergy, PointEnergy


CONSUMPTION, FEED_IN = DIRECTIONS = (0, 1)
REFERENCE_DAYS, REFERENCE_DAYS_MIN = 28, 7
"""Maximum and minimum number of reference days, from which the usual amount is computed.

They are the stored days nearest to the import, so that the season is the same.
"""
HISTORY_DAYS = 92
"""Number of stored days, besides an import's own, among which reference days are sought."""
COVERED_FACTOR = 4
"""A plant counts as covered, as by snow, on days when its peak is so many times below its best."""
LOW_USUAL_WH = 1_000
"""Daily energy below which a meter counts as idle, so that a change in it shows nothing."""


class DayTotal(NamedTuple):
    """Energy and highest mean power of one metering point, direction and day."""

    energy_wh: int
    peak_w: int
    shape: DayShape | None = None
    """None if the day has estimates or long intervals."""


DayTotals = dict[tuple[str, int], dict[date, DayTotal]]
"""Daily totals by `point_id` and direction."""


def sum_readings(readings: Readings) -> DayTotals:
    """Return the daily totals of all days that have readings."""
    wh = readings.wh[[TAKEN, FED_IN]]
    slots = np.diff([*readings.firsts, len(readings.starts_s)])
    energies_wh = np.add.reduceat(wh, readings.firsts, axis=2).tolist()
    peaks_w = (np.maximum.reduceat(wh, readings.firsts, axis=2) * slots // 24).tolist()
    present = np.minimum.reduceat(readings.flags, readings.firsts, axis=1) < Flag.MISSING
    return {
        (point_id(point), direction): {
            readings.days[day]: DayTotal(
                energies_wh[direction][row][day], peaks_w[direction][row][day]
            )
            for day in np.flatnonzero(present[row]).tolist()
        }
        for row, point in enumerate(readings.points)
        for direction in DIRECTIONS
    }


def sum_updates(office: Office, updates: Mapping[tuple[str, date], MarkedEnergy]) -> DayTotals:
    """Return the daily totals of the metering points whose readings an import changes."""
    totals: DayTotals = defaultdict(dict)
    for (member, day), energy in updates.items():
        stored = energy_of(office, member, day)
        for point in energy.points:
            if stored is None or point not in stored.points:
                for series, total in _sum_point(point):
                    totals[series][day] = total
    return _use_plain_ids(office, totals)


def sum_ledger(
    office: Office, near: DayTotals | None = None, incomplete: Collection[date] = ()
) -> DayTotals:
    """Return the daily totals of the readings in the ledger's state.

    Args:
        near: new readings. Only their days and the `HISTORY_DAYS` nearest to their first are read.
        incomplete: days of which only a part is new. They count if there is no whole one.
    """
    days: Collection[date] = office.entries.list_days("energy")
    if near is not None:
        new = {day for by_day in near.values() for day in by_day}
        first = min(new or incomplete, default=None)
        nearest = find_nearest(days, first, HISTORY_DAYS) if first else []
        days = sorted(new.intersection(days).union(nearest))
    totals: DayTotals = defaultdict(dict)
    for day in days:
        for series, total in office.entries.summarize_day("energy", day, _sum_day).items():
            totals[series][day] = total
    return _use_plain_ids(office, totals)


def _use_plain_ids(office: Office, totals: DayTotals) -> DayTotals:
    """Replace the pseudonyms of the members' metering points by their `point_id`."""
    if not office.pseudonyms.secret:
        return totals
    ids = (point_id(held.point) for p in read_people(office.folder) for held in p.member.points)
    plain = {office.pseudonyms.hide(name): name for name in ids}
    return {(plain.get(name, name), direction): days for (name, direction), days in totals.items()}


def _sum_day(energies: Mapping[str, DayEnergy]) -> dict[tuple[str, int], DayTotal]:
    points = (point for energy in energies.values() for point in energy.points)
    return {series: total for point in points for series, total in _sum_point(point)}


@lru_cache(maxsize=2**14)  # The sums of all days then share their keys.
def _name_series(point: str, direction: int) -> tuple[str, int]:
    return point, direction


def _sum_point(point: PointEnergy) -> Iterator[tuple[tuple[str, int], DayTotal]]:
    for direction, wh in enumerate((point.taken_wh, point.given_wh)):
        if wh:
            total = sum_intervals(wh, is_measured=not point.estimated)
            yield _name_series(point.point, direction), total


def sum_intervals(wh: Sequence[int], *, is_measured: bool = True) -> DayTotal:
    """Summarize the intervals of one day."""
    return DayTotal(sum(wh), max(wh) * len(wh) // 24, measure_shape(wh) if is_measured else None)


def find_nearest(days: Collection[date], day: date, count: int = REFERENCE_DAYS) -> list[date]:
    """Return the days that are nearest to one day, the nearest first."""
    return sorted(days, key=lambda other: (abs(other - day), other))[:count]


def drop_covered_days(days: Mapping[date, DayTotal]) -> dict[date, DayTotal]:
    """Return the days that show what a plant can deliver, so that a thaw is no outlier."""
    # The third highest peak, because a single one may be wrong.
    best_w = min(nlargest(3, (total.peak_w for total in days.values())), default=0)
    return {day: total for day, total in days.items() if total.peak_w * COVERED_FACTOR > best_w}


def select_series[Value](
    member: Member, totals: Mapping[tuple[str, int], Mapping[date, Value]]
) -> Iterator[tuple[str, int, dict[date, Value]]]:
    """Yield each metering point and direction of a member, with the days on which it is theirs."""
    for holding in member.holdings:
        for direction, applies in enumerate((holding.takes, holding.gives)):
            days = totals.get((point_id(holding.point), direction), {}) if applies else {}
            if own := {
                day: days[day] for day in days if holding.first_day <= day <= holding.last_day
            }:
                yield holding.point, direction, own


def find_percentile(values: Sequence[int], percent: int) -> int:
    """Return the value at a percentile, without interpolation."""
    return sorted(values)[(len(values) - 1) * percent // 100]
