"""Plants that have fed in nothing on the latest days of the stored readings."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.members.terms import ledger_point_id
from gridpact.community.readings.amounts import HISTORY_DAYS
from gridpact.community.readings.shapes import SILENT_DAYS, report_silence

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from datetime import date

    from gridpact.community.findings import Finding
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.ledger.days.types import DayEnergy


def check_plants(office: Office, people: Iterable[Person]) -> list[Finding]:
    """Warn of silent plants. Days are read backwards, and only until every plant has fed in."""
    days = office.entries.list_days("energy")[-HISTORY_DAYS:]
    if len(days) < SILENT_DAYS:
        return []
    plants = {
        ledger_point_id(office, holding.point): (person.member.name, holding)
        for person in people
        for holding in person.member.holdings
        if holding.gives and holding.first_day <= days[-1] <= holding.last_day
    }
    silent: dict[str, list[date]] = {point: [] for point in plants}
    undecided = set(plants)
    for day in reversed(days):
        if not undecided:
            break
        feeds_in = office.entries.summarize_day("energy", day, _list_feed_in)
        for point in undecided & feeds_in.keys():
            if feeds_in[point]:
                undecided.remove(point)
            else:
                silent[point].append(day)
    return [
        report_silence(name if name == held.point else f"{name}, {held.point}", run[-1], run[0])
        for point, (name, held) in plants.items()
        # A point with both directions that has never fed in may have no plant.
        if len(run := silent[point]) >= SILENT_DAYS and not (held.takes and point in undecided)
    ]


def _list_feed_in(energies: Mapping[str, DayEnergy]) -> dict[str, bool]:
    """Tell for each metering point with measured feed-in whether any of it is above zero."""
    return {
        point.point: any(point.given_wh)
        for energy in energies.values()
        for point in energy.points
        if point.given_wh and not point.estimated
    }
