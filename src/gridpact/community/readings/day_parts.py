"""Check of a file's part of a day against the same hours of the meter's usual days.

The checks of whole days miss a wrong factor in a part, because the rest of the day keeps the base
load and the last digits as they were. `tools/measure_checks.py` measures this check too.
"""

from __future__ import annotations

from collections import defaultdict
from functools import cache
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.community.ledger_days import energy_of
from gridpact.community.members.terms import ledger_point_id, point_id
from gridpact.community.readings.amounts import DayTotal, find_nearest, sum_intervals
from gridpact.community.readings.series import FED_IN, TAKEN
from gridpact.community.readings.shapes import find_part_factor
from gridpact.energy.tables.calendar import day_bounds

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date

    from numpy.typing import NDArray

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.amounts import DayTotals
    from gridpact.community.readings.partial_days import PartialDay
    from gridpact.community.readings.series import Readings
    from gridpact.community.readings.shapes import Factors
    from gridpact.ledger.days.types import MarkedEnergy

BASE_HOURS_MIN = 10
"""Length from which a part shows a base load. A car can charge throughout a shorter one."""
MORNING_HOUR = 6
"""The end of the night, in whose hours no solar plant hides the base load."""


class _Part(NamedTuple):
    """The intervals of a metering point's day that come from the same files."""

    point: str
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

    factors: Factors = defaultdict(dict)
    for part in _list_parts(readings):
        name = point_id(part.point)
        ((start_s, _),) = day_bounds(part.day, 1, office.settings.zone)
        for direction, quantity in enumerate((TAKEN, FED_IN)):
            series = name, direction
            new = known.new.get(series, {})
            wh = readings.wh[quantity, rows[name], part.slots] * part.is_included
            if not wh.any() or not (part.day in new or (name, start_s) in waiting_days):
                continue
            totals = known.stored.get(series, {}) | new
            measured = [day for day, total in totals.items() if total.shape and day != part.day]
            usual = {
                day: read_intervals(part.point, direction, day)
                for day in find_nearest(measured, part.day)
            }
            if factor := compare_part(wh.tolist(), part.is_included, usual, part.day, direction):
                factors[series][part.day] = factor
    return factors


def _list_parts(readings: Readings) -> Iterator[_Part]:
    """Yield the parts of the days that have gaps, or in which a file begins or ends."""
    spans = [slice(*span) for span in pairwise([*readings.firsts, len(readings.starts_s)])]
    for point, unread in zip(readings.points, readings.unread, strict=True):
        # Intervals between the same two seams get the same number.
        seams_s = sorted(readings.seams_s.get(point, ()))
        pieces = np.searchsorted(seams_s, readings.starts_s, side="right")
        for day, span in zip(readings.days, spans, strict=True):
            is_read = ~unread[span]
            if is_read.all() and pieces[span.start] == pieces[span.stop - 1]:
                continue
            for piece in np.unique(pieces[span][is_read]):
                yield _Part(point, day, span, is_read & (pieces[span] == piece))


def compare_part(
    wh: Sequence[int],
    is_included: NDArray[np.bool_],
    usual: Mapping[date, Sequence[int]],
    day: date,
    direction: int,
) -> float | None:
    """Return a part's energy as a multiple of the usual one, if it seems to have a wrong factor.

    Args:
        wh: all intervals of the day, of which `is_included` marks those of the part.
        usual: the intervals of the reference days.
    """
    known = {other: _sum_part(values, is_included) for other, values in usual.items() if values}
    return find_part_factor(_sum_part(wh, is_included), known, day, direction)


def _sum_part(day_wh: Sequence[int], is_included: NDArray[np.bool_]) -> DayTotal:
    """Summarize some hours of a day, whose intervals may differ from those of `is_included`."""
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
    return total._replace(shape=total.shape._replace(base_w=base_w))
