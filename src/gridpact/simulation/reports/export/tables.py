"""Tables of a run: what their columns hold, as data frames, CSV and Parquet.

`docs/results.md` says what each table and column means. CSV has each amount and price a second
time, in whole units of the currency, behind all others.
"""

from __future__ import annotations

import csv
import io
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from decimal import Decimal
from enum import Enum
from itertools import islice
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Generic, TypeVar

import polars as pl

from gridpact.core.spreadsheets import cell_text
from gridpact.core.text.times import zone_of
from gridpact.core.units import MICRO_PER_CURRENCY, NANO_PER_CURRENCY, WH_PER_KWH

if TYPE_CHECKING:
    from gridpact.core.model import RunResult


START = "start_utc"
LOCAL = "start_local"
"""In CSV files the start of a slot stands in local time too, with its offset."""
ROWS_AT_ONCE = 65_536
"""Rows that are objects at a time: the bill lines of a year would fill the memory."""
ROWS_KEPT_MAX = 1_000_000
"""Rows of a data frame that is kept with the run, since many parts of a report read it."""

Row = TypeVar("Row")


class Kind(Enum):
    """What a column holds."""

    WHOLE = "integer"
    REAL = "float"
    TEXT = "text"
    TIME = "time"
    """An instant, read as seconds since 1970-01-01 UTC."""


TYPES = {Kind.WHOLE: pl.Int64, Kind.REAL: pl.Float64, Kind.TEXT: pl.String, Kind.TIME: pl.Int64}


@dataclass(frozen=True, slots=True)
class Column(Generic[Row]):
    """One column; None is a value that is not there."""

    name: str
    kind: Kind
    read: Callable[[Row], int | float | str | None]


@dataclass(frozen=True, slots=True)
class Table(Generic[Row]):
    """One table."""

    name: str
    rows: Callable[[RunResult], Iterable[Row]]
    columns: tuple[Column[Row], ...]


def whole(name: str, read: Callable[[Row], int | None]) -> Column[Row]:
    """Define a column of exact integers."""
    return Column(name, Kind.WHOLE, read)


def real(name: str, read: Callable[[Row], float | None]) -> Column[Row]:
    """Define a column of computed numbers."""
    return Column(name, Kind.REAL, read)


def text(name: str, read: Callable[[Row], str]) -> Column[Row]:
    """Define a column of words."""
    return Column(name, Kind.TEXT, read)


def time(name: str, read: Callable[[Row], int]) -> Column[Row]:
    """Define a column of instants."""
    return Column(name, Kind.TIME, read)


def fields(names: str, of: str = "", kind: Kind = Kind.WHOLE) -> tuple[Column[Any], ...]:
    """Define columns that are called as the fields they are read from.

    Args:
        names: of the fields, with spaces between them.
        of: path from the row to what has the fields, such as `state.tariff`.
        kind: of all these columns.
    """
    path = f"{of}." if of else ""
    return tuple(Column(name, kind, attrgetter(path + name)) for name in names.split())


def frame_of(result: RunResult, table: Table[Any]) -> pl.DataFrame:
    """Return a table as a data frame, which has all columns without any row too."""
    if table.name in result.frames:
        kept: pl.DataFrame = result.frames[table.name]
        return kept
    rows = iter(table.rows(result))
    parts = [_frame([], table)]
    while taken := list(islice(rows, ROWS_AT_ONCE)):
        parts.append(_frame(taken, table))
    frame = pl.concat(parts, rechunk=False)
    if len(frame) <= ROWS_KEPT_MAX:
        result.frames[table.name] = frame
    return frame


def _frame(rows: Sequence[Any], table: Table[Any]) -> pl.DataFrame:
    series = []
    for column in table.columns:
        values = [column.read(row) for row in rows]
        made = pl.Series(column.name, values, TYPES[column.kind], strict=True)
        if column.kind is Kind.REAL:
            made = made.fill_nan(None)
        elif column.kind is Kind.TIME:
            made = pl.from_epoch(made).dt.cast_time_unit("us").dt.replace_time_zone("UTC")
        series.append(made)
    return pl.DataFrame(series)


def table_csv(result: RunResult, table: Table[Any], names: Iterable[str] = ()) -> str:
    """Return a table as CSV.

    With `names` it has these columns and the start of the slot.
    """
    wanted = {START, *names}
    frame = frame_of(result, table)
    chosen = [each for each in frame if len(wanted) == 1 or each.name in wanted]
    zone = zone_of(result.scenario.time_zone)
    cells: dict[str, Iterable[Any]] = {}
    for each in chosen:
        values = each.to_list()
        if each.dtype == pl.Datetime:
            cells[each.name] = [f"{value:%Y-%m-%dT%H:%M:%SZ}" for value in values]
            if each.name == START:
                cells[LOCAL] = [value.astimezone(zone).isoformat() for value in values]
        else:
            cells[each.name] = values
    for each in chosen:
        unit = in_currency(each.name, result.scenario.currency)
        if unit is not None:
            cells[unit.name] = map(unit.text, each)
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


@dataclass(frozen=True, slots=True)
class PeopleUnit:
    """A column once more, in another unit."""

    name: str
    """Of the column."""
    whole: int
    """How many of the exact unit make one of this; a power of ten."""
    number_format: str
    """How a spreadsheet shows it; each writes the separators of its reader's language."""

    def text(self, value: object) -> str:
        """Write a value to its last digit; nothing where there is none.

        >>> unit = PeopleUnit("to_pay_eur", NANO_PER_CURRENCY, "0.00")
        >>> unit.text(-1_250_000_000), unit.text(3), unit.text(0), unit.text(None)
        ('-1.25', '0.000000003', '0', '')
        """
        if not isinstance(value, int):
            return ""
        exact = f"{Decimal(value) / self.whole:f}"
        return exact.rstrip("0").rstrip(".") if "." in exact else exact


def in_currency(column: str, currency: str) -> PeopleUnit | None:
    """Turn a column of amounts or prices into whole units of the currency; None for others.

    >>> in_currency("total_nano", "EUR").name, in_currency("retail_micro_per_kwh", "EUR").name
    ('total_eur', 'retail_eur_per_kwh')
    """
    unit = currency.lower()
    if column.endswith("_nano"):
        return PeopleUnit(f"{column.removesuffix('nano')}{unit}", NANO_PER_CURRENCY, "#,##0.00")
    if column.endswith("_micro_per_kwh"):
        name = f"{column.removesuffix('micro_per_kwh')}{unit}_per_kwh"
        return PeopleUnit(name, MICRO_PER_CURRENCY, "0.0000")
    return None


def in_people_units(column: str, currency: str) -> PeopleUnit | None:
    """Turn amounts, prices and energies into units that people read; None for others.

    >>> in_people_units("bought_wh", "EUR").name
    'bought_kwh'
    """
    if column.endswith("_wh"):
        return PeopleUnit(f"{column.removesuffix('wh')}kwh", WH_PER_KWH, "#,##0.000")
    return in_currency(column, currency)
