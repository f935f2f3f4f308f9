"""Meter files that nobody has described yet: how each is written, and the curves that it holds."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, NamedTuple
from unicodedata import normalize

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import IntervalLabel
from gridpact.energy.metering.directions import home_in, is_part, role_in
from gridpact.energy.metering.file_format import (
    label_of,
    time_column_of,
    value_columns,
    why_no_times,
)
from gridpact.energy.metering.plausibility import register_in
from gridpact.energy.metering.readings import joined, without_totals
from gridpact.energy.metering.series_names import EXPORT, IMPORT, SUM
from gridpact.energy.tables.fixed_point import ONE, decimal_point, parse, parse_odd
from gridpact.energy.tables.problems import Complaints
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.timestamps import (
    Clock,
    by_text,
    looks_like_a_clock,
    looks_like_a_time,
    month_first,
)

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import tzinfo
    from pathlib import Path

    import polars as pl

    from gridpact.core.quantize import FloatArray, IntArray
    from gridpact.energy.tables.reader import MeterTable


SUM_TOLERANCE = 0.001
"""Between a sum and its parts, for each of them, as files round to three decimals."""
HOURS_MIN = 23
"""Of a day, when clocks go forward."""
_NO_CLOCK = "has many rows for each day, and no column tells their time of day; add it"
_NO_METERS = (
    "has several rows for most times, and no column tells whose they are; add one with the meter"
)


@dataclass(frozen=True, slots=True, eq=False)
class Curve:
    """Readings of one meter or column, as far as they are numbers."""

    times_s: IntArray
    """Shape (N,): their labels in seconds UTC, increasing."""
    numbers: FloatArray
    """Shape (N,): as the file writes them, in its unit."""


@dataclass(frozen=True, slots=True, eq=False)
class FoundFile:
    """One file and what it was taken for."""

    table: MeterTable
    time_column: str
    label: IntervalLabel
    values: list[str]
    """Columns with energy."""
    meter_column: str
    """Says whose a row is; empty where columns do."""
    interval_s: int
    start_s: int
    """Start of the first interval, seconds UTC."""
    end_s: int
    """End of the last one."""
    curves: dict[str, Curve]
    """By what scenarios call them in this file: a column, a meter, or half of one."""
    left_out: tuple[str, ...]
    """Columns that would count energy twice, and why, a sentence each."""

    @property
    def name(self) -> str:
        """Return the name of the file, as messages call it."""
        return self.table.path.name

    def span(self, series: str) -> tuple[int, int]:
        """Return start and end of a series in seconds UTC; equal when it has no readings."""
        times_s = self.curves[series].times_s
        if not len(times_s):
            return self.end_s, self.end_s
        shift_s = self.interval_s * (self.label is IntervalLabel.END)
        return int(times_s[0]) - shift_s, int(times_s[-1]) - shift_s + self.interval_s


def unnamed(_column: str) -> str:
    """Stand for the meters of columns where no list of meters is known."""
    return ""


def look(path: Path, zone: tzinfo, meter_of: Callable[[str], str] = unnamed) -> FoundFile:
    """Read a file and find out how it is written.

    Args:
        zone: of times without an offset.
        meter_of: tells which known meter a column's name means, "" for none.
    Raises:
        InputError: it is no meter file.
    """
    table = open_table(path)
    column, label = time_column_of(table)
    if not column:
        raise InputError([Problem(path.name, why_no_times(table))])
    if sum(looks_like_a_clock(name.partition("-")[0]) for name in table.header) >= 24:
        message = "has a row for each day; allowed: a row for each interval, with its time"
        raise InputError([Problem(path.name, message)])
    values = [name for name in value_columns(table, column) if not is_part(name)]
    if not values:
        message = f"no column holds energy; its columns: {', '.join(table.header)}"
        raise InputError([Problem(path.name, message)])
    complaints = Complaints(path.name, table.place)
    times = column.split(SUM) if table.place_of(column) < 0 else [column]
    frame, _ = table.rows([*times, *values], complaints)
    frame = without_totals(frame, "0")
    labels = joined(frame, len(times)).fill_null("")
    by_month = month_first(labels.unique())
    clock = Clock(zone, IntervalLabel.END, 3600, month_first=bool(by_month))
    instants = clock.times(labels)
    if not (instants >= 0).any():  # a file of the day on which the clocks change
        instants = clock.guesses(instants)
    known = np.unique(instants[instants >= 0])
    only_days = _only_days(known, zone, frame.height)
    if len(known) < 2:
        message = _NO_CLOCK if only_days else "has fewer than two readings; add the intervals"
        raise InputError([Problem(path.name, message)])
    steps, counts = np.unique(np.diff(known), return_counts=True)
    interval_s = int(steps[counts.argmax()])
    if 86_400 % interval_s:
        message = f"has readings at odd times, most of them {interval_s} s apart; export those of "
        raise InputError([Problem(path.name, f"{message}each quarter of an hour, or each hour")])
    label = label or label_of(labels, zone)
    shift_s = interval_s * (label is IntervalLabel.END)
    unclear = _NO_CLOCK if only_days else _NO_METERS
    meter_column, meters = _meters(table, [*times, *values], frame, len(known), unclear)
    columns = {name: frame[str(i)] for i, name in enumerate(values, start=len(times))}
    left_out: dict[str, str] = {}
    if meters is not None and len(values) > 1:
        values = _import_first(values)
    curves = _curves(instants, {name: columns[name] for name in values}, meters)
    if meters is None:
        left_out = counted_twice(curves, meter_of)
    return FoundFile(
        table=table,
        time_column=column,
        label=label,
        values=values,
        meter_column=meter_column,
        interval_s=interval_s,
        start_s=int(known[0]) - shift_s,
        end_s=int(known[-1]) + interval_s - shift_s,
        curves={name: curve for name, curve in curves.items() if name not in left_out},
        left_out=tuple(f"{path.name}: {name!r} {why}: left out" for name, why in left_out.items()),
    )


def _import_first(values: list[str]) -> list[str]:
    """Choose the two columns of a long file: what meters took, and what they gave."""
    given = next((name for name in values if role_in(name) == "export"), values[1])
    return [next(name for name in values if name != given), given]


def _meters(
    table: MeterTable, others: list[str], frame: pl.DataFrame, intervals: int, unclear: str
) -> tuple[str, pl.Series | None]:
    """Find the column that says whose a row is, in files with several rows for each time.

    Args:
        unclear: what to refuse the file with when there is none.
    Returns:
        its name and its cells, row by row like `frame`; nothing where each time has one row.
    """
    if frame.height < 1.5 * intervals:
        return "", None
    for name in table.header:
        if name in others:
            continue
        cells, _ = table.rows([name], Complaints(table.path.name, table.place))
        wanted = cells.join(frame.select("line"), on="line", how="semi")["0"].fill_null("")
        names = set(map(str.strip, wanted.unique())) - {""}
        if any(looks_like_a_time(one) or looks_like_a_clock(one) for one in names):
            continue  # the end of the interval, in a file that begins with its start
        meters = len(names)
        if meters > 1 and meters * intervals >= 0.7 * frame.height:
            return name, wanted
    raise InputError([Problem(table.path.name, unclear)])


def _only_days(known_s: IntArray, zone: tzinfo, rows: int) -> bool:
    """Tell a file that has the day of each interval, but not its time."""
    moments = (datetime.fromtimestamp(time_s, zone) for time_s in known_s.tolist())
    return rows >= HOURS_MIN * len(known_s) > 0 and all(
        (moment.hour, moment.minute) == (0, 0) for moment in moments
    )


def _curves(
    instants: IntArray, columns: dict[str, pl.Series], meters: pl.Series | None
) -> dict[str, Curve]:
    """Divide the rows of a file by what scenarios call a series."""
    point = decimal_point(columns.values()) or "."
    numbers = {name: _numbers(texts, point) for name, texts in columns.items()}
    if meters is None:
        return {
            name + half: _curve(instants, part)
            for name, column in numbers.items()
            for half, part in _halves(column).items()
        }
    names = sorted({_plain(text) for text in meters.unique()} - {""})
    places = {name: place for place, name in enumerate(names)}
    index = by_text(meters, lambda text: places.get(_plain(text), -1))
    parts = dict(zip((IMPORT, EXPORT), numbers.values(), strict=False))
    if len(numbers) == 1:
        parts = _halves(next(iter(numbers.values())))
    # Rows of a meter stand together after this, so that each is looked for only once.
    order = np.argsort(index, kind="stable")
    bounds = np.searchsorted(index[order], np.arange(len(names) + 1))
    rows = {name: order[bounds[i] : bounds[i + 1]] for name, i in places.items()}
    return {
        name + half: _curve(instants[rows[name]], part[rows[name]])
        for name in names
        for half, part in parts.items()
    }


class _Side(NamedTuple):
    """Whose energy a column has, and of which direction."""

    given: bool
    home: str


class _Sum:
    """All columns of one direction added up, so that each is held against the others quickly."""

    def __init__(self) -> None:
        self._columns = 0
        self._lengths: set[int] = set()
        self._numbers: FloatArray = np.zeros(0)

    def add(self, numbers: FloatArray) -> None:
        """Add a column."""
        self._columns += 1
        self._lengths.add(len(numbers))
        if len(self._lengths) == 1:
            self._numbers = self._numbers + numbers if self._columns > 1 else numbers

    def remove(self, numbers: FloatArray) -> None:
        """Leave out a column whose energy the others have."""
        self._columns -= 1
        if len(self._lengths) == 1:
            self._numbers = self._numbers - numbers

    def is_twice(self, numbers: FloatArray) -> bool:
        """Tell whether a column is the sum of at least two others."""
        others = self._columns - 1
        return (
            others > 1
            and len(self._lengths) == 1
            and bool(numbers.any())
            and np.allclose(self._numbers - numbers, numbers, rtol=0, atol=SUM_TOLERANCE * others)
        )


def counted_twice(curves: dict[str, Curve], meter_of: Callable[[str], str]) -> dict[str, str]:
    """Find columns whose energy others of the same table hold too, and say why.

    Such are a sum of all columns, and a register beside the energies that it counts. The only
    column of a known meter is neither, as one home can use what two others do.
    """
    found: dict[str, str] = {}
    registers = {name for name, one in curves.items() if _is_register(one.numbers)}
    sides = {name: _Side(_was_given(name), home_in(name)) for name in curves}
    energies = Counter(side for name, side in sides.items() if name not in registers)
    meters = {name: (sides[name].given, meter_of(name)) for name in curves}
    columns = Counter(meters.values())
    sums = {given: _Sum() for given in (False, True)}
    for name, curve in curves.items():
        sums[sides[name].given].add(curve.numbers)
    for name, curve in curves.items():
        side, whole = sides[name], sums[sides[name].given]
        if meters[name][1] and columns[meters[name]] == 1:
            continue
        if name in registers and energies[side]:
            found[name] = "is a register beside the energies that it counts"
        elif whole.is_twice(curve.numbers):
            found[name] = "is the sum of other columns"
            energies[side] -= name not in registers
        else:
            continue
        whole.remove(curve.numbers)
    return found


def _is_register(numbers: FloatArray) -> bool:
    """Tell registers; one that stands still counts too, as feed-in at the night tariff does."""
    stands_still = len(numbers) > 1 and numbers[0] > 0 and bool((numbers == numbers[0]).all())
    return stands_still or register_in(numbers) is not None


def _was_given(name: str) -> bool:
    return role_in(name) in {"export", "pv"}


def _plain(meter: str) -> str:
    return normalize("NFC", meter.strip())


def _numbers(texts: pl.Series, point: str) -> FloatArray:
    """Read a column; what is no number becomes NaN."""
    import polars as pl

    numbers, odd = parse(texts, point)
    found: FloatArray = numbers.cast(pl.Float64).to_numpy() / ONE
    for row in odd.tolist():
        number = parse_odd(texts[row], point) if texts[row] else None
        if number is not None:
            found[row] = number / ONE
    return found


def _halves(numbers: FloatArray) -> dict[str, FloatArray]:
    """Divide values with a sign into what was taken and what was given."""
    if not (numbers < 0).any():
        return {"": numbers}
    return {IMPORT: numbers.clip(min=0), EXPORT: (-numbers).clip(min=0)}


def _curve(instants: IntArray, numbers: FloatArray) -> Curve:
    """Order readings by time; of several at one time the first counts."""
    sound = (instants >= 0) & ~np.isnan(numbers)
    times, first = np.unique(instants[sound], return_index=True)
    return Curve(times, numbers[sound][first])
