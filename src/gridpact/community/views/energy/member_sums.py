"""The totals of a billing period for signed-in members, and whose consent each of them needs.

A member can subtract its own energy from a total, one total from another, and the public sums of
single slots from the period's total. Every such difference has to cover five other members, or
else only members who have agreed.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping

import msgspec
import numpy as np

from gridpact.community.views.energy.day_table import BOUGHT, EXPORT, IMPORT, SOLD, DayTable
from gridpact.community.views.energy.public_sums import MEMBERS_MIN, sum_public_rows
from gridpact.community.views.energy.types import Slot

_PARTS = {
    "import": IMPORT,
    "export": EXPORT,
    "bought": BOUGHT,
    "sold": BOUGHT,
    "from_grid": BOUGHT,
    "to_grid": BOUGHT,
}
"""The amounts that totals and their differences describe, each with the total that reveals it."""


class Total(msgspec.Struct, frozen=True):
    """A sum over members and days."""

    energy_wh: int
    exposed: list[str]
    """Ids of the members whom the five-member rule does not protect in this sum."""


def tabulate_slots(by_start: Mapping[int, Mapping[str, Slot]]) -> DayTable:
    """Convert a day's slots by start and member into arrays. Every member has every slot."""
    by_member: dict[str, list[Slot]] = defaultdict(list)
    for slots in by_start.values():
        for member, slot in slots.items():
            by_member[member].append(slot)
    times = [(slot.start_s, slot.end_s) for slot in next(iter(by_member.values()), [])]
    # The fields after a slot's start and end are the rows of a table.
    rows = {member: np.array(own, dtype=np.int64).T[2:] for member, own in by_member.items()}
    return DayTable(times, rows)


def sum_period(days: Iterable[DayTable]) -> dict[str, Total]:
    """Return the totals `consumed`, `fed_in` and `shared` of a period's days."""
    energy_wh = dict.fromkeys((IMPORT, EXPORT, BOUGHT), 0)
    groups: dict[tuple[str, bool], set[str]] = defaultdict(set)
    for table in days:
        sums, is_hidden = table.sum_members(), sum_public_rows(table) == 0
        for row in energy_wh:
            energy_wh[row] += int(sums[row].sum())
        for member, rows in table.members.items():
            rests = rows[[IMPORT, EXPORT]] - rows[[BOUGHT, SOLD]]
            for (part, row), wh in zip(_PARTS.items(), (*rows[: SOLD + 1], *rests), strict=True):
                if wh.any():
                    groups[part, False].add(member)
                if wh[is_hidden[row]].any():  # This remains after subtracting the public slots.
                    groups[part, True].add(member)
    exposed: dict[int, set[str]] = defaultdict(set)
    for (part, _), members in groups.items():
        if len(members) <= MEMBERS_MIN:  # The reader may be one of them.
            exposed[_PARTS[part]] |= members
    return {
        name: Total(energy_wh[row], sorted(exposed[row]))
        for name, row in (("consumed", IMPORT), ("fed_in", EXPORT), ("shared", BOUGHT))
    }
