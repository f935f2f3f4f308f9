"""Parsing of meter file timestamps into instants, including daylight-saving changes.

Most labels denote one instant. Near a clock change a label may denote two instants or none, and
only the neighbouring rows resolve it. `Clock.times` marks such labels, and `Clock.candidates` lists
their possible instants.
"""

from __future__ import annotations

import re
from datetime import UTC, date, datetime, timedelta, tzinfo
from functools import lru_cache
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import IntervalLabel
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE, SECONDS_PER_DAY

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    import polars as pl

    from gridpact.core.quantize import IntArray

EPOCH_DAY = date(1970, 1, 1).toordinal()
NOT_A_TIME = -(2**60)
"""Sentinel for a label that is not a valid timestamp."""
_SPECIAL = NOT_A_TIME + 1
"""Mark of the first label near a clock change; later ones count upwards."""
_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_OTHER_MONTHS = {"mrz": 3, "mai": 5, "okt": 10, "dez": 12}
_CLOCK = r"(?P<hour>\d\d?)[:.](?P<minute>\d\d)(?::(?P<second>\d\d)(?:[.,]0{1,9})?)?"
_TIME = re.compile(
    r"(?:(?P<year>(?:19|2[01])\d\d)(?P<sign>[-./]?)(?P<month>\d\d?)(?P=sign)(?P<day>\d\d?)"
    r"|(?P<one>\d\d?)(?P<between>[-./ ])(?P<two>\d\d?|[A-Za-z]{3,9})(?P=between)"
    r"(?P<short>\d{4}|\d\d))"
    rf"(?:(?:T|,? +){_CLOCK}(?: ?(?P<half>[AaPp])\.?[Mm]\.?)?)?"
    r"(?: ?(?P<utc>Z|UTC)| ?(?P<ahead>[+-])(?P<hours>\d\d):?(?P<minutes>\d\d))?"
    r"(?: [-\u2013] .*)?",  # the end of a span
    re.ASCII,
)
_UNIX = re.compile(r"([1-3]\d{9})(000)?", re.ASCII)
"""Seconds or milliseconds since 1970."""
_OF_DAY = re.compile(rf"(?:1899-12-3[01] )?{_CLOCK}(?: ?[AaPp]\.?[Mm]\.?)?", re.ASCII)
"""A time of day. Workbooks attach it to the day before their epoch."""


def looks_like_a_time(text: str) -> bool:
    """Whether a cell holds a date, with or without a time of day."""
    return _TIME.fullmatch(text.strip()) is not None


def looks_like_seconds(text: str) -> bool:
    """Whether a cell may hold Unix seconds. Meter numbers can look the same."""
    return _UNIX.fullmatch(text.strip()) is not None


def looks_like_a_clock(text: str) -> bool:
    """Whether a cell holds a time of day alone."""
    return _OF_DAY.fullmatch(text.strip()) is not None


def by_text(texts: pl.Series, number_of: Callable[[str], int]) -> IntArray:
    """Map each text to a number, calling `number_of` once per distinct text."""
    import polars as pl

    coded = texts.fill_null("").cast(pl.Categorical)
    known, codes = coded.unique(), coded.to_physical().to_numpy()
    numbers = np.zeros(int(codes.max(initial=0)) + 1, dtype=np.int64)
    numbers[known.to_physical().to_numpy()] = [number_of(text) for text in known.cast(pl.String)]
    found: IntArray = numbers[codes]
    return found


def month_first(labels: Iterable[str]) -> bool | None:
    """Tell whether dates such as 3/4/2024 have the month first; None when they can be both.

    A number above 12 decides, else the reading in which one day follows the other.

    >>> month_first(["12/31/2023", "1/1/2024"]), month_first(["1/6/2024", "2/6/2024"])
    (True, False)
    >>> month_first(["3/4/2024 00:00"]) is None
    True
    """
    pairs = set()
    for label in labels:
        found = _TIME.fullmatch(label.strip())
        if found and found["one"] and found["between"] != "." and found["two"].isdecimal():
            pairs.add((int(found["one"]), int(found["two"]), _year(found["short"])))
    if not pairs or any(one > 12 for one, _, _ in pairs):
        return False
    if any(two > 12 for _, two, _ in pairs):
        return True
    by_day = {date(year, two, one) for one, two, year in pairs if one and two and year}
    by_month = {date(year, one, two) for one, two, year in pairs if one and two and year}
    if by_day == by_month or not by_day:
        return False
    follows = [(max(days) - min(days)).days < 2 * len(days) for days in (by_day, by_month)]
    return None if follows[0] == follows[1] else follows[1]


def _year(text: str) -> int:
    return int(text) if len(text) == 4 else 2000 + int(text)


