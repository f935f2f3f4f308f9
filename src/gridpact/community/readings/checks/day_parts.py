"""Check of a part of a day against the same hours of the meter's usual days.

The checks of whole days miss a wrong factor in a part, because the rest of the day keeps the base
load and the last digits as they were. `tools/measure_checks.py` measures this check too.
"""

from collections import defaultdict
from functools import cache
from itertools import chain, pairwise
from math import gcd
from statistics import median, median_low
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.community.ledger_days import energy_of
from gridpact.community.members.terms import ledger_point_id, point_id
from gridpact.community.readings.checks.day_totals import (
    CONSUMPTION,
    DIRECTIONS,
    REFERENCE_DAYS_MIN,
    DayTotal,
    find_nearest,
    sum_intervals,
)
from gridpact.community.readings.checks.shapes import RANGE_FACTOR, SCALE_FACTOR, is_scaled_part
from gridpact.community.readings.checks.suspect_hours import find_suspect_hours, summarize_days
from gridpact.community.readings.series import FED_IN, TAKEN
from gridpact.energy.tables.calendar import day_bounds

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date

    from numpy.typing import NDArray

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.checks.day_totals import DayTotals
    from gridpact.community.readings.checks.shapes import Factors
    from gridpact.community.readings.partial_days import PartialDay
    from gridpact.community.readings.series import Readings
    from gridpact.ledger.days.types import MarkedEnergy

QUANTITIES = (TAKEN, FED_IN)
"""The position of each direction in the readings."""
BASE_HOURS_MIN = 10
"""Length from which a part shows a base load. A car can charge throughout a shorter one."""
MORNING_HOUR = 6
"""The end of the night, in whose hours no solar plant hides the base load."""
ODDS_MIN = 10_000
"""Odds against chance from which a common divisor counts: five multiples of 10, or eight of 4."""
RAMP_HOURS, SPREAD_W_MIN = 3, 3_000
"""The hours in which a charge begins, tapers and ends, and the power that a heat pump can add."""


class _Part(NamedTuple):
    """Some intervals of a metering point's day, which may share a wrong factor."""

    point: str
    direction: int
    day: date
    slots: slice
    """The whole day's position in the readings."""
    is_included: NDArray[np.bool_]


class KnownDays(NamedTuple):
    """The days with which an import's parts are compared."""

    energies: Mapping[tuple[str, date], MarkedEnergy]
    """The import's new readings, by member id and day."""
    new: DayTotals
    stored: DayTotals


class PartComparison(NamedTuple):
    """A meter's part of a day beside the same hours of its reference days."""

    factor: float
    """The energy as a multiple of the usual one."""
    is_scaled: bool
    """Whether the meter's own values show a wrong factor."""
    is_high: bool
    """Whether it draws far more than ever, which a wrong factor or a new car can cause."""


def find_scaled_parts(
    office: Office,
    people: Sequence[Person],
    readings: Readings,
    waiting: Sequence[PartialDay],
    known: KnownDays,
) -> Factors:
    """Return the days of which the files have a part with a wrong factor.

    Args:
        waiting: the new versions of incomplete days. Other parts count only if they change a day,
            so that a repeated file asks nothing.
    """
    waiting_days = {(point_id(part.point), part.start_s) for part in waiting}
    rows = {point_id(point): row for row, point in enumerate(readings.points)}
    holders = defaultdict(list)
    for person in people:
        for holding in person.member.holdings:
            holders[point_id(holding.point)].append((person.id, holding))

    # A member's day is decoded once for all of its metering points and parts.
    @cache
    def read_day(member_id: str, day: date) -> MarkedEnergy | None:
        return known.energies.get((member_id, day)) or energy_of(office, member_id, day)

    def read_intervals(point: str, direction: int, day: date) -> Sequence[int]:
        name = ledger_point_id(office, point)
        for member_id, _ in holders[point_id(point)]:
            energy = read_day(member_id, day)
            for stored in energy.points if energy else ():
                if stored.point == name:
                    return (stored.taken_wh, stored.given_wh)[direction]
        return []

    groups: dict[tuple[date, bytes, int], dict[str, PartComparison]] = defaultdict(dict)
    for part in chain(_list_file_parts(readings), _list_suspect_parts(readings, known)):
        name, direction = point_id(part.point), part.direction
        ((start_s, _),) = day_bounds(part.day, 1, office.settings.zone)
        new = known.new.get((name, direction), {})
        wh = readings.wh[QUANTITIES[direction], rows[name], part.slots] * part.is_included
        if not wh.any() or not (part.day in new or (name, start_s) in waiting_days):
            continue
        totals = known.stored.get((name, direction), {}) | new
        measured = [day for day, total in totals.items() if total.shape and day != part.day]
        usual = {
            day: read_intervals(part.point, direction, day)
            for day in find_nearest(measured, part.day)
        }
        if result := compare_part(wh.tolist(), part.is_included, usual, part.day, direction):
            groups[part.day, part.is_included.tobytes(), direction][name] = result
    factors: Factors = defaultdict(dict)
    for (day, _, direction), group in groups.items():
        for name in select_scaled(group):
            factors[name, direction][day] = group[name].factor
    return factors


