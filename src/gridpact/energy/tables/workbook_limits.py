"""Measurement of a workbook's sheets before the workbook library loads them.

The library allocates the rectangle up to the last filled cell, and aborts the process if that
fails. A sheet's declared dimension may be wrong, so the cells themselves are scanned, as a stream.
"""

from __future__ import annotations

import re
import struct
import zipfile
import zlib
from functools import lru_cache
from itertools import pairwise
from typing import IO
from xml.parsers import expat

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables import limits
from gridpact.energy.tables.binary_workbooks import measure_xls, measure_xlsb
from gridpact.energy.tables.problems import damaged_file
from gridpact.energy.tables.sheet_size import SheetSize

ZIP_MAGIC, XLS_MAGIC = b"PK\x03\x04", b"\xd0\xcf\x11\xe0"
WORKBOOK_MAGIC = (ZIP_MAGIC, XLS_MAGIC)
"""First bytes of XLSX, XLSB and ODS files, and of XLS files."""
_CHUNK_BYTES = 1 << 22
_CELL_TAG = re.compile(rb"[<:]c[\s/>]")
_CELL_REFERENCE = re.compile(rb'<c r="([A-Z]{1,3}\d{1,7})"')
_STRING_COUNT = re.compile(rb"""uniqueCount\s*=\s*["'](\d{1,30})""")
_READ_ERRORS = (zipfile.BadZipFile, zlib.error, expat.ExpatError, struct.error, EOFError,
                LookupError, OSError, RuntimeError, ValueError)  # fmt: skip


def check_workbook(stream: IO[bytes], name: str, cells_max: int) -> None:
    """Reject a workbook that is damaged or too large to load.

    Args:
        stream: the file, positioned at its start.
        name: its name in messages.
        cells_max: limit for the cells of all sheets together.
    """
    try:
        if stream.read(len(XLS_MAGIC)) == XLS_MAGIC:
            sheets = list(measure_xls(stream))
        else:
            sheets = _measure_archive(stream, name, cells_max)
    except _READ_ERRORS as error:
        raise damaged_file(name, Message("a workbook"), error) from error
    largest = max(sheets, key=lambda sheet: sheet.cells, default=SheetSize())
    if largest.cells > cells_max or largest.columns > limits.COLUMNS_MAX:
        message = Message(
            "A sheet extends to cell {cell}. Delete the cells outside the table.",
            cell=largest.last_cell,
        )
        raise InputError([Problem(name, message)])
    limits.check_limit(name, sum(sheet.cells for sheet in sheets), cells_max, "cells")
    text_bytes = sum(sheet.text_bytes for sheet in sheets)
    limits.check_limit(name, text_bytes, limits.UNPACKED_BYTES_MAX, "bytes after unpacking")


