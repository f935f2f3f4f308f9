"""Days between two memberships of one metering point, which a mistyped day often leaves."""

from collections import defaultdict
from datetime import timedelta
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.member_types import key_of
from gridpact.core.text.translation import DayRange, Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from datetime import date

    from gridpact.community.member_types import Person


class MembershipGap(NamedTuple):
    """The days on which a metering point belongs to nobody, with its holders before and after."""

    point: str
    first_day: date
    last_day: date
    before: Person
    after: Person

    def describe(self) -> Message:
        """Say that nobody is billed for these days."""
        return Message(
            "Nobody is billed for the days between the memberships of {before} and {after}: "
            "{days}. Check the last and the first day.",
            before=self.before.member.name,
            after=self.after.member.name,
            days=DayRange(self.first_day, self.last_day),
        )


def find_membership_gaps(people: Iterable[Person]) -> Iterator[MembershipGap]:
    """Yield the gaps between the consecutive holders of each metering point."""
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
