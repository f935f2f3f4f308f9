"""Export of tables as CSV, Parquet and an XLSX workbook for the treasurer.

The workbook opens correctly in every locale because its cells are typed as numbers, times and text,
so the spreadsheet does not have to parse them.
"""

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
from gridpact.simulation.reports.export.column_units import in_people_units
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
from gridpact.simulation.reports.export.consensus_columns import CONSENSUS, VOTERS
from gridpact.simulation.reports.export.device_columns import DEVICE_SLOTS
from gridpact.simulation.reports.export.tables import Table, frame_of, table_csv
from gridpact.simulation.reports.names import labels_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from xlsxwriter import Workbook
    from xlsxwriter.worksheet import Worksheet

TABLES: tuple[Table[Any], ...] = (
    *(SLOTS, BILLS, BILL_LINES, CREDIT_NOTES),
    *(GRID_SLOTS, BRANCHES, BUSES, CUTS, PATHS, VIOLATIONS),
    *(HOMES, DEVICE_SLOTS, SHORTFALLS),
    *(CARBON_SLOTS, CARBON_STATEMENTS, CARBON_LINES, CARBON_MIX),
    *(USES, USES_BY_HOUR, ALLOWANCE_STATEMENTS),
    *(ORIGINS, MEMBERS, CONSENSUS, VOTERS),
)
"""Tables that a run exports. Orders are excluded because they are private to their senders."""

SHEETS: tuple[Table[Any], ...] = (MEMBERS, BILLS, SLOTS)
ROWS_MAX = 40_000
"""Maximum rows per sheet: a year of slots, or a month of 1,000 bills. Longer tables are skipped."""
WIDTH = 14
"""Column width, in characters."""
LABEL, MEMBER = "label", "participant"
"""Columns that name members."""
DAY, PRICE = "billing_day", "_micro_per_kwh"
"""Name of the date column, and suffix of the price columns, which get no total."""
TOTALS = {"bold": True, "top": 1}
"""Format of the last row."""
MADE = datetime(2000, 1, 1)  # noqa: DTZ001
"""Fixed creation date, so that the same run produces the same bytes."""
AS_THEY_ARE = {
    "in_memory": True,
    "strings_to_formulas": False,
    "strings_to_numbers": False,
    "strings_to_urls": False,
}


def table(name: str) -> Table[Any]:
    """Return the table with the given name."""
    (match,) = (candidate for candidate in TABLES if candidate.name == name)
    return match


def write_csv(result: RunResult, table: Table[Any], path: Path) -> None:
    """Write a table as CSV.

    Raises:
        StoreError: the write failed; the previous content of `path` is intact.
    """
    write_atomically(path, table_csv(result, table).encode(errors="replace"))


def write_parquet(result: RunResult, folder: Path) -> None:
    """Write every table as `<name>.parquet` into a folder, creating the folder if needed.

    Raises:
        StoreError: the write failed.
    """
    make_folder(folder)
    for definition in TABLES:
        content = io.BytesIO()
        frame_of(result, definition).write_parquet(content)
        write_atomically(folder / f"{definition.name}.parquet", content.getvalue())


def write_workbook(result: RunResult, path: Path) -> None:
    """Write members, bills and slots as sheets, in currency units and kWh.

    Raises:
        StoreError: the write failed; the previous content of `path` is intact.
    """
    from xlsxwriter import Workbook

    content = io.BytesIO()
    with Workbook(content, AS_THEY_ARE) as book:
        book.set_properties({"created": MADE})
        for definition in SHEETS:
            frame = frame_of(result, definition)
            if len(frame) <= ROWS_MAX:
                _write_sheet(book, definition.name, frame, result)
    write_atomically(path, content.getvalue())


class _SheetColumn(NamedTuple):
    """Worksheet column in display units."""

    name: str
    values: list[Any]
    number_format: str
    total: float | None = None
    """Total of amounts and energies; None if a sum is meaningless."""


def _write_sheet(book: Workbook, name: str, frame: pl.DataFrame, result: RunResult) -> None:
    """Write one table with a frozen header row and first column."""
    sheet = book.add_worksheet(name)
    sheet.freeze_panes(1, 1)
    bold = book.add_format({"bold": True, "text_wrap": True, "valign": "top"})
    columns = _prepend_labels([_convert_for_display(column, result) for column in frame], result)
    for index, sheet_column in enumerate(columns):
        sheet.set_column(index, index, WIDTH)
        sheet.write_string(0, index, sheet_column.name, bold)
        cell_format = book.add_format({"num_format": sheet_column.number_format})
        sheet.write_column(1, index, sheet_column.values, cell_format)
    if len(frame) and MEMBER in frame.columns:
        _write_totals(book, sheet, columns, len(frame) + 1)


def _write_totals(
    book: Workbook, sheet: Worksheet, columns: Sequence[_SheetColumn], row: int
) -> None:
    """Write the totals row below a table of members, labelled in the first name column."""
    names = [index for index, column in enumerate(columns) if column.name in (LABEL, MEMBER)]
    sheet.write_string(row, names[0], "total", book.add_format(TOTALS))
    for index, column in enumerate(columns):
        if column.total is not None:
            cell_format = book.add_format(TOTALS | {"num_format": column.number_format})
            sheet.write_number(row, index, column.total, cell_format)


def _prepend_labels(columns: list[_SheetColumn], result: RunResult) -> list[_SheetColumn]:
    """Prepend a column of member labels, unless no member has one."""
    labels = labels_of(result)
    ids = [column.values for column in columns if column.name == MEMBER]
    if not labels or not ids:
        return columns
    return [
        _SheetColumn(
            LABEL, [labels.get(participant, participant) for participant in ids[0]], "General"
        ),
        *columns,
    ]


def _convert_for_display(column: pl.Series, result: RunResult) -> _SheetColumn:
    """Convert a column to display units."""
    name, values = column.name, column.to_list()
    if column.dtype == pl.Datetime:
        zone = zone_of(result.scenario.time_zone)
        # XLSX has no time zones.
        local = [value.astimezone(zone).replace(tzinfo=None) for value in values]
        return _SheetColumn(name.replace("utc", "local"), local, "yyyy-mm-dd hh:mm")
    if name == DAY:
        return _SheetColumn(DAY, [date.fromisoformat(value) for value in values], "yyyy-mm-dd")
    unit = in_people_units(name, result.scenario.currency)
    if unit is None:
        return _SheetColumn(name, values, "General")
    known = [value for value in values if value is not None]
    total = sum(known) / unit.whole if known and not name.endswith(PRICE) else None
    shown = [None if value is None else value / unit.whole for value in values]
    return _SheetColumn(unit.name, shown, unit.number_format, total)
