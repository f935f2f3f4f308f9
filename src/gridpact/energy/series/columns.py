"""The columns of a price or weather file as text, with notes on how they were read."""

import json
import re
from bisect import bisect_right
from dataclasses import dataclass, field
from itertools import islice
from typing import TYPE_CHECKING, Any

import polars as pl

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.files import read_bytes
from gridpact.core.model.file_notes import FileNotes
from gridpact.core.model.named_frame import NamedFrame
from gridpact.energy.metering.detection.time_axis import list_time_columns
from gridpact.energy.tables import limits
from gridpact.energy.tables.dialect import decode_text
from gridpact.energy.tables.header import HEAD_ROWS, compact_name, normalise_name
from gridpact.energy.tables.problems import ProblemLog, damaged_file, unreadable_file
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.table import missing_columns
from gridpact.energy.tables.timestamps import (
    looks_like_a_time,
    looks_like_numeric_time,
    looks_like_serial_dates,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from pathlib import Path

    from gridpact.energy.tables.table import Table

OPEN_METEO = re.compile("(?i)utc.offset.seconds")
"""The mark of Open-Meteo above a table."""
_JSON_TABLES = ("data", "records", "history", "hourly", "tmy_hourly", "minutely_15", "daily")
_JSON_KEYS_MAX = 200
"""Distinct keys in a JSON file. Each key of a record becomes a column with a cell in every row."""
_FAULTS_SHOWN = 5
_COLUMNS_READ = 20
"""Number of leading columns that are read beside the known ones."""


@dataclass(frozen=True, slots=True)
class Columns:
    """The cells of a file, without surrounding spaces."""

    file: str
    cells: dict[str, list[str]]
    """The cells of each column, by its name."""
    lines: list[int]
    """Number of each row in the file."""
    units: dict[str, str]
    """The text below each column's name that may state its unit."""
    title: str
    """Text about the whole file that may state a unit or a zone, with a line for each cell."""
    faults: dict[int, str] = field(default_factory=dict)
    """The fault of each skipped row, by its number in the file."""
    choices: list[str] = field(default_factory=list)
    """The decisions that the user left to the reader."""
    labels: Sequence[object] = ()
    """Index labels of a caller's frame."""

    def locate(self, line: int) -> str:
        """Return the location of a row for messages."""
        if len(self.labels):
            return f"{self.file} row {self.labels[line - 1]}"
        return f"{self.file}:{line}"

    def get(self, name: str) -> list[str]:
        """Return the cells of a column, ignoring case; empty if there is no such column."""
        return next((v for k, v in self.cells.items() if normalise_name(k) == name), [])

    def reject(self, message: str) -> InputError:
        """Return an error about the whole file."""
        return InputError([Problem(self.file, message)])

    def reject_rows(self, message: str) -> InputError:
        """Return the error for a file without usable rows, with the first faults."""
        faults = sorted(self.faults.items())[:_FAULTS_SHOWN]
        problems = [Problem(self.locate(line), fault) for line, fault in faults]
        return InputError([*problems, Problem(self.file, message)])

    def skip(self, row: int, fault: str) -> None:
        """Record a faulty row. It leaves a gap, which is an error only if a run needs it."""
        self.faults[self.lines[row]] = fault

    def build_notes(self, times_s: Mapping[int, int]) -> FileNotes:
        """Return the choices and faults. A row without a time takes that of the row before."""
        rows, faults = sorted(times_s), []
        for line, fault in sorted(self.faults.items()):
            index = max(bisect_right(rows, line, key=self.lines.__getitem__) - 1, 0)
            faults.append((times_s[rows[index]], f"{self.locate(line)}: {fault}"))
        choices = (f"{self.file}: {'; '.join(self.choices)}",) if self.choices else ()
        return FileNotes(choices, tuple(faults))

    def find(self, wanted: str) -> str:
        """Return the file's spelling of a column's name, or raise InputError."""
        matches = [name for name in self.cells if compact_name(name) == compact_name(wanted)]
        matches = [wanted] if wanted in matches else matches
        if len(matches) != 1:
            hint, listed = closest(wanted, list(self.cells)), ", ".join(map(repr, self.cells))
            raise self.reject(f"has no column {shown(wanted)}{hint}; its columns: {listed}")
        return matches[0]

    def choose(self, wanted: str, candidates: Sequence[str], content: str) -> str:
        """Return the wanted column of values, or else the only candidate, or raise InputError."""
        times = self.list_times()
        names = [name for name in self.cells if name not in times]
        chosen = [name for name in ([self.find(wanted)] if wanted else candidates) if name in names]
        if len(chosen) != 1:
            raise self.reject(
                f'does not show which column holds the {content}; set column = "..." to one of: '
                + ", ".join(map(repr, names))
                if names
                else f"has no column of {content}; add one"
            )
        if not wanted and len(names) > 1:
            self.choices.append(f"the {content} are in the column {shown(chosen[0])}")
        return chosen[0]

    def list_times(self) -> list[str]:
        """Return the names of the columns with dates or timestamps."""
        names = self.select(lambda cell: looks_like_numeric_time(cell) or looks_like_a_time(cell))
        first = next(iter(self.cells))
        if not names and looks_like_serial_dates(filter(None, self.cells[first][:HEAD_ROWS])):
            return [first]
        return names

    def select(self, looks_right: Callable[[str], object]) -> list[str]:
        """Return the names of the columns in which most of the first filled cells pass a test."""
        names = []
        for name, cells in self.cells.items():
            sample = [cell for cell in cells[:HEAD_ROWS] if cell]
            if 2 * sum(bool(looks_right(cell)) for cell in sample) > len(sample):
                names.append(name)
        return names


def read_columns(
    path: Path | NamedFrame,
    delimiter: str | None = None,
    known: Sequence[str] = (),
    last_required: str = "",
) -> Columns:
    """Read a JSON file, or a table with the arguments of `open_table`.

    If the table has the column `last_required`, its rows may end after that column.

    Raises:
        InputError: the file cannot be read, or is JSON of an unknown structure.
    """
    if isinstance(path, NamedFrame):
        return convert_table(open_table(path), known, last_required)
    try:
        with path.open("rb") as stream:
            # Without byte order marks and zeros, JSON starts alike in UTF-8 and UTF-16.
            head = stream.read(256).translate(None, b"\xef\xbb\xbf\xff\xfe\0")
        if head.lstrip().startswith((b"{", b"[{", b"[\n", b"[\r")):
            return _read_json(path.name, read_bytes(path))
    except (OSError, ValueError) as error:
        raise unreadable_file(path, error) from error
    if path.suffix.lower() == ".zip":
        message = "is an archive; unpack it and name its table, such as DWD's produkt_*.txt"
        raise InputError([Problem(path.name, message)])
    return convert_table(open_table(path, delimiter, known), known, last_required)


def convert_table(table: Table, known: Sequence[str], last_required: str) -> Columns:
    """Return the columns of an open table, as `read_columns` does."""
    for repeated in missing_columns(table, table.repeated.keys() & known).values():
        raise InputError([Problem(table.name, repeated)])
    if last_required in table.header:
        table.fields_min = table.header.index(last_required) + 1
    frame, malformed = table.rows(table.header, ProblemLog(table.name))
    names, units, title = table.header, table.units, "\n".join(filter(None, table.preamble))
    if OPEN_METEO.search(title):  # Daily values follow the hourly ones under a second header.
        frame = frame.filter(frame["0"].eq_missing(names[0]).cum_sum() == 0)
    if looks_like_numeric_time(names[0]):
        message = "has no header; add a first line that names the columns, such as start,end,price"
        raise InputError([Problem(table.name, message)])
    filled = max((n for n, cell in enumerate(table.preamble, start=1) if cell), default=0)
    above = table.preamble[:filled][-len(names) :]
    # Energy-Charts has the names in one row and the units in the next, with none for the time.
    is_units_row = names[0] == "column 1" and re.search("(?i)[km]wh", " ".join(names))
    if is_units_row and len(set(filter(None, above))) == len(names):
        names, units, title = above, dict(zip(above, names, strict=True)), ""
    # A profile file has a column for each home, which would take long to convert.
    needed = {*map(table.column_index, [*known, *list_time_columns(table)]), *range(_COLUMNS_READ)}
    cells = {
        name: _clean(frame[str(index)])
        for index, name in enumerate(names)
        if index in needed or not known
    }
    lines = frame["line"].to_list()
    # Lines after the last row are a footer, such as PVGIS's legend.
    damaged = [line for line in malformed if not lines or line < lines[-1]]
    faults = dict.fromkeys(damaged, f"does not have the header's {len(names)} fields; correct it")
    columns = Columns(table.name, cells, lines, units, title, faults, labels=table.row_labels)
    if not lines:
        raise columns.reject_rows("has no rows; export the days of the run")
    return columns


def _clean(column: pl.Series) -> list[str]:
    """Return a column's cells, with plain spaces and minus signs."""
    cells = column.fill_null("").str.replace_all(r"\s+", " ").str.strip_chars()
    return cells.str.replace_all("\u2212", "-").to_list()


def _parse_json(name: str, data: bytes) -> object:
    """Parse JSON unless it has too many values, and stop as soon as it has too many keys."""
    values = sum(map(data.count, (b",", b"[", b"{", b'":')))
    limits.check_limit(name, values, limits.JSON_VALUES_MAX, "commas, brackets and keys")
    text = decode_text(data, name)
    keys: set[str] = set()

    def count_keys(record: dict[str, object]) -> dict[str, object]:
        keys.update(islice(record, _JSON_KEYS_MAX + 1))
        if len(keys) > _JSON_KEYS_MAX:
            message = (
                f"has more than {_JSON_KEYS_MAX} distinct keys; give all records the same keys, "
                'such as "time" and "value"'
            )
            raise InputError([Problem(name, message)])
        return record

    try:
        # Numbers stay text, so that no digit passes through a float.
        return json.loads(
            text, object_hook=count_keys, parse_float=str, parse_int=str, parse_constant=str
        )
    except (ValueError, RecursionError) as error:
        raise damaged_file(name, "JSON", error) from error


def _read_json(name: str, data: bytes) -> Columns:
    """Read parallel lists (Energy-Charts, Open-Meteo) or a list of records (aWATTar and others)."""
    content = _parse_json(name, data)
    top: dict[str, Any] = content if isinstance(content, dict) else {"data": content}
    if isinstance(top.get("outputs"), dict):
        top = top["outputs"]
    part = next((key for key in _JSON_TABLES if key in top), "")
    records = top.get(part)
    source = records if isinstance(records, dict) else top
    lists = {key: value for key, value in source.items() if isinstance(value, list)}
    if isinstance(records, list) and all(isinstance(record, dict) for record in records):
        keys = dict.fromkeys(key for record in records for key in record)
        limits.check_limit(name, len(records) * len(keys), limits.JSON_CELLS_MAX, "cells")
        lists = {key: [record.get(key) for record in records] for key in keys}
    lengths = set(map(len, lists.values()))
    if len(lists) < 2 or len(lengths) > 1 or 0 in lengths:
        message = (
            "holds no rows in a known form; allowed: lists of times and values of equal length, "
            "or a list data with a record for each time"
        )
        raise InputError([Problem(name, message)])
    cells = {
        key: _clean(pl.Series(["" if value is None else str(value) for value in values]))
        for key, values in lists.items()
    }
    units = top.get(f"{part}_units")
    title = "\n".join([part, *(f"{k}\n{v}" for k, v in top.items() if isinstance(v, str))])
    rows = list(range(1, lengths.pop() + 1))
    return Columns(name, cells, rows, units if isinstance(units, dict) else {}, title)
