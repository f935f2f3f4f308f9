"""Notations of timestamps in table files, and their conversion to wall-clock seconds in bulk."""

import re
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE
from gridpact.energy.tables.dictionary_text import split_distinct

if TYPE_CHECKING:
    import polars as pl

    from gridpact.core.quantize import IntArray

EPOCH_DAY = date(1970, 1, 1).toordinal()
NOT_A_TIME = -(2**60)
"""Sentinel for a label that is not a valid timestamp."""
_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_OTHER_MONTHS = {"mrz": 3, "mai": 5, "okt": 10, "dez": 12}
TIME_OF_DAY = r"(?P<hour>\d\d?)[:.](?P<minute>\d\d)(?::(?P<second>\d\d)(?:[.,]0{1,9})?)?"
_CLOCK_START = r"(?:T|,? +)[0-9][0-9]?[:.][0-9][0-9]"
_SPAN_END = "[ \u00a0](?:[-\u2013]|to|bis)[ \u00a0].*"
"""The second half of a label that gives both ends of its interval."""
RANGE_END = r" ?[-\u2013](\d\d?):(\d\d)"
_RANGE_OR_OFFSET = re.compile(rf"(?:T|,? +)(\d\d?):(\d\d)(?::00)?{RANGE_END}", re.ASCII)
_ZONE_HOURS = {"WET": 0, "WEST": 1, "CET": 1, "CEST": 2, "EET": 2, "EEST": 3}
"""The offsets of the labels that ENTSO-E adds to the times around a clock change."""
_WEEKDAY = (
    "(?i:(?:mon|tues|wednes|thurs|fri|satur|sun)day|mon|tue|wed|thu|fri|sat|sun"
    "|(?:mon|diens|donners|frei|sams|sonn)tag|mittwoch|mo|di|mi|do|fr|sa|so"
    "|(?:maan|dins|woens|donder|vrij|zater|zon|m[aå]n|tir?s|ons|tors|fre|l[öø]r|s[öø]n)dag"
    "|(?:lun|mar|mercre|jeu|vendre|same)di|dimanche"
    r"|(?:maanan|tiis|tors|perjan|lauan|sunnun)tai|keskiviikko)\.?,? "
)
"""A weekday before a date. Another word there may mark a row with a total."""
TIMESTAMP = re.compile(
    rf"(?:{_WEEKDAY})?"
    r"(?:(?P<year>(?:19|2[01])\d\d)(?P<sign>[-./]?)(?P<month>\d\d?)(?P=sign)(?P<day>\d\d?)"
    r"|(?P<first>\d\d?)(?P<between>\. |[-./ ])(?P<middle>\d\d?|[A-Za-z]{3,9})(?P=between)"
    r"(?P<last>\d{4}|\d\d)"
    rf"|(?P<name>(?i:{'|'.join(_MONTHS)}))[a-z]*\.? (?P<name_day>\d\d?),? (?P<name_year>\d{{4}}))"
    rf"(?:(?:T|,? +){TIME_OF_DAY}(?: ?(?P<meridiem>[AaPp])\.?[Mm]\.?)?)?"
    r"(?: ?(?P<utc>Z|UTC)| ?(?P<offset_sign>[+-])(?P<hours>\d\d)"
    # Only after a time of day may an offset lack its minutes, because 2024-06-01-05 names an hour.
    r"(?(hour)|(?=:?\d))(?::?(?P<minutes>\d\d))?"
    r"| \((?P<zone>[WCE]ES?T)\))?"
    rf"(?:{_SPAN_END})?",
    re.ASCII,
)
UNIX_TIME = r"^[1-3][0-9]{9}(?:000){0,3}(?:[.,]0+)?$"
"""Whole seconds since 1970, in any unit down to nanoseconds, as an integer or a float."""
COMPACT_TIME = r"^((?:19|20)\d\d)(0[1-9]|1[0-2])([0-2]\d|3[01]):?([01]\d|2[0-4]):?([0-5]\d)?$"
"""DWD's 2025011513 and 202501151310, and PVGIS's 20250115:1310."""
PVGIS_TIME = re.compile(r"(?:19|20)\d{6}:\d{4}$")
"""PVGIS does not state that these times are in UTC."""
SERIAL_DATE = r"^[3-6][0-9]{4}(?:[.,][0-9]{1,20})?$"
"""A spreadsheet's serial date between 1982 and 2091."""
_SERIAL_OF_1970 = 25_569
_SERIAL_TOLERANCE_S = 5
"""A serial date that was saved with four decimals is off by up to 4.32 seconds."""
NO_OFFSET = 2**40
"""Sentinel for an unknown UTC offset: a label has none, or it changes during the day."""
_ANY_DATE, _ANY_DATE_S = "1971-01-01", 365 * SECONDS_PER_DAY
"""An arbitrary date, as text and in seconds, that is prefixed to a time of day to parse it."""


