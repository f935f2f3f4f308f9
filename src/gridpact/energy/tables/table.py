"""The table that every file format is read into: a header and columns of text."""

import copy
import hashlib
from abc import ABC, abstractmethod
from collections import Counter
from functools import cached_property
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message, Plain, join_messages
from gridpact.energy.tables import limits
from gridpact.energy.tables.header import (
    compact_name,
    find_header,
    is_caption,
    is_comment,
    is_units_row,
    normalise_name,
    number_repeats,
)
from gridpact.energy.tables.portal_report import portal_header
from gridpact.energy.tables.problems import suggest

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from pathlib import Path

    import polars as pl

    from gridpact.energy.tables.problems import ProblemLog


class Table(ABC):
    """A table of text with a header. Its file is parsed at most once, when rows are first read.

    Args:
        rows: the first rows that are not blank, each with its number.
        known_columns: names that the header is expected to have.

    Raises:
        InputError: there is no header, or it has too many columns.
    """

    row_term = "row"
    """Term for a row in messages."""
    sheet = ""
    """Title of the table's sheet, if the file is a workbook."""
    row_labels: Sequence[object] = ()
    """Index labels of a caller's frame, which replace the rows' numbers in messages."""

    def __init__(
        self, path: Path, rows: Sequence[tuple[int, list[str]]], known_columns: Iterable[str]
    ) -> None:
        self.path = path
        self.name = path.name
        """The file's name in messages, with the sheet if a workbook has several tables."""
        if not rows:
            message = Message("has no header; the first line names the columns")
            raise InputError([Problem(f"{path.name}:1", message)])
        self.head = rows
        """The first rows that are not blank, each with its number."""
        report = portal_header(rows)
        index = report[0] if report else find_header([row for _, row in rows], known_columns)
        self.header_line, names = rows[index] if index >= 0 else (rows[0][0] - 1, rows[0][1])
        self.points = report[2] if report else []
        """Metering point of each column, if the file is an Austrian data exchange report."""
        above = [cell for _, row in rows[: max(index, 0)] for cell in row]
        below = rows[index + 1][1] if rows[index + 1 :] else []
        if report:
            names = report[1]
        elif index < 0 or is_comment([row for _, row in rows], index):
            above += names if index >= 0 else []
            names = [f"column {i}" for i, _ in enumerate(below, start=1)]
        units: list[str] = []
        if not report and index >= 0 and is_units_row(below, names):
            index += 1
            self.header_line, units = rows[index]
            above += units
        elif not report and is_caption([row for _, row in rows], index + 1):
            index += 1
            self.header_line = rows[index][0]
            above += below
        self.preamble = [cell.strip() for cell in above]
        """Cells of the rows above the header, and of a units row or caption below it."""
        self.sample = [row for _, row in rows[index + 1 :]]
        """The first rows after the header."""
        self.fields_min: int | None = None
        """Number of fields after which a row of a text file may end; set it before reading rows."""
        self._name_columns(names, units)

    def with_header(self, header_row: int | None, first_row: int | None) -> Table:
        """Return the same file with its header and its first readings in the stated rows.

        Args:
            header_row: 0 if there is no header, and None to keep the detected one.
            first_row: None if the readings follow the header, or a row of units below it.

        Raises:
            InputError: the first rows of the file have no such header, or no readings below it.
        """
        rows, table = dict(self.head), copy.copy(self)
        vars(table).pop("_content", None)  # A text file caches the rows below its header.
        below = [n for n in rows if n > (self.header_line if header_row is None else header_row)]
        names = self.header if header_row is None else rows.get(header_row, [])
        has_units = header_row and below and is_units_row(rows[below[0]], names)
        units = rows[below.pop(0)] if has_units and not first_row else []
        below = [number for number in below if number >= (first_row or 0)]
        if not below or (header_row and not names):
            key = "first_row" if first_row and (names or not header_row) else "header_row"
            message = f"the profile's {key} is an empty row, or leaves no readings; allowed: "
            raise InputError([Problem(self.name, f"{message}a row from 1 to {max(rows)}")])
        above = [number for number in rows if number < below[0]]
        table.header_line = first_row - 1 if first_row else max(above, default=0)
        table.preamble = [cell.strip() for n in above if rows[n] != names for cell in rows[n]]
        table.sample = [rows[number] for number in below]
        if header_row == 0:
            names = [f"column {i}" for i, _ in enumerate(table.sample[0], start=1)]
        table._name_columns(names, units)  # noqa: SLF001 - a copy of this table
        return table

    def _name_columns(self, names: Sequence[str], units: Sequence[str]) -> None:
        self._field_count = len(names)
        names = _complete_names(names)
        limits.check_limit(self.path.name, len(names), limits.COLUMNS_MAX, "columns")
        self.repeated = {name: count for name, count in Counter(names).items() if count > 1}
        """Names that several columns have in the file, with their number."""
        self.header = number_repeats(names)
        self.units = dict(zip(self.header, map(str.strip, units), strict=False))
        """Each column's cell in the row of units, if there is such a row."""
        self._indexes = {name: i for i, name in enumerate(self.header)}
        self._normalised_indexes: dict[str, int] = {}
        for i, name in enumerate(map(normalise_name, self.header)):
            self._normalised_indexes[name] = -1 if name in self._normalised_indexes else i
        compact = list(map(compact_name, self.header))
        counts = Counter(compact)
        for i, name in enumerate(compact):
            self._normalised_indexes.setdefault(name, i if counts[name] == 1 else -1)

    def keep_unnamed_column(self) -> None:
        """Add the first unnamed field at the end of the header as a column, if there is one.

        Call this before rows are read, and only if the column's cells will be checked: where commas
        separate the fields, a number with a decimal comma would spill into it unnoticed.
        """
        if (index := len(self.header)) < self._field_count:
            self.header.append(f"column {index + 1}")
            self._indexes[self.header[-1]] = index

    @abstractmethod
    def compact_rows(
        self, columns: Sequence[str], problems: ProblemLog
    ) -> tuple[pl.DataFrame, list[int]]:
        """Return the requested columns for all rows, in their cached type: Categorical or String.

        Returns:
            A frame with `line` and the columns, named by their index in `columns`, and the line
            numbers of malformed rows, which were recorded in `problems`.
        """

    def rows(self, columns: Sequence[str], problems: ProblemLog) -> tuple[pl.DataFrame, list[int]]:
        """Return the result of `compact_rows` with every column as String."""
        import polars as pl

        frame, malformed = self.compact_rows(columns, problems)
        return frame.with_columns(pl.exclude("line").cast(pl.String)), malformed

    def find_zone(self, column: str) -> str:
        """Return the time zone of a column's type, or ""."""
        return ""

    def sha256(self) -> str:
        """Return the hash of the file's bytes, as 64 hexadecimal digits."""
        return self._digest

    @cached_property
    def _digest(self) -> str:
        with self.path.open("rb") as stream:
            return hashlib.file_digest(stream, "sha256").hexdigest()

    def column_index(self, column: str) -> int:
        """Return a column's index, ignoring case and hyphens if unambiguous; -1 if not found."""
        if column in self._indexes:
            return self._indexes[column]
        return self._normalised_indexes.get(
            normalise_name(column), self._normalised_indexes.get(compact_name(column), -1)
        )


def _complete_names(names: Sequence[str]) -> list[str]:
    """Name unnamed columns by their position, and drop those at the end."""
    width = max((i for i, name in enumerate(names, start=1) if name.strip()), default=1)
    return [name.strip() or f"column {i}" for i, name in enumerate(names[:width], start=1)]


def missing_columns(table: Table, columns: Iterable[str]) -> dict[str, Message]:
    """Return an error message for each requested column that is missing or ambiguous."""
    # If even the first column is repeated, tables stand side by side, and a name means the first.
    repeated = {} if table.header[0] in table.repeated else table.repeated
    messages = {}
    for column in columns:
        if column in repeated:
            messages[column] = Message(
                "{column} is the name of {number} columns of {file}; rename all but one",
                column=shown(column),
                number=Plain(repeated[column]),
                file=table.name,
            )
        elif table.column_index(column) < 0:
            messages[column] = join_messages(
                "; ",
                Message(
                    "{column} is not a column of {file}", column=shown(column), file=table.name
                ),
                suggest(column, table.header),
                Message("its columns: {columns}", columns=shown(", ".join(table.header))),
            )
    return messages
