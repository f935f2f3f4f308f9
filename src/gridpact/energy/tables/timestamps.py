"""Parsing of meter file timestamps into instants, including daylight-saving changes.

Most labels denote one instant. Near a clock change a label may denote two instants or none, and
only the neighbouring rows resolve it. `Clock.times` marks such labels, and `Clock.candidates` lists
their possible instants.
"""

import re
from datetime import UTC, date, datetime, timedelta, tzinfo
from functools import cache, lru_cache
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel
from gridpact.core.text.translation import Message
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.tables import time_notations
from gridpact.energy.tables.dictionary_text import split_distinct
from gridpact.energy.tables.time_notations import (
    COMPACT_TIME,
    NO_OFFSET,
    RANGE_END,
    SERIAL_DATE,
    TIME_OF_DAY,
    TIMESTAMP,
    UNIX_TIME,
    LabelParser,
    expand_year,
    parse_serial_dates,
    split_labels,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    import polars as pl

    from gridpact.core.quantize import IntArray

    _DateOrder = bool | Callable[[], bool]  # A function is called only if a date needs it.

NOT_A_TIME = time_notations.NOT_A_TIME
"""Result of `Clock.times` for a label that is not a valid timestamp."""
_FIRST_MARK = NOT_A_TIME + 1
"""First of the negative placeholders ("marks") that `Clock.times` returns for timestamps near a
clock change; later ones count upwards."""
_OF_DAY = re.compile(rf"(?:1899-12-3[01] )?{TIME_OF_DAY}(?: ?[AaPp]\.?[Mm]\.?)?", re.ASCII)
"""A time of day. Workbooks attach it to the day before their epoch."""
_ANY_TIME = re.compile(rf"{TIMESTAMP.pattern}(?:{RANGE_END})?|(?=\d+:){COMPACT_TIME}", re.ASCII)


def looks_like_a_time(text: str) -> bool:
    """Whether a cell holds a date, with or without a time of day."""
    return _ANY_TIME.fullmatch(text.strip()) is not None


def looks_like_numeric_time(text: str) -> bool:
    """Whether a cell may hold Unix seconds or a compact time. Meter numbers can look the same."""
    return re.fullmatch(f"{UNIX_TIME}|{COMPACT_TIME}", text.strip()) is not None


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
    if not texts or not all(re.fullmatch(SERIAL_DATE, text) for text in texts):
        return False
    times = np.unique(parse_serial_dates(pl.Series(texts)))
    if len(times) < 3 or times[0] == NOT_A_TIME:
        return False
    steps = np.diff(times)
    step = int(steps.min())
    return SECONDS_PER_HOUR % step == 0 and 4 * int((steps == step).sum()) > 3 * len(steps)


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
    texts = split_distinct(texts)[0]
    if texts.str.contains("^[0-9]{4}-").all():  # The year comes first.
        return False
    dates, _ = split_labels(texts)
    pairs = set()
    for label in dates.unique().to_list():
        match = TIMESTAMP.fullmatch(label)
        if match and match["first"] and "." not in match["between"] and match["middle"].isdecimal():
            pairs.add((int(match["first"]), int(match["middle"]), expand_year(match["last"])))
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


def require_month_first(
    labels: Sequence[str] | pl.Series, file: str, remedy: str | Message | None = None
) -> bool:
    """Return whether a column's dates have the month first, which holds for all of its rows.

    Raises:
        InputError: the dates allow both orders. It has the `remedy`, or asks for ISO dates.
    """
    if (order := month_first(labels)) is not None:
        return order
    label = next(text for text in dict.fromkeys(labels) if month_first([text]) is None)
    first, second = re.findall(r"\d+", label)[:2]
    message = Message(
        "{date} can be day {first} of month {second} or day {second} of month {first}, and no "
        "other row decides it; {remedy}",
        date=shown(label),
        first=first,
        second=second,
        remedy=remedy or Message("write the dates like 2025-06-01"),
    )
    raise InputError([Problem(file, message)])


class Clock:
    """Parser for the timestamp labels of one file.

    Args:
        zone: time zone of labels without an offset.
        label: whether a label is the start or the end of its interval.
        reach_s: longest possible interval, in seconds.
        month_first: whether 3/4/2024 is the fourth of March.
    """

    def __init__(
        self, zone: tzinfo, label: IntervalLabel, reach_s: int, *, month_first: _DateOrder = False
    ) -> None:
        self._zone, self._label = zone, label
        order = cache(month_first) if callable(month_first) else lambda: month_first
        self._parser = LabelParser(order, allows_hour_24=label is IntervalLabel.END)
        self._reach_s = reach_s if label is IntervalLabel.END else 0
        self._marked: list[datetime] = []

    def times(self, labels: pl.Series) -> IntArray:
        """Return each label's Unix seconds, or a negative mark if it is invalid or ambiguous."""
        texts, codes = split_distinct(labels)
        wall_s, offsets_s = self._parser.parse(texts)
        is_local = (wall_s != NOT_A_TIME) & (offsets_s == NO_OFFSET)
        days, day_indexes = np.unique(wall_s[is_local] // SECONDS_PER_DAY, return_inverse=True)
        offsets = (constant_offset_s(day, self._zone, self._reach_s) for day in days.tolist())
        day_offsets_s = [NO_OFFSET if offset is None else offset for offset in offsets]
        offsets_s[is_local] = np.array(day_offsets_s, dtype=np.int64)[day_indexes]
        times = np.where(wall_s == NOT_A_TIME, NOT_A_TIME, wall_s - offsets_s)
        for index in np.flatnonzero(is_local & (offsets_s == NO_OFFSET)).tolist():
            times[index] = _FIRST_MARK + len(self._marked)
            self._marked.append(_EPOCH + timedelta(seconds=int(wall_s[index])))
        instants: IntArray = times[codes]
        return instants

    def candidates(self, mark: int, interval_s: int) -> tuple[list[int], bool]:
        """Return the instants that a timestamp near a clock change can denote, in ascending order.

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
        """Return `times` with each timestamp near a clock change set to its earliest instant."""
        earliest = [min(_instants(time, self._zone), default=NOT_A_TIME) for time in self._marked]
        is_marked = (times >= _FIRST_MARK) & (times < _FIRST_MARK + len(earliest))
        instants = times.copy()
        instants[is_marked] = np.array(earliest, dtype=np.int64)[times[is_marked] - _FIRST_MARK]
        return instants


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
