"""Read for which periods another register has certificates, from files as people save them."""

from __future__ import annotations

from datetime import UTC, timedelta, timezone
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel
from gridpact.energy.tables.problems import Complaints
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock, month_first

if TYPE_CHECKING:
    from datetime import tzinfo
    from pathlib import Path

    import polars as pl

    from gridpact.energy.tables.reader import MeterTable

HOUR_S = 3600
_NO_ZONE = NOT_A_TIME - 1
"""Stands for a time that says no zone where none was given."""
_VOID = {"withdrawn"}
"""Of certificates that never counted. Others say that the energy was certified."""
_CLAIMS = {"internal claim", "false"}
"""What a register that is no official issuing body says of its certificates."""


class CertifiedPeriod(NamedTuple):
    """A device has certificates for what it generated in a period."""

    device: str
    start_s: int
    end_s: int
    official: bool
    """False: the register calls them an internal claim."""


class _Columns(NamedTuple):
    """Names of columns in one form; the last two may be missing."""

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
"""As `certificate_files` writes them."""


def read_certified(path: Path, zone: tzinfo | None) -> list[CertifiedPeriod]:
    """Read a table in either form; other columns than device, period and status do not matter.

    A date without a time is the whole day; times that do not say their zone are in `zone`.
    Certificates that were withdrawn there are left out.

    Raises:
        InputError: no form has such columns, or rows are wrong; each with its line.
    """
    known = [name for form in _FORMS for name in form]
    table = open_table(path, landmarks=[*known, *(name.replace("_", " ") for name in known)])
    found = next((names for form in _FORMS if (names := _columns(table, form))), None)
    if found is None:
        needed = " or ".join(", ".join(form[:3]) for form in _FORMS)
        header = shown(", ".join(table.header))
        text = f"its columns are {header}; needed are {needed}; rename them"
        raise InputError([Problem(path.name, text)])
    complaints = Complaints(path.name, table.place)
    frame, _ = table.rows([name for name in found if name], complaints)
    texts = {
        name: frame[str(place)].fill_null("").str.strip_chars()
        for place, name in enumerate(name for name in found if name)
    }
    starts, ends = texts[found.start], texts[found.end]
    first = month_first([*starts.unique().to_list(), *ends.unique().to_list()])
    if first is None:
        complaints.note(*_ambiguous(found, frame["line"].to_list(), starts, ends))
        raise InputError(complaints.problems())
    empty = [""] * frame.height
    periods = []
    for line, device, start, start_s, end, end_s, status, legal in zip(
        frame["line"].to_list(),
        texts[found.device].to_list(),
        starts.to_list(),
        _times(starts, IntervalLabel.START, zone, month_first=first),
        ends.to_list(),
        _times(ends, IntervalLabel.END, zone, month_first=first),
        texts[found.status].to_list() if found.status else empty,
        texts[found.legal].to_list() if found.legal else empty,
        strict=True,
    ):
        if not (device or start or end) or status.lower() in _VOID:
            continue
        problem = (
            _time_problem(found.start, start, start_s)
            or _time_problem(found.end, end, end_s)
            or ("" if device else f"{found.device} is empty; write the device's id")
            or ("" if start_s < end_s else f"ends at {end}, not after its start, {start}; mend it")
        )
        if problem:
            complaints.note(line, problem)
        official = legal.lower() not in _CLAIMS
        periods.append(CertifiedPeriod(device.lower(), start_s, end_s, official))
    if complaints.count:
        raise InputError(complaints.problems())
    return periods


def _ambiguous(
    names: _Columns, lines: list[int], starts: pl.Series, ends: pl.Series
) -> tuple[int, str]:
    """Return line and problem of the first date whose day and month can be exchanged."""
    line, column, text = next(
        (line, column, text)
        for line, *period in zip(lines, starts.to_list(), ends.to_list(), strict=True)
        for column, text in zip((names.start, names.end), period, strict=True)
        if month_first([text]) is None
    )
    return line, f"{column} {shown(text)} can have the day or the month first; write year-month-day"


def _columns(table: MeterTable, form: _Columns) -> _Columns | None:
    """Return the names that a table has for a form; None where device or period are missing."""
    names = []
    for name in form:
        spelled = (name, name.replace("_", " "))
        names.append(next((one for one in spelled if table.place_of(one) >= 0), ""))
    return _Columns(*names) if all(names[:3]) else None


def _times(
    texts: pl.Series, label: IntervalLabel, zone: tzinfo | None, *, month_first: bool
) -> list[int]:
    """Return instants in seconds UTC, or what is wrong: `NOT_A_TIME`, `_NO_ZONE`."""

    def read(texts: pl.Series, zone: tzinfo) -> list[int]:
        clock = Clock(zone, label, HOUR_S, month_first=month_first)
        return [
            time_s if time_s >= 0 or time_s == NOT_A_TIME else _near_a_change(clock, time_s, label)
            for time_s in clock.times(texts).tolist()
        ]

    if label is IntervalLabel.END:
        # A date alone takes a time behind it, and ends with its day; a date with a time does not.
        whole = read(texts + " 24:00", zone or UTC)
        days = [text + " 24:00" if end_s != NOT_A_TIME else text
                for text, end_s in zip(texts.to_list(), whole, strict=True)]  # fmt: skip
        texts = type(texts)(days, dtype=texts.dtype)
    times = read(texts, zone or UTC)
    if zone is None:
        # A time that depends on the reader's zone does not say its own.
        east = read(texts, timezone(timedelta(hours=1)))
        times = [one if one == other else _NO_ZONE for one, other in zip(times, east, strict=True)]
    return times


def _near_a_change(clock: Clock, mark: int, label: IntervalLabel) -> int:
    """Return the instant that makes the period longer, where clocks show an hour twice."""
    instants, _ = clock.candidates(mark, HOUR_S)
    if not instants:
        return NOT_A_TIME
    return instants[-1] if label is IntervalLabel.END else instants[0]


def _time_problem(column: str, text: str, time_s: int) -> str:
    if time_s == _NO_ZONE:
        return f"{column} {shown(text)} has no time zone; write Z or +01:00 behind it, or give one"
    if time_s == NOT_A_TIME:
        return f"{column} {shown(text)} is no time; write 2024-03-31T12:00:00Z"
    return ""
