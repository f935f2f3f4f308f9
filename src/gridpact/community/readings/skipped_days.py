"""Notes on the readings that an import skips because they lie outside a membership."""

from collections import defaultdict
from datetime import date
from itertools import compress
from typing import TYPE_CHECKING

import numpy as np

from gridpact.community.ledger_days import energy_of
from gridpact.community.member_types import key_of
from gridpact.community.members.membership_gaps import find_membership_gaps
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.readings.gaps import spans_of
from gridpact.core.text.translation import DayRange, Message, Plain

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.series import Readings


def describe_skipped_days(
    office: Office, people: Sequence[Person], readings: Readings, imported: set[date]
) -> Iterator[Message]:
    """Explain the days that precede every membership, or on which a point has no holder."""
    holdings = [holding for person in people for holding in person.member.holdings]
    first_day = min((holding.first_day for holding in holdings), default=date.min)
    if early := {day for day in readings.days if day < first_day and day not in imported}:
        yield Message(
            "Readings up to {last} are skipped, because no member takes part before {first}.",
            last=Plain(max(early)),
            first=Plain(first_day),
        )
    holders = defaultdict(list)
    for person in people:
        for holding in person.member.holdings:
            holders[ledger_point_id(office, holding.point)].append((person, holding))
    for point, by_day in zip(readings.points, _mark_days_with_energy(readings), strict=True):
        point_id = ledger_point_id(office, point)
        own = holders[point_id]
        names = sorted({person.member.name for person, _ in own})
        skipped = {
            day: names
            for day, is_read in zip(readings.days, by_day, strict=True)
            if is_read
            and day not in early
            and not any(holding.first_day <= day <= holding.last_day for _, holding in own)
            # An import still corrects the readings that are already stored.
            and not any(_is_stored(office, person, point_id, day) for person, _ in own)
        }
        for first, last, _ in spans_of(skipped):
            yield Message(
                "Readings of {names} ({days}) are skipped, because {point} does not take part "
                "then according to the member table.",
                names=", ".join(names),
                days=DayRange(first, last),
                point=point,
            )


def describe_skipped_gaps(
    office: Office, people: Sequence[Person], readings: Readings
) -> Iterator[Message]:
    """Name the gaps between two memberships in which the files have energy that is skipped."""
    if not (gaps := list(find_membership_gaps(people))):
        return
    marks = dict(zip(map(key_of, readings.points), _mark_days_with_energy(readings), strict=True))
    for gap in gaps:
        point_id = ledger_point_id(office, gap.point)
        days = compress(readings.days, marks.get(key_of(gap.point), ()))
        # Stored readings have a lasting question of their own.
        if any(
            gap.first_day <= day <= gap.last_day
            and not any(_is_stored(office, p, point_id, day) for p in (gap.before, gap.after) if p)
            for day in days
        ):
            yield gap.describe()


def _mark_days_with_energy(readings: Readings) -> list[list[bool]]:
    """Return for each metering point and day whether any energy was measured."""
    # Grid operators' reports have zeros on the days before a metering point joins.
    is_measured = readings.wh.any(axis=0) & ~readings.unread
    return np.logical_or.reduceat(is_measured, readings.firsts, axis=1).tolist()  # type: ignore[no-any-return]


def _is_stored(office: Office, person: Person, point_id: str, day: date) -> bool:
    energy = energy_of(office, person.id, day)
    return energy is not None and any(item.point == point_id for item in energy.points)
