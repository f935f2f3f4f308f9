"""Kept slots by day and time of day, as the wall clock of the home has them."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import date, datetime, tzinfo
from typing import NamedTuple

from gridpact.apps.meter.slots import Direction, SlotEnergy

DAY_S = 86_400


class Place(NamedTuple):
    """When a slot begins, by the wall clock."""

    day: date
    time: int
    """Number of the slot in a day without a change of clocks."""


class History:
    """Energy by day and time of day; an hour that comes twice counts once, the later one."""

    def __init__(self, slots: Iterable[SlotEnergy], zone: tzinfo, length_s: int) -> None:
        self.zone, self.length_s = zone, length_s
        self.in_a_day = DAY_S // length_s
        self.days: dict[date, dict[int, SlotEnergy]] = {}
        for slot in slots:
            day, time = self.place(slot.start_s)
            self.days.setdefault(day, {})[time] = slot

    def place(self, start_s: int) -> Place:
        """Return day and time of day of a slot."""
        start = datetime.fromtimestamp(start_s, self.zone)
        return Place(start.date(), (start.hour * 60 + start.minute) * 60 // self.length_s)

    def energy_wh(self, place: Place, direction: Direction) -> int | None:
        """Return what passed the meter then; None where nothing is known."""
        slot = self.days.get(place.day, {}).get(place.time)
        if slot is None:
            return None
        return slot.import_wh if direction is Direction.IMPORT else slot.export_wh

    def whole_days(self) -> list[date]:
        """Return days of which nearly all is known: a change of clocks leaves out an hour."""
        least = self.in_a_day - self.in_a_day // 20
        return sorted(day for day, slots in self.days.items() if len(slots) >= least)

    def sum_wh(self, day: date, direction: Direction) -> int:
        """Add up a day."""
        slots = self.days.get(day, {}).values()
        return sum(s.import_wh if direction is Direction.IMPORT else s.export_wh for s in slots)


def clock_text(time: int, length_s: int) -> str:
    """Format a time of day: 18:00."""
    minutes = time * length_s // 60
    return f"{minutes // 60:02}:{minutes % 60:02}"
