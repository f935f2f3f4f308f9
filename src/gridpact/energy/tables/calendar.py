"""Local days and slots in UTC: day boundaries, daylight-saving changes and time zone parsing."""

import re
from dataclasses import dataclass
from datetime import date, datetime, timedelta, timezone, tzinfo
from fractions import Fraction
from functools import lru_cache
from itertools import pairwise
from typing import TYPE_CHECKING
from zoneinfo import ZoneInfo

from gridpact.core.model import Slot, SlotRow, WallClock
from gridpact.core.model.assets import utc_text
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.quantize import IntArray

FIRST_DATE = date(1971, 1, 1)
"""Earliest supported date. It leaves a year for history and offsets before Unix time zero."""
LAST_DATE = date(2199, 12, 31)
MAX_OFFSET_MINUTES = 14 * 60
_OFFSET = re.compile(r"([+-])(\d\d):([0-5]\d)", re.ASCII)


@dataclass(frozen=True, slots=True)
class Window:
    """The S consecutive slots for which a file is read."""

    edges_s: IntArray
    """Shape (S + 1,): start of each slot and end of the last, seconds UTC."""
    clock: WallClock
    """The same slots in local wall-clock time."""
    slot_s: int
    """Regular slot length, in seconds."""
    lead: int
    """Number of leading slots that are read only to fill gaps."""


@lru_cache(maxsize=64)
def parse_zone(text: str) -> tzinfo:
    """Parse a time zone name such as `Europe/Berlin`, or an offset such as `+01:00`.

    Raises:
        ValueError: the text is neither; the message lists the allowed forms.
    """
    if offset := _OFFSET.fullmatch(text):
        minutes = int(offset[2]) * 60 + int(offset[3])
        if minutes <= MAX_OFFSET_MINUTES:
            return timezone(timedelta(minutes=-minutes if offset[1] == "-" else minutes))
    try:
        return ZoneInfo(text)
    except (KeyError, ValueError, OSError) as error:
        message = Message(
            "{name} is not a known time zone; allowed: an IANA name such as 'Europe/Berlin' "
            "(needs the system's time zone data or the package tzdata), or an offset from "
            "'-14:00' to '+14:00'",
            name=repr(text),
        )
        raise ValueError(message) from error


def days_between(first: date, last: date) -> list[date]:
    """List all days from the first to the last."""
    return [first + timedelta(days=n) for n in range((last - first).days + 1)]


def midnight_s(day: date, zone: tzinfo) -> int:
    """Return the first instant of a local day, in Unix seconds.

    If a clock change skips midnight, this is the instant of the change.
    """
    return int(datetime(day.year, day.month, day.day, tzinfo=zone).timestamp())


def day_bounds(first_day: date, days: int, zone: tzinfo) -> list[tuple[int, int]]:
    """Return each local day's start and end in Unix seconds; a day may have 23 or 25 hours."""
    starts = [midnight_s(first_day + timedelta(days=i), zone) for i in range(days + 1)]
    return list(pairwise(starts))


def slots_of_days(
    first_day: date, days: int, zone: tzinfo, slot_length_s: int
) -> tuple[tuple[Slot, ...], ...]:
    """Divide local days into delivery slots, starting at each midnight.

    The number of slots is the day's length divided by the slot length, rounded half to even, and at
    least 1. Days of 23, 24 and 25 hours thus all have 12 two-hour slots. The last slot absorbs the
    remainder, so days follow each other without gap or overlap. A skipped day has no slots.

    >>> (spring,) = slots_of_days(date(2024, 3, 31), 1, ZoneInfo("Europe/Berlin"), 14400)
    >>> [slot.length_s // 3600 for slot in spring]
    [4, 4, 4, 4, 4, 3]
    """
    return tuple(
        _slots(start_s, end_s, slot_length_s)
        for start_s, end_s in day_bounds(first_day, days, zone)
    )


def row_of_days(first_day: date, days: int, zone: tzinfo, slot_length_s: int) -> SlotRow:
    """Return the slots of `slots_of_days` as a `SlotRow`, which extends in both directions."""
    bounds = day_bounds(first_day, days, zone)
    last = (_last_slot(*day, slot_length_s) for day in bounds if day[0] < day[1])
    odd = tuple(slot for slot in last if slot.length_s != slot_length_s)
    return SlotRow(bounds[0][0], slot_length_s, odd)


@lru_cache(64)  # Each run of a sweep needs the same month of history.
def _slots(start_s: int, end_s: int, length_s: int) -> tuple[Slot, ...]:
    if start_s == end_s:
        return ()
    last = _last_slot(start_s, end_s, length_s)
    before = (Slot(slot_s, length_s) for slot_s in range(start_s, last.start_s, length_s))
    return (*before, last)


def _last_slot(start_s: int, end_s: int, length_s: int) -> Slot:
    """Return the last slot of a day, which absorbs the remainder of the day's length."""
    count = max(1, round(Fraction(end_s - start_s, length_s)))
    last_s = start_s + (count - 1) * length_s
    return Slot(last_s, end_s - last_s)


def edges_s(days: Sequence[Sequence[Slot]]) -> IntArray:
    """List the start of each slot of some days and the end of the last one."""
    import numpy as np  # A meter computer uses this module, and has no numpy.

    starts = [slot.start_s for slots in days for slot in slots]
    last = next(slots[-1] for slots in reversed(days) if slots)
    return np.array([*starts, last.end_s], dtype=np.int64)


def wall_clock(days: Sequence[Sequence[Slot]], zone: tzinfo) -> WallClock:
    """Return the local wall-clock start and the length of each slot of the days."""
    import numpy as np

    starts: list[int] = []
    for slots in filter(None, days):
        first, last = _offset_s(slots[0].start_s, zone), _offset_s(slots[-1].end_s, zone)
        for slot in slots:
            offset = first if first == last else _offset_s(slot.start_s, zone)
            starts.append(slot.start_s + offset)
    lengths = [slot.length_s for slots in days for slot in slots]
    return WallClock(np.array(starts, dtype=np.int64), np.array(lengths, dtype=np.int64))


def _offset_s(instant_s: int, zone: tzinfo) -> int:
    offset = datetime.fromtimestamp(instant_s, zone).utcoffset()
    return int(offset.total_seconds()) if offset else 0


def local_text(instant_s: int, zone: tzinfo) -> str:
    """Format an instant in local time, such as `2016-06-10 00:00`."""
    return wall_text(instant_s + _offset_s(instant_s, zone))


def wall_text(wall_s: int) -> str:
    """Format a wall-clock time given in seconds since 1970."""
    return utc_text(wall_s).removesuffix("Z")
