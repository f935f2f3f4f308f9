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
from gridpact.energy.tables.encoded import map_distinct, split_distinct

if TYPE_CHECKING:
    from collections.abc import Iterable

    import polars as pl

    from gridpact.core.quantize import IntArray

EPOCH_DAY = date(1970, 1, 1).toordinal()
NOT_A_TIME = -(2**60)
"""Sentinel for a label that is not a valid timestamp."""
_FIRST_MARK = NOT_A_TIME + 1
"""Mark of the first label near a clock change; later ones count upwards."""
_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_OTHER_MONTHS = {"mrz": 3, "mai": 5, "okt": 10, "dez": 12}
_CLOCK = r"(?P<hour>\d\d?)[:.](?P<minute>\d\d)(?::(?P<second>\d\d)(?:[.,]0{1,9})?)?"
_CLOCK_START = r"(?:T|,? +)[0-9][0-9]?[:.][0-9][0-9]"
_SPAN_END = " [-\u2013] .*"
"""The second half of a label that gives both ends of its interval."""
_TIME = re.compile(
    r"(?:(?P<year>(?:19|2[01])\d\d)(?P<sign>[-./]?)(?P<month>\d\d?)(?P=sign)(?P<day>\d\d?)"
    r"|(?P<first>\d\d?)(?P<between>[-./ ])(?P<middle>\d\d?|[A-Za-z]{3,9})(?P=between)"
    r"(?P<last>\d{4}|\d\d))"
    rf"(?:(?:T|,? +){_CLOCK}(?: ?(?P<meridiem>[AaPp])\.?[Mm]\.?)?)?"
    r"(?: ?(?P<utc>Z|UTC)| ?(?P<offset_sign>[+-])(?P<hours>\d\d):?(?P<minutes>\d\d))?"
    rf"(?:{_SPAN_END})?",
    re.ASCII,
)
_UNIX = r"^[1-3][0-9]{9}(?:000)?$"
"""Seconds or milliseconds since 1970."""
_SERIAL = r"^[3-6][0-9]{4}(?:[.,][0-9]{1,20})?$"
"""A spreadsheet's serial date between 1982 and 2091."""
_SERIAL_OF_1970 = 25_569
_SERIAL_TOLERANCE_S = 5
"""A serial date that was saved with four decimals is off by up to 4.32 seconds."""
_NO_OFFSET = 2**40
"""Stands for the UTC offset of a label without one, or of a day on which it changes."""
SECONDS_PER_HOUR = 3600
_ANY_DATE, _ANY_DATE_S = "1971-01-01", 365 * SECONDS_PER_DAY
"""A date, and its wall-clock seconds, that turns a time of day into a complete label."""
_OF_DAY = re.compile(rf"(?:1899-12-3[01] )?{_CLOCK}(?: ?[AaPp]\.?[Mm]\.?)?", re.ASCII)
"""A time of day. Workbooks attach it to the day before their epoch."""


def looks_like_a_time(text: str) -> bool:
    """Whether a cell holds a date, with or without a time of day."""
    return _TIME.fullmatch(text.strip()) is not None


def looks_like_seconds(text: str) -> bool:
    """Whether a cell may hold Unix seconds. Meter numbers can look the same."""
    return re.fullmatch(_UNIX, text.strip()) is not None


def looks_like_a_clock(text: str) -> bool:
    """Whether a cell holds a time of day alone."""
    return _OF_DAY.fullmatch(text.strip()) is not None


def looks_like_serial_dates(cells: Iterable[str]) -> bool:
    """Whether a column holds a spreadsheet's serial dates: days since 1899-12-30, with fractions.

    A meter's register can have the same magnitude, so the values must also advance by a constant
    number of minutes.

    >>> looks_like_serial_dates(["45446", "45446,01042", "45446,02083"])
    True
    >>> looks_like_serial_dates(["45446", "45446.05", "45446.15", "45446.4"])
    False
    """
    import polars as pl

    texts = [cell.strip() for cell in cells]
    if not texts or not all(re.fullmatch(_SERIAL, text) for text in texts):
        return False
    times = np.unique(_parse_serial_dates(pl.Series(texts)))
    if len(times) < 3 or times[0] == NOT_A_TIME:
        return False
    steps = np.diff(times)
    step = int(steps.min())
    return SECONDS_PER_HOUR % step == 0 and 4 * int((steps == step).sum()) > 3 * len(steps)


