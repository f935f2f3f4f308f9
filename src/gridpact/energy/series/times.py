"""The time of each row of a price or weather file, found and parsed by the meter readers."""

import re
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, timezone
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np
import polars as pl

from gridpact.core.errors import shown
from gridpact.core.model import IntervalLabel
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.clock_changes import resolve_marks
from gridpact.energy.metering.detection import time_axis
from gridpact.energy.metering.layout import TimeRules
from gridpact.energy.metering.profile_times import read_numbered
from gridpact.energy.metering.rows import Rows
from gridpact.energy.metering.series_names import SUM
from gridpact.energy.series.columns import OPEN_METEO
from gridpact.energy.tables import timestamps
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.frame_table import FrameTable
from gridpact.energy.tables.instants import instant_s
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.time_notations import PVGIS_TIME
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock
from gridpact.energy.tables.zones import find_stated_zone, list_shifts_s

if TYPE_CHECKING:
    from datetime import tzinfo

    from gridpact.core.quantize import IntArray
    from gridpact.energy.series.columns import Columns

_SUN = re.compile(r"(?i)(?:sun|moon)[ _]?(?:rise|set)|(?:auf|unter)gang")
_SPAN = r"[\d)Z]\s[-\u2013]\s(\d+[-./]\d+[-./]\d+.*)"
"""The second of two full timestamps, as ENTSO-E writes a market time unit (MTU)."""


@dataclass(frozen=True, slots=True)
class TimeOptions:
    """The facts about a file's times that its user states."""

    zone: str = ""
    """Zone of the times, if the file states none."""
    default_zone: str = ""
    """The zone to assume if nobody states one; empty to reject such a file."""
    column: str = ""
    month_first: bool | None = None
    label: IntervalLabel | None = None
    zone_remedy: str = 'add their time_zone, such as "Europe/Berlin" or "UTC"'
    """How the user can state a missing zone."""


@dataclass(frozen=True, slots=True)
class RowTimes:
    """The valid times of a file in Unix seconds, by the index of their row."""

    times_s: dict[int, int]
    ends_s: dict[int, int]
    """The ends of the intervals, for the rows that state both start and end."""
    rules: TimeRules


def read_row_times(columns: Columns, value_column: str, options: TimeOptions) -> RowTimes:
    """Return the rows' times, and record the choices and the faulty rows in `columns`.

    Raises:
        InputError: there are no times, or their zone or the order of day and month is unknown.
    """
    frame = pl.DataFrame(columns.cells).drop(value_column)
    names, end_column = _choose_columns(columns, frame, options.column)
    table = FrameTable(Path(columns.file), frame)
    rows, numbered = Rows(np.array(columns.lines), frame.to_dict()), None
    if len(names) == 1 and 2 * frame[names[0]].n_unique() < frame.height:
        numbered = time_axis.find_interval_numbers(table, rows, names)
        names += numbered[:1] if numbered else time_axis.find_hours(table, rows, names[0])
    labels = rows.labels(names[:1] if numbered else names)
    is_end = not numbered and not options.column and names[-1] in time_axis.END_WORDS
    label = options.label or (IntervalLabel.END if is_end else IntervalLabel.START)
    month_first = False if re.match(r"MTU\b", names[0]) else options.month_first
    if month_first is None:
        month_first = timestamps.require_month_first(labels.texts, columns.file)
    texts = pl.Series(labels.texts).gather(labels.codes)
    if numbered:  # Programs append T00:00Z to a plain date, which states no zone.
        texts = texts.str.replace(r"[ T]\d\d?:.*", "")
    has_ends = end_column and len(names) == 1
    ends = frame[end_column] if has_ends else texts.str.extract(_SPAN).fill_null("")
    zone = _choose_zone(columns, names, pl.concat([texts, ends]), options, month_first)
    rules = TimeRules(zone, label, month_first)
    if numbered:
        numbers = rows.text(names[1])
        labels, rules = read_numbered(labels, numbers, rules, ProblemLog(columns.file))
        texts = pl.Series(labels.texts).gather(labels.codes)
        columns.choices.append(f"{shown(names[1])} counts each day's intervals from 1")
    times_s = _place_rows(columns, value_column, texts, rules)
    return RowTimes(times_s, _read_ends(times_s, texts, ends, rules), rules)


