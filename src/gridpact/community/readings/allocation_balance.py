"""Comparison of the energy that the grid operator allocated with the energy that was delivered."""

from itertools import zip_longest
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.members.terms import ledger_point_id
from gridpact.community.readings.operator_report import ROUNDING_WH
from gridpact.core.text.translation import DayRange, Energy, Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.ledger.days.types import DayEnergy, MarkedEnergy


class _Allocation(NamedTuple):
    """The grid operator's allocation of one day."""

    sums_wh: dict[str, tuple[int, int]]
    """The energy from and to the community, by metering point."""
    intervals: int
    """The number of intervals in which energy was shared."""


def describe_imbalance(
    office: Office,
    people: Sequence[Person],
    days: Iterable[date],
    pending: Mapping[tuple[str, date], MarkedEnergy] | None = None,
) -> Iterator[Message]:
    """Describe the days on which the members' two sums differ by more than rounding explains.

    Participation factors explain no difference, since they apply before the energy is shared.
    Metering points of non-members do, but the difference then reaches the bills as well.

    Args:
        pending: readings that are about to be written, by member id and day.
    """
    holdings = [
        (ledger_point_id(office, h.point), h) for person in people for h in person.member.holdings
    ]
    unequal = {}
    for day in days:
        sums_wh, intervals = office.entries.summarize_day("energy", day, _sum_allocation)
        if new := {member: item for (member, at), item in (pending or {}).items() if at == day}:
            update = _sum_allocation(new)
            sums_wh, intervals = sums_wh | update.sums_wh, max(intervals, update.intervals)
        held = {point for point, item in holdings if item.first_day <= day <= item.last_day}
        rows = [sums_wh[point] for point in held & sums_wh.keys()]
        allocated_wh, delivered_wh = (sum(row[side] for row in rows) for side in (0, 1))
        if abs(allocated_wh - delivered_wh) > ROUNDING_WH * intervals * len(rows):
            unequal[day] = allocated_wh, delivered_wh
    if unequal:
        yield Message(
            "On {count} day ({days}), the grid operator allocated {allocated} to the consumers, "
            "but the producers delivered {delivered}. Check that every metering point is in the "
            "member table and has its latest readings.",
            "On {count} days ({days}), the grid operator allocated {allocated} to the consumers, "
            "but the producers delivered {delivered}. Check that every metering point is in the "
            "member table and has its latest readings.",
            count=len(unequal),
            days=DayRange(min(unequal), max(unequal)),
            allocated=Energy(sum(allocated_wh for allocated_wh, _ in unequal.values())),
            delivered=Energy(sum(delivered_wh for _, delivered_wh in unequal.values())),
        )


def _sum_allocation(energies: Mapping[str, DayEnergy | MarkedEnergy]) -> _Allocation:
    points = [point for energy in energies.values() for point in energy.points]
    registers = [wh for point in points for wh in (point.allocated_wh, point.sold_wh) if wh]
    return _Allocation(
        {point.point: (sum(point.allocated_wh), sum(point.sold_wh)) for point in points},
        sum(map(any, zip_longest(*registers))),
    )
