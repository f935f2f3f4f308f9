"""Whether the readings of each meter follow each other as its intervals do.

Here labels near a change of clocks become instants, told apart by the readings before, and gaps,
repetitions and clocks that go back are found, named by line or let pass by the scenario's policy.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import shown
from gridpact.core.model import Repeats
from gridpact.energy.tables.calendar import local_text
from gridpact.energy.tables.timestamps import NOT_A_TIME

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import tzinfo

    from numpy.typing import NDArray

    from gridpact.core.model import DataPolicy
    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.readings import Readings
    from gridpact.energy.tables.problems import Complaints
    from gridpact.energy.tables.timestamps import Clock

_SPAN = 2**34
"""Longer than all times: keeps the times of meters apart in one array."""
NEW_INTERVAL_ROWS = 8
"""Equal steps in a row that are another interval, and no gaps that happen to be alike."""


def in_order(meters: IntArray, times: IntArray) -> IntArray:
    """Sort readings by meter, each meter's as the file has them or, newest first, backwards."""
    order = np.arange(len(meters))
    if not (meters[1:] >= meters[:-1]).all():
        order = np.argsort(meters, kind="stable")
    same = (np.diff(meters[order]) == 0) & (times[order][1:] >= 0) & (times[order][:-1] >= 0)
    steps = np.diff(times[order])[same]
    if (steps < 0).sum() <= (steps > 0).sum():
        return order
    back = np.argsort(meters[::-1], kind="stable")
    return len(meters) - 1 - back


def common_step_s(meters: IntArray, times: IntArray, numbers: IntArray) -> int | None:
    """Find the most common step between readings of a meter; the shorter of equals."""
    step = np.diff(times)
    usable = (np.diff(meters) == 0) & (np.diff(numbers) == 1) & (step > 0) & (times[:-1] >= 0)
    found, counts = np.unique(step[usable], return_counts=True)
    return int(found[counts.argmax()]) if len(found) else None


