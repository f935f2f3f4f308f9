"""Timestamps for the kinds of time columns that a format profile can describe."""

import re
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel
from gridpact.core.text.translation import Message
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.layout import TimeRules
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.rows import TextColumn, factorize, join_date_and_clock
from gridpact.energy.metering.time_pattern import rewrite_times
from gridpact.energy.metering.timeline import has_month_first
from gridpact.energy.tables.calendar import day_bounds, parse_zone, wall_text
from gridpact.energy.tables.timestamps import Clock, require_month_first, wall_instants

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from datetime import tzinfo

    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.profile import FormatProfile, TimeFormat
    from gridpact.energy.metering.rows import Rows
    from gridpact.energy.tables.problems import ProblemLog

ACROSS_VALUE = "value"
"""Name of the column that holds the cells of a file with one column per interval."""
COLUMN_DATE = re.compile(r"\d{4}[-./]\d\d?[-./]\d\d?|\d\d?[-./]\d\d?[-./]\d{2,4}")
"""The date in the name of a day's column."""
_CLOCK = re.compile(r"\d\d?:\d\d(?::00)?(?: ?[AP]M)?", re.IGNORECASE)
_DURATION = re.compile(r"(?:PT)?(\d{1,4}) ?(M|MIN|H)?", re.ASCII | re.IGNORECASE)
_NUMBERED_S = (3600, 1800, 900, 600, 300, 60)
_NAMED_DAY = re.compile(r"(?<!\d)((?:19|20)\d\d)[-_.]?([01]\d)[-_.]?([0-3]\d)(?!\d)")
_SUBSECOND = r"(:\d\d:\d\d)[.,]\d+|^([1-3]\d{9})(?:\d{3})*(?:[.,]\d+)?$"
"""A time of day or a Unix time with parts of a second."""


def parse_duration_s(text: str) -> int | None:
    """Parse an interval length, or return None.

    >>> [parse_duration_s(text) for text in ("15", "PT30M", "PT1H", "soon")]
    [900, 1800, 3600, None]
    """
    match = _DURATION.fullmatch(text)
    return (
        int(match[1]) * (SECONDS_PER_HOUR if match[2] in {"H", "h"} else 60) or None
        if match
        else None
    )


def read_times(
    profile: FormatProfile,
    rows: Rows,
    time_columns: Sequence[str],
    value_columns: Sequence[str],
    keys: Sequence[str],
    zone: tzinfo,
    problems: ProblemLog,
) -> tuple[Rows, TextColumn, Callable[[int | None], TimeRules]]:
    """Return one row per interval, the timestamps, and a function that builds their `TimeRules`.

    Args:
        keys: the columns that tell the rows of different meters or registers apart.

    Raises:
        InputError: the order of day and month is ambiguous, or intervals cannot be counted.
    """
    time = profile.time
    used = [rule for rule in profile.columns if rule.role is not Role.UNUSED]
    is_end = time.label == "end" or all(rule.values == "total" for rule in used)
    rules = TimeRules(
        parse_zone(time.zone) if time.zone else zone,
        IntervalLabel.END if is_end else IntervalLabel.START,
        None if time.dates is None else time.dates == "month_first",
        time.interval_s,
        "start" if time.fixed_day else None,
        any_order=True,
        drops_skipped_hour=time.fixed_day == "drop",
        irregular=time.irregular,
        omits_zeros=time.omits_zeros,
    )
    if time.ignores_utc and time_columns:
        rows = rows.drop_utc_marks(time_columns[-1])
    if time.pattern:
        count = max(len(time_columns) - (time.kind == "numbered"), 1)
        rows = _apply_pattern(rows, time_columns[:count], time.pattern, rules, problems.file)
        time_columns = [time_columns[0], *time_columns[count:]]
    elif time_columns[2:]:
        rows, time_columns = _join_parts(rows, time_columns)
    if time.first:
        if time.kind == "across":
            rows = rows.unpivot(value_columns, ACROSS_VALUE)
        steps = _count_steps(rows, time, time_columns, keys, problems.file)
        labels = _time_steps(time.first, steps, rules, problems.file)
    elif time.kind == "across":
        rows, labels, rules = _read_across(
            rows, time_columns[0], value_columns, keys, rules, problems
        )
    elif time.kind == "down":
        rows, labels = _read_down(rows, time_columns[0], value_columns)
    elif time.kind == "numbered":
        dates, numbers = rows.text(time_columns[0]), rows.text(time_columns[-1])
        labels, rules = read_numbered(dates, numbers, rules, problems)
    else:
        labels = rows.labels(time_columns)
        if profile.sender == "PVGIS":  # The satellite's image of 12:10 stands for the hour from 12.
            labels = replace(
                labels, texts=[re.sub(r"(?<=:\d\d)\d\d$", "00", t) for t in labels.texts]
            )
        if time.irregular:
            texts = drop_subseconds(pl.Series(labels.texts, dtype=pl.String))
            labels = replace(labels, texts=texts.to_list())
    return rows, labels, lambda length_s: replace(rules, interval_s=length_s or rules.interval_s)