def _parse_serial_dates(texts: pl.Series) -> IntArray:
    """Convert serial dates to wall-clock seconds; those between whole minutes are invalid."""
    import polars as pl

    days = texts.str.replace(",", ".", literal=True).cast(pl.Float64).to_numpy()
    seconds = (days - _SERIAL_OF_1970) * SECONDS_PER_DAY
    rounded = np.rint(seconds / 60).astype(np.int64) * 60
    return np.where(np.abs(seconds - rounded) <= _SERIAL_TOLERANCE_S, rounded, NOT_A_TIME)


def _split_labels(labels: pl.Series) -> tuple[pl.Series, pl.Series]:
    """Split labels into the date and the rest, each of which has few distinct values."""
    import polars as pl

    label = pl.first()
    cut = label.str.find(_CLOCK_START).fill_null(label.str.len_bytes())
    parts = (
        labels.str.replace(_SPAN_END, "")
        .to_frame()
        .select(date=label.str.slice(0, cut), rest=label.str.slice(cut))
    )
    return parts["date"], parts["rest"]


by_text = map_distinct


def month_first(labels: Iterable[str] | pl.Series) -> bool | None:
    """Return whether dates such as 3/4/2024 have the month first; None when they can be both.

    A number above 12 decides. Failing that, the order that gives consecutive days does.

    >>> month_first(["12/31/2023", "1/1/2024"]), month_first(["1/6/2024", "2/6/2024"])
    (True, False)
    >>> month_first(["3/4/2024 00:00"]) is None
    True
    """
    import polars as pl

    texts = labels if isinstance(labels, pl.Series) else pl.Series(list(labels), dtype=pl.String)
    dates, _ = _split_labels(split_distinct(texts)[0].str.strip_chars())
    pairs = set()
    for label in dates.unique().to_list():
        match = _TIME.fullmatch(label)
        if match and match["first"] and match["between"] != "." and match["middle"].isdecimal():
            pairs.add((int(match["first"]), int(match["middle"]), _expand_year(match["last"])))
    if not pairs or any(first > 12 for first, _, _ in pairs):
        return False
    if any(middle > 12 for _, middle, _ in pairs):
        return True
    valid = [fields for fields in pairs if all(fields)]
    by_day = {date(year, middle, first) for first, middle, year in valid}
    by_month = {date(year, first, middle) for first, middle, year in valid}
    if by_day == by_month or not by_day:
        return False
    follows = [(max(days) - min(days)).days < 2 * len(days) for days in (by_day, by_month)]
    return None if follows[0] == follows[1] else follows[1]


