"""A count of an XLSX workbook's cells that needs little memory.

The library allocates a sheet's whole rectangle before it can be asked for the size, which takes
2 GB for one stray value in the millionth row.
"""

from __future__ import annotations

import io
import re
import zipfile
import zlib
from contextlib import suppress
from typing import IO

_BLOCK_BYTES = 2**20
_DIMENSION = re.compile(rb'<dimension ref="(?:\w+:)?([A-Z]{1,3})(\d{1,7})"')
_FILLED_CELL = re.compile(rb'<c r="([A-Z]{1,3})(\d{1,7})"[^<>/]*><(?:v>[^<]|is>)')


def has_too_many_cells(data: bytes, cells_max: int) -> bool:
    """Return whether a sheet of a ZIP archive certainly has more cells than allowed."""
    # The library reports a damaged file, and counts the sheets that are not recognised here.
    with (
        suppress(zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, ValueError),
        zipfile.ZipFile(io.BytesIO(data)) as archive,
    ):
        for member in archive.infolist():
            is_sheet = member.filename.startswith("xl/worksheets/sheet")
            if is_sheet and member.compress_type == zipfile.ZIP_DEFLATED:
                with archive.open(member) as sheet:
                    if _is_too_large(sheet, cells_max):
                        return True
    return False


def _is_too_large(sheet: IO[bytes], cells_max: int) -> bool:
    block = sheet.read(_BLOCK_BYTES)
    # The stated dimension includes empty cells with a format, so it only tells whether to count.
    stated = _DIMENSION.search(block)
    if stated is None or _number_column(stated[1]) * int(stated[2]) <= cells_max:
        return False
    columns: set[int] = set()
    while block:
        if cells := _FILLED_CELL.findall(block):
            columns.update(map(_number_column, {letters for letters, _ in cells}))
            last_row = int(cells[-1][1])
            if (max(columns) - min(columns) + 1) * last_row > cells_max:
                return True
        block = sheet.read(_BLOCK_BYTES)
    return False


def _number_column(letters: bytes) -> int:
    """Return the number of a column.

    >>> _number_column(b"A"), _number_column(b"XFD")
    (1, 16384)
    """
    number = 0
    for letter in letters:
        number = 26 * number + letter - ord("A") + 1
    return number
