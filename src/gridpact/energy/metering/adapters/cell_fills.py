"""The cells of an XLSX sheet that have a fill colour, which the workbook library does not read."""

import re
import zipfile
import zlib
from collections import defaultdict
from typing import TYPE_CHECKING

from gridpact.core.text.translation import Message
from gridpact.energy.metering.messages.types import MessageError
from gridpact.energy.metering.messages.xml_tree import parse_xml
from gridpact.energy.tables.problems import damaged_file
from gridpact.energy.tables.sheet_size import number_column

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

_STYLES, _BOOK, _LINKS = "xl/styles.xml", "xl/workbook.xml", "xl/_rels/workbook.xml.rels"
_BLOCK_BYTES = 2**22


def find_filled_cells(path: Path, title: str, rgb: str) -> dict[int, list[int]]:
    """Return the numbers of the rows with a colour such as FF0000, by the index of their column.

    Workbooks in other formats than XLSX have none.

    Raises:
        InputError: the workbook is damaged.
    """
    rows = defaultdict(list)
    if zipfile.is_zipfile(path):
        try:
            with zipfile.ZipFile(path) as book:
                for letters, number in _list_cells(book, title, rgb):
                    rows[number_column(letters) - 1].append(int(number))
        except (KeyError, MessageError, zipfile.BadZipFile, zlib.error) as error:
            raise damaged_file(path.name, Message("a workbook"), error) from error
    return dict(rows)


def _list_cells(book: zipfile.ZipFile, title: str, rgb: str) -> Iterator[tuple[bytes, bytes]]:
    if _STYLES not in book.namelist():
        return
    styles = parse_xml(book.read(_STYLES))
    fills = {
        str(index)
        for index, fill in enumerate(styles.iterfind("fills/fill"))
        for colour in fill.iter("fgColor")
        if colour.get("rgb", "").upper().endswith(rgb)  # The first two digits are the opacity.
    }
    formats = enumerate(styles.iterfind("cellXfs/xf"))
    numbers = b"|".join(b"%d" % index for index, style in formats if style.get("fillId") in fills)
    if not numbers:
        return
    # An XML parser would call Python for each of the sheet's millions of cells.
    cell = re.compile(rb'<(?:\w+:)?c r="([A-Z]{1,3})(\d{1,7})"[^<>]* s="(?:%b)"' % numbers)
    with book.open(_locate_sheet(book, title)) as sheet:
        rest = b""
        while block := sheet.read(_BLOCK_BYTES):
            tags, _, rest = (rest + block).rpartition(b">")
            yield from cell.findall(tags)


def _locate_sheet(book: zipfile.ZipFile, title: str) -> str:
    """Return the name of a sheet's file in the archive."""
    sheets = {sheet.get("name"): sheet for sheet in parse_xml(book.read(_BOOK)).iter("sheet")}
    attributes = {key.rpartition(":")[2]: value for key, value in sheets[title].items()}
    targets = {link.get("Id"): link.attrib["Target"] for link in parse_xml(book.read(_LINKS))}
    return "xl/" + targets[attributes["id"]].removeprefix("/xl/")
