"""The data rows of a table, dictionary-encoded so that each distinct text is read once."""

import re
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import numpy as np
import polars as pl

from gridpact.energy.tables.dictionary_text import split_distinct

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray
    from gridpact.energy.tables.problems import ProblemLog
    from gridpact.energy.tables.table import Table

    Codes = NDArray[np.uint32]

FOOTER_ROWS = 5
"""Maximum number of rows with totals at the end of a file."""
SHORT_ROWS = 1_000
"""Length up to which Python encodes a column faster than polars, whose calls have a fixed cost."""
UTC_MARK = r" ?(?:Z|UTC|\+00(?::?00)?) *$"
_CLOCK = re.compile(r"\d\d?[:.]\d\d.*$")


@dataclass(frozen=True, slots=True, eq=False)
class TextColumn:
    """A column of N cells as indices into its distinct texts."""

    texts: Sequence[str]
    codes: Codes

    @classmethod
    def encode(cls, column: pl.Series) -> TextColumn:
        """Encode a column, and strip the spaces around its texts."""
        if len(column) <= SHORT_ROWS:
            cells = [cell or "" for cell in column.cast(pl.String).to_list()]
            index = {text: code for code, text in enumerate(dict.fromkeys(cells))}
            return cls([*map(str.strip, index)], np.fromiter(map(index.get, cells), np.uint32))
        texts, codes = split_distinct(column)
        return cls(texts.str.strip_chars().to_list(), codes)

    def __getitem__(self, row: int) -> str:
        """Return the text of one cell."""
        return self.texts[int(self.codes[row])]

    def test(self, predicate: Callable[[str], object]) -> NDArray[np.bool_]:
        """Return a mask of the cells whose text satisfies the predicate."""
        return np.array([bool(predicate(text)) for text in self.texts], dtype=np.bool_)[self.codes]

    def join(self, other: TextColumn, combine: Callable[[str, str], str]) -> TextColumn:
        """Combine two columns cell by cell, calling `combine` once per distinct pair."""
        width = max(len(other.texts), 1)
        pairs, codes = factorize(self.codes.astype(np.int64) * width + other.codes)
        texts = [
            combine(self.texts[pair // width], other.texts[pair % width]) for pair in pairs.tolist()
        ]
        return TextColumn(texts, codes)


def concatenate(columns: Sequence[pl.Series]) -> pl.Series:
    """Concatenate columns of text, of which some may be encoded and some plain."""
    if any(column.dtype != columns[0].dtype for column in columns):
        columns = [column.cast(pl.String) for column in columns]
    return pl.concat(columns)


def factorize(keys: IntArray) -> tuple[IntArray, Codes]:
    """Return the distinct non-negative keys in ascending order, and each key's index among them."""
    size = int(keys.max(initial=0)) + 1
    if size > 4 * len(keys):
        distinct, codes = np.unique(keys, return_inverse=True)
        return distinct, codes.astype(np.uint32)
    # A lookup table needs a fraction of the time and memory of sorting millions of rows.
    used = np.zeros(size, dtype=np.bool_)
    used[keys] = True
    return np.flatnonzero(used), (np.cumsum(used) - 1).astype(np.uint32)[keys]


def split_rows(codes: Codes, count: int) -> list[IntArray]:
    """Return the rows that have each code from 0 to `count - 1`, in the order of the file."""
    order = np.argsort(codes.astype(np.min_scalar_type(count)), kind="stable")
    return np.split(order, np.cumsum(np.bincount(codes, minlength=count))[:-1])


def join_date_and_clock(date: str, clock: str) -> str:
    """Join two cells into a timestamp. Workbooks write a full timestamp into each of them.

    >>> join_date_and_clock("2024-06-01 00:00:00", "1899-12-31 14:15:00")
    '2024-06-01 14:15:00'
    """
    match = _CLOCK.search(f"{clock}:00" if re.fullmatch("[0-9]{1,2}", clock) else clock)
    day = re.sub(r"[ T]+\d\d?:\d\d.*", "", date)
    return f"{day} {match[0] if match else clock or '?'}"


@dataclass(frozen=True, slots=True, eq=False)
class Rows:
    """N data rows of a table."""

    lines: IntArray
    """Shape (N,): the line of each row, for messages."""
    columns: Mapping[str, pl.Series]
    unread: Sequence[int] = ()
    """Lines that could not be split into cells, and have been reported."""
    footer: Sequence[int] = ()
    """Lines at the end that were skipped because they have words in place of a time."""
    first_line: int = 1
    """The line after the header."""

    def text(self, column: str) -> TextColumn:
        """Return a column's cells as text."""
        return TextColumn.encode(self.columns[column])

    def labels(self, time_columns: Sequence[str]) -> TextColumn:
        """Return each row's timestamp, from one column or from a date and a time column."""
        first = self.text(time_columns[0])
        if len(time_columns) == 1:
            return first
        return first.join(self.text(time_columns[1]), join_date_and_clock)

    def drop_utc_marks(self, column: str) -> Rows:
        """Return the rows without the `Z` or the offset of zero that ends a column's times."""
        times = self.columns[column].cast(pl.String).str.replace(UTC_MARK, "")
        return replace(self, columns={**self.columns, column: times})

    def take(self, rows: IntArray) -> Rows:
        """Return the rows with these indices."""
        columns = {name: column.gather(rows) for name, column in self.columns.items()}
        return Rows(self.lines[rows], columns, self.unread, self.footer)

    def unpivot(self, columns: Sequence[str], name: str) -> Rows:
        """Turn each row into one row per column in `columns`, with that cell in column `name`."""
        count, width = len(self.lines), len(columns)
        unpivoted = set(columns)
        kept = {key: column for key, column in self.columns.items() if key not in unpivoted}
        repeated = Rows(self.lines, kept).take(np.repeat(np.arange(count), width))
        order = np.arange(count * width).reshape(width, count).T.ravel()
        values = concatenate([self.columns[column] for column in columns]).gather(order)
        unread = [line for line in self.unread for _ in columns]
        return Rows(repeated.lines, {**repeated.columns, name: values}, unread, self.footer)


def load_rows(table: Table, columns: Sequence[str], time_column: str, problems: ProblemLog) -> Rows:
    """Read columns of a table, without blank rows and without a footer such as `Total`."""
    names = list(dict.fromkeys([time_column, *columns]))
    frame, unread = table.compact_rows(names, problems)
    blank = np.flatnonzero(TextColumn.encode(frame["0"]).test(lambda text: not text))
    if len(blank):
        filled = pl.exclude("line").cast(pl.String).str.strip_chars().fill_null("") != ""
        keep = np.ones(frame.height, dtype=np.bool_)
        keep[blank] = frame[blank].select(pl.any_horizontal(filled)).to_series().to_numpy()
        frame = frame.filter(keep)
    last = frame["0"].tail(FOOTER_ROWS).cast(pl.String).fill_null("")
    has_digit = last.str.contains("[0-9]").to_list()
    end = frame.height - (has_digit[::-1].index(True) if True in has_digit else 0)
    lines, *cells = frame.head(end).get_columns()
    footer = frame["line"][end:].to_list()
    by_name = dict(zip(names, cells, strict=True))
    return Rows(lines.to_numpy(), by_name, unread, footer, table.header_line + 1)
