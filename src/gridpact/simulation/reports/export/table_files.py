"""Tables as files: CSV, Parquet, and a workbook for whoever collects the money.

The workbook opens right in every language, since its cells are numbers, times and text, and not
words that a spreadsheet has to guess the meaning of.
"""

from __future__ import annotations

import io
from datetime import date, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import polars as pl

from gridpact.core.files import make_folder, write_atomically
from gridpact.core.model import RunResult
from gridpact.core.text.times import zone_of
from gridpact.simulation.reports.export.bill_columns import BILL_LINES, BILLS, CREDIT_NOTES, MEMBERS
from gridpact.simulation.reports.export.carbon_columns import (
    ALLOWANCE_STATEMENTS,
    CARBON_LINES,
    CARBON_MIX,
    CARBON_SLOTS,
    CARBON_STATEMENTS,
    ORIGINS,
    USES,
    USES_BY_HOUR,
)
from gridpact.simulation.reports.export.columns import (
    BRANCHES,
    BUSES,
    CUTS,
    GRID_SLOTS,
    HOMES,
    PATHS,
    SHORTFALLS,
    SLOTS,
    VIOLATIONS,
)
from gridpact.simulation.reports.export.tables import Table, frame_of, in_people_units, table_csv
from gridpact.simulation.reports.names import labels_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from xlsxwriter import Workbook
    from xlsxwriter.worksheet import Worksheet

TABLES: tuple[Table[Any], ...] = (
    *(SLOTS, BILLS, BILL_LINES, CREDIT_NOTES),
    *(GRID_SLOTS, BRANCHES, BUSES, CUTS, PATHS, VIOLATIONS),
    *(HOMES, SHORTFALLS),
    *(CARBON_SLOTS, CARBON_STATEMENTS, CARBON_LINES, CARBON_MIX),
    *(USES, USES_BY_HOUR, ALLOWANCE_STATEMENTS),
    *(ORIGINS, MEMBERS),
)
"""What a run writes. Orders stay out: they are their senders' own."""

SHEETS: tuple[Table[Any], ...] = (MEMBERS, BILLS, SLOTS)
ROWS_MAX = 40_000
"""Of a sheet: a year of slots, or a month of 1,000 bills. Longer tables are left to the files."""
WIDTH = 14
"""Of a column, in letters."""
LABEL, MEMBER = "label", "participant"
"""Columns that name members."""
DAY, PRICE = "billing_day", "_micro_per_kwh"
"""A column of dates, and how columns end that have no sum."""
TOTALS = {"bold": True, "top": 1}
"""Format of the last row."""
MADE = datetime(2000, 1, 1)  # noqa: DTZ001
"""Date in the file's properties: the same run gives the same bytes."""
AS_THEY_ARE = {
    "in_memory": True,
    "strings_to_formulas": False,
    "strings_to_numbers": False,
    "strings_to_urls": False,
}


def table(name: str) -> Table[Any]:
    """Return the table of a name."""
    (found,) = (each for each in TABLES if each.name == name)
    return found


def write_csv(result: RunResult, table: Table[Any], path: Path) -> None:
    """Write a table as CSV.

    Raises:
        StoreError: the disk refused; what was at `path` before is still there.
    """
    write_atomically(path, table_csv(result, table).encode(errors="replace"))


def write_parquet(result: RunResult, folder: Path) -> None:
    """Write every table as `<name>.parquet` in a folder, which is made when it is absent.

    Raises:
        StoreError: the disk refused.
    """
    make_folder(folder)
    for each in TABLES:
        content = io.BytesIO()
        frame_of(result, each).write_parquet(content)
        write_atomically(folder / f"{each.name}.parquet", content.getvalue())


def write_workbook(result: RunResult, path: Path) -> None:
    """Write members, bills and slots as sheets, in units that people count in.

    Raises:
        StoreError: the disk refused; what was at `path` before is still there.
    """
    from xlsxwriter import Workbook

    content = io.BytesIO()
    with Workbook(content, AS_THEY_ARE) as book:
        book.set_properties({"created": MADE})
        for each in SHEETS:
            frame = frame_of(result, each)
            if len(frame) <= ROWS_MAX:
                _write_sheet(book, each.name, frame, result)
    write_atomically(path, content.getvalue())


class _Shown(NamedTuple):
    """A column as people read it."""

    name: str
    values: list[Any]
    number_format: str
    total: float | None = None
    """Of amounts and energies; None where a sum means nothing."""


def _write_sheet(book: Workbook, name: str, frame: pl.DataFrame, result: RunResult) -> None:
    """Write one table; the names of its columns and its first column stay in view."""
    sheet = book.add_worksheet(name)
    sheet.freeze_panes(1, 1)
    bold = book.add_format({"bold": True, "text_wrap": True, "valign": "top"})
    columns = _with_labels([_as_people_read(column, result) for column in frame], result)
    for place, shown in enumerate(columns):
        sheet.set_column(place, place, WIDTH)
        sheet.write_string(0, place, shown.name, bold)
        form = book.add_format({"num_format": shown.number_format})
        sheet.write_column(1, place, shown.values, form)
    if len(frame) and MEMBER in frame.columns:
        _write_totals(book, sheet, columns, len(frame) + 1)


def _write_totals(book: Workbook, sheet: Worksheet, columns: Sequence[_Shown], row: int) -> None:
    """Write sums below a table of members, and the word for them below the first names."""
    names = [place for place, shown in enumerate(columns) if shown.name in (LABEL, MEMBER)]
    sheet.write_string(row, names[0], "total", book.add_format(TOTALS))
    for place, shown in enumerate(columns):
        if shown.total is not None:
            form = book.add_format(TOTALS | {"num_format": shown.number_format})
            sheet.write_number(row, place, shown.total, form)


def _with_labels(columns: list[_Shown], result: RunResult) -> list[_Shown]:
    """Put members' labels before all other columns; nothing where no member has one."""
    labels = labels_of(result)
    ids = [column.values for column in columns if column.name == MEMBER]
    if not labels or not ids:
        return columns
    return [_Shown(LABEL, [labels.get(each, each) for each in ids[0]], "General"), *columns]


def _as_people_read(column: pl.Series, result: RunResult) -> _Shown:
    """Return a column in units that people count in."""
    name, values = column.name, column.to_list()
    if column.dtype == pl.Datetime:
        zone = zone_of(result.scenario.time_zone)
        # A workbook knows no time zones.
        local = [value.astimezone(zone).replace(tzinfo=None) for value in values]
        return _Shown(name.replace("utc", "local"), local, "yyyy-mm-dd hh:mm")
    if name == DAY:
        return _Shown(DAY, [date.fromisoformat(value) for value in values], "yyyy-mm-dd")
    unit = in_people_units(name, result.scenario.currency)
    if unit is None:
        return _Shown(name, values, "General")
    known = [value for value in values if value is not None]
    total = sum(known) / unit.whole if known and not name.endswith(PRICE) else None
    shown = [None if value is None else value / unit.whole for value in values]
    return _Shown(unit.name, shown, unit.number_format, total)
