"""Delivery slots and sequences of them.

All slots have the same length, except the last one of a day on which the clocks change. Such a day
may not be a multiple of the slot length, and its last slot takes the remainder.
"""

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
        """Exclusive end of the slot, in Unix seconds."""
        return self.start_s + self.length_s


@dataclass(frozen=True, slots=True)
class SlotRow:
    """Gapless sequence of slots that extends indefinitely before and after a run."""

    start_s: int
    """Start of any slot before the first irregular one."""
    length_s: int
    odd: tuple[Slot, ...] = ()
    """Slots of irregular length, in chronological order.

    >>> SlotRow(0, 3600, (Slot(7200, 5400),)).until(0, 15000)[-2:]
    [Slot(start_s=7200, length_s=5400), Slot(start_s=12600, length_s=3600)]
    """

    def at(self, instant_s: int) -> Slot:
        """Return the slot that contains an instant."""
        number = bisect_right(self.odd, instant_s, key=_get_start_s)
        if number and instant_s < self.odd[number - 1].end_s:
            return self.odd[number - 1]
        some_start_s = self.odd[number - 1].end_s if number else self.start_s
        return Slot(instant_s - (instant_s - some_start_s) % self.length_s, self.length_s)

    @property
    def longest_s(self) -> int:
        """Length of the longest slot."""
        return max([self.length_s, *(slot.length_s for slot in self.odd)])

    def following(self, start_s: int, count: int) -> tuple[Slot, ...]:
        """Return `count` consecutive slots, the first of which starts at `start_s`."""
        # Cached, because every household schedules the same slots in turn.
        return _list_following_slots(self, start_s, count)

    def until(self, start_s: int, end_s: int) -> list[Slot]:
        """Return the slots from `start_s` on that start before `end_s`."""
        slots = []
        while start_s < end_s:
            slots.append(self.at(start_s))
            start_s = slots[-1].end_s
        return slots

    def alike(self, start_s: int, end_s: int) -> tuple[int, int]:
        """Cut an interval at slot boundaries, and count its leading pieces of equal length.

        Returns the length of the first piece in seconds, and the number of consecutive pieces from
        there on that can be treated alike.
        """
        slot = self.at(start_s)
        if slot.start_s < start_s or slot.end_s > end_s or slot.length_s != self.length_s:
            return min(slot.end_s, end_s) - start_s, 1
        number = bisect_right(self.odd, start_s, key=_get_start_s)
        until_s = min(end_s, self.odd[number].start_s) if number < len(self.odd) else end_s
        return self.length_s, (until_s - start_s) // self.length_s


def row_of(slots: Slot | SlotRow) -> SlotRow:
    """Return a `SlotRow` unchanged, or build a regular one from a single slot."""
    return slots if isinstance(slots, SlotRow) else SlotRow(slots.start_s, slots.length_s)


def _get_start_s(slot: Slot) -> int:
    return slot.start_s


@lru_cache(maxsize=128)
def _list_following_slots(row: SlotRow, start_s: int, count: int) -> tuple[Slot, ...]:
    slots = []
    for _ in range(count):
        slots.append(row.at(start_s))
        start_s = slots[-1].end_s
    return tuple(slots)
