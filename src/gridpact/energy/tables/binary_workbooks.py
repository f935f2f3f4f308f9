"""Measurement of the sheets of XLS and XLSB workbooks, from their BIFF records."""

from __future__ import annotations

import struct
from importlib import import_module
from typing import IO, TYPE_CHECKING, Any

from gridpact.energy.tables.sheet_size import SheetSize

if TYPE_CHECKING:
    from collections.abc import Iterator
    from zipfile import ZipFile

_XLS_DIMENSIONS, _XLS_END_OF_SHEET, _XLS_MULRK = 0x200, 0x0A, 0xBD
_XLS_STRINGS, _XLS_CONTINUE, _XLS_STRING_CELL = 0xFC, 0x3C, 0xFD
_XLS_CELLS = {0x06, 0xD6, _XLS_STRING_CELL, 0x203, 0x204, 0x205, 0x27E, _XLS_MULRK}
"""Records of filled cells; each starts with its row and column."""
_XLS_WIDE, _XLS_PHONETIC, _XLS_RICH = 1, 4, 8
"""Flags of a shared string."""
_XLSB_ROW, _XLSB_STRING, _XLSB_STRING_CELL = 0x00, 0x13, 0x07
_XLSB_CELLS = range(0x02, 0x0C)
"""Records of filled cells; each starts with its column."""


def measure_xls(stream: IO[bytes]) -> Iterator[SheetSize]:
    """Yield the sizes of an XLS file's sheets."""
    olefile: Any = import_module("olefile")
    with olefile.OleFileIO(stream) as container:
        data = container.openstream("Workbook" if container.exists("Workbook") else "Book").read()
    sheet, position = SheetSize(), 0
    lengths: list[int] = []
    while position + 4 <= len(data):
        record, length = struct.unpack_from("<HH", data, position)
        position += 4
        if record in _XLS_CELLS:
            row, column = struct.unpack_from("<HH", data, position)
            width = (length - 6) // 6 if record == _XLS_MULRK else 1
            sheet.include(row + 1, column + width)
            if record == _XLS_STRING_CELL:
                (index,) = struct.unpack_from("<I", data, position + 6)
                sheet.text_bytes += lengths[index] if index < len(lengths) else 0
        elif record == _XLS_STRINGS:
            lengths = list(_measure_xls_strings(data, position + 8, position + length))
        elif record == _XLS_DIMENSIONS:
            # For this format the library also reserves memory for the declared dimension.
            layout = "<IIHH" if length >= 14 else "<HHHH"
            _, rows, _, columns = struct.unpack_from(layout, data, position)
            sheet.include(rows, columns)
        elif record == _XLS_END_OF_SHEET:
            yield sheet
            sheet = SheetSize()
        position += length
    yield sheet


def _measure_xls_strings(data: bytes, position: int, end: int) -> Iterator[int]:
    """Yield the lengths of the shared strings, which may run on in CONTINUE records."""
    characters = skipped = flags = 0
    while True:
        if position >= end:
            record, length = struct.unpack_from("<HH", data, end)
            if record != _XLS_CONTINUE:
                return
            position, end = end + 4, end + 4 + length
            if characters:  # A string that is split states its encoding again.
                flags, position = data[position], position + 1
        elif characters:
            width = 2 if flags & _XLS_WIDE else 1
            count = min(characters, -((position - end) // width))
            characters, position = characters - count, position + count * width
        elif skipped:
            count = min(skipped, end - position)
            skipped, position = skipped - count, position + count
        else:
            characters, flags = struct.unpack_from("<HB", data, position)
            position += 3
            yield characters
            if flags & _XLS_RICH:
                skipped, position = 4 * struct.unpack_from("<H", data, position)[0], position + 2
            if flags & _XLS_PHONETIC:
                skipped += struct.unpack_from("<I", data, position)[0]
                position += 4


def measure_xlsb(archive: ZipFile) -> Iterator[SheetSize]:
    """Yield the sizes of an XLSB file's sheets."""
    lengths = [
        len(body) // 2
        for member in archive.infolist()
        if member.filename.lower().endswith("sharedstrings.bin")
        for record, body in _read_xlsb_records(archive.read(member))
        if record == _XLSB_STRING
    ]
    for member in archive.infolist():
        name = member.filename.lower()
        if "sheets" not in name or not name.endswith(".bin"):
            continue
        sheet, row = SheetSize(), 0
        for record, body in _read_xlsb_records(archive.read(member)):
            if record == _XLSB_ROW:
                (row,) = struct.unpack_from("<I", body)
            elif record in _XLSB_CELLS:
                sheet.include(row + 1, struct.unpack_from("<I", body)[0] + 1)
                if record == _XLSB_STRING_CELL:
                    sheet.text_bytes += lengths[struct.unpack_from("<I", body, 8)[0]]
        yield sheet


def _read_xlsb_records(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield each record's type and body. Type and length are written with seven bits a byte."""
    position = 0
    while position < len(data):
        record_and_length = [0, 0]
        for field, bytes_max in enumerate((2, 4)):
            for shift in range(0, 7 * bytes_max, 7):
                record_and_length[field] |= (data[position] & 0x7F) << shift
                position += 1
                if data[position - 1] < 0x80:
                    break
        record, length = record_and_length
        yield record, data[position : position + length]
        position += length
