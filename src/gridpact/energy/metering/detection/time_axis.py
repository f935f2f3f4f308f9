"""Detection of a table's time columns, interval, time zone, and start or end labels."""

import re
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import zip_longest
from typing import TYPE_CHECKING, Literal

import numpy as np

from gridpact.core.errors import shown
from gridpact.core.model import IntervalLabel
from gridpact.core.text.translation import Message, Plain, verbatim
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.detection.questions import UndecidedError, reject
from gridpact.energy.metering.detection.vocabulary import Words
from gridpact.energy.metering.profile import TimeFormat
from gridpact.energy.metering.rows import join_date_and_clock, load_rows
from gridpact.energy.metering.series_names import SUM
from gridpact.energy.tables import timestamps
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.row_order import (
    describe_mixed_dates,
    find_mixed_dates,
    rewrite_closing_midnights,
)
from gridpact.energy.tables.table import missing_columns
from gridpact.energy.tables.time_notations import PVGIS_TIME, is_compact
from gridpact.energy.tables.zones import ZONE_KEY, find_stated_zone, may_be_local

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from datetime import tzinfo

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.rows import Rows
    from gridpact.energy.tables.table import Table

Label = Literal["start", "end"]
_START = Words(
    r"\b(?:from|start\w*|begin\w*|von|ab|seit|van|fra|från|d[eé]but|desde|inicio|inizio)\b"
)
END_WORDS = Words(
    r"\b(?:to|until|end(?:e|ing|datum|zeit|time|uhrzeit)?|bis|tot|till?|fine?|hasta)\b"
)
_MIDNIGHT = re.compile(
    r"(?:(?<![\d:+-])0?0:00(?::00(?:\.0+)?)?|\b12:00(?::00)? ?AM)"
    r"(?: ?(?P<zone>Z|UTC|[+-]\d\d(?::?\d\d)?))?$"
)
DATE_LIKE = re.compile(
    r"\d[-/._ ]+\w+[-/._, ]+20\d\d|(?<!\d)20\d\d[-/年년] ?\w|(?<![\d.])\d\d?([-/._])\w+\1\d\d"
    r"|^20\d\d([._ ])\d\d?\2|^20\d\d[01]\d[0-3]\d(?:[T_ -]|\d{6}$)"
    r"|[^\W\d]{3}\.? \d\d?\D.*20\d\d|\d[^\W\d]{3}\d\d"
)
CLOCK_LIKE = re.compile(r"(?i)\d:\d\d|\d\s?(?:[ap]\.?\s?m|uhr|h(?:\d\d)?)\b|\d[時时시]")
_TIME_LENGTH_MAX = 56
"""Length above which a cell is a description that mentions a time."""
_RANGE = re.compile(
    r"(?!.*\dT).*:\d\d(?i: ?[ap]m)?(?:\s(?:[-\u2013]|to|bis)\s|[-\u2013]\d\d:\d\d$)"
)
"""A time range. After a date with `T`, such an ending is a UTC offset."""
OFFSET = re.compile(
    r"(?<=\d)(?: ?(?:Z|UTC|\([WCE]ES?T\))|(?<=:\d\d)(?:\.0+)? ?[+-]\d\d(?::?\d\d)?)$"
)
_INTERVALS_PER_DAY = {24: 3600, 25: 3600, 48: 1800, 50: 1800, 96: 900, 100: 900}
"""Interval length in seconds, by the highest interval number in a day of 24 or 25 hours."""


@dataclass(frozen=True, slots=True, eq=False)
class TimeAxis:
    """A table's N rows with their times."""

    data: Rows
    columns: tuple[str, ...]
    """The columns of the profile's `TimeFormat`."""
    all_columns: tuple[str, ...]
    """All columns with dates or times, including unused ones such as the end of each interval."""
    kind: Literal["timestamp", "unix", "numbered"]
    dates: Literal["day_first", "month_first"] | None
    zone: str
    """Time zone of the file, or "" if it is the user's."""
    stated_zone: str
    """The zone that the file states, unless that may be the user's."""
    interval_s: int
    labels: Sequence[str]
    """The distinct timestamps as text."""
    instants_s: IntArray
    """Shape (T,): the distinct times in ascending order, in Unix seconds."""
    rows: IntArray
    """Shape (N,): each row's index into `instants_s`, or -1 if it has no valid time."""


def sample_cells(table: Table, column: str) -> list[str]:
    """Return the cells of a column's first rows, without the empty ones."""
    index = table.column_index(column)
    return [row[index].strip() for row in table.sample if index < len(row) and row[index].strip()]


