"""Reading tables of energy by interval and meter: readings, or a third party's allocation.

There is one row per interval and meter, in any order and in any format of meter files. All problems
are reported together, by line.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import tzinfo
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel
from gridpact.core.units import QUANTITY_MAX
from gridpact.energy.tables.fixed_point import ONE, above, parse, parse_number, whole_wh
from gridpact.energy.tables.header import normalise_name
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.row_tables import Forms, filled_rows, number_columns
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock, require_month_first

if TYPE_CHECKING:
    import polars as pl
    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray

START, METER = "start", "meter"
INTERVAL_S = 3600
"""Longest supported metering interval."""
PLACES_MAX = 200_000_000
"""Maximum of intervals times meters, so that a table fits the memory of a small machine."""
_TIME_RULE = "write 2024-06-01 00:15, or with an offset 2024-06-01T00:15+02:00"


def energy(name: str) -> Forms:
    """Return the accepted names of an energy column, with their factors to Wh."""
    return {f"{name}_wh": 1, f"{name}_kwh": 1000}


@dataclass(frozen=True, slots=True, eq=False)
class Energies:
    """A table of quantities for T intervals and M meters."""

    file: str
    starts_s: IntArray
    """Start of each interval in Unix seconds, ascending, shape (T,)."""
    labels: list[str]
    """The start times as written in the file."""
    meters: list[str]
    """Meter ids, sorted."""
    amounts: dict[str, IntArray]
    """Integer values by requested quantity, each of shape (T, M); 0 where there is no row."""
    present: NDArray[np.bool_]
    """Shape (T, M): whether there is a row."""
    registers: dict[str, NDArray[np.bool_]]
    """Whether each meter has a number in any row; shape (M,), keyed by requested quantity."""


def read_energies(
    path: Path, required: Mapping[str, Forms], optional: Mapping[str, Forms], zone: tzinfo
) -> Energies:
    """Read a table of energies.

    Args:
        required: accepted column names of each required quantity.
        optional: the same for optional quantities; `amounts` omits those that are absent.
        zone: time zone of times without an offset.

    Raises:
        InputError: all problems of the file.
    """
    table = open_table(path, known_columns=(START, METER))
    quantities = {**required, **optional}
    known = {METER, *(name for forms in quantities.values() for name in forms)}
    if not known.intersection(map(normalise_name, table.header)):
        wanted = [START, METER, *(list(forms)[-1] for forms in (required or optional).values())]
        message = "has an unexpected layout; give a row for each interval and meter, with the "
        raise InputError([Problem(path.name, f"{message}columns {', '.join(wanted)}")])
    columns = number_columns(table, (START, METER), required, optional)
    problem_log = ProblemLog(path.name, table.row_term)
    names = [START, METER, *(column for column, _ in columns.values())]
    frame = filled_rows(table, names, problem_log)
    if not frame.height:
        raise InputError([Problem(path.name, "has no rows; give one for each interval and meter")])
    month_first = require_month_first(frame["0"], path.name)
    clock = Clock(zone, IntervalLabel.START, INTERVAL_S, month_first=month_first)
    reader = _Reader(problem_log, clock, columns)
    rows = reader.read(frame)
    if problem_log.count:
        raise InputError(problem_log.problems())
    energies = reader.result(rows)
    if problem_log.count:
        raise InputError(problem_log.problems())
    return energies


@dataclass(frozen=True, slots=True, eq=False)
class _Rows:
    """The N parsed rows of a file as arrays, in file order."""

    lines: IntArray
    times: IntArray
    meters: IntArray
    """Meter of each row, as an index into `names`."""
    names: list[str]
    amounts: dict[str, IntArray]
    """Parsed values of each quantity by row; -1 for an empty field."""


class _Reader:
    """Parses the rows of an energy file, and arranges them in arrays by interval and meter."""

    def __init__(
        self, problem_log: ProblemLog, clock: Clock, columns: Mapping[str, tuple[str, int]]
    ) -> None:
        self._complaints, self._columns = problem_log, columns
        self._clock = clock
        self._labels: dict[int, str] = {}

    def read(self, frame: pl.DataFrame) -> _Rows:
        """Parse times, meters and numbers, and report invalid fields."""
        labels = frame["0"].to_list()
        lines = frame["line"].to_list()
        indexes: dict[str, int] = {}
        meters = [indexes.setdefault(name.strip(), len(indexes)) for name in frame["1"].to_list()]
        if "" in indexes:
            for line, meter in zip(lines, meters, strict=True):
                if meter == indexes[""]:
                    self._complaints.note(line, "has no meter; enter the meter's name")
        times = self._clock.times(frame["0"])
        if (times < 0).any():
            times = self._resolve_clock_changes(times.tolist(), meters, labels, lines)
        self._labels = dict(zip(times.tolist(), labels, strict=True))
        amounts = {
            quantity: self._numbers(column, factor, frame[str(index)], lines)
            for index, (quantity, (column, factor)) in enumerate(self._columns.items(), start=2)
        }
        return _Rows(
            np.array(lines, dtype=np.int64),
            times,
            np.array(meters, dtype=np.int64),
            list(indexes),
            amounts,
        )

    def _resolve_clock_changes(
        self, times: list[int], meters: list[int], labels: list[str], lines: list[int]
    ) -> IntArray:
        """Resolve each ambiguous local time to the first instant after the meter's last row."""
        last_s: dict[int, int] = {}
        for row, (time_s, meter) in enumerate(zip(times, meters, strict=True)):
            if time_s == NOT_A_TIME:
                message = f"start {shown(labels[row])} is not a valid time; {_TIME_RULE}"
                self._complaints.note(lines[row], message)
            elif time_s < 0:
                instants, _ = self._clock.candidates(time_s, INTERVAL_S)
                if not instants:
                    self._complaints.note(
                        lines[row],
                        f"start {shown(labels[row])} does not exist: a clock change skips it; "
                        "give an offset, or the zone that the file is written in",
                    )
                before_s = last_s.get(meter, -1)
                later = [instant for instant in instants if instant > before_s]
                times[row] = (later or instants or [0])[0]
            last_s[meter] = times[row]
        return np.array(times, dtype=np.int64)

    def _numbers(
        self, column: str, factor: int, fields: pl.Series, lines: Sequence[int]
    ) -> IntArray:
        texts = fields.str.replace_all(",", ".", literal=True)
        numbers, odd = parse(texts, ".")
        empty, second = [], {}
        for row in odd.tolist():
            if not texts[row].strip():
                empty.append(row)
            second[row] = parse_number(texts[row], ".") or 0
            if texts[row].strip() and parse_number(texts[row], ".") is None:
                second[row] = -ONE
        numbers = numbers.scatter(list(second), list(second.values())) if second else numbers
        wrong = above(numbers, QUANTITY_MAX * ONE // factor) | ~above(numbers, -1)
        for row in wrong.arg_true().to_list():
            message = f"{column} {shown(fields[row])} is not allowed; allowed: 0 to "
            self._complaints.note(
                lines[row], f"{message}{QUANTITY_MAX // factor}; correct the number or the unit"
            )
        values = whole_wh(numbers.scatter(wrong.arg_true(), 0), Fraction(factor)).copy()
        values[empty] = -1
        return values

    def result(self, rows: _Rows) -> Energies:
        """Arrange the parsed rows in one (intervals, meters) array per quantity."""
        lines = rows.lines
        starts_s, interval = np.unique(rows.times, return_inverse=True)
        names = sorted(rows.names)
        ranks = np.argsort(np.argsort(np.array(rows.names, dtype=object)))
        meter = ranks[rows.meters]
        shape = (len(starts_s), len(names))
        if shape[0] * shape[1] > PLACES_MAX:
            message = (
                f"has {shape[0]} intervals and {shape[1]} meters; allowed: {PLACES_MAX} readings "
            )
            message += "in total; check the column names, or split the file"
            raise InputError([Problem(self._complaints.file, message)])
        present = np.zeros(shape, dtype=np.bool_)
        present[interval, meter] = True
        labels = [self._labels[start_s] for start_s in starts_s.tolist()]
        if np.count_nonzero(present) < len(lines):
            self._report_duplicates(lines, interval, meter, labels, names)
        amounts, registers = {}, {}
        for quantity, values in rows.amounts.items():
            for line, name in _partly_empty(values, lines, meter, names):
                message = f"{self._columns[quantity][0]} is empty, and {name} has numbers elsewhere"
                self._complaints.note(line, f"{message}; fill it in, with 0 for no energy")
            amounts[quantity] = np.zeros(shape, dtype=np.int64)
            amounts[quantity][interval, meter] = values.clip(0)
            registers[quantity] = np.bincount(meter[values >= 0], minlength=len(names)) > 0
        return Energies(self._complaints.file, starts_s, labels, names, amounts, present, registers)

    def _report_duplicates(
        self,
        lines: IntArray,
        interval: IntArray,
        meter: IntArray,
        labels: list[str],
        names: list[str],
    ) -> None:
        """Report rows that repeat the interval and meter of an earlier row."""
        cells = interval * len(names) + meter
        _, first = np.unique(cells, return_index=True)
        is_duplicate = np.ones(len(lines), dtype=np.bool_)
        is_duplicate[first] = False
        for row in np.flatnonzero(is_duplicate).tolist():
            message = f"{names[meter[row]]} has {labels[interval[row]]} twice; remove one row, or "
            message += "name the time zone if clocks were set back"
            self._complaints.note(int(lines[row]), message)


def _partly_empty(
    values: IntArray, lines: IntArray, meter: IntArray, names: Sequence[str]
) -> Iterator[tuple[int, str]]:
    """Yield (line, meter) of empty fields of meters that have numbers in other rows.

    A meter whose fields are all empty has no such register.
    """
    empty = values < 0
    if not empty.any():
        return
    filled = np.bincount(meter[~empty], minlength=len(names)) > 0
    for row in np.flatnonzero(empty & filled[meter]).tolist():
        yield int(lines[row]), names[meter[row]]