def _measure_archive(stream: IO[bytes], name: str, cells_max: int) -> list[SheetSize]:
    with zipfile.ZipFile(stream) as archive:
        members = archive.infolist()
        files = sum(not member.is_dir() for member in members)
        limits.check_limit(name, files, limits.ARCHIVE_FILES_MAX, "files")
        size = sum(member.file_size for member in members)
        limits.check_limit(name, size, limits.UNPACKED_BYTES_MAX, "bytes after unpacking")
        # Only for these methods does zipfile stop at the declared size. A member that is longer
        # than it declares then fails its checksum.
        methods = {member.compress_type for member in members}
        if methods - {zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED}:
            raise ValueError("unsupported compression method")
        names = {member.filename.lower().replace("\\", "/") for member in members}
        if len(names & {"xl/workbook.xml", "xl/workbook.bin", "content.xml"}) != 1:
            message = Message(
                "is not an XLSX, XLS or ODS workbook; unpack it, or save it as XLSX or CSV"
            )
            raise InputError([Problem(name, message)])
        if "xl/workbook.bin" in names:
            return list(measure_xlsb(archive))
        lengths = []
        for member in members:
            if member.filename.lower().endswith("sharedstrings.xml"):
                with archive.open(member) as part:
                    lengths += _measure_xlsx_strings(part)
        longest = max(lengths, default=0)
        # Below this number of cells, even the longest text in each of them is within the limit.
        cells_max = min(cells_max, limits.UNPACKED_BYTES_MAX // (longest or 1))
        sheets = []
        for member in members:
            with archive.open(member) as part:
                bound = _bound_xlsx_part(part, member.file_size)
            if member.filename.lower() == "content.xml":
                with archive.open(member) as part:
                    sheets += _measure_ods(part)
            elif bound and not bound.cells:
                continue
            elif bound is None or sum(sheet.cells for sheet in (*sheets, bound)) > cells_max:
                with archive.open(member) as part:
                    sheets.append(_measure_xlsx_sheet(part, lengths))
            else:
                sheets.append(bound)
        return sheets


def _bound_xlsx_part(part: IO[bytes], size: int) -> SheetSize | None:
    """Return an upper bound of a sheet's extent, several times as fast as an XML parser.

    The bound includes cells that only have a format. It is None if cells are not written in the
    usual way, as `<c r="A1"`, and empty for parts that are not sheets.
    """
    extent, is_sheet, is_usual, overlap = SheetSize(), False, True, b""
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


def _measure_xlsx_strings(part: IO[bytes]) -> list[int]:
    """Return the size of each shared string, including its markup."""
    starts = []

    def start_element(tag: str, _: dict[str, str]) -> None:
        if tag.rpartition(":")[2] == "si":
            starts.append(parser.CurrentByteIndex)

    parser = expat.ParserCreate()
    parser.StartElementHandler = start_element
    parser.ParseFile(part)
    return [end - start for start, end in pairwise([*starts, part.tell()])]


def _measure_xlsx_sheet(part: IO[bytes], string_lengths: list[int]) -> SheetSize:
    """Return the exact size of a sheet. A row or cell without a reference follows the last."""
    extent, row, cell_row, column, is_shared = SheetSize(), 0, 0, 0, False

    def start_element(tag: str, attributes: dict[str, str]) -> None:
        nonlocal row, cell_row, column, is_shared
        tag = tag.rpartition(":")[2]
        if tag == "c":
            is_shared = attributes.get("t") == "s"
        if tag == "row":
            row, column = int(attributes.get("r", row + 1)), 0
        elif tag == "c" and (reference := attributes.get("r")):
            letters = reference.rstrip("0123456789")
            cell_row, column = int(reference[len(letters) :]), _column_number(letters[:9].upper())
        elif tag == "c":
            cell_row, column = row, column + 1
        elif tag in {"v", "is"}:
            extent.include(cell_row, column)

    def add_text(text: str) -> None:
        if is_shared and text.strip().isdecimal():
            extent.text_bytes += string_lengths[int(text)]

    parser = expat.ParserCreate()
    parser.buffer_text, parser.CharacterDataHandler = True, add_text
    parser.StartElementHandler = start_element
    parser.ParseFile(part)
    return extent


def _measure_ods(part: IO[bytes]) -> list[SheetSize]:
    """Return the sizes of an ODS file's sheets, whose rows and cells have repeat counts."""
    sheets: list[SheetSize] = []
    row = column = row_copies = copies = 0

    def start_element(tag: str, attributes: dict[str, str]) -> None:
        nonlocal row, column, row_copies, copies
        if tag == "table:table":
            sheets.append(SheetSize())
            row = 0
        elif tag == "table:table-row":
            row_copies = int(attributes.get("table:number-rows-repeated", 1))
            row, column = row + row_copies, 0
        elif tag in {"table:table-cell", "table:covered-table-cell"}:
            column_copies = int(attributes.get("table:number-columns-repeated", 1))
            column, copies = column + column_copies, row_copies * column_copies
            add_text(attributes.get("office:string-value", ""))
            if any("value" in key or key == "table:formula" for key in attributes):
                sheets[-1].include(row, column)
        elif tag == "text:s" and copies:  # a run of spaces
            sheets[-1].text_bytes += copies * int(attributes.get("text:c", 1))

    def add_text(text: str) -> None:
        if copies and not text.isspace():
            sheets[-1].text_bytes += copies * len(text)

    parser = expat.ParserCreate()
    parser.CharacterDataHandler = add_text
    parser.StartElementHandler = start_element
    parser.ParseFile(part)
    return sheets
