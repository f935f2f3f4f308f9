"""Table and column definitions of a run, and their conversion to data frames and CSV.

The docstring of each table's constant becomes its section in `docs/reference/results.md`, so its
links are relative to that page. CSV files repeat each amount and price in whole currency units,
after all other columns.
"""

import csv
import io
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from enum import Enum
from itertools import batched
from operator import attrgetter
from typing import TYPE_CHECKING, Any

import polars as pl

from gridpact.core.spreadsheets import cell_text
from gridpact.core.text.times import zone_of
from gridpact.simulation.reports.export.column_units import in_currency

if TYPE_CHECKING:
    from gridpact.core.model import RunResult


START = "start_utc"
LOCAL = "start_local"
"""CSV column with the start of the slot in local time, with its offset."""
ROWS_AT_ONCE = 65_536
"""Rows converted per batch; a year of bill lines as Python objects would exhaust the memory."""
ROWS_KEPT_MAX = 1_000_000
"""Maximum rows of a data frame that is cached on the run for other parts of the report."""


class Kind(Enum):
    """Data type of a column."""

    WHOLE = "integer"
    REAL = "float"
    TEXT = "text"
    TIME = "time"
    """An instant, read as seconds since 1970-01-01 UTC."""


TYPES = {Kind.WHOLE: pl.Int64, Kind.REAL: pl.Float64, Kind.TEXT: pl.String, Kind.TIME: pl.Int64}


@dataclass(frozen=True, slots=True)
class Column[Row]:
    """Column definition; `read` returns None for a missing value."""

    name: str
    kind: Kind
    read: Callable[[Row], int | float | str | None]


@dataclass(frozen=True, slots=True)
class Table[Row]:
    """Table definition: a name, a source of rows, and columns."""

    name: str
    rows: Callable[[RunResult], Iterable[Row] | pl.DataFrame]
    """Returns objects for the columns to read, or a data frame that has the columns already."""
    columns: tuple[Column[Row], ...]


def whole[Row](name: str, read: Callable[[Row], int | None]) -> Column[Row]:
    """Define a column of exact integers."""
    return Column(name, Kind.WHOLE, read)


def real[Row](name: str, read: Callable[[Row], float | None]) -> Column[Row]:
    """Define a column of floats."""
    return Column(name, Kind.REAL, read)


def text[Row](name: str, read: Callable[[Row], str]) -> Column[Row]:
    """Define a column of text."""
    return Column(name, Kind.TEXT, read)


def time[Row](name: str, read: Callable[[Row], int]) -> Column[Row]:
    """Define a column of instants."""
    return Column(name, Kind.TIME, read)


def fields(names: str, of: str = "", kind: Kind = Kind.WHOLE) -> tuple[Column[Any], ...]:
    """Define columns that are named after the fields they are read from.

    Args:
        names: field names, separated by spaces.
        of: attribute path from the row to the object with the fields, such as `state.tariff`.
        kind: data type of all these columns.
    """
    path = f"{of}." if of else ""
    return tuple(Column(name, kind, attrgetter(path + name)) for name in names.split())


def frame_of(result: RunResult, table: Table[Any]) -> pl.DataFrame:
    """Return a table as a data frame, which has all its columns even if it has no rows."""
    if table.name in result.frames:
        cached: pl.DataFrame = result.frames[table.name]
        return cached
    source, parts = table.rows(result), [build_frame([], table)]
    if isinstance(source, pl.DataFrame):
        parts.append(source.select(parts[0].columns))
    else:
        parts += (build_frame(batch, table) for batch in batched(source, ROWS_AT_ONCE))
    frame = pl.concat(parts, rechunk=False)
    if len(frame) <= ROWS_KEPT_MAX:
        result.frames[table.name] = frame
    return frame


def build_frame(rows: Sequence[Any], table: Table[Any]) -> pl.DataFrame:
    """Convert rows of a table to a data frame."""
    series = []
    for column in table.columns:
        values = list(map(column.read, rows))
        converted = pl.Series(column.name, values, TYPES[column.kind], strict=True)
        if column.kind is Kind.REAL:
            converted = pl.Series(column.name, converted.to_numpy(), nan_to_null=True)
        elif column.kind is Kind.TIME:
            converted = (converted * 10**6).cast(pl.Datetime("us", "UTC"))
        series.append(converted)
    return pl.DataFrame(series)


def table_csv(result: RunResult, table: Table[Any], names: Iterable[str] = ()) -> str:
    """Return a table as CSV.

    If `names` is given, only these columns and the start of the slot are included.
    """
    wanted = {START, *names}
    frame = frame_of(result, table)
    chosen = [column for column in frame if len(wanted) == 1 or column.name in wanted]
    zone = zone_of(result.scenario.time_zone)
    cells: dict[str, Iterable[Any]] = {}
    for column in chosen:
        values = column.to_list()
        if column.dtype == pl.Datetime:
            cells[column.name] = [value and f"{value:%Y-%m-%dT%H:%M:%SZ}" for value in values]
            if column.name == START:
                cells[LOCAL] = [value and value.astimezone(zone).isoformat() for value in values]
        else:
            cells[column.name] = values
    for column in chosen:
        unit = in_currency(column.name, result.scenario.currency)
        if unit is not None:
            cells[unit.name] = map(unit.text, column)
    return csv_text(list(cells), zip(*cells.values(), strict=True))


def csv_text(header: Sequence[str], rows: Iterable[Sequence[object]]) -> str:
    """Return rows as CSV with one header line; None is an empty cell."""
    out = io.StringIO()
    writer = csv.writer(out, lineterminator="\n")
    writer.writerow(header)
    writer.writerows(
        [cell_text(cell) if isinstance(cell, str) else cell for cell in row] for row in rows
    )
    return out.getvalue()
