"""The size of an XLSX workbook, as far as it is known without reading its values."""

import re
import zipfile
import zlib
from contextlib import suppress
from typing import IO

_HEAD_BYTES = 2**12
_BLOCK_BYTES = 2**22
_DAMAGE = (zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, ValueError)
_ROW = re.compile(rb'<row r="(\d{1,7})"')
_COLUMN = re.compile(rb'<c r="([A-Z]{1,3})')
_DIMENSION = re.compile(rb'<(?:\w+:)?dimension ref="(?:\w+:)?([A-Z]{1,3})(\d{1,7})"')


def count_cells(archive: zipfile.ZipFile, unstated_bytes_max: int) -> int | None:
    """Return the cells in the ranges of all sheets, including those that have only a format.

    Returns:
        None if the sheets that state no range have more than `unstated_bytes_max` bytes.
    """
    cells = unstated_bytes = 0
    for member in archive.infolist():
        is_sheet = member.filename.startswith("xl/worksheets/sheet")
        is_packed = member.compress_type == zipfile.ZIP_DEFLATED
        if is_sheet and is_packed and member.filename.endswith(".xml"):
            # The workbook library reports a damaged file.
            with suppress(*_DAMAGE), archive.open(member) as sheet:
                head = sheet.read(_HEAD_BYTES)
                if stated := _DIMENSION.search(head):
                    cells += number_column(stated[1]) * int(stated[2])
                elif (unstated_bytes := unstated_bytes + member.file_size) > unstated_bytes_max:
                    return None
                else:
                    cells += _estimate_range(head, sheet)
    return cells


def _estimate_range(block: bytes, sheet: IO[bytes]) -> int:
    """Return at most the cells of a sheet's range, from the references of its rows and cells."""
    rows = columns = 0
    while block:
        # Rows are in ascending order, but any of them can have the last column.
        rows = max([rows, *map(int, _ROW.findall(block, max(block.rfind(b"<row r="), 0)))])
        columns = max([columns, *map(number_column, set(_COLUMN.findall(block)))])
        # Cells need no reference if they follow each other.
        columns = max(columns, block[: block.find(b"</row>") + 1].count(b"<c "))
        block = sheet.read(_BLOCK_BYTES)
    return rows * columns


def number_column(letters: bytes) -> int:
    """Return the number of a column.

    >>> number_column(b"A"), number_column(b"XFD")
    (1, 16384)
    """
    number = 0
    for letter in letters:
        number = 26 * number + letter - ord("A") + 1
    return number