def _columns_where(table: Table, test: Callable[[str], bool]) -> list[str]:
    """Return the columns in which most of the sampled non-empty cells satisfy `test`."""
    # A wide table repeats few texts, so each is tested once and most columns are skipped unread.
    passing = {cell for cell in set().union(*table.sample) if cell.strip() and test(cell.strip())}
    columns = zip(table.header, zip_longest(*table.sample, fillvalue=""), strict=False)
    return [
        name
        for name, cells in columns
        if not passing.isdisjoint(cells)
        and sum(cell in passing for cell in cells) * 2 > len(sample_cells(table, name))
    ]


def find_time_columns(table: Table) -> tuple[str, ...]:
    """Find the column with timestamps, or the columns with the date and the time of day.

    Raises:
        InputError: there is none.
    """
    # A customer number such as 20240613 can look like a date, so dates with separators win.
    dates = _columns_where(table, _is_date) or _columns_where(table, timestamps.looks_like_a_time)
    clocks = _columns_where(table, is_clock)
    # A date of download or the like is the same in every row, so it comes last.
    varying = sorted(dates, key=lambda name: len(set(sample_cells(table, name))) == 1)
    timed = [name for name in varying if any(":" in cell for cell in sample_cells(table, name))]
    days = [name for name in dates if name not in timed]
    if timed and (twin := f"{timed[0]} (2)") in timed:
        # Of two tables side by side, the first may be the one with daily sums.
        is_daily = (all(map(_MIDNIGHT.search, sample_cells(table, n))) for n in (timed[0], twin))
        if tuple(is_daily) == (True, False):
            return (twin,)
    if timed and days and clocks:
        # The time of a revision or a download changes less often than the intervals do.
        stamps, times = (len(set(sample_cells(table, name))) for name in (timed[0], clocks[0]))
        if stamps < times:
            return days[0], clocks[0]
    if timed and not (clocks and all(map(_MIDNIGHT.search, sample_cells(table, timed[0])))):
        return (timed[0],)
    if dates:
        return (dates[0], *clocks[:1])
    for name in table.header:
        cells = sample_cells(table, name)
        is_unix = len(set(cells)) > 1 and all(map(timestamps.looks_like_numeric_time, cells))
        if is_unix or timestamps.looks_like_serial_dates(cells):
            return (name,)
    if not table.sample:
        raise reject(table, Message("has no rows after the header; add the intervals"))
    for name in list_time_like_columns(table):
        message = Message(
            "the times in {column}, such as {time}, lack a date or have an unknown notation; write "
            "times such as 2024-06-01 00:15 or 01.06.2024 00:15",
            column=shown(name),
            time=shown(sample_cells(table, name)[0]),
        )
        raise reject(table, message)
    raise reject(
        table,
        Message(
            "no column holds times; its columns: {columns}; write times such as 2024-06-01 00:15 "
            "or 01.06.2024 00:15, or leave the file out if it holds no readings",
            columns=shown(", ".join(table.header)),
        ),
    )


def list_time_columns(table: Table) -> list[str]:
    """Return all columns with dates or times of day."""
    return _columns_where(table, lambda cell: _is_date(cell) or is_clock(cell))


def list_time_like_columns(table: Table) -> list[str]:
    """Return the columns that resemble dates or times in any notation, the constant ones last."""

    def is_time_like(cell: str) -> bool:
        is_short = len(cell) <= _TIME_LENGTH_MAX
        return is_short and bool(DATE_LIKE.search(cell) or CLOCK_LIKE.search(cell))

    names = _columns_where(table, is_time_like)
    return sorted(names, key=lambda name: len(set(sample_cells(table, name))) == 1)


def _is_date(cell: str) -> bool:
    return not cell.isdecimal() and timestamps.looks_like_a_time(cell)


def is_clock(cell: str) -> bool:
    """Test whether a cell is a time of day or a time range. A number such as 0.25 is neither."""
    start = re.split(r" ?[-\u2013] ?\d\d?:", cell.strip("[]"))[0]
    return ":" in cell and timestamps.looks_like_a_clock(start)


