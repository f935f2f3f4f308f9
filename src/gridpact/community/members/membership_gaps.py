"""Days between two memberships of one metering point, which a mistyped day often leaves."""

from collections import defaultdict
from datetime import date, timedelta
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.member_types import key_of
from gridpact.core.text.translation import DayRange, Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.member_types import Person


class MembershipGap(NamedTuple):
    """The days on which a metering point belongs to nobody, with its holders before and after."""

    point: str
    first_day: date
    last_day: date
    before: Person
    after: Person | None
    """None if the metering point has no further holder."""

    def describe(self) -> Message:
        """Say that nobody is billed for these days."""
        if self.after is None:
            return Message(
                "Nobody is billed for the readings of {point} after {day}, the last day of {name}. "
                "Check that day, or add the member who follows.",
                point=self.point,
                day=self.first_day - timedelta(1),
                name=self.before.member.name,
            )
        return Message(
            "Nobody is billed for the days between the memberships of {before} and {after}: "
            "{days}. Check the last and the first day.",
            before=self.before.member.name,
            after=self.after.member.name,
            days=DayRange(self.first_day, self.last_day),
        )


def find_membership_gaps(
    people: Iterable[Person], *, with_ends: bool = False
) -> Iterator[MembershipGap]:
    """Yield the gaps between each metering point's holders, and optionally after its last one."""
    holders = defaultdict(list)
    for person in people:
        for holding in person.member.holdings:
            holders[key_of(holding.point)].append((holding, person))
    day = timedelta(days=1)
    for rows in holders.values():
        rows.sort(key=lambda row: row[0].first_day)
        for (old, before), (new, after) in pairwise(rows):
            # A member's own pause is stated in two rows on purpose.
            if new.first_day - old.last_day > day and before.id != after.id:
                yield MembershipGap(
                    new.point, old.last_day + day, new.first_day - day, before, after
                )
        last, person = rows[-1]
        if with_ends and last.last_day < date.max:
            yield MembershipGap(last.point, last.last_day + day, date.max, person, None)
