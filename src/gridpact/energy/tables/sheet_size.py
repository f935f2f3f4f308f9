"""The size that an XLSX workbook states, which is known without reading its cells."""

from __future__ import annotations

import re
import zipfile
import zlib
from contextlib import suppress

_HEAD_BYTES = 2**12
_DIMENSION = re.compile(rb'<(?:\w+:)?dimension ref="(?:\w+:)?([A-Z]{1,3})(\d{1,7})"')


def measure_sheets(archive: zipfile.ZipFile) -> tuple[int, int]:
    """Return the cells of the sheets that state their range, and the bytes of the other sheets.

    A range includes the cells that have only a format.
    """
    cells = unstated_bytes = 0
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
                elif member.filename.endswith(".xml"):
                    unstated_bytes += member.file_size
    return cells, unstated_bytes


def _number_column(letters: bytes) -> int:
    """Return the number of a column.

    >>> _number_column(b"A"), _number_column(b"XFD")
    (1, 16384)
    """
    number = 0
    for letter in letters:
        number = 26 * number + letter - ord("A") + 1
    return number
