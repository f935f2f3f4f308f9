"""Merging of imported readings with the stored ones, and the transactions that report them."""

from collections import defaultdict
from dataclasses import dataclass, field
from datetime import datetime
from itertools import pairwise
from math import gcd
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.ledger_days import energy_of
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.office import MARKET, Task
from gridpact.community.readings.day_merging import (
    add_up_part,
    count_intervals,
    fill_from_stored,
    has_same_registers,
    keep_final_parts,
    keep_final_values,
    list_conflicts,
    list_split_intervals,
)
from gridpact.community.readings.estimates import has_measurements, is_placeholder
from gridpact.community.readings.partial_days import build_partial_day, read_partial_days
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.calendar import day_bounds
from gridpact.ledger.days.types import MarkedEnergy, MarkedPoint, ReportDay, split_marks
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from datetime import date

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.partial_days import PartialDay
    from gridpact.community.readings.series import Readings


@dataclass(slots=True)
class Updates:
    """The differences between imported readings and the stored ones."""

    energies: dict[tuple[str, date], MarkedEnergy] = field(default_factory=dict)
    """New versions of readings, by member id and day."""
    ignored: dict[date, list[str]] = field(default_factory=dict)
    """Names of members whose provisional values were ignored in favour of final ones, by day."""
    parts: list[PartialDay] = field(default_factory=list)
    """New versions of the measured parts of incomplete days."""
    incomplete: dict[date, list[str]] = field(default_factory=dict)
    """Names of members whose readings wait for the rest of their day, by day."""
    replaced_parts: dict[date, list[str]] = field(default_factory=dict)
    """Names of members whose stored part of a day has other values than the files, by day."""
    may_be_cut_off: bool = False
    """Whether a series ends within a day, and its last value differs from the stored one."""
    lost_rows: dict[datetime, list[str]] = field(default_factory=dict)
    """Names of members whose new rows cover only a part of a stored interval, by its start."""
    redundant_rows: dict[datetime, list[str]] = field(default_factory=dict)
    """Like `lost_rows`, but the files repeat the stored values in the rest of that day."""


def find_updates(
    office: Office,
    people: Sequence[Person],
    readings: Readings,
    *,
    estimates: bool,
    is_message: bool = False,
) -> Updates:
    """Compare imported readings and their quality marks with the stored ones.

    Gaps are filled from the stored part of their day, and then from the ledger. A day that still
    has gaps waits for the rest, unless estimates are allowed. Readings from the grid operator's
    report are replaced only by those of another report.

    Args:
        is_message: whether the readings are messages, already merged with the archived ones.
    """
    rows = {ledger_point_id(office, point): row for row, point in enumerate(readings.points)}
    spans = [slice(*span) for span in pairwise([*readings.firsts, len(readings.starts_s)])]
    merger = _Merger(office, read_partial_days(office), estimates, is_message)
    for person in people:
        for day, span in zip(readings.days, spans, strict=True):
            energy = energy_of(office, person.id, day)
            stored = {point.point: point for point in energy.points} if energy else {}
            # Stored readings are corrected even if nobody holds the point on this day, since
            # they are billed as soon as a later member table gives it a holder.
            directions = {
                name: (bool(point.taken_wh), bool(point.given_wh)) for name, point in stored.items()
            } | {
                ledger_point_id(office, holding.point): (holding.takes, holding.gives)
                for holding in person.member.holdings
                if holding.first_day <= day <= holding.last_day
            }
            points = dict(stored)
            for name, (takes, gives) in directions.items():
                if name not in rows or (not readings.stated and _is_allocated(stored.get(name))):
                    continue
                unread = readings.unread[rows[name], span]
                if unread.all():
                    continue
                taken, allocated, given, sold = readings.wh[:, rows[name], span].tolist()
                flags = readings.flags[rows[name], span]
                imported = MarkedPoint(
                    name,
                    taken if takes else [],
                    given if gives else [],
                    allocated if takes and readings.stated else [],
                    sold if gives and readings.stated else [],
                    unread.nonzero()[0].tolist(),
                    (flags == Flag.SUBSTITUTE.value).nonzero()[0].tolist(),
                    (flags == Flag.PROVISIONAL.value).nonzero()[0].tolist(),
                )
                place = _Place(person.member.name, readings.points[rows[name]], day)
                if merged := merger.merge(place, stored.get(name), imported):
                    points[name] = merged
            if points != stored:
                merger.updates.energies[person.id, day] = _build_version(energy, points)
    return merger.updates


class _Place(NamedTuple):
    """A member's name, a metering point as the member table spells it, and a day."""

    member: str
    point: str
    day: date

    def add_to(self, names: dict[date, list[str]]) -> None:
        """List the member under the day, once."""
        if self.member not in names.setdefault(self.day, []):
            names[self.day].append(self.member)


