"""Delivery slots, one after another.

All are of one length but for the last of some days: where clocks change, a day is no multiple of
the slot length, and its last slot takes what remains.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass
from functools import lru_cache


@dataclass(frozen=True, slots=True)
class Slot:
    """A delivery slot: half-open interval of UTC time."""

    start_s: int
    length_s: int

    @property
    def end_s(self) -> int:
        """First second after the slot."""
        return self.start_s + self.length_s


@dataclass(frozen=True, slots=True)
class SlotRow:
    """Slots that follow each other without a gap or an end, before a run and after it alike."""

    start_s: int
    """Start of one of them, before the first odd one."""
    length_s: int
    odd: tuple[Slot, ...] = ()
    """Those of another length, in time order.

    >>> SlotRow(0, 3600, (Slot(7200, 5400),)).until(0, 15000)[-2:]
    [Slot(start_s=7200, length_s=5400), Slot(start_s=12600, length_s=3600)]
    """

    def at(self, instant_s: int) -> Slot:
        """Find the slot that an instant lies in."""
        number = bisect_right(self.odd, instant_s, key=_start_s)
        if number and instant_s < self.odd[number - 1].end_s:
            return self.odd[number - 1]
        some_start_s = self.odd[number - 1].end_s if number else self.start_s
        return Slot(instant_s - (instant_s - some_start_s) % self.length_s, self.length_s)

    @property
    def longest_s(self) -> int:
        """Length of the longest slot."""
        return max([self.length_s, *(slot.length_s for slot in self.odd)])

    def following(self, start_s: int, count: int) -> tuple[Slot, ...]:
        """List `count` slots from the one that starts at `start_s` on."""
        # All homes plan the same slots, one after the other.
        return _following(self, start_s, count)

    def until(self, start_s: int, end_s: int) -> list[Slot]:
        """List the slots that start from `start_s` on and before `end_s`."""
        slots = []
        while start_s < end_s:
            slots.append(self.at(start_s))
            start_s = slots[-1].end_s
        return slots

    def alike(self, start_s: int, end_s: int) -> tuple[int, int]:
        """Cut a stretch of time at the slots; return length and number of its first equal ones."""
        slot = self.at(start_s)
        if slot.start_s < start_s or slot.end_s > end_s or slot.length_s != self.length_s:
            return min(slot.end_s, end_s) - start_s, 1
        number = bisect_right(self.odd, start_s, key=_start_s)
        until_s = min(end_s, self.odd[number].start_s) if number < len(self.odd) else end_s
        return self.length_s, (until_s - start_s) // self.length_s


def row_of(slots: Slot | SlotRow) -> SlotRow:
    """Make a row of one slot, for runs in which all are as long as the first."""
    return slots if isinstance(slots, SlotRow) else SlotRow(slots.start_s, slots.length_s)


def _start_s(slot: Slot) -> int:
    return slot.start_s


@lru_cache(maxsize=16)
def _following(row: SlotRow, start_s: int, count: int) -> tuple[Slot, ...]:
    slots = []
    for _ in range(count):
        slots.append(row.at(start_s))
        start_s = slots[-1].end_s
    return tuple(slots)