def drop_subseconds(labels: pl.Series) -> pl.Series:
    """Cut timestamps and Unix times to whole seconds."""
    return labels.str.replace(_SUBSECOND, "${1}${2}")


def _apply_pattern(
    rows: Rows, names: Sequence[str], pattern: str, rules: TimeRules, file: str
) -> Rows:
    """Replace the first of the time columns by the ISO times that all of them give."""
    labels = rows.text(names[0])
    for name in names[1:]:
        labels = labels.join(rows.text(name), "{} {}".format)
    times = rewrite_times(pl.Series(labels.texts, dtype=pl.String), pattern).gather(labels.codes)
    is_late = times.str.contains(" 24:", literal=True) & (rules.label is IntervalLabel.START)
    for is_wrong, fault in (
        (times.is_null(), f"does not fit time.pattern {shown(pattern)}; correct either"),
        (is_late, 'has hour 24, which can only end an interval; write time.label = "end"'),
    ):
        if len(wrong := is_wrong.arg_true()):
            place = f"{file}:{rows.lines[wrong[0]]}"
            more = f" (and {len(wrong) - 1:,} more)" if len(wrong) > 1 else ""
            raise InputError([Problem(place, f"{shown(labels[wrong[0]])}{more} {fault}")])
    return replace(rows, columns={**rows.columns, names[0]: times})


def _join_parts(rows: Rows, names: Sequence[str]) -> tuple[Rows, list[str]]:
    """Join year, month and day into the first of their columns, and likewise a time's parts."""
    has_year = rows.text(names[0]).test(re.compile(r"\d{4}(\.0)?").fullmatch).any()
    count = 3 if has_year else 1
    columns = dict(rows.columns)
    for parts, separator in ((names[:count], "-"), (names[count:], ":")):
        if parts:
            cells = pl.all().cast(pl.String).str.strip_chars().str.strip_suffix(".0")
            joined = pl.concat_str(cells.str.zfill(2) if parts[1:] else cells, separator=separator)
            columns[parts[0]] = pl.DataFrame({n: columns[n] for n in parts}).select(joined)[:, 0]
    return replace(rows, columns=columns), [names[0], *names[count : count + 1]]


def _count_steps(
    rows: Rows, time: TimeFormat, counter: Sequence[str], keys: Sequence[str], file: str
) -> IntArray:
    """Return the number of intervals between the first of evenly spaced rows and each row."""
    if counter:
        cells = rows.columns[counter[0]].cast(pl.String).str.strip_chars().str.strip_suffix(".0")
        numbers = cells.cast(pl.Int32, strict=False).cast(pl.Int64)
        if numbers.has_nulls():
            text = shown(cells.filter(numbers.is_null())[0] or "")
            message = f"{text} does not count an interval; correct it, or remove time.columns"
            raise InputError([Problem(file, message)])
        steps: IntArray = numbers.to_numpy()
        return steps - int(steps.min())
    if keys:
        frame = pl.DataFrame({key: rows.text(key).codes for key in keys})
        return frame.select(pl.int_range(pl.len()).over(frame.columns)).to_series().to_numpy()
    if time.kind == "across":
        return np.arange(len(rows.lines))
    return rows.lines - rows.first_line  # An empty line is a missing reading.