def read_starts(columns: Columns, value_column: str) -> tuple[dict[int, int], dict[int, int]]:
    """Return the rows' starts and any stated ends, for a file that comes without options.

    Raises:
        InputError: as `read_row_times`.
    """
    # ISO 8601 has forms, such as 2025-06-01T12Z, that no meter writes.
    instants_s = list(map(instant_s, columns.cells.get("start", [""])))
    if None not in instants_s:
        return {row: time_s for row, time_s in enumerate(instants_s) if time_s is not None}, {}
    remedy = 'name their zone in the header, as in "start (UTC)" or "start (Europe/Berlin)"'
    times = read_row_times(columns, value_column, TimeOptions(zone_remedy=remedy))
    if times.rules.label is IntervalLabel.END:
        step_s = find_usual_step_s(np.array(list(times.times_s.values())))
        return {row: time_s - step_s for row, time_s in times.times_s.items()}, {}
    return times.times_s, times.ends_s


def find_usual_step_s(times_s: IntArray) -> int:
    """Return the most common distance between valid times, or 0 if there are too few."""
    steps_s, counts = np.unique(np.diff(np.unique(times_s[times_s >= 0])), return_counts=True)
    return int(steps_s[counts.argmax()]) if len(steps_s) else 0


def _choose_columns(
    columns: Columns, frame: pl.DataFrame, wanted: str
) -> tuple[tuple[str, ...], str]:
    """Return the columns that make up a row's time, and the column of ends if there is one."""
    if wanted:
        return tuple(map(columns.find, wanted.split(SUM))), ""
    names = [name for name in columns.list_times() if not _SUN.search(name)]
    if not names:
        raise columns.reject("has no column of times; add one, such as 2025-06-01T12:00+02:00")
    ends = [name for name in names if name in time_axis.END_WORDS]
    starts = [name for name in names if name not in ends]
    end = ends[0] if starts and ends else ""
    if starts and starts[0] in columns.select(timestamps.looks_like_numeric_time):
        return (starts[0],), end
    clocks = [name for name in columns.select(time_axis.is_clock) if not _SUN.search(name)]
    clocks.sort(key=lambda name: name in time_axis.END_WORDS)
    candidates = frame[list(dict.fromkeys([*(starts or ends), *clocks]))]
    return time_axis.find_time_columns(FrameTable(Path(columns.file), candidates)), end


def _choose_zone(
    columns: Columns,
    names: tuple[str, ...],
    texts: pl.Series,
    options: TimeOptions,
    month_first: bool,
) -> tzinfo:
    if not any(list_shifts_s(texts, "UTC", "+01:00", month_first)):  # Each time has its offset.
        return parse_zone(options.zone or "UTC")
    title = _state_open_meteo_offset(columns) if OPEN_METEO.search(columns.title) else columns.title
    stated = find_stated_zone(names, columns.units, columns.cells, title)
    name = stated or options.zone or ("UTC" if PVGIS_TIME.match(texts[0]) else options.default_zone)
    if not name:
        raise columns.reject(f"has times without a UTC offset; {options.zone_remedy}")
    try:
        zone = parse_zone(name)
    except ValueError as error:
        raise columns.reject(str(error)) from error
    # People also write UTC+1 for a local time with summer time, so either side may be right.
    is_vague = stated.startswith(("+", "-")) and not OPEN_METEO.search(columns.title)
    if is_vague and options.zone and any(list_shifts_s(texts, stated, options.zone, month_first)):
        raise columns.reject(
            f'states the offset {stated}, but time_zone is "{options.zone}"; remove the wrong one'
        )
    if name != options.zone:
        reason = "as the file states" if stated else "unless you set time_zone"
        columns.choices.append(f"the times in {shown(names[-1])} are in {zone}, {reason}")
    return zone


