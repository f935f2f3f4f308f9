"""Read CSV in any common dialect, XLSX and Parquet files as tables of text.

Properties that a file does not declare, such as encoding and delimiter, are detected from its rows.
"""

from __future__ import annotations

import codecs
import csv
import hashlib
import io
import re
from abc import ABC, abstractmethod
from collections import Counter
from importlib import import_module
from itertools import islice
from typing import TYPE_CHECKING, Any
from unicodedata import normalize

from gridpact.core.errors import InputError, Problem, closest, install, shown
from gridpact.core.plugins import added
from gridpact.core.registry import load
from gridpact.energy.tables.portal_report import portal_header
from gridpact.energy.tables.timestamps import looks_like_a_time

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from pathlib import Path

    import polars as pl

    from gridpact.energy.tables.problems import Complaints

SIZE_MAX = 1_000_000_000
"""Maximum file size in bytes.

Six years of quarter-hours for a hundred meters fit, and take 5 GB of memory.
"""
HEAD_BYTES = 1 << 18
HEAD_ROWS = 100
"""Number of rows inspected to detect a file's format."""
DELIMITERS = ";\t|,"
"""Candidate delimiters. On a tie the first wins; the comma is last as it also marks decimals."""
CHUNK_ROWS = 50_000
_BOMS = (
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
WORKBOOKS = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
"""Magic bytes of XLSX and ODS files, and of XLS files."""
_PDF = b"%PDF"
_LOCK = "~$"
"""Name prefix of the lock file that Excel creates for an open workbook."""
UNIT_WORDS = {"kwh", "wh", "kw", "w", "date", "time", "datetime", "datum", "zeit", "utc", "-"}
_SEPARATOR_LINE = re.compile(r'"?sep=.+', re.IGNORECASE)
"""First line with which Excel declares the delimiter."""


class MeterTable(ABC):
    """A table of text with a header, whose rows are read on demand.

    Args:
        rows: the first rows, each with its number.
        landmarks: columns that the header is known to have.
    Raises:
        InputError: there is no header.
    """

    place = "row"
    """Term for a row in messages."""
    form = ""
    """Human-readable description of the file format."""

    def __init__(
        self, path: Path, rows: Sequence[tuple[int, list[str]]], landmarks: Iterable[str]
    ) -> None:
        self.path = path
        report = portal_header(rows)
        found = report[0] if report else header_of(rows, [plain(name) for name in landmarks])
        if found is None:
            message = "has no header; the first line names the columns"
            raise InputError([Problem(f"{path.name}:1", message)])
        self.header_line, names = rows[found] if found >= 0 else (rows[0][0] - 1, rows[0][1])
        self.points = report[2] if report else []
        """Metering point of each column, if the file is an Austrian data exchange report."""
        if report:
            names = report[1]
        elif found < 0:
            names = [f"column {i}" for i, _ in enumerate(names, start=1)]
        above = [cell for _, row in rows[: max(found, 0)] for cell in row]
        if not report and found >= 0 and rows[found + 1 :] and is_units_row(rows[found + 1][1]):
            found += 1
            self.header_line, units = rows[found]
            above += units
        self.header = [name.strip() for name in names]
        while not self.header[-1]:
            self.header.pop()
        self.header = [name or f"column {i}" for i, name in enumerate(self.header, start=1)]
        self.told = [cell.strip() for cell in above]
        """Cells of the rows above the header, and of a units row below it."""
        self.sample = [row for _, row in rows[found + 1 :]]
        """Some rows after the header."""

    @abstractmethod
    def rows(
        self, columns: Sequence[str], complaints: Complaints
    ) -> tuple[pl.DataFrame, list[int]]:
        """Read columns of the whole file.

        Returns:
            A frame of text with `line` and the columns, named by their index in `columns`, and
            the line numbers of unreadable rows, which were recorded in `complaints`.
        """

    def sha256(self) -> str:
        """Hash the file's bytes, 64 hexadecimal digits."""
        with self.path.open("rb") as stream:
            return hashlib.file_digest(stream, "sha256").hexdigest()

    def place_of(self, column: str) -> int:
        """Return a column's index, ignoring case if that is unambiguous; -1 if not found."""
        if column in self.header:
            return self.header.index(column)
        same = [i for i, name in enumerate(self.header) if plain(name) == plain(column)]
        return same[0] if len(same) == 1 else -1


class TextTable(MeterTable):
    """A text file with separated fields."""

    place = "line"

    def __init__(self, path: Path, delimiter: str | None, landmarks: Iterable[str]) -> None:
        with path.open("rb") as stream:
            head = stream.read(HEAD_BYTES)
        self._encoding = encoding_of(head)
        lines = decoded(head, self._encoding).splitlines(keepends=True)
        if len(head) == HEAD_BYTES and len(lines) > 1:
            lines.pop()
        self.delimiter = delimiter or delimiter_of([line.rstrip("\r\n") for line in lines])
        rows: list[tuple[int, list[str]]] = []
        reader = csv.reader(lines, delimiter=self.delimiter, skipinitialspace=True)
        try:
            for row in islice(reader, HEAD_ROWS):
                if any(map(str.strip, row)) and not (not rows and _SEPARATOR_LINE.match(row[0])):
                    rows.append((reader.line_num, row))
        except csv.Error as error:
            if not rows:
                raise InputError([not_csv(path, reader.line_num, error)]) from error
        super().__init__(path, rows, landmarks)
        words = {";": "semicolons", ",": "commas", "\t": "tabs", "|": "bars"}
        self.form = f"{self._encoding.removesuffix('-sig')}, {words.get(self.delimiter, '')}"

    def rows(
        self, columns: Sequence[str], complaints: Complaints
    ) -> tuple[pl.DataFrame, list[int]]:
        """Read columns of the whole file, reporting rows with the wrong number of fields."""
        data = self.path.read_bytes()
        if self._encoding != "utf-8" or not _is_utf8(data):
            text = decoded(data, self._encoding if self._encoding != "utf-8" else "cp1252")
            data = text.encode("utf-8", "replace")
        if data.endswith((b"\n\n", b"\n\r\n")):
            data = data.rstrip(b"\r\n")
        sign = self.delimiter.encode()
        if sign + b' "' in data[:HEAD_BYTES]:
            data = data.replace(sign + b' "', sign + b'"')
        picked = [self.place_of(column) for column in columns]
        frame = self._at_once(data, picked)
        return (frame, []) if frame is not None else self._row_by_row(data, picked, complaints)

    def _at_once(self, data: bytes, picked: list[int]) -> pl.DataFrame | None:
        """Read a file in which every line has as many fields as the header; None for others."""
        import polars as pl

        lines = data.count(b"\n") + (not data.endswith(b"\n")) - self.header_line
        width = len(self.header)
        separators = sum(
            line.count(self.delimiter.encode())
            for line in islice(io.BytesIO(data), self.header_line)
        )
        if lines < 1 or data.count(self.delimiter.encode()) - separators != lines * (width - 1):
            return None
        try:
            frame = pl.read_csv(
                data,
                has_header=False,
                skip_lines=self.header_line,
                separator=self.delimiter,
                columns=sorted(set(picked)),
                schema={f"column_{i}": pl.String for i in range(width)},
                row_index_name="line",
                row_index_offset=self.header_line + 1,
            )
        except pl.exceptions.PolarsError:
            return None
        if frame.height != lines:
            return None  # a quoted field holds a line break
        names = [pl.col(f"column_{i}").alias(str(place)) for place, i in enumerate(picked)]
        return frame.select(pl.col("line").cast(pl.Int64), *names)

    def _row_by_row(
        self, data: bytes, picked: list[int], complaints: Complaints
    ) -> tuple[pl.DataFrame, list[int]]:
        """Read a file with empty lines, malformed rows or line breaks in quoted fields."""
        import polars as pl

        stream = io.TextIOWrapper(io.BytesIO(data), encoding="utf-8", newline="")
        for _ in range(self.header_line):
            stream.readline()
        reader = csv.reader(stream, delimiter=self.delimiter)
        width, parts, unread = len(self.header), [], []
        schema = {"line": pl.Int64, **{str(i): pl.String for i in range(len(picked))}}
        before = self.header_line
        try:
            while rows := list(islice(reader, CHUNK_ROWS)):
                kept = []
                for row in rows:
                    line = before + 1
                    before += 1 + sum(map(_line_breaks, row))
                    if len(row) == width or (len(row) > width and not any(row[width:])):
                        kept.append((line, *(row[i] for i in picked)))
                    elif any(map(str.strip, row)):
                        unread.append(line)
                        message = f"has {len(row)} fields, the header has {width}; correct the row"
                        complaints.note(line, message)
                parts.append(pl.DataFrame(kept, schema=schema, orient="row"))
        except csv.Error as error:
            line = self.header_line + reader.line_num
            raise InputError([not_csv(self.path, line, error)]) from error
        return pl.concat(parts) if parts else pl.DataFrame(schema=schema), unread


class FrameTable(MeterTable):
    """A columnar file: a workbook sheet or Parquet.

    Args:
        has_header: whether the frame's column names are the header; otherwise a row is.
        landmarks: columns that the header is known to have.
    """

    def __init__(
        self,
        path: Path,
        frame: pl.DataFrame,
        landmarks: Iterable[str],
        *,
        has_header: bool,
    ) -> None:
        self._frame = frame
        rows = [
            (number, [cell or "" for cell in row])
            for number, row in enumerate(as_text(frame.head(HEAD_ROWS)).iter_rows(), start=1)
            if any(row)
        ]
        if has_header:
            super().__init__(path, [(0, frame.columns), *rows], frame.columns)
        else:
            super().__init__(path, rows, landmarks)
        self.form = "Parquet" if has_header else "XLSX"

    def rows(
        self, columns: Sequence[str], complaints: Complaints
    ) -> tuple[pl.DataFrame, list[int]]:
        """Read columns of the whole file."""
        import polars as pl

        names = [self._frame.columns[self.place_of(column)] for column in columns]
        frame = as_text(self._frame.select(list(dict.fromkeys(names))), self.path)
        frame = frame.select(
            pl.int_range(1, 1 + pl.len(), dtype=pl.Int64).alias("line"),
            *(pl.col(name).alias(str(i)) for i, name in enumerate(names)),
        )
        return frame.filter(pl.col("line") > self.header_line), []


def open_table(
    path: Path, delimiter: str | None = None, landmarks: Iterable[str] = ()
) -> MeterTable:
    """Open a file and find its header.

    Args:
        path: the file; its first bytes distinguish workbooks and Parquet from text.
        delimiter: field delimiter of a text file; if None, it is detected.
        landmarks: columns that the header is known to have.

    Raises:
        InputError: the file cannot be opened, is too large or damaged, or has no header.
    """
    if path.name.startswith(_LOCK):
        message = "holds no table: Excel has it while a workbook is open; leave it out"
        raise InputError([Problem(path.name, message)])
    try:
        size = path.stat().st_size
        if size > SIZE_MAX:
            message = (
                f"has {size / 1e9:.1f} GB; allowed: up to {SIZE_MAX / 1e9:.0f} GB; give a file "
            )
            message += 'for each year or month, such as file = "meters/*.csv"'
            raise InputError([Problem(path.name, message)])
        with path.open("rb") as stream:
            start = stream.read(8)
        if start.startswith(WORKBOOKS):
            return _workbook(path, tuple(landmarks))
        if start.startswith(_PDF):
            message = "is a PDF, which holds no table; ask whoever sent it for CSV or XLSX"
            raise InputError([Problem(path.name, message)])
        if (place := added("meter_formats").get(path.suffix.lower())) is not None:
            table = FrameTable(path, load(place)(path), (), has_header=True)
            table.form = path.suffix.lower().lstrip(".")
            return table
        if start.startswith(b"PAR1"):
            return FrameTable(path, _parquet(path), (), has_header=True)
        return TextTable(path, delimiter, landmarks)
    except (OSError, ValueError) as error:
        raise InputError([unreadable(path, error)]) from error


def _workbook(path: Path, landmarks: Sequence[str]) -> FrameTable:
    """Find the sheet with the table: the first with known columns, else with times or rows."""
    try:
        excel: Any = import_module("fastexcel")
    except ModuleNotFoundError as error:
        message = f"reading workbooks needs fastexcel; {install('xlsx')}, or save as CSV"
        raise InputError([Problem(path.name, message)]) from error
    try:
        book = excel.read_excel(path)
        timed = first = None
        for name in book.sheet_names:
            sheet = book.load_sheet(name, header_row=None, skip_rows=0, dtypes="string")
            frame: pl.DataFrame = sheet.to_polars()
            if frame.height < 2:
                continue
            table = FrameTable(path, frame, landmarks, has_header=False)
            if table.points or any(table.place_of(name) >= 0 for name in landmarks if name):
                return table
            if not timed and any(looks_like_a_time(cell) for row in table.sample for cell in row):
                timed = table
            first = first or table
    except excel.FastExcelError as error:
        raise InputError([_damaged(path, "a workbook", error)]) from error
    if first is None:
        raise InputError([Problem(path.name, "has no sheet with rows; add the intervals")])
    return timed or first


def _parquet(path: Path) -> pl.DataFrame:
    """Read a Parquet file with pyarrow, which raises on corruption where polars would abort."""
    import polars as pl

    try:
        pa: Any = import_module("pyarrow")
        pq: Any = import_module("pyarrow.parquet")
    except ModuleNotFoundError as error:
        message = f"reading Parquet needs pyarrow; {install('parquet')}"
        raise InputError([Problem(path.name, message)]) from error
    try:
        table = pq.read_table(path)
        # Drop the metadata, because polars aborts if it is not valid text.
        return pl.DataFrame(pa.Table.from_arrays(table.columns, names=table.column_names))
    except (pa.ArrowException, ArithmeticError, EOFError, LookupError, MemoryError, OSError,
            TypeError, ValueError, pl.exceptions.PolarsError) as error:  # fmt: skip
        raise InputError([_damaged(path, "Parquet", error)]) from error


def as_text(frame: pl.DataFrame, path: Path | None = None) -> pl.DataFrame:
    """Convert cells to text; a float becomes the shortest decimal that round-trips.

    Args:
        path: if given, columns that hold neither text, numbers nor times are rejected with this
            file name. Otherwise their cells become `?`.
    """
    import polars as pl

    columns = []
    for name, kind in frame.schema.items():
        column = pl.col(name)
        if isinstance(kind, pl.Datetime) and kind.time_zone:
            column = column.dt.convert_time_zone("UTC").dt.strftime("%Y-%m-%d %H:%M:%SZ")
        elif kind.is_nested() or kind == pl.Binary:
            if path is not None:
                message = f"column {name} holds {kind}; allowed: numbers, text, and for times "
                raise InputError([Problem(path.name, f"{message}timestamps; convert it")])
            column = pl.lit("?").alias(name)
        columns.append(column.cast(pl.String))
    return frame.select(columns)


def missing_columns(table: MeterTable, columns: Iterable[str]) -> dict[str, str]:
    """Return an error message for each requested column that is missing or duplicated."""
    messages = {}
    for column in columns:
        if table.header.count(column) > 1:
            messages[column] = (
                f"{shown(column)} is the name of {table.header.count(column)} columns of "
                f"{table.path.name}; rename all but one"
            )
        elif table.place_of(column) < 0:
            messages[column] = (
                f"{shown(column)} is not a column of {table.path.name}"
                f"{closest(column, table.header)}; its columns: {shown(', '.join(table.header))}"
            )
    return messages


def header_of(rows: Sequence[tuple[int, list[str]]], landmarks: Sequence[str]) -> int | None:
    """Find the header among the first rows of a file, which may start with a preamble.

    The header is the first row with the most known columns. Failing that, it is the row before the
    first row that has a timestamp and the usual width.

    Returns:
        Its index; -1 if the first row already holds a timestamp, or None if there are no rows.
    """
    if not rows:
        return None
    names = [{plain(cell) for cell in row} for _, row in rows]
    found = [sum(name in row for name in landmarks) for row in names]
    if max(found):
        return found.index(max(found))
    timed = [any(map(looks_like_a_time, row)) for _, row in rows]
    widths = Counter(len(row) for (_, row), has_time in zip(rows, timed, strict=True) if has_time)
    if widths:
        usual = widths.most_common(1)[0][0]
        if timed[0] and len(rows[0][1]) == usual:
            return -1
        for index, (_, row) in enumerate(rows[1:], start=1):
            if timed[index] and len(row) == usual and not timed[index - 1]:
                return index - 1 - (index > 1 and is_units_row(rows[index - 1][1]))
    return 0


def is_units_row(row: Sequence[str]) -> bool:
    """Return whether a row lists the units of the columns."""
    cells = [cell.strip().lower().strip("[]()") for cell in row if cell.strip()]
    return bool(cells) and all(cell in UNIT_WORDS for cell in cells)


def plain(name: str) -> str:
    """Normalise a column name: NFC, no byte order mark, lower case, underscores for spaces."""
    return "_".join(normalize("NFC", name).replace("\ufeff", "").casefold().split())


def encoding_of(head: bytes) -> str:
    """Detect the encoding of a text: UTF-8, UTF-16, or code page 1252 as the fallback."""
    for mark, name in _BOMS:
        if head.startswith(mark):
            return name
    if head[1:200:2].count(0) * 4 > len(head[:200]):
        return "utf-16-le"
    if head[0:200:2].count(0) * 4 > len(head[:200]):
        return "utf-16-be"
    try:
        codecs.getincrementaldecoder("utf-8")().decode(head)
    except UnicodeDecodeError:
        return "cp1252"
    return "utf-8"


def decoded(data: bytes, encoding: str) -> str:
    """Decode bytes, replacing invalid sequences and removing a byte order mark."""
    return data.decode(encoding, "replace").removeprefix("\ufeff")


def _is_utf8(data: bytes) -> bool:
    try:
        return data.isascii() or bool(data.decode())
    except UnicodeDecodeError:
        return False


def delimiter_of(lines: Sequence[str]) -> str:
    """Detect the delimiter that splits the most lines into the same number of fields."""

    def agreeing(sign: str) -> int:
        counts = Counter(count for line in lines if (count := line.count(sign)))
        return max(counts.values(), default=0)

    return max(DELIMITERS, key=agreeing) if any(map(agreeing, DELIMITERS)) else ","


def _line_breaks(field: str) -> int:
    return field.count("\n") + field.count("\r") - field.count("\r\n")


def unreadable(path: Path, error: Exception) -> Problem:
    """Describe why a file cannot be opened."""
    reason = error.strerror if isinstance(error, OSError) and error.strerror else str(error)
    remedy = "; check the path"
    if isinstance(error, FileNotFoundError) and path.parent.is_dir():
        remedy = closest(path.name, (each.name for each in path.parent.iterdir())) or remedy
    return Problem(str(path), f"cannot be read: {reason}{remedy}")


def not_csv(path: Path, line: int, error: csv.Error) -> Problem:
    """Describe a CSV syntax error."""
    message = f"is not readable as CSV: {error}; look for a quote that is not closed"
    return Problem(f"{path.name}:{line}", message)


def _damaged(path: Path, kind: str, error: BaseException) -> Problem:
    reason = " ".join(str(error).split())[:200]
    return Problem(path.name, f"is not readable as {kind}: {reason}; write the file anew")