def _time_steps(first: str, steps: IntArray, rules: TimeRules, file: str) -> TextColumn:
    """Return the times of evenly spaced rows, which ignore clock changes after the first."""
    if "*" in first:
        if not (day := _NAMED_DAY.search(file)):
            message = "has no date such as 2023-01-31 in its name; rename it, or correct time.first"
            raise InputError([Problem(file, message)])
        first = first.replace("*", "-".join(day.groups()))
    order = rules.month_first
    if order is None:
        order = require_month_first([first], f"{file}: time.first")
    clock = Clock(rules.zone, rules.label, 0, month_first=order)
    first_s = int(clock.guesses(clock.times(pl.Series([first])))[0])
    if first_s < 0:
        message = f"time.first {shown(first)} does not exist in {rules.zone}; correct it"
        raise InputError([Problem(file, message)])
    distinct, codes = factorize(steps.astype(np.int64))
    instants = (first_s + distinct * (rules.interval_s or 0)).astype("datetime64[s]")
    return TextColumn(np.datetime_as_string(instants, timezone="UTC").tolist(), codes)


def read_column_clocks(columns: Sequence[str], *, is_end: bool) -> list[str]:
    """Return the first time of day in each column's name. A day ends at 24:00."""
    clocks = [match[0] for name in columns if (match := _CLOCK.search(name))]
    if is_end and clocks and is_midnight(clocks[-1]):
        clocks[-1] = "24:00"
    return clocks


def is_midnight(clock: str) -> bool:
    """Test whether a time of day is 00:00 or 12:00 AM."""
    return re.fullmatch(r"0?0:00(:00)?|12:00(:00)? ?AM", clock, re.IGNORECASE) is not None


def unpivot_days(
    rows: Rows, date_column: str, columns: Sequence[str], keys: Sequence[str], zone: tzinfo
) -> tuple[Rows, NDArray[np.uint32]]:
    """Return a row per cell of the intervals' columns, and the index of each one's column.

    Some senders write a day of 25 hours as two rows, one up to the end of the repeated hour and
    one from its second start on. The zeros that pad these rows are dropped.
    """
    width, dates = len(columns), rows.text(date_column)
    cells = rows.unpivot(columns, ACROSS_VALUE)
    kept = list(np.arange(len(cells.lines)).reshape(-1, width))
    is_pair = np.ones(len(kept), dtype=np.bool_)[1:]
    for column in (dates, *map(rows.text, keys)):
        is_pair &= np.diff(column.codes) == 0
    for row in np.flatnonzero(is_pair).tolist():
        if not (repeated := _find_repeated_intervals(dates[row], width, zone)):
            continue
        start, end = repeated[0], repeated[-1] + 1
        for first, second in ((kept[row], kept[row + 1]), (kept[row + 1], kept[row])):
            padding = cells.take(np.concatenate([first[end:], second[:start]]))
            if not padding.text(ACROSS_VALUE).test(re.compile("[1-9]").search).any():
                kept[row : row + 2] = first[:end], second[start:]
                break
    indices = np.concatenate([*kept, np.arange(0)])
    return cells.take(indices), (indices % width).astype(np.uint32)