def _state_open_meteo_offset(columns: Columns) -> str:
    """Return a title with the offset, which Open-Meteo keeps all year whatever zone it names."""
    # The offset follows its key in JSON, and precedes the zone's name in CSV.
    pattern = r"(?m)(?<=_seconds\n)-?\d+$|^-?\d+(?=(?:[.,]0)?\n(?:\w+/|[A-Z]{3}$))"
    offset = re.search(pattern, columns.title)
    if offset is None or int(offset[0]) % 900 or abs(int(offset[0])) >= SECONDS_PER_DAY:
        raise columns.reject("has no valid utc_offset_seconds; download the file again")
    return f"time zone: {timezone(timedelta(seconds=int(offset[0])))}"


def _place_rows(
    columns: Columns, value_column: str, texts: pl.Series, rules: TimeRules
) -> dict[int, int]:
    clock = Clock(rules.zone, rules.label, SECONDS_PER_HOUR, month_first=bool(rules.month_first))
    marks, rows = clock.times(texts), np.arange(len(texts))
    guesses_s = clock.guesses(marks)
    if np.sign(np.diff(guesses_s[guesses_s >= 0])).sum() < 0:
        rows = rows[::-1]  # The newest row comes first.
    step_s = find_usual_step_s(guesses_s) or SECONDS_PER_HOUR
    order, times_s, nonexistent = resolve_marks(marks[rows], clock, step_s)
    rows = rows[order]
    for row in rows[nonexistent].tolist():
        # A value in the skipped hour shows that the zone is wrong, which concerns every row.
        if re.search("[1-9]", columns.cells[value_column][row]):
            raise columns.reject(
                f"{shown(texts[row])} does not exist in {rules.zone}, where a clock change skips "
                "it; set time_zone to the zone of the file, or remove the row"
            )
    for row in np.flatnonzero(marks == NOT_A_TIME).tolist():
        if columns.cells[value_column][row]:
            columns.skip(row, f"{shown(texts[row])} is not a time; write 2025-06-01T12:00+02:00")
    return dict(zip(rows[times_s >= 0].tolist(), times_s[times_s >= 0].tolist(), strict=True))


def _read_ends(
    starts_s: dict[int, int], starts: pl.Series, ends: pl.Series, rules: TimeRules
) -> dict[int, int]:
    """Return the first instant after each start that its end can denote, or else the start."""
    clock, wall_clock = (
        Clock(zone, IntervalLabel.END, SECONDS_PER_HOUR, month_first=bool(rules.month_first))
        for zone in (rules.zone, UTC)
    )
    marks = clock.times(ends).tolist()
    lengths_s = (wall_clock.times(ends) - wall_clock.times(starts)).tolist()
    ends_s = {}
    for row in starts_s.keys() & (ends != "").arg_true().to_list():
        instants = [marks[row]]
        if NOT_A_TIME < marks[row] < 0:
            length_s = lengths_s[row] if 0 < lengths_s[row] <= SECONDS_PER_HOUR else 0
            instants, _ = clock.candidates(marks[row], length_s)
        # SMARD dates the end of the last interval before the spring clock change a day too early.
        if 0 < lengths_s[row] + SECONDS_PER_DAY <= SECONDS_PER_HOUR:
            end_s = starts_s[row] + lengths_s[row] + SECONDS_PER_DAY
            before, after = (datetime.fromtimestamp(s, rules.zone) for s in (end_s - 1, end_s))
            instants = [end_s] if before.utcoffset() != after.utcoffset() else []
        ends_s[row] = min((s for s in instants if s > starts_s[row]), default=starts_s[row])
    return ends_s
