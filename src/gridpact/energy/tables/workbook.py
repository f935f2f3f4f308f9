"""XLSX, XLS and ODS workbooks: the choice of the sheets that hold the wanted table."""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

from gridpact.core.errors import InputError, Problem, install
from gridpact.energy.tables import limits
from gridpact.energy.tables.frame_table import FrameTable
from gridpact.energy.tables.problems import damaged_file
from gridpact.energy.tables.timestamps import looks_like_a_time, looks_like_serial_dates
from gridpact.energy.tables.workbook_limits import check_workbook

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.energy.tables.table import Table


def read_sheets(path: Path, known_columns: Sequence[str]) -> dict[str, Table]:
    """Return the sheets that hold the wanted table, by title; there is at least one.

    These are the data exchange's reports, else the sheets with the most known columns, else those
    with a series of timestamps. Cover sheets and notes are thereby skipped.
    """
    sheets = _load_sheets(path, known_columns)
    if not sheets:
        raise InputError([Problem(path.name, "has no sheet with rows; add the intervals")])
    ranks = {
        title: (
            bool(table.points),
            sum(table.column_index(name) >= 0 for name in known_columns if name),
            _count_timestamps(table) > 1,
        )
        for title, table in sheets.items()
    }
    best = max(ranks.values())
    chosen = [title for title in sheets if ranks[title] == best]
    if not any(best):
        chosen = [max(chosen, key=lambda title: _count_timestamps(sheets[title]))]
    # A sheet that continues the table is never skipped, however few rows it has.
    headers = [sheets[title].header for title in chosen]
    return {
        title: table
        for title, table in sheets.items()
        if title in chosen or (table.header in headers and table.sample)
    }


def _load_sheets(path: Path, known_columns: Sequence[str]) -> dict[str, Table]:
    try:
        excel: Any = import_module("fastexcel")
    except ModuleNotFoundError as error:
        message = f"reading workbooks needs fastexcel; {install('xlsx')}, or save as CSV"
        raise InputError([Problem(path.name, message)]) from error
    with path.open("rb") as stream:
        check_workbook(stream, path.name, limits.WORKBOOK_CELLS_MAX)
    sheets: dict[str, Table] = {}
    try:
        # Given bytes, the library detects the format from the content instead of the file's name.
        book = excel.read_excel(path.read_bytes())
        for title in book.sheet_names:
            sheet = book.load_sheet(title, header_row=None, skip_rows=0, dtypes="string")
            frame = sheet.to_polars()
            if frame.height > 1:
                sheets[title] = FrameTable(path, frame, "XLSX", known_columns)
    except excel.FastExcelError as error:
        raise damaged_file(path.name, "a workbook", error) from error
    return sheets


def _count_timestamps(table: Table) -> int:
    """Count the sample's rows with a timestamp, or return 1 if a cover sheet could explain them."""
    rows = table.sample
    if looks_like_serial_dates(row[0] for row in rows if row[0]):
        return len(rows)
    count = sum(any(map(looks_like_a_time, row)) for row in rows)
    return count if 2 * count > len(rows) else min(count, 1)