def read_time_axis(table: Table, settings: Mapping[str, str], user_zone: str) -> TimeAxis:
    """Find and parse the times of a table.

    Raises:
        InputError: the table has no regular intervals.
        UndecidedError: the order of day and month, or the time zone, is unknown.
    """
    import polars as pl

    columns = choose_time_columns(table, settings.get("time_column", ""))
    # The reader reports malformed rows when it applies the profile.
    data = load_rows(table, table.header, columns[0], ProblemLog(table.name))
    numbered = find_interval_numbers(table, data, columns)
    if not numbered and len(columns) == 1:
        columns += find_hours(table, data, columns[0])
    if is_local := settings.get("stated_zone") == "local":
        data = data.drop_utc_marks(columns[-1])
    stamps = data.labels(columns[:1] if numbered else columns)
    labels, codes = stamps.texts, stamps.codes.astype(np.int64)
    dates = _choose_date_order(labels, settings)
    stated = find_table_zone(table, columns, user_zone)
    zone = settings.get("time_zone", "" if is_local else stated)
    if not zone and (numbered or columns[1:]):
        _check_zone_of_dates(data.text(columns[0]).texts, user_zone)
    if numbered:
        labels = [join_date_and_clock(label, "00:00") for label in labels]
    clock = timestamps.Clock(
        parse_zone(zone or user_zone), IntervalLabel.END, 3600, month_first=dates == "month_first"
    )
    texts = pl.Series(labels, dtype=pl.String)
    times_s = clock.guesses(clock.times(texts))
    if (row := find_mixed_dates(times_s[codes], parse_zone(zone or user_zone))) is not None:
        raise reject(table, describe_mixed_dates(stamps[row], stamps[row + 1]))
    if (ends := rewrite_closing_midnights(texts, times_s, codes)) is not texts:
        labels = ends.to_list()
        times_s = clock.guesses(clock.times(ends))
    if numbered:
        name, interval_s = numbered
        column = data.text(name)
        numbers = np.array([int(t) if t.isdecimal() else 1 for t in column.texts])[column.codes]
        times_s, codes = np.unique(times_s[codes] + (numbers - 1) * interval_s, return_inverse=True)
        columns = (columns[0], name)
    instants_s = np.unique(times_s[times_s >= 0])
    rows = np.where(times_s >= 0, np.searchsorted(instants_s, times_s), -1)[codes]
    is_unix = any(map(timestamps.looks_like_numeric_time, labels[:3])) and not is_compact(texts)
    others = list_time_columns(table)
    interval_s = _find_interval(table, instants_s, labels, len(rows))
    for other in others:
        _check_daily_sums(table, columns[-1], other, interval_s)
    return TimeAxis(
        data=data,
        columns=columns,
        all_columns=tuple(name for name in table.header if name in columns or name in others),
        kind="numbered" if numbered else "unix" if is_unix else "timestamp",
        dates=dates,
        zone=zone,
        stated_zone=stated,
        interval_s=interval_s,
        labels=labels,
        instants_s=instants_s,
        rows=rows,
    )


def find_table_zone(table: Table, columns: Sequence[str], local_zone: str = "") -> str:
    """Return the valid zone that a table states for its times, unless it may mean `local_zone`."""
    # All rows count, since a column of zones may begin with GMT and go on with BST.
    cells = {
        name: load_rows(table, [name], columns[0], ProblemLog(table.name)).text(name).texts
        for name in filter(ZONE_KEY.search, table.header)
    }
    zone = find_stated_zone(columns, table.units, cells, "\n".join(filter(None, table.preamble)))
    if not zone:
        return "UTC" if any(map(PVGIS_TIME.match, sample_cells(table, columns[0]))) else ""
    try:
        parse_zone(zone)
    except ValueError:
        return ""
    return "" if local_zone and may_be_local(zone, local_zone) else zone


def _check_zone_of_dates(dates: Sequence[str], user_zone: str) -> None:
    """Ask whether the zone in dates such as 2024-03-01T00:00Z applies to the times beside them.

    Programs often append it to a plain date.
    """
    zones = {match["zone"] for match in map(_MIDNIGHT.search, dates) if match and match["zone"]}
    if not zones:
        return
    answers = {Message("local time"): {"time_zone": user_zone}}
    answers[verbatim("UTC")] = {"time_zone": "UTC"}
    if len(zones) == 1 and (offset := zones.pop()).strip("ZUTC+-0:"):
        minutes = offset[3:].lstrip(":") or "00"
        answers[verbatim(f"UTC{offset}")] = {"time_zone": f"{offset[:3]}:{minutes}"}
    question = Message(
        "dates such as {date} state a time zone, but the times beside them do not",
        date=shown(dates[0]),
    )
    raise UndecidedError(question, answers)


