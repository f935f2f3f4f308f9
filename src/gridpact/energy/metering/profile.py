"""Format profiles: declarative descriptions of how a sender writes its meter files.

A profile is a TOML file that decodes into `FormatProfile`. Names of columns and contents of cells
are matched by patterns, which ignore case and in which `*` stands for any text.
"""

from __future__ import annotations

import re
from enum import StrEnum
from typing import Literal

import msgspec


class Role(StrEnum):
    """The quantity that a column measures."""

    IMPORT = "import"
    """Energy drawn from the grid at the connection."""
    EXPORT = "export"
    """Energy fed into the grid at the connection."""
    NET = "net"
    """Import where the value is positive, and export where it is negative."""
    LOAD = "load"
    """Gross consumption behind the meter."""
    GENERATION = "generation"
    """Gross generation behind the meter."""
    ALLOCATED = "allocated"
    """The part of the import that the grid operator allocated from the community."""
    SURPLUS = "surplus"
    """The part of the export that the grid operator did not allocate to the community."""
    UNUSED = "unused"


class _Section(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """Base of a profile's tables. Unknown keys are errors, so that a typo changes no bill."""


class Signature(_Section, frozen=True):
    """The marks by which a sender's files are recognised."""

    columns: tuple[str, ...] = ()
    """Patterns that must each match a column of the header."""
    above: tuple[str, ...] = ()
    """Patterns that must each match a cell above the header."""
    files: tuple[str, ...] = ()
    """Patterns of which one must match the file's name, if there are any."""


class TimeFormat(_Section, frozen=True):
    """The columns that give each reading's interval."""

    columns: tuple[str, ...]
    """One column with timestamps, or one with dates and one with the time or interval number."""
    kind: Literal["timestamp", "unix", "numbered", "across"] = "timestamp"
    """`numbered` counts a day's intervals from 1; `across` has one row per day and one column per
    interval."""
    label: Literal["start", "end"] = "start"
    """The end of the interval that a timestamp names."""
    zone: str = ""
    """Time zone of timestamps without an offset; the user's own zone if empty."""
    dates: Literal["day_first", "month_first"] | None = None
    fixed_day: bool = False
    """Whether every day has 24 hours of rows, even when the clocks change."""
    minutes: int | None = None
    """Length of an interval, if it should not be inferred from the rows."""
    duration: str = ""
    """The column with each row's interval length, in minutes or as in `PT15M`."""


class MeterSource(_Section, frozen=True):
    """The place where a file names its meter. Without one, the file's name stands for the meter."""

    column: str = ""
    above: str = ""
    """Pattern of the cell above the header that precedes the meter's id."""


class QualityCodes(_Section, frozen=True):
    """Patterns of the sender's quality codes. A code that matches none is an error."""

    column: str = ""
    measured: tuple[str, ...] = ()
    substitute: tuple[str, ...] = ()
    provisional: tuple[str, ...] = ()
    missing: tuple[str, ...] = ()
    zero: tuple[str, ...] = ()
    """Codes beside which an empty cell is a reading of zero instead of a gap."""


class ColumnRule(_Section, frozen=True):
    """The meaning of the columns that match a pattern. The first matching rule applies.

    Columns of the same meter and role, such as two tariff registers, are added up.
    """

    name: str
    role: Role
    unit: Literal["wh", "kwh", "mwh", "w", "kw"] | None = None
    values: Literal["interval", "total"] = "interval"
    """`total` marks a cumulative register, whose differences are the energy."""
    where: dict[str, str] = {}
    """Restricts the rule to rows whose cell in each named column matches the pattern."""
    meter: str = ""
    """The meter of this column, in files with one column per meter. `*` stands for the text that
    the first `*` of `name` matches."""
    quality: str = ""
    """The column with this column's quality codes, if it is not the profile's. Of several
    matching columns, the nearest one to the right applies."""
    negate: bool = False
    """Whether the file has the opposite sign, such as export as negative numbers."""
    assumed: bool = False
    """Whether the role is an assumption, because nothing in the file gives the direction."""
    reason: str = ""
    """Why the column is unused, for the description of a file."""

    def name_meter(self, column: str) -> str:
        """Return the meter of a column that matches this rule, or "" if the rule names none."""
        if self.meter != "*":
            return self.meter
        parts = (r"\s+".join(map(re.escape, part.split(" "))) for part in self.name.split("*"))
        match = re.fullmatch("(.*?)".join(parts), column, re.IGNORECASE | re.DOTALL)
        return match[1].strip() if match and match.groups() else column


class FormatProfile(_Section, frozen=True):
    """A sender's file format."""

    sender: str
    time: TimeFormat
    columns: tuple[ColumnRule, ...]
    recognise: Signature = Signature()
    meter: MeterSource = MeterSource()
    quality: QualityCodes = QualityCodes()
    decimal: Literal[".", ","] | None = None
    blanks: tuple[str, ...] = ()
    """Texts that mean that a cell has no value, besides the usual ones such as `n/a`."""
    country: str = ""
    """ISO 3166 code of the sender's country."""
    source: str = ""
    """Where the format is published."""