class Clock:
    """Parser for the timestamp labels of one file.

    Args:
        zone: time zone of labels without an offset.
        label: whether a label is the start or the end of its interval.
        reach_s: longest possible interval, in seconds.
        month_first: whether 3/4/2024 is the fourth of March.
    """

    def __init__(
        self, zone: tzinfo, label: IntervalLabel, reach_s: int, *, month_first: bool = False
    ) -> None:
        self._zone, self._label, self._month_first = zone, label, month_first
        self._reach_s = reach_s if label is IntervalLabel.END else 0
        self._special: list[datetime] = []

    def times(self, labels: pl.Series) -> IntArray:
        """Return each label's instant in Unix seconds, or a negative mark."""
        return by_text(labels, lambda label: self._time(label.strip()))

    def candidates(self, mark: int, interval_s: int) -> tuple[list[int], bool]:
        """Return the instants that a marked label can denote, in ascending order.

        Returns:
            The instants, empty if the clock change skips the label, and whether the label is a
            nonexistent local time. Such a label can still end the interval before the change:
            02:00 where 03:00 follows 01:59.
        """
        naive = self._special[mark - _SPECIAL]
        found = _instants(naive, self._zone)
        shown = bool(found)
        if self._label is IntervalLabel.END:
            # Some files write the wall clock at the end, others their start plus the interval.
            start = naive - timedelta(seconds=interval_s)
            found |= {instant + interval_s for instant in _instants(start, self._zone)}
        return sorted(found), not shown

    def guesses(self, times: IntArray) -> IntArray:
        """Return `times` with each mark replaced by the earliest instant that it can denote."""
        found = times.copy()
        for mark, naive in enumerate(self._special, start=_SPECIAL):
            found[times == mark] = min(_instants(naive, self._zone), default=NOT_A_TIME)
        return found

    def _time(self, text: str) -> int:
        found = _TIME.fullmatch(text)
        if found is None:
            unix = _UNIX.fullmatch(text)
            return int(unix[1]) if unix else NOT_A_TIME
        naive_s = self._naive_s(found)
        if naive_s is None or found["utc"]:
            return NOT_A_TIME if naive_s is None else naive_s
        if found["ahead"]:
            offset_s = int(found["hours"]) * 3600 + int(found["minutes"]) * 60
            if int(found["hours"]) > 14 or int(found["minutes"]) > 59:
                return NOT_A_TIME
            return naive_s - offset_s if found["ahead"] == "+" else naive_s + offset_s
        offset = constant_offset_s(naive_s // SECONDS_PER_DAY, self._zone, self._reach_s)
        if offset is not None:
            return naive_s - offset
        self._special.append(_EPOCH + timedelta(seconds=naive_s))
        return _SPECIAL + len(self._special) - 1

    def _naive_s(self, found: re.Match[str]) -> int | None:
        """Return naive wall-clock seconds since 1970, or None for an invalid time."""
        hour, minute, second = (int(found[name] or 0) for name in ("hour", "minute", "second"))
        if found["half"]:
            if not 1 <= hour <= 12:
                return None
            hour = hour % 12 + 12 * (found["half"] in "Pp")
        end_of_day = (hour, minute, second) == (24, 0, 0) and self._label is IntervalLabel.END
        if second > 59 or minute > 59 or (hour > 23 and not end_of_day):
            return None
        if found["year"]:
            year, month, day = (int(found[name]) for name in ("year", "month", "day"))
        else:
            year, first, second_text = _year(found["short"]), int(found["one"]), found["two"]
            if second_text.isdecimal():
                day, month = first, int(second_text)
                if self._month_first and found["between"] != ".":
                    day, month = month, day
            else:
                name = second_text.lower()[:3]
                month = _MONTHS.index(name) + 1 if name in _MONTHS else _OTHER_MONTHS.get(name, 0)
                day = first
        try:
            moment = date(year, month, day)
        except ValueError:
            return None
        if not FIRST_DATE <= moment <= LAST_DATE:
            return None
        days = moment.toordinal() - EPOCH_DAY
        return days * SECONDS_PER_DAY + hour * 3600 + minute * 60 + second


_EPOCH = datetime(1970, 1, 1)  # noqa: DTZ001 - a wall clock, which no zone goes with


@lru_cache(maxsize=4096)
def constant_offset_s(day: int, zone: tzinfo, reach_s: int) -> int | None:
    """Return the UTC offset of a local day, or None if it changes during the day.

    Args:
        day: days since 1970-01-01.
        zone: time zone of the day.
        reach_s: seconds before the day in which the offset must be the same too.
    """
    start = _EPOCH + timedelta(days=day)
    moments = (start - timedelta(seconds=reach_s), start, start + timedelta(days=1))
    offsets = {
        moment.replace(tzinfo=zone, fold=fold).utcoffset() for moment in moments for fold in (0, 1)
    }
    offset = offsets.pop()
    return None if offsets or offset is None else int(offset.total_seconds())


def _instants(naive: datetime, zone: tzinfo) -> set[int]:
    """Return the zero, one or two instants at which the wall clock shows this time."""
    earlier, later = (
        int(naive.replace(tzinfo=zone, fold=fold).astimezone(UTC).timestamp()) for fold in (0, 1)
    )
    return {earlier, later} if earlier <= later else set()


def wall_instants(naive_s: int, zone: tzinfo) -> list[int]:
    """Return the zero, one or two instants of a wall-clock time in naive seconds since 1970.

    >>> from zoneinfo import ZoneInfo
    >>> berlin = ZoneInfo("Europe/Berlin")
    >>> two_o_clock = 16887 * 86400 + 2 * 3600  # 2016-03-27, when 03:00 follows 01:59
    >>> wall_instants(two_o_clock, berlin), len(wall_instants(two_o_clock + 217 * 86400, berlin))
    ([], 2)
    """
    return sorted(_instants(_EPOCH + timedelta(seconds=naive_s), zone))