def choose_time_columns(table: Table, text: str) -> tuple[str, ...]:
    """Return the columns that the setting `time_column` names, or else the detected ones."""
    names = [text] if table.column_index(text) >= 0 else list(filter(None, text.split(SUM)))
    for message in missing_columns(table, names).values():
        raise reject(table, message)
    return tuple(table.header[table.column_index(n)] for n in names) or find_time_columns(table)


def _has_time_of_day(table: Table, column: str) -> bool:
    return any(":" in cell and not _MIDNIGHT.search(cell) for cell in sample_cells(table, column))


def find_hours(table: Table, data: Rows, date_column: str) -> tuple[str, ...]:
    """Find a column with the hours 0 to 23 beside plain dates."""
    dates = sample_cells(table, date_column)
    if _has_time_of_day(table, date_column) or len(set(dates)) * 2 > len(dates):
        return ()
    for name in table.header:
        if all(map(str.isdecimal, sample_cells(table, name))):
            hours = {int(text) for text in data.text(name).texts if text.isdecimal()}
            if hours == set(range(24)):
                return (name,)
    return ()


def find_interval_numbers(
    table: Table, data: Rows, columns: Sequence[str]
) -> tuple[str, int] | None:
    """Find a column that numbers the intervals of each day from 1, and their length in seconds."""
    if _has_time_of_day(table, columns[-1]):
        return None
    for name in table.header:
        if all(map(str.isdecimal, sample_cells(table, name))):
            numbers = {int(text) for text in data.text(name).texts if text.isdecimal()}
            if len(numbers) in _INTERVALS_PER_DAY and numbers == set(range(1, len(numbers) + 1)):
                return name, _INTERVALS_PER_DAY[len(numbers)]
    return None


def _choose_date_order(
    labels: Sequence[str], settings: Mapping[str, str]
) -> Literal["day_first", "month_first"] | None:
    if "dates" in settings:
        return "month_first" if settings["dates"] == "month_first" else "day_first"
    month_first = timestamps.month_first(labels)
    if month_first is None:
        raise UndecidedError(
            Message(
                "dates such as {date} can have the day or the month first", date=shown(max(labels))
            ),
            {
                Message("day first"): {"dates": "day_first"},
                Message("month first"): {"dates": "month_first"},
            },
        )
    # A profile must keep the order, as the sender's next file may not reveal it.
    return "month_first" if month_first else "day_first"


def _find_interval(table: Table, instants_s: IntArray, labels: Sequence[str], height: int) -> int:
    """Return the most common distance between two times, in seconds."""
    has_clock = any(":" in label or label.isdecimal() for label in labels)
    steps, counts = np.unique(np.diff(instants_s), return_counts=True)
    interval_s = int(steps[counts.argmax()]) if len(steps) else SECONDS_PER_DAY
    rows_per_time = height / max(len(instants_s), 1)
    if not has_clock and interval_s >= SECONDS_PER_DAY and rows_per_time >= 23:
        message = Message(
            "has many rows for each day, and no column tells their time of day; add it"
        )
        raise reject(table, message)
    if not len(steps):
        raise reject(table, Message("has fewer than two readings; add the intervals"))
    if SECONDS_PER_DAY % interval_s:
        fault = Message(
            "has readings mostly {seconds} s apart, which does not divide a day evenly; "
            "export quarter-hourly or hourly readings",
            seconds=Plain(interval_s),
        )
        remedy = "or write irregular = true and minutes = 15 under [time] in its profile"
        raise reject(table, verbatim(f"{fault}, {remedy}").in_browser(fault))
    return interval_s


def _check_daily_sums(table: Table, first: str, second: str, interval_s: int) -> None:
    """Reject a table whose two time columns show rows for whole days among the intervals."""
    rows = list(zip(sample_cells(table, first), sample_cells(table, second), strict=False))
    days = [row for row in rows if row[0] != row[1] and all(map(_MIDNIGHT.search, row))]
    if days and _list_leads_s(table, first, second).count(interval_s) * 2 > len(rows):
        message = Message(
            "has rows for whole days among its intervals, such as {start} to {end}; remove them",
            start=shown(days[0][0]),
            end=shown(days[0][1]),
        )
        raise reject(table, message)


def _list_leads_s(table: Table, first: str, second: str) -> list[int]:
    """Return by how much the time of day in `second` is after that in `first`, for some rows."""

    def read_clocks_s(column: str) -> list[int]:
        clocks = (re.search(r"(\d\d?):(\d\d)", cell) for cell in sample_cells(table, column))
        return [int(clock[1]) * SECONDS_PER_HOUR + int(clock[2]) * 60 for clock in clocks if clock]

    pairs = zip(read_clocks_s(first), read_clocks_s(second), strict=False)
    return [(theirs - ours) % SECONDS_PER_DAY for ours, theirs in pairs]