def select_scaled(group: Mapping[str, PartComparison]) -> list[str]:
    """Return the meters with a wrong factor among those that have the same part of a day."""
    # A wrong unit raises all meters of a file, but most households get no new car on one day.
    is_common = sum(part.is_high for part in group.values()) > max(1, len(group) / 2)
    return [name for name, part in group.items() if part.is_scaled or (is_common and part.is_high)]


def _list_days(readings: Readings) -> dict[date, slice]:
    """Return each day's position in the readings."""
    spans = (slice(*span) for span in pairwise([*readings.firsts, len(readings.starts_s)]))
    return dict(zip(readings.days, spans, strict=True))


def _list_suspect_parts(readings: Readings, known: KnownDays) -> Iterator[_Part]:
    """Yield the hours that stand out in the days that the files have completely."""
    spans = _list_days(readings)
    for row, point in enumerate(readings.points):
        for direction, quantity in enumerate(QUANTITIES):
            series = point_id(point), direction
            if not (new := known.new.get(series)):
                continue
            usual = summarize_days((known.stored.get(series, {}) | new).values())
            for day, span in spans.items():
                if day in new and not readings.unread[row][span].any():
                    wh = readings.wh[quantity, row, span]
                    for is_included in find_suspect_hours(wh, new[day], usual):
                        yield _Part(point, direction, day, span, is_included)


def _list_file_parts(readings: Readings) -> Iterator[_Part]:
    """Yield the parts of the days that have gaps, or in which a file begins or ends."""
    spans = _list_days(readings)
    for point, unread in zip(readings.points, readings.unread, strict=True):
        # Intervals between the same two seams get the same number.
        seams_s = sorted(readings.seams_s.get(point, ()))
        pieces = np.searchsorted(seams_s, readings.starts_s, side="right")
        for day, span in spans.items():
            is_read = ~unread[span]
            if is_read.all() and pieces[span.start] == pieces[span.stop - 1]:
                continue
            for piece in np.unique(pieces[span][is_read]):
                for direction in DIRECTIONS:
                    yield _Part(point, direction, day, span, is_read & (pieces[span] == piece))


def compare_part(
    wh: Sequence[int],
    is_included: NDArray[np.bool_],
    usual: Mapping[date, Sequence[int]],
    day: date,
    direction: int,
) -> PartComparison | None:
    """Compare a part of a day with the reference days; return None if too few have energy in it.

    Args:
        wh: all intervals of the day, of which `is_included` marks those of the part.
        usual: the intervals of the reference days.
    """
    known = {other: _sum_part(values, is_included) for other, values in usual.items() if values}
    energies_wh = [total.energy_wh for total in known.values() if total.energy_wh]
    wh = (np.array(wh) * is_included).tolist()
    part = _sum_part(wh, is_included)
    if len(energies_wh) < REFERENCE_DAYS_MIN or part.shape is None:
        return None
    # The fewer values a part has, the larger their common divisor must be to be no accident.
    multiple = gcd(*wh) // max(median_low(gcd(*usual[other]) for other in known), 1)
    is_chance = multiple ** max(len(set(wh) - {0}) - 1, 0) < ODDS_MIN
    part = part._replace(shape=part.shape._replace(resolution_wh=0 if is_chance else gcd(*wh)))

    factor = part.energy_wh / median(energies_wh)
    hours_w = _sum_hours(wh)
    known_w = max(int(_sum_hours(usual[other]).max()) for other in known)
    is_beyond = factor > SCALE_FACTOR and int(hours_w.max()) > known_w * RANGE_FACTOR
    is_high = direction == CONSUMPTION and is_beyond
    # A car lifts its hours by one constant power, so they differ no more than the household's do.
    lifted_w = np.sort(hours_w[hours_w > known_w])[RAMP_HOURS:]
    spread_w = int(np.ptp(lifted_w)) if len(lifted_w) else 0
    is_uneven = spread_w > max(known_w * RANGE_FACTOR, SPREAD_W_MIN)
    is_scaled = (is_high and is_uneven) or is_scaled_part(part, known, day, direction)
    return PartComparison(factor, is_scaled, is_high)


def _sum_hours(day_wh: Sequence[int]) -> NDArray[np.int64]:
    """Return the mean power of each hour of a day, in W."""
    firsts = np.arange(0, len(day_wh), round(len(day_wh) / 24))
    return np.add.reduceat(np.array(day_wh, dtype=np.int64), firsts)


def _sum_part(day_wh: Sequence[int], is_included: NDArray[np.bool_]) -> DayTotal:
    """Summarize some hours of a day, whose intervals may differ from those of `is_included`.

    The resolution is that of the whole day, because a few values do not show it.
    """
    count = len(day_wh)
    is_included = is_included[np.arange(count) * len(is_included) // count]
    wh = np.array(day_wh)
    total = sum_intervals((wh * is_included).tolist())
    if total.shape is None:
        return total
    base_w = 0
    if is_included.sum() * 24 >= BASE_HOURS_MIN * count:
        has_night = is_included[: count * MORNING_HOUR // 24].all()
        values = wh[: count * MORNING_HOUR // 24] if has_night else wh[is_included]
        two_hours = np.ones(round(count / 12), dtype=np.int64)
        base_w = int(np.convolve(values, two_hours, "valid").min()) // 2
    return total._replace(shape=total.shape._replace(base_w=base_w, resolution_wh=gcd(*day_wh)))
