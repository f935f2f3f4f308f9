"""Measurement of a workbook's sheets before the workbook library loads them.

The library allocates the rectangle up to the last filled cell, and aborts the process if that
fails. A sheet's declared dimension may be wrong, so the cells themselves are scanned, as a stream.
"""

from __future__ import annotations

import re
import struct
import zipfile
import zlib
from dataclasses import dataclass
from functools import lru_cache
from importlib import import_module
from typing import IO, TYPE_CHECKING, Any
from xml.parsers import expat

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables import limits
from gridpact.energy.tables.problems import damaged_file

if TYPE_CHECKING:
    from collections.abc import Iterator

ZIP_MAGIC, XLS_MAGIC = b"PK\x03\x04", b"\xd0\xcf\x11\xe0"
WORKBOOK_MAGIC = (ZIP_MAGIC, XLS_MAGIC)
"""First bytes of XLSX and ODS files, and of XLS files."""
_CHUNK_BYTES = 1 << 22
_CELL_TAG = re.compile(rb"[<:]c[\s/>]")
_CELL_REFERENCE = re.compile(rb'<c r="([A-Z]{1,3}\d{1,7})"')
_STRING_COUNT = re.compile(rb"""uniqueCount\s*=\s*["'](\d{1,30})""")
_XLS_DIMENSIONS, _XLS_END_OF_SHEET, _XLS_MULRK = 0x200, 0x0A, 0xBD
_XLS_CELLS = {0x06, 0xD6, 0xFD, 0x203, 0x204, 0x205, 0x27E, _XLS_MULRK}
"""BIFF records of filled cells; each starts with its row and column."""
_READ_ERRORS = (zipfile.BadZipFile, zlib.error, expat.ExpatError, struct.error, EOFError,
                LookupError, OSError, RuntimeError, ValueError)  # fmt: skip


@dataclass(slots=True)
class _Extent:
    """The rectangle from A1 that contains all filled cells of a sheet."""

    rows: int = 0
    columns: int = 0

    def include(self, row: int, column: int) -> None:
        self.rows, self.columns = max(self.rows, row), max(self.columns, column)

    @property
    def cells(self) -> int:
        return self.rows * self.columns

    @property
    def last_cell(self) -> str:
        letters, column = "", self.columns
        while column:
            column, letter = divmod(column - 1, 26)
            letters = chr(ord("A") + letter) + letters
        return f"{letters}{self.rows}"


def check_workbook(stream: IO[bytes], name: str, cells_max: int) -> None:
    """Reject an XLSX, ODS or XLS file that is damaged or too large to load.

    Args:
        stream: the file, positioned at its start.
        name: its name in messages.
        cells_max: limit for the cells of all sheets together.
    """
    try:
        if stream.read(len(XLS_MAGIC)) == XLS_MAGIC:
            extents = list(_measure_xls(stream))
        else:
            extents = _measure_archive(stream, name, cells_max)
    except _READ_ERRORS as error:
        raise damaged_file(name, "a workbook", error) from error
    largest = max(extents, key=lambda extent: extent.cells, default=_Extent())
    if largest.cells > cells_max or largest.columns > limits.COLUMNS_MAX:
        message = Message(
            "A sheet extends to cell {cell}. Delete the cells outside the table.",
            cell=largest.last_cell,
        )
        raise InputError([Problem(name, message)])
    limits.check_limit(name, sum(extent.cells for extent in extents), cells_max, "cells")


def _measure_archive(stream: IO[bytes], name: str, cells_max: int) -> list[_Extent]:
    with zipfile.ZipFile(stream) as archive:
        members = archive.infolist()
        size = sum(member.file_size for member in members)
        limits.check_limit(name, size, limits.UNPACKED_BYTES_MAX, "bytes after unpacking")
        # Only for these methods does zipfile stop at the declared size. A member that is longer
        # than it declares then fails its checksum.
        methods = {member.compress_type for member in members}
        if methods - {zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED}:
            raise ValueError("unsupported compression method")
        names = {member.filename.lower().replace("\\", "/") for member in members}
        if "xl/workbook.bin" in names or not names & {"xl/workbook.xml", "content.xml"}:
            message = "is not an XLSX, XLS or ODS workbook; unpack it, or save it as XLSX or CSV"
            raise InputError([Problem(name, message)])
        extents = []
        for member in members:
            with archive.open(member) as part:
                bound = _bound_xlsx_part(part, member.file_size)
            if member.filename.lower() == "content.xml":
                with archive.open(member) as part:
                    extents += _measure_ods(part)
            elif bound is None or sum(sheet.cells for sheet in (*extents, bound)) > cells_max:
                with archive.open(member) as part:
                    extents.append(_measure_xlsx_sheet(part))
            elif bound.cells:
                extents.append(bound)
        return extents


