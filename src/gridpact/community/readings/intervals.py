"""A common interval for each day, when meters with different intervals are imported separately.

The ledger allocates a day only if all its readings have the same intervals. Finer readings are
added up, which is exact; dividing the coarser ones would invent energy that nobody measured.
"""

from math import gcd
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.ledger_days import energy_of
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.days.types import MarkedEnergy, MarkedPoint

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.ledger.days.types import DayEnergy, PointEnergy

INTERVALS_MIN = 23
"""Number of hours in the shortest day. Longer intervals would overstate the shared energy."""


class AlignedReadings(NamedTuple):
    """Readings with one interval per day, by member id and day."""

    imported: dict[tuple[str, date], MarkedEnergy]
    """The imported readings that still differ from the stored readings after alignment."""
    stored: dict[tuple[str, date], MarkedEnergy]
    """New versions of other members' stored readings, summed to a longer interval."""
    days: list[date]
    """Days on which imported or stored readings were summed to a longer interval."""

    def describe(self) -> Message:
        """Describe the days on which readings were summed to a longer interval."""
        return Message(
            "On {first} the meters have different intervals, so all members' energy is added up "
            "and shared in the longest one.",
            "On {count} days from {first} on the meters have different intervals, so all members' "
            "energy is added up and shared in the longest one.",
            count=len(self.days),
            first=self.days[0],
        )


def align_intervals(
    office: Office,
    people: Sequence[Person],
    energies: Mapping[tuple[str, date], MarkedEnergy],
    unsettled: Iterable[date],
) -> AlignedReadings:
    """Add up new and stored readings to the longest interval of each day.

    Args:
        unsettled: further days to align, because version 0.1 stored mixed intervals.

    Raises:
        InputError: that interval is longer than an hour.
    """
    result = AlignedReadings(dict(energies), {}, [])
    # In a market, each meter's readings are mapped to the slots separately.
    for day in sorted(filter(office.is_shared, {day for _, day in energies}.union(unsettled))):
        before = {person.id: energy_of(office, person.id, day) for person in people}
        latest = {
            member: energy
            for member in before
            if (energy := energies.get((member, day)) or before[member])
        }
        counts = {_count(point) for energy in latest.values() for point in energy.points} - {0}
        if len(counts) < 2:
            continue
        if (count := gcd(*counts)) < INTERVALS_MIN:
            message = Message(
                "The meters have {counts} readings on this day, which have no common interval of "
                "an hour or less. Export the files in quarter-hours or hours.",
                counts=", ".join(map(str, sorted(counts))),
            )
            raise InputError([Problem(day.isoformat(), message)])
        is_changed = False
        for member, energy in latest.items():
            points, old = [add_up(point, count) for point in energy.points], before[member]
            target = result.imported if (member, day) in energies else result.stored
            if old is not None and points == old.points:
                target.pop((member, day), None)
            else:
                target[member, day] = MarkedEnergy(old.version + 1 if old else 1, points)
                is_changed = True
        if is_changed:
            result.days.append(day)
    return result


def describe_longer_intervals(
    office: Office, energies: Mapping[tuple[str, date], MarkedEnergy]
) -> Iterator[Message]:
    """Doubt aligned readings that have longer intervals than the community's nearest other day."""
    counts = {day: _count(point) for (_, day), item in energies.items() for point in item.points}
    stored = set(office.entries.list_days("energy"))

    def is_longer(day: date, other: date) -> bool:
        # A clock change alters the number of intervals by far less than a half.
        return 0 < counts[day] * 1.5 < office.entries.summarize_day("energy", other, _count_day)

    days = sorted(
        day for day in filter(office.is_shared, counts) if day not in stored or is_longer(day, day)
    )
    if not days or not (others := sorted(stored - counts.keys())):
        return
    nearest = min(others, key=lambda other: abs(other - days[0]))
    if longer := [day for day in days if is_longer(day, nearest)]:
        yield Message(
            "From {first} on, readings have longer intervals than before. All members' energy "
            "would be added up to them, so that more counts as shared. Export the files with the "
            "usual intervals, unless a meter has only these.",
            first=longer[0],
        )


def _count_day(energies: Mapping[str, DayEnergy]) -> int:
    counts = (_count(point) for energy in energies.values() for point in energy.points)
    return min(filter(None, counts), default=0)


def _count(point: PointEnergy) -> int:
    return len(point.taken_wh or point.given_wh)


def add_up(point: MarkedPoint, count: int) -> MarkedPoint:
    """Return a day's readings in `count` intervals, each with the marks of its parts."""
    size = max(_count(point) // count, 1)
    taken, given, allocated, sold = (
        [sum(wh[first : first + size]) for first in range(0, len(wh), size)]
        for wh in (point.taken_wh, point.given_wh, point.allocated_wh, point.sold_wh)
    )
    estimated, substitute, provisional = (
        {index // size for index in indices}
        for indices in (point.estimated, point.substitute, point.provisional)
    )
    # The ledger allows one mark per interval. Provisional wins, since closing waits for those.
    marks = estimated - provisional, substitute - estimated - provisional, provisional
    return MarkedPoint(point.point, taken, given, allocated, sold, *map(sorted, marks))
