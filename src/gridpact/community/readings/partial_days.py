"""The measured parts of incomplete days, which wait in the community's folder for the rest.

The ledger holds only whole days. A part is kept until the ledger has a measurement for each
interval of its day, so it also outlasts an estimate, whose intervals may be longer than its own.
"""

from datetime import datetime
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.members.terms import ledger_point_id
from gridpact.energy.tables.calendar import day_bounds
from gridpact.ledger.days.types import MarkedPoint

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.ledger.days.types import DayEnergy

# The partners' copy of every release accepts this folder, but no new name beside it.
PARTIAL_DAYS = "differences/partial-days.json"


class PartialDay(msgspec.Struct, frozen=True):
    """A metering point's readings for a part of one day."""

    point: str
    """The metering point, as the member table spells it."""
    start_s: int
    """Start of the day in Unix seconds, like `end_s`."""
    end_s: int
    registers_wh: tuple[list[int], list[int], list[int], list[int]]
    """Consumption, feed-in and the allocated part of each, with zeros in the gaps."""
    gaps: list[int]
    """Indices of the intervals without a value. The next two fields index the quality marks."""
    substitute: list[int]
    provisional: list[int]
    is_archived: bool
    """Whether all values come from messages, which the archive keeps with their cancellations."""

    def to_readings(self, name: str) -> MarkedPoint:
        """Return the day under the point's id on the ledger, with the gaps marked as estimates."""
        return MarkedPoint(name, *self.registers_wh, self.gaps, self.substitute, self.provisional)


def build_partial_day(
    office: Office, point: str, day: date, readings: MarkedPoint, *, is_archived: bool
) -> PartialDay:
    """Return the measured part of a day's readings."""
    gaps = set(readings.estimated)
    taken, given, allocated, sold = (
        [0 if index in gaps else wh for index, wh in enumerate(register)]
        for register in (
            readings.taken_wh,
            readings.given_wh,
            readings.allocated_wh,
            readings.sold_wh,
        )
    )
    ((start_s, end_s),) = day_bounds(day, 1, office.settings.zone)
    marks = readings.estimated, readings.substitute, readings.provisional
    return PartialDay(point, start_s, end_s, (taken, given, allocated, sold), *marks, is_archived)


def read_partial_days(
    office: Office, new: Sequence[PartialDay] = ()
) -> dict[tuple[str, date, bool], PartialDay]:
    """Return the stored and `new` parts that the ledger's readings have not superseded.

    The key is the point's id on the ledger, the day, and whether the part states the grid
    operator's allocation. Parts with and without an allocation cannot complete each other.
    """
    zone = office.settings.zone
    parts = {}
    for part in (*read_list(office.folder / PARTIAL_DAYS, PartialDay), *new):
        name = ledger_point_id(office, part.point)
        day = datetime.fromtimestamp(part.start_s, zone).date()
        is_stated = any(part.registers_wh[2:])
        measured = office.entries.summarize_day("energy", day, _list_measured)
        is_superseded = name in measured and (measured[name] or not is_stated)
        # The bounds differ if the community's time zone was corrected after the import.
        if not is_superseded and (part.start_s, part.end_s) in day_bounds(day, 1, zone):
            parts[name, day, is_stated] = part
    return parts


def _list_measured(energies: Mapping[str, DayEnergy]) -> dict[str, bool]:
    """Return the points without estimates, and whether each has the operator's allocation."""
    return {
        point.point: bool(point.allocated_wh or point.sold_wh)
        for energy in energies.values()
        for point in energy.points
        if not point.estimated
    }


def keep_partial_days(
    office: Office, new: Sequence[PartialDay], has_ended: Callable[[date], bool]
) -> None:
    """Store an import's parts, and delete the superseded ones. Call it after the ledger's write."""
    parts = [
        part for (_, day, _), part in read_partial_days(office, new).items() if not has_ended(day)
    ]
    if parts != read_list(office.folder / PARTIAL_DAYS, PartialDay):
        write_list(office.folder / PARTIAL_DAYS, parts)


def erase_partial_days(folder: Path, is_own: Callable[[str, int, int], bool]) -> None:
    """Remove the parts of a member, which `is_own` tells by their point, start and end."""
    stored = read_list(folder / PARTIAL_DAYS, PartialDay)
    kept = [part for part in stored if not is_own(part.point, part.start_s, part.end_s)]
    if len(kept) < len(stored):
        write_list(folder / PARTIAL_DAYS, kept)