def choose_time_format(
    table: Table, axis: TimeAxis, settings: Mapping[str, str], user_zone: str, *, registers: bool
) -> tuple[TimeFormat, bool]:
    """Return the time format, and whether its choice of start or end times is a weak guess.

    Args:
        registers: whether all values are register readings, which are taken at an instant.

    Raises:
        UndecidedError: the file does not show it.
    """
    label: Label | None = "start"
    is_guess = False
    if "label" in settings:
        label = "end" if settings["label"] == "end" else "start"
    elif axis.kind != "numbered" and not registers and axis.interval_s < SECONDS_PER_DAY:
        label = find_stated_label(table, axis.columns) or _compare_with_second_column(table, axis)
        if not label:
            label, is_guess = _infer_label(axis, parse_zone(user_zone))
    if label is None:
        raise UndecidedError(
            Message(
                "the times in {column} can be the start or the end of each interval",
                column=repr(axis.columns[-1]),
            ),
            {Message("start times"): {"label": "start"}, Message("end times"): {"label": "end"}},
        )
    time = TimeFormat(
        axis.columns,
        axis.kind,
        label,
        axis.zone,
        axis.dates,
        "drop" if settings.get("fixed_day") == "drop" else "fixed_day" in settings,
        stated_zone=axis.stated_zone,
        ignores_utc=settings.get("stated_zone") == "local",
    )
    return time, is_guess


def find_stated_label(table: Table, columns: Sequence[str]) -> Label | None:
    """Return whether times are interval starts or ends, if a column name or time range shows it."""
    name = " ".join(columns)
    if (name in _START) != (name in END_WORDS):
        return "start" if name in _START else "end"
    if any(_RANGE.match(c) or PVGIS_TIME.match(c) for c in sample_cells(table, columns[-1])):
        return "start"
    return None


def _compare_with_second_column(table: Table, axis: TimeAxis) -> Label | None:
    """Tell start times from end times by a second time column that is one interval apart."""
    for other in axis.all_columns:
        leads_s = set(_list_leads_s(table, axis.columns[-1], other)[:20])
        # Some senders end an interval at its last minute.
        if leads_s in ({axis.interval_s}, {axis.interval_s - 60}) and leads_s != {0}:
            return "start"
        if leads_s == {SECONDS_PER_DAY - axis.interval_s}:
            return "end"
    return None


def _infer_label(axis: TimeAxis, user_zone: tzinfo) -> tuple[Label | None, bool]:
    """Tell start times from end times by the first and last one, as senders export whole days.

    The days may be those of the user's zone or those of the file's own clock. The second result is
    whether the evidence is weak.
    """
    import polars as pl

    if any(re.search(r"[ T]24:00", label) for label in axis.labels):
        return "end", False
    clock = timestamps.Clock(UTC, IntervalLabel.END, 0, month_first=axis.dates == "month_first")
    wall_s = clock.times(pl.Series([OFFSET.sub("", label) for label in axis.labels]))
    wall_s = wall_s[wall_s >= 0]
    local_s = [_wall_seconds(int(axis.instants_s[index]), user_zone) for index in (0, -1)]
    step_s = axis.interval_s
    votes: dict[Label, int] = {"start": 0, "end": 0}
    begins_a_day = False
    for first_s, last_s in (local_s, (int(wall_s.min()), int(wall_s.max()))):
        for label, shift_s in zip(tuple(votes), (0, step_s), strict=True):
            edges_s = first_s - shift_s, last_s - shift_s + step_s
            at_midnight = sum(edge_s % SECONDS_PER_DAY == 0 for edge_s in edges_s)
            votes[label] = max(votes[label], at_midnight)
            begins_a_day |= edges_s[0] % SECONDS_PER_DAY == 0
    # A last time of 00:00 alone proves nothing, as many exports include the end of their period.
    if votes["start"] == votes["end"] or not (begins_a_day or votes["start"]):
        return None, False
    if votes["start"] > votes["end"]:
        return "start", votes["start"] < 2
    # Whole days in UTC also run from 01:00 to 00:00 once they are converted to UTC+1.
    return "end", votes["end"] < 2 or step_s == SECONDS_PER_HOUR


def _wall_seconds(instant_s: int, zone: tzinfo) -> int:
    return int(datetime.fromtimestamp(instant_s, zone).replace(tzinfo=UTC).timestamp())
