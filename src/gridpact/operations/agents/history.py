"""A member's metered energy, indexed by local date and time of day."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import date, datetime, tzinfo
from enum import StrEnum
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


class History:
    """Energy by day and time of day; of an hour repeated by daylight saving, the later is kept."""

    def __init__(self, slots: Iterable[SlotEnergy], zone: tzinfo, length_s: int) -> None:
        self.zone, self.length_s = zone, length_s
        self.slots_per_day = SECONDS_PER_DAY // length_s
        self.days: dict[date, dict[int, SlotEnergy]] = {}
        self.revision = 0
        """A number that grows with every change."""
        self.last_start_s = 0
        """Start of the latest slot that was ever added, in Unix seconds."""
        self.update(slots)

    def update(self, slots: Iterable[SlotEnergy]) -> None:
        """Add slots' metered energy, replacing any stored for the same local date and time."""
        for slot in slots:
            day, time = self.localize(slot.start_s)
            known = self.days.setdefault(day, {})
            if known.get(time) != slot:
                known[time] = slot
                self.revision += 1
                self.last_start_s = max(self.last_start_s, slot.start_s)

    def prune(self, count: int) -> None:
        """Keep only the latest `count` days."""
        for day in sorted(self.days)[:-count]:
            del self.days[day]
            self.revision += 1

    def localize(self, start_s: int) -> LocalSlot:
        """Return the local date and time of day of a slot."""
        start = datetime.fromtimestamp(start_s, self.zone)
        return LocalSlot(start.date(), (start.hour * 60 + start.minute) * 60 // self.length_s)

    def energy_wh(self, local_slot: LocalSlot, direction: Direction) -> int | None:
        """Return the metered energy of a slot, or None if it is unknown."""
        slot = self.days.get(local_slot.day, {}).get(local_slot.time)
        if slot is None:
            return None
        return slot.import_wh if direction is Direction.IMPORT else slot.export_wh

    def list_profiles(
        self, direction: Direction, before_s: int, count: int
    ) -> dict[date, list[int | None]]:
        """Return the slot energies of up to `count` days before a time, latest day first."""
        last = self.localize(before_s - 1).day
        is_import = direction is Direction.IMPORT
        profiles = {}
        for day in sorted((day for day in self.days if day <= last), reverse=True)[:count]:
            profile: list[int | None] = [None] * self.slots_per_day
            for time, (start_s, import_wh, export_wh, _) in self.days[day].items():
                if start_s < before_s:
                    profile[time] = import_wh if is_import else export_wh
            profiles[day] = profile
        return profiles

    def complete_days(self) -> list[date]:
        """Return the nearly complete days, allowing for the hour that daylight saving skips."""
        min_slots = self.slots_per_day - self.slots_per_day // 20
        return sorted(day for day, slots in self.days.items() if len(slots) >= min_slots)

    def sum_wh(self, day: date, direction: Direction) -> int:
        """Return the total energy of a day in one direction."""
        slots = self.days.get(day, {}).values()
        return sum(
            slot.import_wh if direction is Direction.IMPORT else slot.export_wh for slot in slots
        )


def format_time_of_day(time: int, length_s: int) -> str:
    """Format a slot index as a time of day, such as 18:00."""
    minutes = time * length_s // 60
    return f"{minutes // 60:02}:{minutes % 60:02}"