@dataclass(slots=True)
class MeterOrder:
    """Compares the readings of one file, meter by meter, with the intervals they stand for."""

    readings: Readings
    places: IntArray
    """Where in `readings` each is; the other arrays are in this order."""
    meters: IntArray
    times: IntArray
    """Of the labels, or marks of the clock; marks are replaced."""
    numbers: IntArray
    """Which reading of its meter each is, rows that could not be read counted in."""
    interval_s: int
    clock: Clock
    zone: tzinfo
    """Of labels, for messages."""
    start_of: Callable[[int], int]
    """From the time of a label to the start of its interval in seconds UTC."""
    policy: DataPolicy
    complaints: Complaints
    gaps: int = 0
    """Missing intervals that were let pass."""
    repeats: int = 0
    """Readings that gave way to another one of the same time."""

    def resolve(self) -> None:
        """Replace marks by instants, and complain of labels that are no times."""
        times, meters = self.times, self.meters
        for index in np.flatnonzero(times == NOT_A_TIME).tolist():
            message = "is not a time; write 2016-06-09 14:15, with seconds, Z or an offset such as "
            self._note(index, f"{shown(self._label(index))} {message}+01:00 if you like")
        jumped: tuple[int, int] | None = None
        last = meter = -1
        normal = np.maximum.accumulate(np.where(times >= 0, np.arange(len(times)), -1))
        for index in np.flatnonzero((times < 0) & (times != NOT_A_TIME)).tolist():
            if meters[index] != meter:
                jumped, last, meter = None, -1, int(meters[index])
            before = max(int(normal[index]), last)
            previous = int(times[before]) if before >= 0 and meters[before] == meter else -1
            found, skipped = self.clock.candidates(int(times[index]), self.interval_s)
            if not found:
                self._nonexistent(index)
                continue
            expected = previous + self.interval_s
            later = [time for time in found if time > previous]
            times[index] = expected if expected in found else (later or found)[0]
            last = index
            if skipped:
                jumped = (index, int(times[index]))
            elif jumped is not None:
                if jumped[1] == times[index]:
                    # The label that the clocks skip was not the end of the interval before: the
                    # file does not follow the zone's clocks at all.
                    self._nonexistent(jumped[0])
                jumped = None

    def _nonexistent(self, index: int) -> None:
        self.times[index] = NOT_A_TIME
        self._note(
            index,
            f"{self._label(index)} does not exist in the time zone {self.zone}: clocks jump over "
            "it; write times with an offset, or set profiles.time_zone to the fixed offset that "
            "the file uses",
        )

    def follow(self) -> IntArray:
        """Compare each reading with the one before; the indices of those that count."""
        rows = np.flatnonzero(self.times >= 0)
        if len(rows) == 0:
            return rows
        times, meters, numbers = self.times[rows], self.meters[rows], self.numbers[rows]
        reached = np.maximum.accumulate(times + meters * _SPAN) - meters * _SPAN
        new = np.diff(meters, prepend=-1) != 0
        step = times - np.roll(reached, 1)
        room = np.maximum(1, numbers - np.roll(numbers, 1)) * self.interval_s
        advances = new | (step > 0)
        odd = ~new & ((step <= 0) | (step % self.interval_s != 0) | (step > room))
        changed = self._changed(rows, step, new | ~advances)
        gaps = odd & (step > 0) & (step % self.interval_s == 0)
        if self.policy.substitute_gaps:
            self.gaps = int(((step - room)[gaps & ~changed] // self.interval_s).sum())
            odd &= ~gaps
        latest = np.maximum.accumulate(np.where(advances, np.arange(len(rows)), -1))
        kept = advances.copy()
        holders: dict[int, int] = {}
        for index in np.flatnonzero(odd & ~changed).tolist():
            last = int(latest[index - 1])
            if self._odd(rows, index, last, int(step[index]), int(room[index])):
                kept[holders.get(last, last)] = False
                kept[index] = True
                holders[last] = index
        found: IntArray = rows[kept]
        return found

    def _changed(
        self, rows: IntArray, step: IntArray, breaks: NDArray[np.bool_]
    ) -> NDArray[np.bool_]:
        """Complain where another interval begins; which rows follow each other by it."""
        same = np.diff(step, prepend=0) == 0
        run = np.cumsum(~same | breaks)
        length = np.bincount(run)[run]
        changed: NDArray[np.bool_] = (
            (length >= NEW_INTERVAL_ROWS) & (step != self.interval_s) & (step > 0) & ~breaks
        )
        for index in np.flatnonzero(changed & np.insert(~changed[:-1], 0, True)).tolist():
            self._note(
                int(rows[index]),
                f"from here on rows are {step[index]} s apart, elsewhere {self.interval_s} s; "
                "allowed: one interval per file; save the two parts as files of their own and name "
                "both: file = [..., ...]",
            )
        return changed

    def _odd(self, rows: IntArray, index: int, last: int, step_s: int, room_s: int) -> bool:
        """Report a reading that is not one interval after the one before, or let it pass.

        Returns:
            whether it takes the place of the one before.
        """
        row, label = int(rows[index]), self._label(int(rows[index]))
        before = f"{self.complaints.unit} {self.readings.lines[self.places[rows[last]]]}"
        if step_s == 0:
            if self.policy.repeats is Repeats.REFUSE:
                message = f"{label} is the time of {before} again; remove one of them, or set "
                self._note(row, f'{message}profiles.duplicates = "first" or "last"')
                return False
            self.repeats += 1
            return self.policy.repeats is Repeats.LAST
        before += f" ({self._label(int(rows[last]))})"
        if step_s < 0:
            message = f"{label} is before {before}; times must increase: sort the rows, and write "
            self._note(row, f"{message}offsets if clocks were set back")
            return False
        time_s = int(self.times[row])
        if step_s % self.interval_s:
            changed = self._offset_s(time_s - step_s) != self._offset_s(time_s)
            remedy = (
                "clocks change in between: give the file in shorter intervals"
                if changed
                else "correct the time"
            )
            message = f"{label} is {step_s} s after {before}; allowed: steps of {self.interval_s} s"
            self._note(row, f"{message}; {remedy}")
            return False
        missing = (step_s - room_s) // self.interval_s
        since = self.start_of(time_s - step_s + room_s)
        hint = (
            "; clocks are set back here: if the file does not follow them, set profiles.time_zone "
            "to its fixed offset"
            if self._offset_s(since - 1) > self._offset_s(since + missing * self.interval_s)
            else ""
        )
        start = local_text(since, self.zone)
        message = f"{missing} intervals are missing before {label}, from {start} on{hint}"
        self._note(row, f'{message}; add them, or set profiles.gaps = "substitute"')
        return False

    def _label(self, index: int) -> str:
        return str(self.readings.labels[int(self.places[index])] or "").strip()

    def _note(self, index: int, message: str) -> None:
        self.complaints.note(int(self.readings.lines[self.places[index]]), message)

    def _offset_s(self, instant_s: int) -> float:
        offset = datetime.fromtimestamp(instant_s, self.zone).utcoffset()
        return offset.total_seconds() if offset else 0.0
