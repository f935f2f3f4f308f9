"""The reader that turns a file, a pandas frame or a polars frame into the same checked columns."""

from collections import defaultdict
from collections.abc import Mapping
from difflib import get_close_matches
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.energy.tables.data_frames import convert_column, find_zone, is_frame, list_columns
from gridpact.energy.tables.header import compact_name
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from numpy.typing import NDArray

    from gridpact.energy.tables.table import Table

Spellings = Mapping[str, "Mapping[str, int] | Sequence[str]"]
"""Accepted names of each column, by a key of the caller's. A quantity's names are a mapping to
their factors to internal units, and only one may be present. Of other names, the first counts."""
MISSPELT = 0.75
"""Similarity above which a column name counts as misspelt; `participant` is not `parent`."""
PLAIN_TEXT = r"^[!-~\u00c0-\u017f]+( [!-~\u00c0-\u017f]+)*$"
"""Words of printable ASCII and Latin letters, which need no stripping and no further check."""
_LABELS_SHOWN = 3


class Columns:
    """A table as typed columns, with the problems that checks have found in its rows.

    Args:
        data: a path, or a polars or pandas frame, whose named index counts as columns.
        argument: name of a frame in messages.
        known_columns: names by which a file's header is found.

    Raises:
        InputError: `data` is none of these, or the file cannot be opened.
    """

    def __init__(self, data: Any, argument: str, known_columns: Iterable[str] = ()) -> None:
        self.file: Table | None = None
        """The opened file; None for a frame."""
        if isinstance(data, str | PathLike):
            self.file = open_table(Path(data), known_columns=known_columns)
        elif not is_frame(data):
            message = f"is a {type(data).__name__}; pass a path, or a polars or pandas DataFrame"
            raise InputError([Problem(argument, message)])
        self.name = self.file.path.name if self.file else argument
        self._unconverted = [] if self.file else list_columns(data)
        self.header = self.file.header if self.file else [name for name, _ in self._unconverted]
        self._spelt: defaultdict[str, list[str]] = defaultdict(list)
        """The header's names, by their form without case and spacing."""
        for name in self.header:
            self._spelt[compact_name(name)].append(name)
        self.names: dict[str, str] = {}
        """The table's own name of each selected column, by key."""
        self.factors: dict[str, int] = {}
        """Factor from each selected quantity's unit to the internal one, by key."""
        self.zones: dict[str, str] = {}
        """Time zone of each selected column whose type has one, by key."""
        self.has_fault = np.zeros(0, np.bool_)
        """Whether a fault has been reported in each row."""
        self.is_plain = False
        """Whether all selected cells are known to be empty or `PLAIN_TEXT`."""
        self._frame: pl.DataFrame
        self._positions: pl.Series
        """Each row's line in the file, or its position in the frame."""
        self._labels = getattr(data, "index", None)
        self._log = ProblemLog(self.name, self.file.row_term if self.file else "row")
        self._faults: defaultdict[str, list[str]] = defaultdict(list)
        """A frame's faults, by key."""

    @property
    def unused(self) -> list[str]:
        """The names of the columns that have not been selected."""
        return [name for name in self.header if name not in self.names.values()]

    def select(self, required: Spellings, optional: Spellings | None = None) -> Columns:
        """Find and load columns, ignoring case and spacing, other columns and empty rows.

        Raises:
            InputError: a column is missing, misspelt, repeated or of an unusable type.
        """
        spellings = {**required, **(optional or {})}
        problems = [fault for key in spellings for fault in self._find(key, spellings[key])]
        unknown = self.unused
        for key, forms in spellings.items():
            if key in required and key not in self.names:
                similar = (name for name in unknown if resembles(name, key, forms))
                hint = closest(next(iter(forms)), similar)
                line = (self.file and self.file.header_line) or 1
                where = f" to the header in {self._log.unit} {line}" if self.file else ""
                problems.append(
                    f"has no column {' or '.join(map(repr, forms))}{hint}; add it{where}"
                )
            elif key not in self.names:
                problems += [
                    f"column {shown(name)} is not known; call it {' or '.join(forms)}, or remove it"
                    for name in unknown
                    if resembles(name, key, forms)
                ]
        if problems:
            raise InputError([Problem(self.name, message) for message in problems])
        self._load()
        return self

    def _find(self, key: str, forms: Mapping[str, int] | Sequence[str]) -> list[str]:
        """Record the column that has one of the names, and return the faults of the header."""
        present = [(name, form) for form in forms for name in self._spelt[compact_name(form)]]
        if not present:
            return []
        name, form = present[0]
        self.names[key] = name
        if isinstance(forms, Mapping):
            self.factors[key] = forms[form]
        rivals = [other for other, spelling in present if key in self.factors or spelling == form]
        if self.header.count(name) > 1 or (self.file and name in self.file.repeated):
            return [f"has the column {name!r} twice; remove one"]
        if len(rivals) > 1:
            return [f"has {' and '.join(rivals)}; keep only one of these columns"]
        return []

    def _load(self) -> None:
        if self.file:
            rows, _ = self.file.compact_rows(list(self.names.values()), self._log)
            self._positions, *columns = rows.get_columns()
            texts = [c.cast(pl.String).alias(k) for k, c in zip(self.names, columns, strict=True)]
            # All cells are checked together, because each expression has a high fixed cost.
            self.is_plain = pl.concat(texts).str.contains(PLAIN_TEXT).all()
            self._frame = pl.DataFrame(texts)
            if not self.is_plain:
                self._frame = self._frame.select_seq(pl.all().str.strip_chars().replace("", None))
        else:
            self._frame = self._convert_frame()
            self._positions = pl.int_range(len(self), eager=True)
        self.has_fault = np.zeros(len(self), np.bool_)
        if all(column.has_nulls() for column in self._frame):
            self.keep(self._frame.select(pl.any_horizontal(pl.all().is_not_null())).to_series())

    def _convert_frame(self) -> pl.DataFrame:
        unconverted = dict(self._unconverted)
        columns = []
        for key, name in self.names.items():
            column = convert_column(name, unconverted[name], self.name).alias(key)
            has_nan = column.dtype.is_float() and np.isnan(column.to_numpy()).any()
            columns.append(column.fill_nan(None) if has_nan else column)
            if zone := find_zone(unconverted[name]) or find_zone(column):
                self.zones[key] = zone
        return pl.DataFrame(columns)

    def __len__(self) -> int:
        """Return the number of rows."""
        return self._frame.height

    def __contains__(self, key: str) -> bool:
        """Return whether the table has a selected column."""
        return key in self.names

    def __getitem__(self, key: str) -> pl.Series:
        """Return a selected column in its own type, which is text for a file. Empty is null."""
        return self._frame[key]

    def list_zones(self) -> list[str]:
        """Return the time zones of the selected columns of a frame or a Parquet file."""
        zones = map(self.file.find_zone, self.names.values()) if self.file else self.zones.values()
        return list(filter(None, zones))

    def keep(self, mask: pl.Series | NDArray[np.bool_]) -> None:
        """Drop all rows outside a mask. The others keep their lines and labels."""
        if mask.all():
            return
        self.has_fault = self.has_fault[np.asarray(mask)]
        self._frame = self._frame.filter(pl.Series(mask))
        self._positions = self._positions.filter(pl.Series(mask))

    def show(self, key: str, row: int) -> str:
        """Format a cell with its column's name for messages, such as `side 'sell'`."""
        value = self[key][row]
        text = shown(value if isinstance(value, int | float) else str(value or ""))
        return f"{self.names[key]} {text}"

    def list_frame_labels(self) -> pl.Series:
        """Return each row's label in a unique pandas index of one level, or else its position."""
        index = self._labels
        if index is None or index.nlevels > 1 or not index.is_unique:
            return self._positions
        return convert_column("index", index.to_series(), self.name)[self._positions]

    def name_row(self, row: int) -> str:
        """Name a row by its line in a file, or by its index label or position in a frame."""
        return f"{self._log.unit} {self._label(row)}"

    def locate(self, row: int) -> str:
        """Return the location of a row for a `Problem`."""
        if self.file:
            return self._log.place(self._positions[row])
        return f"{self.name} {self.name_row(row)}"

    def _label(self, row: int) -> str:
        position = self._positions[row]
        if self.file or self._labels is None:
            return str(position)
        label = self._labels[position]
        return f"({', '.join(map(str, label))})" if isinstance(label, tuple) else str(label)

    def report(
        self, key: str, mask: pl.Series | NDArray[np.bool_], describe: Callable[[int], str]
    ) -> None:
        """Record a fault of a column in the rows of a mask; `describe` gives a row's message.

        A file gets a problem for each line. A frame gets one per column, with the first labels.
        """
        if not mask.any():
            return
        rows = pl.Series(mask).arg_true()
        self.has_fault[rows.to_numpy()] = True
        if self.file:
            for row in rows:
                self._log.note(self._positions[row], describe(row))
            return
        labels = ", ".join(map(self._label, rows[:_LABELS_SHOWN]))
        rest = f" and {len(rows) - _LABELS_SHOWN} more" if len(rows) > _LABELS_SHOWN else ""
        term = "rows" if len(rows) > 1 else "row"
        self._faults[key].append(f"{term} {labels}{rest}: {describe(rows[0])}")

    def check(self) -> None:
        """Raise an `InputError` with all recorded problems, if there are any."""
        problems = self._log.problems() + [
            Problem(f"{self.name}.{self.names.get(key, key)}", ". Also ".join(faults))
            for key, faults in self._faults.items()
        ]
        if problems:
            raise InputError(problems)


def resembles(name: str, key: str, forms: Mapping[str, int] | Sequence[str]) -> bool:
    """Test whether an unknown column may mean an absent one, as `limt` and `limit_price` do."""
    compact = compact_name(name)
    has_stem = isinstance(forms, Mapping) and compact.startswith(key)
    return has_stem or bool(get_close_matches(compact, map(compact_name, forms), cutoff=MISSPELT))
