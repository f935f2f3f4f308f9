"""Size limits of table files. They keep a damaged file from exhausting the memory."""

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Plain

BYTES_MAX = 1_000_000_000
UNPACKED_BYTES_MAX = 2_000_000_000
"""Size of a workbook or Parquet file after decompression."""
ROWS_MAX = 50_000_000
COLUMNS_MAX = 20_000
CELLS_MAX = 250_000_000
"""Rows times columns of a CSV or Parquet file."""
WORKBOOK_CELLS_MAX = 25_000_000
"""Rows times columns up to the last filled cell, added over all sheets."""
JSON_VALUES_MAX = 1_000_000
"""Commas, opening brackets and keys of a JSON series; they bound the work of parsing it."""
JSON_CELLS_MAX = 25_000_000
"""Records times their distinct keys in a JSON series."""
MEMORY_BYTES_MAX = 3 * 2**30
"""Memory of the process that reads workbooks, where even an empty cell takes 32 bytes."""
MEMORY_BYTES_MIN = 240_000_000
MEMORY_PER_BYTE = 20
"""Memory that an XLSX file may use for each unpacked byte, between those two bounds."""
UNSTATED_BYTES_MAX = 90_000_000
"""Unpacked size of the XLSX sheets that state no range, which must be searched for it."""
OTHER_WORKBOOK_BYTES_MAX = 150_000_000
"""Unpacked size of an XLSB, XLS or ODS file, whose range only reading finds."""
OTHER_WORKBOOK_MEMORY_BYTES_MAX = 360_000_000
"""Memory for such a file, which holds about 2 million cells."""
LINE_BYTES_MAX = 4_000_000
ARCHIVE_FILES_MAX = 50_000
"""Files in a ZIP archive, which may be a workbook."""


class SizeProblem(Problem):
    """A problem that only a smaller file solves."""

    __slots__ = ()


def check_limit(name: str, count: int, limit: int, unit: str) -> None:
    """Reject the file `name` if it has more than `limit` of a unit such as rows."""
    if count > limit:
        units = {
            "bytes": Message("bytes"),
            "bytes after unpacking": Message("bytes after unpacking"),
            "files": Message("files"),
            "commas, brackets and keys": Message("commas, brackets and keys"),
            "rows": Message("rows"),
            "columns": Message("columns"),
            "cells": Message("cells"),
            "cells or more": Message("cells or more"),
        }
        message = Message(
            "has {size} {unit}, and the limit is {limit}; split it into smaller files",
            size=Plain(count),
            unit=units[unit],
            limit=Plain(limit),
        )
        raise InputError([SizeProblem(name, message)])


def check_shape(name: str, rows: int, columns: int) -> None:
    """Reject a table with too many rows, columns or cells."""
    check_limit(name, columns, COLUMNS_MAX, "columns")
    check_limit(name, rows, ROWS_MAX, "rows")
    check_limit(name, rows * columns, CELLS_MAX, "cells")
