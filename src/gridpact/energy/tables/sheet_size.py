"""The size that an XLSX workbook states, which is known without reading its cells."""

from __future__ import annotations

import re
import zipfile
import zlib
from contextlib import suppress

_HEAD_BYTES = 2**12
_DIMENSION = re.compile(rb'<(?:\w+:)?dimension ref="(?:\w+:)?([A-Z]{1,3})(\d{1,7})"')


def count_stated_cells(archive: zipfile.ZipFile) -> int:
    """Return the cells of all sheets that state their range, which includes formatted cells."""
    cells = 0
    for member in archive.infolist():
        is_sheet = member.filename.startswith("xl/worksheets/sheet")
        if is_sheet and member.compress_type == zipfile.ZIP_DEFLATED:
            # The workbook library reports a damaged file.
            with (
                suppress(zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, ValueError),
                archive.open(member) as sheet,
            ):
                if stated := _DIMENSION.search(sheet.read(_HEAD_BYTES)):
                    cells += _number_column(stated[1]) * int(stated[2])
    return cells


def _number_column(letters: bytes) -> int:
    """Return the number of a column.

    >>> _number_column(b"A"), _number_column(b"XFD")
    (1, 16384)
    """
    number = 0
    for letter in letters:
        number = 26 * number + letter - ord("A") + 1
    return number
