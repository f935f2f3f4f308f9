"""A member's metered energy, indexed by local date and time of day."""

from array import array
from collections.abc import Iterable
from datetime import date, datetime, tzinfo
from enum import StrEnum
from functools import lru_cache
from typing import NamedTuple

from gridpact.core.model import Quality
from gridpact.core.units import SECONDS_PER_DAY


class Direction(StrEnum):
    """Direction of energy flow through the meter."""

    IMPORT = "import"
    EXPORT = "export"


class SlotEnergy(NamedTuple):
    """Metered import and export of one slot."""

    start_s: int
    import_wh: int
    export_wh: int
    quality: Quality


class LocalSlot(NamedTuple):
    """The start of a slot in local time."""

    day: date
    time: int
    """Index of the slot within a day without a daylight saving change."""


class _Day:
    """The readings of a day in columns, which take a fifth of the memory of an object per slot."""

    __slots__ = ("exports_wh", "imports_wh", "starts_s")

    def __init__(self, slots: int) -> None:
        self.starts_s = array("q", [0]) * slots
        self.imports_wh: list[int | None] = [None] * slots
        self.exports_wh: list[int | None] = [None] * slots

    def get_profile(self, direction: Direction) -> list[int | None]:
        """Return the energy by time of day; None where there is no reading."""
        return self.imports_wh if direction is Direction.IMPORT else self.exports_wh


@lru_cache(maxsize=2**13)  # All members have the same slots; this holds 85 days of quarter-hours.
def _localize(start_s: int, zone: tzinfo, length_s: int) -> LocalSlot:
    start = datetime.fromtimestamp(start_s, zone)
    return LocalSlot(start.date(), (start.hour * 60 + start.minute) * 60 // length_s)


class History:
    """Energy by day and time of day; of an hour repeated by daylight saving, the later is kept."""

    def __init__(self, slots: Iterable[SlotEnergy], zone: tzinfo, length_s: int) -> None:
        self.zone, self.length_s = zone, length_s
        self.slots_per_day = SECONDS_PER_DAY // length_s
        self.days: dict[date, _Day] = {}
        self.revision = 0
        """A number that grows with every change."""
        self.last_start_s = 0
        """Start of the latest slot that was ever added, in Unix seconds."""
        self.update(slots)

    def update(self, slots: Iterable[SlotEnergy]) -> None:
        """Add slots' metered energy, replacing any stored for the same local date and time."""
        for start_s, import_wh, export_wh, _ in slots:
            day, time = _localize(start_s, self.zone, self.length_s)
            if (known := self.days.get(day)) is None:
                known = self.days[day] = _Day(self.slots_per_day)
            before = (known.starts_s[time], known.imports_wh[time], known.exports_wh[time])
            if before != (start_s, import_wh, export_wh):
                known.starts_s[time] = start_s
                known.imports_wh[time] = import_wh
                known.exports_wh[time] = export_wh
                self.revision += 1
                self.last_start_s = max(self.last_start_s, start_s)

    def prune(self, count: int) -> None:
        """Keep only the latest `count` days."""
        for day in sorted(self.days)[:-count]:
            del self.days[day]
            self.revision += 1

    def localize(self, start_s: int) -> LocalSlot:
        """Return the local date and time of day of a slot."""
        return _localize(start_s, self.zone, self.length_s)

    def energy_wh(self, local_slot: LocalSlot, direction: Direction) -> int | None:
        """Return the metered energy of a slot, or None if it is unknown."""
        known = self.days.get(local_slot.day)
        return None if known is None else known.get_profile(direction)[local_slot.time]

    def list_profiles(
        self, direction: Direction, before_s: int, count: int
    ) -> dict[date, list[int | None]]:
        """Return the slot energies of up to `count` days before a time, latest day first."""
        last = self.localize(before_s - 1).day
        profiles = {}
        for day in sorted((day for day in self.days if day <= last), reverse=True)[:count]:
            known = self.days[day]
            profile = known.get_profile(direction)
            if self.last_start_s < before_s:
                profiles[day] = profile.copy()
            else:
                slots = zip(known.starts_s, profile, strict=True)
                profiles[day] = [wh if start_s < before_s else None for start_s, wh in slots]
        return profiles

    def complete_days(self) -> list[date]:
        """Return the nearly complete days, allowing for the hour that daylight saving skips."""
        max_gaps = self.slots_per_day // 20
        days = self.days.items()
        return sorted(day for day, known in days if known.imports_wh.count(None) <= max_gaps)

    def sum_wh(self, day: date, direction: Direction) -> int:
        """Return the total energy of a day in one direction."""
        known = self.days.get(day)
        return 0 if known is None else sum(filter(None, known.get_profile(direction)))


def format_time_of_day(time: int, length_s: int) -> str:
    """Format a slot index as a time of day, such as 18:00."""
    minutes = time * length_s // 60
    return f"{minutes // 60:02}:{minutes % 60:02}"