def parse_serial_dates(texts: pl.Series) -> IntArray:
    """Convert serial dates to wall-clock seconds; those between whole minutes are invalid."""
    import polars as pl

    days = texts.str.replace(",", ".", literal=True).cast(pl.Float64).to_numpy()
    seconds = (days - _SERIAL_OF_1970) * SECONDS_PER_DAY
    rounded = np.rint(seconds / 60).astype(np.int64) * 60
    return np.where(np.abs(seconds - rounded) <= _SERIAL_TOLERANCE_S, rounded, NOT_A_TIME)


def is_compact(labels: pl.Series) -> bool:
    """Test whether a column has compact times. Some Unix times after 2030 match, but never most."""
    sample = [text for label in labels.head(100).to_list() if (text := (label or "").strip())]
    return 2 * sum(map(bool, map(re.compile(COMPACT_TIME).fullmatch, sample))) > len(sample)


def split_labels(labels: pl.Series) -> tuple[pl.Series, pl.Series]:
    """Split timestamps into date and time of day, each of which has few distinct values."""
    import polars as pl

    parts = labels.to_frame().select(
        pl.first()
        .str.strip_chars()
        .str.replace(r"^([^:]+) [-\u2013] ([0-9][0-9]?:)", "${1} ${2}")  # date - time
        # Plain numbers are dropped too, because each differs and they are converted in bulk.
        .str.replace_all(f"^{_WEEKDAY}|{_SPAN_END}|{UNIX_TIME}|{SERIAL_DATE}", "")
        .str.replace(f"{_CLOCK_START}|$", "\0${0}")
        .str.splitn("\0", 2)
    )
    dates, rests = parts.to_series().struct.unnest()
    return dates, rests


def _drop_range_ends(clocks: list[str]) -> list[str]:
    """Reduce distinct times such as 03:00-04:00 to their start, if they are not UTC offsets.

    One cell cannot tell, but the end of a range moves with its start, while an offset stays.
    """
    lengths_s: Counter[int] = Counter()
    for match in filter(None, map(_RANGE_OR_OFFSET.fullmatch, clocks)):
        hour, minute, end_hour, end_minute = map(int, match.groups())
        length_s = (end_hour - hour) * SECONDS_PER_HOUR + (end_minute - minute) * 60
        lengths_s[length_s % SECONDS_PER_DAY] += 1
    for length_s, count in lengths_s.items():
        # An offset moves once when the clocks change: 01:00-04:00, then 02:00-05:00.
        count_min = 2 if length_s <= SECONDS_PER_HOUR else 3
        if count >= count_min and 2 * count > lengths_s.total():
            return [re.sub(rf"{RANGE_END}\Z", "", clock) for clock in clocks]
    return clocks


def expand_year(text: str) -> int:
    """Read a year of two or four digits."""
    return int(text) if len(text) == 4 else 2000 + int(text)


