"""Reading the periods that another registry has certified, from its exported tables."""

from datetime import UTC, timedelta, timezone
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock, month_first

if TYPE_CHECKING:
    from datetime import tzinfo
    from pathlib import Path

    import polars as pl

    from gridpact.energy.tables.table import Table

_NO_ZONE = NOT_A_TIME - 1
"""Sentinel for a time without a zone when no default zone was given."""
_VOID = {"withdrawn"}
"""Statuses of certificates that were never valid. Any other status means certified energy."""
_CLAIMS = {"internal claim", "false"}
"""Legal statuses used by registries that are not official issuing bodies."""


class CertifiedPeriod(NamedTuple):
    """A period in which a device's generation is certified."""

    device: str
    start_s: int
    end_s: int
    official: bool
    """False if the registry marks the certificates as an internal claim."""


class _Columns(NamedTuple):
    """Column names of one file format; the last two columns are optional."""

    device: str
    start: str
    end: str
    status: str
    legal: str


_FORMS = (
    _Columns(
        "device_id",
        "production_starting_interval",
        "production_ending_interval",
        "certificate_status",
        "legal_status",
    ),
    _Columns("installation", "production_start", "production_end", "status", "official"),
)
"""The formats that `certificate_files` writes."""


def read_certified(path: Path, zone: tzinfo | None) -> list[CertifiedPeriod]:
    """Read certified periods from a table in either format, ignoring unrelated columns.

    A date without a time means the whole day, and times without a zone are in `zone`. Withdrawn
    certificates are skipped.

    Raises:
        InputError: the columns match no format, or rows are invalid; each is given with its line.
    """
    known = [name for form in _FORMS for name in form]
    table = open_table(path, known_columns=[*known, *(name.replace("_", " ") for name in known)])
    columns = next((names for form in _FORMS if (names := _match_columns(table, form))), None)
    if columns is None:
        needed = " or ".join(", ".join(form[:3]) for form in _FORMS)
        header = shown(", ".join(table.header))
        text = f"has the columns {header}, but needs {needed}; rename them"
        raise InputError([Problem(path.name, text)])
    problem_log = ProblemLog(path.name, table.row_term)
    frame, _ = table.rows([name for name in columns if name], problem_log)
    texts = {
        name: frame[str(index)].fill_null("").str.strip_chars()
        for index, name in enumerate(name for name in columns if name)
    }
    starts, ends = texts[columns.start], texts[columns.end]
    first = month_first([*starts.unique().to_list(), *ends.unique().to_list()])
    if first is None:
        problem_log.note(*_find_ambiguous_date(columns, frame["line"].to_list(), starts, ends))
        raise InputError(problem_log.problems())
    empty = [""] * frame.height
    periods = []
    for line, device, start, start_s, end, end_s, status, legal in zip(
        frame["line"].to_list(),
        texts[columns.device].to_list(),
        starts.to_list(),
        _parse_times(starts, IntervalLabel.START, zone, month_first=first),
        ends.to_list(),
        _parse_times(ends, IntervalLabel.END, zone, month_first=first),
        texts[columns.status].to_list() if columns.status else empty,
        texts[columns.legal].to_list() if columns.legal else empty,
        strict=True,
    ):
        if not (device or start or end) or status.lower() in _VOID:
            continue
        problem = (
            _time_problem(columns.start, start, start_s)
            or _time_problem(columns.end, end, end_s)
            or ("" if device else f"{columns.device} is empty; write the device's id")
            or (
                ""
                if start_s < end_s
                else f"ends at {end}, not after its start, {start}; correct it"
            )
        )
        if problem:
            problem_log.note(line, problem)
        official = legal.lower() not in _CLAIMS
        periods.append(CertifiedPeriod(device.lower(), start_s, end_s, official))
    if problem_log.count:
        raise InputError(problem_log.problems())
    return periods


def _find_ambiguous_date(
    names: _Columns, lines: list[int], starts: pl.Series, ends: pl.Series
) -> tuple[int, str]:
    """Return the line and message for the first date whose day and month are ambiguous."""
    line, column, text = next(
        (line, column, text)
        for line, *period in zip(lines, starts.to_list(), ends.to_list(), strict=True)
        for column, text in zip((names.start, names.end), period, strict=True)
        if month_first([text]) is None
    )
    return line, (
        f"{column} {shown(text)} is ambiguous, as the day or the month may come first; write "
        "year-month-day"
    )


def _match_columns(table: Table, form: _Columns) -> _Columns | None:
    """Return the table's column names for a format; None if device or period are missing."""
    names = []
    for name in form:
        spellings = (name, name.replace("_", " "))
        names.append(
            next((spelling for spelling in spellings if table.column_index(spelling) >= 0), "")
        )
    return _Columns(*names) if all(names[:3]) else None


def _parse_times(
    texts: pl.Series, label: IntervalLabel, zone: tzinfo | None, *, month_first: bool
) -> list[int]:
    """Return Unix times in seconds, with `NOT_A_TIME` or `_NO_ZONE` for invalid entries."""

    def read(texts: pl.Series, zone: tzinfo) -> list[int]:
        clock = Clock(zone, label, SECONDS_PER_HOUR, month_first=month_first)
        return [
            time_s
            if time_s >= 0 or time_s == NOT_A_TIME
            else _resolve_ambiguous_time(clock, time_s, label)
            for time_s in clock.times(texts).tolist()
        ]

    if label is IntervalLabel.END:
        # A bare date parses with "24:00" appended and ends with its day; a timestamp does not.
        whole = read(texts + " 24:00", zone or UTC)
        days = [text + " 24:00" if end_s != NOT_A_TIME else text
                for text, end_s in zip(texts.to_list(), whole, strict=True)]  # fmt: skip
        texts = type(texts)(days, dtype=texts.dtype)
    times = read(texts, zone or UTC)
    if zone is None:
        # A time whose value depends on the assumed zone has no zone of its own.
        east = read(texts, timezone(timedelta(hours=1)))
        times = [
            utc_s if utc_s == east_s else _NO_ZONE
            for utc_s, east_s in zip(times, east, strict=True)
        ]
    return times


def _resolve_ambiguous_time(clock: Clock, mark: int, label: IntervalLabel) -> int:
    """Resolve a time that occurs twice at a clock change, choosing the longer period."""
    instants, _ = clock.candidates(mark, SECONDS_PER_HOUR)
    if not instants:
        return NOT_A_TIME
    return instants[-1] if label is IntervalLabel.END else instants[0]


def _time_problem(column: str, text: str, time_s: int) -> str:
    if time_s == _NO_ZONE:
        return (
            f"{column} {shown(text)} has no time zone; append Z or +01:00, or specify a time zone"
        )
    if time_s == NOT_A_TIME:
        return f"{column} {shown(text)} is not a valid time; write 2024-03-31T12:00:00Z"
    return ""