def _find_repeated_intervals(date: str, count: int, zone: tzinfo) -> list[int]:
    """Return which of a day's `count` intervals occur twice, in either order of day and month."""
    for month_first in (False, True):
        clock = Clock(UTC, IntervalLabel.START, 0, month_first=month_first)
        midnight_s = int(clock.times(pl.Series([date], dtype=pl.String))[0])
        starts_s = (midnight_s + index * SECONDS_PER_DAY // count for index in range(count))
        repeated = [i for i, start_s in enumerate(starts_s) if wall_instants(start_s, zone)[1:]]
        if repeated and midnight_s >= 0 and SECONDS_PER_DAY % count == 0:
            return repeated
    return []


def _read_across(
    rows: Rows,
    date_column: str,
    columns: Sequence[str],
    keys: Sequence[str],
    rules: TimeRules,
    problems: ProblemLog,
) -> tuple[Rows, TextColumn, TimeRules]:
    """Turn a table with one row per day and one column per interval into one row per interval."""
    rows, positions = unpivot_days(rows, date_column, columns, keys, rules.zone)
    # The columns must suffice for the longest day, so other days leave some cells empty.
    filled = np.flatnonzero(rows.text(ACROSS_VALUE).test(bool))
    rows, positions = rows.take(filled), positions[filled]
    clocks = read_column_clocks(columns, is_end=rules.label is IntervalLabel.END)
    if len(clocks) < len(columns):
        numbers = TextColumn([str(number + 1) for number in range(len(columns))], positions)
        return rows, *read_numbered(rows.text(date_column), numbers, rules, problems)
    labels = rows.text(date_column).join(TextColumn(clocks, positions), join_date_and_clock)
    return rows, labels, rules


def _read_down(rows: Rows, clock_column: str, columns: Sequence[str]) -> tuple[Rows, TextColumn]:
    """Turn a table with one column per day into one row per interval, in the order of the days."""
    rows = rows.unpivot(columns, ACROSS_VALUE)
    filled = np.flatnonzero(rows.text(ACROSS_VALUE).test(bool))
    filled = filled[np.argsort(filled % len(columns), kind="stable")]
    rows = rows.take(filled)
    dates = [match[0] if (match := COLUMN_DATE.search(name)) else name for name in columns]
    days = TextColumn(dates, (filled % len(columns)).astype(np.uint32))
    return rows, days.join(rows.text(clock_column), join_date_and_clock)


def read_numbered(
    dates: TextColumn, numbers: TextColumn, rules: TimeRules, problems: ProblemLog
) -> tuple[TextColumn, TimeRules]:
    """Return the start of each row's interval, given its date and its number within the day."""
    number_of = {
        text: int(match[1]) if (match := re.fullmatch(r"(\d{1,4})([.,]0+)?", text, re.ASCII)) else 0
        for text in numbers.texts
    }
    count = max(number_of.values(), default=0)
    lengths = (
        length_s for length_s in _NUMBERED_S if 23 <= count * length_s / SECONDS_PER_HOUR <= 25
    )
    interval_s = rules.interval_s or next(lengths, None)
    if interval_s is None:
        message = Message(
            "its intervals are numbered up to {number}, which is not a whole day; correct the "
            "numbers, or state their length as time.minutes in the profile",
            number=str(count),
        )
        raise InputError([Problem(problems.file, message)])
    month_first = has_month_first(dates, rules.month_first, problems)
    clock = Clock(UTC, IntervalLabel.START, 0, month_first=month_first)
    days = [join_date_and_clock(text, "00:00") for text in dates.texts]  # without any offset
    midnights = clock.times(pl.Series(days, dtype=pl.String)).tolist()
    midnight_of = dict(zip(dates.texts, midnights, strict=True))
    highest = np.zeros(len(dates.texts), dtype=np.int64)
    np.maximum.at(
        highest, dates.codes, np.array([number_of[n] for n in numbers.texts])[numbers.codes]
    )
    highest_of = dict(zip(dates.texts, highest.tolist(), strict=True))

    def format_start(date: str, number: str) -> str:
        wall_s, offset_s = midnight_of[date], (number_of[number] - 1) * interval_s
        if wall_s >= 0 and offset_s >= 0:
            day = datetime.fromtimestamp(wall_s, UTC).date()
            ((start_s, end_s),) = day_bounds(day, 1, rules.zone)
            # On a short day, some senders omit the skipped hour's numbers instead of the last ones.
            by_clock = end_s - start_s < highest_of[date] * interval_s <= SECONDS_PER_DAY
            if rules.fixed_day or by_clock:
                if offset_s < SECONDS_PER_DAY:
                    return wall_text(wall_s + offset_s)
            elif start_s + offset_s < end_s:
                return datetime.fromtimestamp(start_s + offset_s, rules.zone).isoformat(
                    " ", "minutes"
                )
        return f"interval {number} of {date}"  # the timeline reports that this is not a time

    rules = replace(rules, label=IntervalLabel.START, interval_s=interval_s)
    return dates.join(numbers, format_start), rules