def _bound_xlsx_part(part: IO[bytes], size: int) -> _Extent | None:
    """Return an upper bound of a sheet's extent, several times as fast as an XML parser.

    The bound includes cells that only have a format. It is None if cells are not written in the
    usual way, as `<c r="A1"`, and empty for parts that are not sheets.
    """
    extent, is_sheet, is_usual, overlap = _Extent(), False, True, b""
    while chunk := part.read(_CHUNK_BYTES):
        # The last tag may be incomplete, so it is scanned with the next chunk.
        text = overlap + chunk
        cut = text.rfind(b"<", -1000)
        text, overlap = (text[:cut], text[cut:]) if cut >= 0 else (text, b"")
        if any(int(count) > size for count in _STRING_COUNT.findall(text)):
            raise ValueError("it declares more strings than it can contain")
        is_sheet = is_sheet or b"sheetData" in text
        if is_sheet:
            references = _CELL_REFERENCE.findall(text)
            is_usual = is_usual and len(references) == len(_CELL_TAG.findall(text))
            joined = b" ".join(references)
            rows = set(joined.translate(None, b"ABCDEFGHIJKLMNOPQRSTUVWXYZ").split())
            columns = set(joined.translate(None, b"0123456789").decode().split())
            extent.include(
                max(map(int, rows), default=0), max(map(_column_number, columns), default=0)
            )
    return extent if is_usual else None


@lru_cache(maxsize=limits.COLUMNS_MAX)
def _column_number(letters: str) -> int:
    return sum((ord(letter) - ord("@")) * 26**i for i, letter in enumerate(reversed(letters)))


def _measure_xlsx_sheet(part: IO[bytes]) -> _Extent:
    """Return the exact extent of a sheet. A row or cell without a reference follows the last."""
    extent, row, cell_row, column = _Extent(), 0, 0, 0

    def start_element(tag: str, attributes: dict[str, str]) -> None:
        nonlocal row, cell_row, column
        tag = tag.rpartition(":")[2]
        if tag == "row":
            row, column = int(attributes.get("r", row + 1)), 0
        elif tag == "c" and (reference := attributes.get("r")):
            letters = reference.rstrip("0123456789")
            cell_row, column = int(reference[len(letters) :]), _column_number(letters[:9].upper())
        elif tag == "c":
            cell_row, column = row, column + 1
        elif tag in {"v", "is"}:
            extent.include(cell_row, column)

    parser = expat.ParserCreate()
    parser.StartElementHandler = start_element
    parser.ParseFile(part)
    return extent


def _measure_ods(part: IO[bytes]) -> list[_Extent]:
    """Return the extents of an ODS file's sheets, whose rows and cells have repeat counts."""
    extents: list[_Extent] = []
    row = column = 0

    def start_element(tag: str, attributes: dict[str, str]) -> None:
        nonlocal row, column
        if tag == "table:table":
            extents.append(_Extent())
            row = 0
        elif tag == "table:table-row":
            row, column = row + int(attributes.get("table:number-rows-repeated", 1)), 0
        elif tag in {"table:table-cell", "table:covered-table-cell"}:
            column += int(attributes.get("table:number-columns-repeated", 1))
            if any("value" in key or key == "table:formula" for key in attributes):
                extents[-1].include(row, column)

    parser = expat.ParserCreate()
    parser.StartElementHandler = start_element
    parser.ParseFile(part)
    return extents


def _measure_xls(stream: IO[bytes]) -> Iterator[_Extent]:
    """Yield the extents of an XLS file's sheets, from its BIFF records."""
    olefile: Any = import_module("olefile")
    with olefile.OleFileIO(stream) as container:
        data = container.openstream("Workbook" if container.exists("Workbook") else "Book").read()
    extent, position = _Extent(), 0
    while position + 4 <= len(data):
        record, length = struct.unpack_from("<HH", data, position)
        position += 4
        if record in _XLS_CELLS:
            row, column = struct.unpack_from("<HH", data, position)
            width = (length - 6) // 6 if record == _XLS_MULRK else 1
            extent.include(row + 1, column + width)
        elif record == _XLS_DIMENSIONS:
            # For this format the library also reserves memory for the declared dimension.
            layout = "<IIHH" if length >= 14 else "<HHHH"
            _, rows, _, columns = struct.unpack_from(layout, data, position)
            extent.include(rows, columns)
        elif record == _XLS_END_OF_SHEET:
            yield extent
            extent = _Extent()
        position += length
    yield extent
