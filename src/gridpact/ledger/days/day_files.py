"""Readings per slot, derived from the grid operator's daily files that the office has imported."""

from dataclasses import dataclass
from datetime import date, timedelta
from itertools import pairwise, starmap

from gridpact.core.model import Quality
from gridpact.core.units import ceil_divide, floor_divide
from gridpact.ledger.days.intervals import locate_slot, slot_wh
from gridpact.ledger.days.types import (
    DayEnergy,
    DayMarks,
    MarkedPoint,
    Membership,
    energy_key,
    join_marks,
    marks_key,
    membership_key,
    midnight_s,
)
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.transactions import SlotReading

REFERENCE_DAYS = (7, 14, 1, 2, 3, 4, 5, 6)
"""Ages in days of the readings that can substitute for missing ones, in order of preference."""


@dataclass(frozen=True, slots=True)
class DayFile:
    """The values of a member's metering points that take part on one day."""

    version: int
    """Version of the ledger entry; 0 if there is none."""
    points: list[MarkedPoint]
    missing: list[str]
    """Metering points without values."""

    @property
    def is_complete(self) -> bool:
        """Whether every metering point has values, and none of them is provisional."""
        return not self.missing and not any(point.provisional for point in self.points)


def read_day_file(view: StateReader, market: str, member: str, day: str) -> DayFile | None:
    """Return a member's imported readings of a day, or None if its metering points are unknown."""
    energy = view.get(energy_key(member, market, day), DayEnergy)
    membership = view.get(membership_key(member, market), Membership)
    points = {}
    if energy is not None:
        marked = join_marks(energy, view.get(marks_key(member, market, day), DayMarks))
        points = {point.point: point for point in marked.points if point.taken_wh or point.given_wh}
    if membership is not None:
        day_s = midnight_s(day)
        names = [p.meter for p in membership.participations if p.since_s <= day_s < p.until_s]
    elif points:
        names = list(points)
    else:
        return None
    return DayFile(
        0 if energy is None else energy.version,
        [points[name] for name in names if name in points],
        [name for name in names if name not in points],
    )


def find_reference_points(
    view: StateReader, market: str, member: str, day: str, names: list[str]
) -> list[MarkedPoint]:
    """Return substitute readings from an earlier day, for each named metering point with any."""
    references: dict[str, MarkedPoint] = {}
    for days in REFERENCE_DAYS if names else ():
        earlier = (date.fromisoformat(day) - timedelta(days)).isoformat()
        file = read_day_file(view, market, member, earlier)
        for point in file.points if file is not None else ():
            references.setdefault(point.point, point)
    return [references[name] for name in names if name in references]


def sum_points(
    points: list[MarkedPoint], day: range, starts: range, *, is_first: bool = False
) -> list[SlotReading]:
    """Sum metering points' readings per slot; any quality mark makes the slot an estimate.

    Args:
        day: the Unix seconds of the day.
        starts: the starts of the slots, of which the last ends with the day.
        is_first: whether this is the market's first day, which may start after midnight.
    """
    marks = [{*point.estimated, *point.substitute, *point.provisional} for point in points]

    slots = list(starmap(range, pairwise([*starts, day.stop])))
    has_equal_slots = starts.start == day.start and len(starts) * starts.step == len(day)

    def divide_register(energies_wh: list[int]) -> list[int]:
        intervals = len(energies_wh)
        if intervals == len(slots) and has_equal_slots and not is_first:
            return energies_wh
        return [
            slot_wh(energies_wh, *locate_slot(intervals, day, slot, is_first=is_first))
            for slot in slots
        ]

    def sum_registers(registers: list[list[int]]) -> list[int]:
        divided = map(divide_register, filter(None, registers))
        return list(map(sum, zip([0] * len(slots), *divided, strict=True)))

    def is_marked(point: MarkedPoint, marked: set[int], slot: range) -> bool:
        intervals = max(len(point.taken_wh), len(point.given_wh))
        length_s, from_s, until_s = locate_slot(intervals, day, slot, is_first=is_first)
        first = floor_divide(from_s * intervals, length_s)
        return not marked.isdisjoint(range(first, ceil_divide(until_s * intervals, length_s)))

    qualities = [Quality.MEASURED] * len(slots)
    for point, marked in zip(points, marks, strict=True):
        for index, slot in enumerate(slots if marked else ()):
            if is_marked(point, marked, slot):
                qualities[index] = Quality.ESTIMATED
    imports_wh = sum_registers([point.taken_wh for point in points])
    exports_wh = sum_registers([point.given_wh for point in points])
    return list(map(SlotReading, qualities, imports_wh, exports_wh, strict=True))
