"""Assignment of a day's readings to the members who held the metering points on that day.

The ledger stores readings under a member, so they move when a handover is entered after the import.
Readings of a metering point that nobody holds on a day stay in place, in case it gets a holder.
"""

from typing import TYPE_CHECKING

from gridpact.community.readings.updates import plan_report
from gridpact.ledger.days.types import MarkedEnergy, MarkedPoint

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import date

    from gridpact.community.member_types import Holding
    from gridpact.community.office import Task

Holders = dict[str, tuple[str, "Holding"]]
"""The member id and terms of each metering point on one day, by the point's id on the ledger."""
DayReadings = dict[str, dict[str, MarkedPoint]]
"""One day's readings, by member id and metering point."""


def assign_readings(stored: Mapping[str, MarkedEnergy], holders: Holders) -> DayReadings:
    """Regroup a day's stored readings under the members who held the metering points that day."""
    assigned: DayReadings = {member_id: {} for member_id in stored}
    for member_id, energy in stored.items():
        for readings in energy.points:
            if readings.point not in holders:
                assigned[member_id][readings.point] = readings
                continue
            holder_id, holding = holders[readings.point]
            points = assigned.setdefault(holder_id, {})
            # Under rules 5 two members could have a copy. The holder's own was imported later.
            if member_id == holder_id or readings.point not in points:
                kept = _keep_directions(readings, holding)
                if kept.taken_wh or kept.given_wh:
                    points[readings.point] = kept
    return assigned


def plan_moves(day: date, stored: Mapping[str, MarkedEnergy], assigned: DayReadings) -> list[Task]:
    """Return the transactions that move a day's readings to the members who held the meters."""
    additions, removals = [], []
    for member_id, wanted in assigned.items():
        energy = stored.get(member_id)
        version = energy.version if energy else 0
        current = {readings.point: readings for readings in energy.points} if energy else {}
        # All additions come before any removal, so that a crash between blocks loses no reading.
        if (both := current | wanted) != current:
            version += 1
            additions.append(_report(member_id, day, version, both))
        if both != wanted:
            removals.append(_report(member_id, day, version + 1, wanted))
    return additions + removals


def _keep_directions(readings: MarkedPoint, holding: Holding) -> MarkedPoint:
    """Drop the registers of a direction in which the holder does not take part."""
    return MarkedPoint(
        readings.point,
        readings.taken_wh if holding.takes else [],
        readings.given_wh if holding.gives else [],
        readings.allocated_wh if holding.takes else [],
        readings.sold_wh if holding.gives else [],
        readings.estimated,
        readings.substitute,
        readings.provisional,
    )


def _report(member_id: str, day: date, version: int, points: Mapping[str, MarkedPoint]) -> Task:
    energy = MarkedEnergy(version, [points[point] for point in sorted(points)])
    return plan_report(member_id, day, energy)