@dataclass(slots=True)
class _Merger:
    """Merges the days of one import with the stored ones, and collects its findings."""

    office: Office
    parts: Mapping[tuple[str, date, bool], PartialDay]
    estimates: bool
    is_message: bool
    updates: Updates = field(default_factory=Updates)

    def merge(
        self, place: _Place, stored: MarkedPoint | None, imported: MarkedPoint
    ) -> MarkedPoint | None:
        """Return a point's day as the ledger should have it, or None if it waits for the rest."""
        point = self._join_part(place, imported)
        joined = point
        if point.estimated and not self.estimates:
            # Messages are completed only by other messages, since stored values may be cancelled.
            if self.is_message or not stored or not has_same_registers(stored, point):
                place.add_to(self.updates.incomplete)
                return None
            self._check_end(stored, imported)
            point = fill_from_stored(stored, point, keeps_estimates=True)
        elif stored and point.estimated:
            # Earlier estimates stay wherever `with_estimates` finds nothing to copy. A day
            # that is wholly estimated must not impose its intervals on the measurements.
            keeps_estimates = has_measurements(stored) and not _is_allocated(point)
            point = fill_from_stored(stored, point, keeps_estimates=keeps_estimates)
        if stored and (count := count_intervals(point)) < count_intervals(joined):
            # Rows in an estimated interval are not lost, since they wait in the day's part.
            split = list_split_intervals(joined, count) & list_split_intervals(imported, count)
            split.difference_update(add_up_part(stored, count).estimated)
            self._record_split(place, stored, imported, split)
        merged = keep_final_values(stored, point) if stored else point
        if merged != point:
            place.add_to(self.updates.ignored)
        return merged

    def _join_part(self, place: _Place, imported: MarkedPoint) -> MarkedPoint:
        """Join imported readings with the stored part of their day, and record the new part."""
        is_stated = bool(imported.allocated_wh or imported.sold_wh)
        part = self.parts.get((imported.point, place.day, is_stated))
        point = imported
        is_archived = self.is_message
        if part and not (is_archived and part.is_archived):
            is_archived = False
            earlier = part.to_readings(imported.point)
            if list_conflicts(earlier, imported):
                place.add_to(self.updates.replaced_parts)
                self._check_end(earlier, imported)
            if has_same_registers(earlier, imported):
                point = keep_final_parts(earlier, fill_from_stored(earlier, imported))
                split = list_split_intervals(imported, count_intervals(point))
                self._record_split(place, earlier, imported, split)
        if point.estimated:
            new = build_partial_day(
                self.office, place.point, place.day, point, is_archived=is_archived
            )
            if new != part:
                self.updates.parts.append(new)
        return point

    def _record_split(
        self, place: _Place, stored: MarkedPoint, imported: MarkedPoint, split: set[int]
    ) -> None:
        """Record the intervals whose rows cannot be merged, because a sum cannot be divided."""
        if not split:
            return
        count = gcd(count_intervals(stored), count_intervals(imported))
        gaps = {*add_up_part(stored, count).estimated}
        is_measured = gaps.isdisjoint(split)
        overlaps = len(gaps.union(add_up_part(imported, count).estimated)) < count
        # An export of the last seven days begins at any minute, and corrects nothing.
        is_repeat = is_measured and overlaps and not list_conflicts(stored, imported)
        names = self.updates.redundant_rows if is_repeat else self.updates.lost_rows
        zone = self.office.settings.zone
        ((start_s, end_s),) = day_bounds(place.day, 1, zone)
        for index in split:
            start = datetime.fromtimestamp(start_s + index * (end_s - start_s) // count, zone)
            if place.member not in names.setdefault(start, []):
                names[start].append(place.member)

    def _check_end(self, stored: MarkedPoint, imported: MarkedPoint) -> None:
        """Notice a file that was cut off in a number, so that it ends with 1.2 instead of 1.25."""
        count = gcd(count_intervals(stored), count_intervals(imported))
        last = max(set(range(count)).difference(add_up_part(imported, count).estimated), default=0)
        if last < count - 1 and last in list_conflicts(stored, imported):
            self.updates.may_be_cut_off = True


def add_partial_days(
    office: Office,
    people: Sequence[Person],
    energies: Mapping[tuple[str, date], MarkedEnergy],
    days: Collection[date],
) -> dict[tuple[str, date], MarkedEnergy]:
    """Return `energies` with the stored parts of some days, whose gaps are then to be estimated."""
    parts = {
        # The sharing key allocates an estimated day, so a report's part loses its allocation.
        (name, day): replace(part.to_readings(name), allocated_wh=[], sold_wh=[])
        for (name, day, _), part in sorted(read_partial_days(office).items())
        if day in days
    }
    holdings = defaultdict(list)
    for person in people:
        for holding in person.member.holdings:
            holdings[ledger_point_id(office, holding.point)].append((person.id, holding))
    result = dict(energies)
    for (name, day), part in parts.items():
        for member_id, holding in holdings[name]:
            stored = energy_of(office, member_id, day)
            latest = result.get((member_id, day)) or stored
            points = {point.point: point for point in latest.points} if latest else {}
            is_held = holding.first_day <= day <= holding.last_day
            fits = (holding.takes, holding.gives) == (bool(part.taken_wh), bool(part.given_wh))
            if is_held and fits and name not in points:
                result[member_id, day] = _build_version(stored, points | {name: part})
    return result


def _build_version(stored: MarkedEnergy | None, points: Mapping[str, MarkedPoint]) -> MarkedEnergy:
    version = stored.version + 1 if stored else 1
    return MarkedEnergy(version, [points[name] for name in sorted(points)])


def _is_allocated(point: MarkedPoint | None) -> bool:
    """Return whether readings include the grid operator's allocation."""
    if point is None or is_placeholder(point):
        return False
    return bool(point.allocated_wh or point.sold_wh)


def plan_reports(energies: Mapping[tuple[str, date], MarkedEnergy]) -> list[Task]:
    """Return the transactions that report these readings, in the order of days."""
    places = sorted(energies, key=lambda place: place[::-1])
    return [plan_report(member_id, day, energies[member_id, day]) for member_id, day in places]


def plan_report(member_id: str, day: date, energy: MarkedEnergy) -> Task:
    """Return the transaction that reports a member's day, with quality marks if it has any."""
    body = ReportDay(MARKET, member_id, day.isoformat(), energy.version)
    description = f"energy of {member_id} on {day}"
    unmarked, marks = split_marks(energy)
    if marks.points:
        return Task(Kind.MARKED_DAY_ENERGY, body, energy, description)
    return Task(Kind.DAY_ENERGY, body, unmarked, description)