def _expand_year(text: str) -> int:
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
        self._marked: list[datetime] = []

    def times(self, labels: pl.Series) -> IntArray:
        """Return each label's instant in Unix seconds, or a negative mark."""
        texts, codes = split_distinct(labels)
        wall_s, offsets_s = self._parse(texts.str.strip_chars())
        is_local = (wall_s != NOT_A_TIME) & (offsets_s == _NO_OFFSET)
        days, day_indexes = np.unique(wall_s[is_local] // SECONDS_PER_DAY, return_inverse=True)
        offsets = (constant_offset_s(day, self._zone, self._reach_s) for day in days.tolist())
        day_offsets_s = [_NO_OFFSET if offset is None else offset for offset in offsets]
        offsets_s[is_local] = np.array(day_offsets_s, dtype=np.int64)[day_indexes]
        times = np.where(wall_s == NOT_A_TIME, NOT_A_TIME, wall_s - offsets_s)
        for index in np.flatnonzero(is_local & (offsets_s == _NO_OFFSET)).tolist():
            times[index] = _FIRST_MARK + len(self._marked)
            self._marked.append(_EPOCH + timedelta(seconds=int(wall_s[index])))
        instants: IntArray = times[codes]
        return instants

    def candidates(self, mark: int, interval_s: int) -> tuple[list[int], bool]:
        """Return the instants that a marked label can denote, in ascending order.

        Returns:
            The instants, empty if the clock change skips the label, and whether the label is a
            nonexistent local time. Such a label can still end the interval before the change:
            02:00 where 03:00 follows 01:59.
        """
        naive = self._marked[mark - _FIRST_MARK]
        instants = _instants(naive, self._zone)
        exists = bool(instants)
        if self._label is IntervalLabel.END:
            # Some files write the wall clock at the end, others their start plus the interval.
            start = naive - timedelta(seconds=interval_s)
            instants |= {instant + interval_s for instant in _instants(start, self._zone)}
        return sorted(instants), not exists

    def guesses(self, times: IntArray) -> IntArray:
        """Return `times` with each mark replaced by the earliest instant that it can denote."""
        earliest = [min(_instants(time, self._zone), default=NOT_A_TIME) for time in self._marked]
        is_marked = (times >= _FIRST_MARK) & (times < _FIRST_MARK + len(earliest))
        instants = times.copy()
        instants[is_marked] = np.array(earliest, dtype=np.int64)[times[is_marked] - _FIRST_MARK]
        return instants

    def _parse(self, labels: pl.Series) -> tuple[IntArray, IntArray]:
        """Return the wall-clock seconds and the UTC offset that each label states.

        Python parses only the distinct dates and the distinct times of day: a year has a few
        hundred of them, however many labels it has.
        """
        import polars as pl

        dates, rests = _split_labels(labels)
        wall_s, date_offsets_s = self._parse_parts(dates, "")
        clock_s, offsets_s = self._parse_parts(rests, _ANY_DATE)
        is_valid = (wall_s != NOT_A_TIME) & (clock_s != NOT_A_TIME)
        # An offset may follow a date only if no time does.
        is_valid &= (date_offsets_s == _NO_OFFSET) | (rests == "").to_numpy()
        wall_s = np.where(is_valid, wall_s + clock_s - _ANY_DATE_S, NOT_A_TIME)
        offsets_s = np.minimum(offsets_s, date_offsets_s)
        if not is_valid.all():
            is_unix, is_serial = (labels.str.contains(pattern) for pattern in (_UNIX, _SERIAL))
            unix_s = labels.filter(is_unix).str.head(10).cast(pl.Int64).to_numpy()
            wall_s[is_unix.to_numpy()], offsets_s[is_unix.to_numpy()] = unix_s, 0
            wall_s[is_serial.to_numpy()] = _parse_serial_dates(labels.filter(is_serial))
        return wall_s, offsets_s

    def _parse_parts(self, parts: pl.Series, prefix: str) -> tuple[IntArray, IntArray]:
        # Plain numbers are skipped here, because each differs and they are converted in bulk.
        texts, codes = split_distinct(parts.str.replace(f"{_UNIX}|{_SERIAL}", "?"))
        parsed = [self._parse_label(prefix + text) for text in texts.to_list()]
        pairs = np.array(parsed, dtype=np.int64).reshape(-1, 2)
        return pairs[codes, 0], pairs[codes, 1]

    def _parse_label(self, text: str) -> tuple[int, int]:
        match = _TIME.fullmatch(text)
        wall_s = self._naive_s(match) if match else None
        if match is None or wall_s is None:
            return NOT_A_TIME, _NO_OFFSET
        if not match["offset_sign"]:
            return wall_s, 0 if match["utc"] else _NO_OFFSET
        hours, minutes = int(match["hours"]), int(match["minutes"])
        if hours > 14 or minutes > 59:
            return NOT_A_TIME, _NO_OFFSET
        offset_s = hours * SECONDS_PER_HOUR + minutes * 60
        return wall_s, offset_s if match["offset_sign"] == "+" else -offset_s

    def _naive_s(self, match: re.Match[str]) -> int | None:
        """Return naive wall-clock seconds since 1970, or None for an invalid time."""
        hour, minute, second = (int(match[name] or 0) for name in ("hour", "minute", "second"))
        if match["meridiem"]:
            if not 1 <= hour <= 12:
                return None
            hour = hour % 12 + 12 * (match["meridiem"] in "Pp")
        end_of_day = (hour, minute, second) == (24, 0, 0) and self._label is IntervalLabel.END
        if second > 59 or minute > 59 or (hour > 23 and not end_of_day):
            return None
        if match["year"]:
            year, month, day = (int(match[name]) for name in ("year", "month", "day"))
        else:
            year, first, second_text = (
                _expand_year(match["last"]),
                int(match["first"]),
                match["middle"],
            )
            if second_text.isdecimal():
                day, month = first, int(second_text)
                if self._month_first and match["between"] != ".":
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
