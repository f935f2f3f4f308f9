"""Merging of imported readings with the stored ones, and the transactions that report them."""

from __future__ import annotations

from collections import defaultdict
from math import gcd
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.ledger_days import energy_of
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.office import MARKET, Task
from gridpact.community.readings.estimates import is_placeholder
from gridpact.community.readings.intervals import add_up
from gridpact.energy.metering.types import Flag
from gridpact.ledger.days.types import MarkedEnergy, MarkedPoint, ReportDay, split_marks
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import date

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.series import Readings


class Updates(NamedTuple):
    """The differences between imported readings and the ledger."""

    energies: dict[tuple[str, date], MarkedEnergy]
    """New versions of readings, by member id and day."""
    ignored: dict[date, list[str]]
    """Names of members whose provisional values were ignored in favour of final ones, by day."""


def find_updates(
    office: Office, people: Sequence[Person], readings: Readings, *, estimates: bool
) -> Updates:
    """Compare imported readings and their quality marks with the stored ones.

    A metering point with gaps on a day is skipped, unless estimates are allowed; the gaps then keep
    the stored readings. Readings from the grid operator's report are replaced only by those of
    another report.
    """
    rows = {ledger_point_id(office, point): row for row, point in enumerate(readings.points)}
    ends = [*readings.firsts[1:], len(readings.starts_s)]
    energies, ignored = {}, defaultdict(list)
    for person in people:
        for day, first, end in zip(readings.days, readings.firsts, ends, strict=True):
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
            imported = {}
            for name, (takes, gives) in directions.items():
                if name not in rows or (not readings.stated and _is_allocated(stored.get(name))):
                    continue
                unread = readings.unread[rows[name], first:end]
                if unread.all() or (unread.any() and not estimates):
                    continue
                taken, allocated, given, sold = readings.wh[:, rows[name], first:end].tolist()
                flags = readings.flags[rows[name], first:end]
                point = MarkedPoint(
                    name,
                    taken if takes else [],
                    given if gives else [],
                    allocated if takes and readings.stated else [],
                    sold if gives and readings.stated else [],
                    unread.nonzero()[0].tolist(),
                    (flags == Flag.SUBSTITUTE.value).nonzero()[0].tolist(),
                    (flags == Flag.PROVISIONAL.value).nonzero()[0].tolist(),
                )
                imported[name] = _fill_from_stored(stored[name], point) if name in stored else point
            merged = {
                name: keep_final_values(stored[name], point) if name in stored else point
                for name, point in imported.items()
            }
            if merged != imported:
                ignored[day].append(person.member.name)
            if (points := stored | merged) != stored:
                version = energy.version + 1 if energy else 1
                ordered = [points[name] for name in sorted(points)]
                energies[person.id, day] = MarkedEnergy(version, ordered)
    return Updates(energies, dict(ignored))


def _fill_from_stored(stored: MarkedPoint, imported: MarkedPoint) -> MarkedPoint:
    """Fill the gaps of imported readings with stored ones, which no estimate may replace."""
    old_count, new_count = (len(item.taken_wh or item.given_wh) for item in (stored, imported))
    if not imported.estimated or len(stored.estimated) == old_count:
        return imported
    count = gcd(old_count, new_count)
    # `add_up` would drop the mark of a gap that shares a longer interval with a provisional value.
    gaps = {index * count // new_count for index in imported.estimated}
    stored = add_up(stored, count)
    kept = gaps.difference(stored.estimated)
    if not kept:
        return imported
    imported = add_up(imported, count)
    zeros = [0] * count  # for a direction or an allocation that only the import has
    taken, given, allocated, sold = (
        [(old_wh or zeros)[index] if index in kept else wh for index, wh in enumerate(new_wh)]
        for old_wh, new_wh in zip(get_registers(stored), get_registers(imported), strict=True)
    )
    return MarkedPoint(
        imported.point,
        taken,
        given,
        allocated,
        sold,
        sorted(gaps - kept),
        sorted(kept.intersection(stored.substitute) | set(imported.substitute) - gaps),
        sorted(kept.intersection(stored.provisional) | set(imported.provisional) - gaps),
    )


def keep_final_values(stored: MarkedPoint, imported: MarkedPoint) -> MarkedPoint:
    """Return the imported readings, except where a provisional value would replace a final one."""
    if not imported.provisional:
        return imported
    old, new = get_registers(stored), get_registers(imported)
    count = len(stored.taken_wh or stored.given_wh)
    final = set(range(count)).difference(stored.estimated, stored.provisional)
    if list(map(len, old)) != list(map(len, new)):
        # Days with other intervals or registers cannot be merged without guessing.
        return stored if final else imported
    kept = final.intersection(imported.provisional)
    taken, given, allocated, sold = (
        [old_wh[index] if index in kept else wh for index, wh in enumerate(new_wh)]
        for old_wh, new_wh in zip(old, new, strict=True)
    )
    return MarkedPoint(
        imported.point,
        taken,
        given,
        allocated,
        sold,
        imported.estimated,
        sorted(kept.intersection(stored.substitute).union(imported.substitute)),
        [index for index in imported.provisional if index not in kept],
    )


def get_registers(point: MarkedPoint) -> tuple[list[int], ...]:
    """Return a point's consumption and feed-in, and the allocated part of each."""
    return point.taken_wh, point.given_wh, point.allocated_wh, point.sold_wh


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