@dataclass(frozen=True, slots=True)
class LabelParser:
    """Parser of timestamps in any notation, which knows nothing of time zones."""

    month_first: Callable[[], bool]
    """Returns whether 3/4/2024 is the fourth of March."""
    allows_hour_24: bool
    """Whether 24:00 is valid, as it is in labels that name the end of an interval."""

    def parse(self, labels: pl.Series) -> tuple[IntArray, IntArray]:
        """Return the wall-clock seconds and the UTC offset that each label states.

        Python parses only the distinct dates and the distinct times of day: a year has a few
        hundred of them, however many labels it has.
        """
        import polars as pl

        if is_compact(labels):
            labels = labels.str.strip_chars().str.replace(COMPACT_TIME, "${1}-${2}-${3} ${4}:${5}")
            labels = labels.str.replace(":$", ":00")
        dates, rests = split_labels(labels)
        # One dictionary serves both parts: it begins with the dates, and ends with the times.
        texts, codes = split_distinct(pl.concat([dates, rests]))
        date_codes, clock_codes = codes.reshape(2, -1)
        first_clock = int(clock_codes.min(initial=len(texts)))
        days = texts[: int(date_codes.max(initial=0)) + 1].to_list()
        clocks = [_ANY_DATE + clock for clock in _drop_range_ends(texts[first_clock:].to_list())]
        wall_s, date_offsets_s = self._parse_parts(days).take(date_codes, axis=1)
        clock_s, offsets_s = self._parse_parts(clocks).take(clock_codes - first_clock, axis=1)
        is_valid = (wall_s != NOT_A_TIME) & (clock_s != NOT_A_TIME)
        # An offset may follow a date only if no time does.
        if (has_offset := date_offsets_s != NO_OFFSET).any():
            is_valid &= ~has_offset | (rests == "").to_numpy()
        wall_s = np.where(is_valid, wall_s + clock_s - _ANY_DATE_S, NOT_A_TIME)
        offsets_s = np.minimum(offsets_s, date_offsets_s)
        if not is_valid.all():
            labels = labels.str.strip_chars()
            is_unix = labels.str.contains(UNIX_TIME)
            is_serial = labels.str.contains(SERIAL_DATE)
            unix_s = labels.filter(is_unix).str.head(10).cast(pl.Int64).to_numpy()
            wall_s[is_unix.to_numpy()], offsets_s[is_unix.to_numpy()] = unix_s, 0
            wall_s[is_serial.to_numpy()] = parse_serial_dates(labels.filter(is_serial))
        return wall_s, offsets_s

    def _parse_parts(self, texts: list[str]) -> IntArray:
        """Return the seconds and the offsets of texts, as two rows."""
        return np.array(list(map(self._parse_label, texts)), dtype=np.int64).reshape(-1, 2).T

    def _parse_label(self, text: str) -> tuple[int, int]:
        match = TIMESTAMP.fullmatch(text)
        wall_s = self._wall_s(match) if match else None
        if match is None or wall_s is None:
            return NOT_A_TIME, NO_OFFSET
        if match["zone"]:
            return wall_s, _ZONE_HOURS[match["zone"]] * SECONDS_PER_HOUR
        if not match["offset_sign"]:
            return wall_s, 0 if match["utc"] else NO_OFFSET
        hours, minutes = int(match["hours"]), int(match["minutes"] or 0)
        if hours > 14 or minutes > 59:
            return NOT_A_TIME, NO_OFFSET
        offset_s = hours * SECONDS_PER_HOUR + minutes * 60
        return wall_s, offset_s if match["offset_sign"] == "+" else -offset_s

    def _wall_s(self, match: re.Match[str]) -> int | None:
        """Return naive wall-clock seconds since 1970, or None for an invalid time."""
        hour, minute, second = (int(match[name] or 0) for name in ("hour", "minute", "second"))
        if match["meridiem"]:
            if not 1 <= hour <= 12:
                return None
            hour = hour % 12 + 12 * (match["meridiem"] in "Pp")
        end_of_day = (hour, minute, second) == (24, 0, 0) and self.allows_hour_24
        if second > 59 or minute > 59 or (hour > 23 and not end_of_day):
            return None
        if match["year"]:
            year, month, day = (int(match[name]) for name in ("year", "month", "day"))
        elif match["name"]:
            year, day = int(match["name_year"]), int(match["name_day"])
            month = _MONTHS.index(match["name"].lower()) + 1
        else:
            year = expand_year(match["last"])
            first = int(match["first"])
            second_text = match["middle"]
            if second_text.isdecimal():
                day, month = first, int(second_text)
                if "." not in match["between"] and self.month_first():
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
        return days * SECONDS_PER_DAY + hour * SECONDS_PER_HOUR + minute * 60 + second
