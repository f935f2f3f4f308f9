"""Energies by interval and meter: what was metered, or how somebody else split it.

One row for each interval and meter, in any order, in any file that meter files may be. All that is
wrong is told at once, by line.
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
from gridpact.energy.tables.fixed_point import ONE, above, parse, parse_odd, whole_wh
from gridpact.energy.tables.problems import Complaints
from gridpact.energy.tables.reader import open_table, plain
from gridpact.energy.tables.row_tables import Forms, filled_rows, number_columns
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock

if TYPE_CHECKING:
    import polars as pl
    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray

START, METER = "start", "meter"
INTERVAL_S = 3600
"""Longest interval of meters."""
PLACES_MAX = 200_000_000
"""Intervals times meters: what fits the memory of a small machine."""
_TIME_RULE = "write 2024-06-01 00:15, or with an offset 2024-06-01T00:15+02:00"


def energy(name: str) -> Forms:
    """Return the names of a column of energies."""
    return {f"{name}_wh": 1, f"{name}_kwh": 1000}


@dataclass(frozen=True, slots=True, eq=False)
class Energies:
    """Numbers of T intervals and M meters."""

    file: str
    starts_s: IntArray
    """Shape (T,), in time order."""
    labels: list[str]
    """The same as the file writes them."""
    meters: list[str]
    """By id."""
    amounts: dict[str, IntArray]
    """By what was asked for, each of shape (T, M), in whole units; 0 where there is no row."""
    present: NDArray[np.bool_]
    """Shape (T, M): whether there is a row."""
    registers: dict[str, NDArray[np.bool_]]
    """By what was asked for, each of shape (M,): whether the meter has a number in any row."""


def read_energies(
    path: Path, required: Mapping[str, Forms], optional: Mapping[str, Forms], zone: tzinfo
) -> Energies:
    """Read a file.

    Args:
        required: columns that it must have, by a name of the caller's.
        optional: columns that it may have; `amounts` lacks those that it does not have.
        zone: of times without an offset.
    Raises:
        InputError: all that is wrong with the file.
    """
    table = open_table(path, landmarks=(START, METER))
    quantities = {**required, **optional}
    known = {METER, *(name for forms in quantities.values() for name in forms)}
    if not known.intersection(map(plain, table.header)):
        wanted = [START, METER, *(list(forms)[-1] for forms in (required or optional).values())]
        message = "is another kind of table; give a row for each interval and meter, with the "
        raise InputError([Problem(path.name, f"{message}columns {', '.join(wanted)}")])
    columns = number_columns(table, (START, METER), required, optional)
    complaints = Complaints(path.name, table.place)
    names = [START, METER, *(column for column, _ in columns.values())]
    frame = filled_rows(table, names, complaints)
    if not frame.height:
        raise InputError([Problem(path.name, "has no rows; give one for each interval and meter")])
    reader = _Reader(complaints, zone, columns)
    rows = reader.read(frame)
    if complaints.count:
        raise InputError(complaints.problems())
    found = reader.result(rows)
    if complaints.count:
        raise InputError(complaints.problems())
    return found


@dataclass(frozen=True, slots=True, eq=False)
class _Rows:
    """N rows of a file, in its order."""

    lines: IntArray
    times: IntArray
    meters: IntArray
    """Index into `names`."""
    names: list[str]
    amounts: dict[str, IntArray]
    """-1 for an empty field."""


class _Reader:
    """Reads rows, then puts them into tables."""

    def __init__(
        self, complaints: Complaints, zone: tzinfo, columns: Mapping[str, tuple[str, int]]
    ) -> None:
        self._complaints, self._columns = complaints, columns
        self._clock = Clock(zone, IntervalLabel.START, INTERVAL_S)
        self._labels: dict[int, str] = {}

    def read(self, frame: pl.DataFrame) -> _Rows:
        """Read times, meters and numbers, and complain of what is none."""
        labels = frame["0"].to_list()
        lines = frame["line"].to_list()
        places: dict[str, int] = {}
        meters = [places.setdefault(name.strip(), len(places)) for name in frame["1"].to_list()]
        if "" in places:
            for line, meter in zip(lines, meters, strict=True):
                if meter == places[""]:
                    self._complaints.note(line, "has no meter; name it")
        times = self._clock.times(frame["0"])
        if (times < 0).any():
            times = self._told_apart(times.tolist(), meters, labels, lines)
        self._labels = dict(zip(times.tolist(), labels, strict=True))
        amounts = {
            quantity: self._numbers(column, factor, frame[str(place)], lines)
            for place, (quantity, (column, factor)) in enumerate(self._columns.items(), start=2)
        }
        return _Rows(
            np.array(lines, dtype=np.int64),
            times,
            np.array(meters, dtype=np.int64),
            list(places),
            amounts,
        )

    def _told_apart(
        self, times: list[int], meters: list[int], labels: list[str], lines: list[int]
    ) -> IntArray:
        """Give labels near a change of clocks the first instant after the meter's row before."""
        last_s: dict[int, int] = {}
        for row, (time_s, meter) in enumerate(zip(times, meters, strict=True)):
            if time_s == NOT_A_TIME:
                message = f"start {shown(labels[row])} is no time; {_TIME_RULE}"
                self._complaints.note(lines[row], message)
            elif time_s < 0:
                instants, _ = self._clock.candidates(time_s, INTERVAL_S)
                if not instants:
                    self._complaints.note(
                        lines[row],
                        f"start {shown(labels[row])} does not exist: clocks jump over it; give an "
                        "offset, or the zone that the file is written in",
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
            second[row] = parse_odd(texts[row], ".") or 0
            if texts[row].strip() and parse_odd(texts[row], ".") is None:
                second[row] = -ONE
        numbers = numbers.scatter(list(second), list(second.values())) if second else numbers
        wrong = above(numbers, QUANTITY_MAX * ONE // factor) | ~above(numbers, -1)
        for row in wrong.arg_true().to_list():
            what = f"{column} {shown(fields[row])} is not allowed; allowed: 0 to "
            self._complaints.note(
                lines[row], f"{what}{QUANTITY_MAX // factor}; correct the number or the unit"
            )
        whole = whole_wh(numbers.scatter(wrong.arg_true(), 0), Fraction(factor)).copy()
        whole[empty] = -1
        return whole

    def result(self, rows: _Rows) -> Energies:
        """Return all rows as tables."""
        lines = rows.lines
        starts_s, interval = np.unique(rows.times, return_inverse=True)
        names = sorted(rows.names)
        ranks = np.argsort(np.argsort(np.array(rows.names, dtype=object)))
        meter = ranks[rows.meters]
        shape = (len(starts_s), len(names))
        if shape[0] * shape[1] > PLACES_MAX:
            message = f"has {shape[0]} times and {shape[1]} meters; allowed: {PLACES_MAX} of both "
            message += "multiplied; check that the columns are named right, or split the file"
            raise InputError([Problem(self._complaints.file, message)])
        present = np.zeros(shape, dtype=np.bool_)
        present[interval, meter] = True
        labels = [self._labels[start_s] for start_s in starts_s.tolist()]
        if np.count_nonzero(present) < len(lines):
            self._repeated(lines, interval, meter, labels, names)
        amounts, registers = {}, {}
        for quantity, whole in rows.amounts.items():
            for line, name in _partly_empty(whole, lines, meter, names):
                message = f"{self._columns[quantity][0]} is empty, and {name} has numbers elsewhere"
                self._complaints.note(line, f"{message}; fill it in, with 0 for nothing")
            amounts[quantity] = np.zeros(shape, dtype=np.int64)
            amounts[quantity][interval, meter] = whole.clip(0)
            registers[quantity] = np.bincount(meter[whole >= 0], minlength=len(names)) > 0
        return Energies(self._complaints.file, starts_s, labels, names, amounts, present, registers)

    def _repeated(
        self,
        lines: IntArray,
        interval: IntArray,
        meter: IntArray,
        labels: list[str],
        names: list[str],
    ) -> None:
        """Complain of rows whose interval and meter an earlier row has."""
        places = interval * len(names) + meter
        _, first = np.unique(places, return_index=True)
        again = np.ones(len(lines), dtype=np.bool_)
        again[first] = False
        for row in np.flatnonzero(again).tolist():
            message = f"{names[meter[row]]} has {labels[interval[row]]} twice; remove one row, or "
            message += "name the time zone if clocks were set back"
            self._complaints.note(int(lines[row]), message)


def _partly_empty(
    whole: IntArray, lines: IntArray, meter: IntArray, names: Sequence[str]
) -> Iterator[tuple[int, str]]:
    """Yield (line, meter) of empty fields of meters that have numbers in other rows.

    A meter whose fields are all empty has no such register.
    """
    empty = whole < 0
    if not empty.any():
        return
    filled = np.bincount(meter[~empty], minlength=len(names)) > 0
    for row in np.flatnonzero(empty & filled[meter]).tolist():
        yield int(lines[row]), names[meter[row]]
