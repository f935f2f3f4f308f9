"""Format profiles: declarative descriptions of how a sender writes its meter files.

A profile is a TOML file that decodes into `FormatProfile`. Names of columns and contents of cells
are matched by patterns, which ignore case and in which `*` stands for any text.
"""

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
    RESIDUAL = "residual"
    """The part of the import that the grid operator did not allocate from the community."""
    SURPLUS = "surplus"
    """The part of the export that the grid operator did not allocate to the community."""
    UNUSED = "unused"


ALLOCATIONS = frozenset({Role.ALLOCATED, Role.RESIDUAL})
"""The roles that make a file a report of the grid operator's allocation."""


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

    columns: tuple[str, ...] = ()
    """One column with timestamps, or one with dates and one with the time or interval number. A
    date may be split into year, month and day, and a time into hour, minute and second."""
    kind: Literal["timestamp", "unix", "numbered", "across", "down"] = "timestamp"
    """`unix` is seconds since 1970; `numbered` counts a day's intervals from 1; `across` has one
    row per day and one column per interval; `down` has a row per time of day, and a column per day
    with the date in its name."""
    label: Literal["start", "end"] = "start"
    """Whether a timestamp is the start or the end of its interval."""
    zone: str = ""
    """Time zone of timestamps without an offset, as a name or as in `"+01:00"`; the community's or
    scenario's if omitted."""
    dates: Literal["day_first", "month_first"] | None = None
    """Order of day and month in dates; detected if omitted."""
    fixed_day: bool | Literal["drop"] = False
    """Whether every day has 24 hours of rows, even when the clocks change. Energy in the hour that
    the clocks skip is an error, unless `"drop"` says to drop those rows."""
    minutes: int | None = None
    """Length of an interval, if it should not be inferred from the rows."""
    duration: str = ""
    """The column with each row's interval length, in minutes or as in `PT15M`."""
    stated_zone: str = ""
    """The zone that the files state, rightly or not. A file that states another one, and would be
    read differently in it, raises a question."""
    ignores_utc: bool = False
    """Whether times that end in `Z`, `UTC` or `+00:00` are nevertheless those of `time.zone`."""
    first: str = ""
    """Time of the first row, as in `"2023-01-01 00:00"`, if the rows have no times and are evenly
    spaced. In `"* 00:00"`, the `*` is the date in each file's name. `time.columns` may name a
    column that counts the intervals. With `across`, a meter's cells follow each other row by row.
    For scenarios only."""
    seconds: int | None = None
    """Length of an interval, in place of `time.minutes`."""
    irregular: bool = False
    """Whether the times are irregular. Each interval of `time.minutes` then gets the mean of its
    power readings, the sum of its energies, or the nearest reading of a register."""
    omits_zeros: bool = False
    """Whether an absent row or an empty cell is zero, as in an inverter's night. A day without any
    reading remains a gap."""
    pattern: str = ""
    """Notation of the times, as in `"%d.%m.%Y * %H:%M"`, if it is not a usual one. It applies to
    the cells of `time.columns`, joined by spaces."""

    @property
    def interval_s(self) -> int | None:
        """The stated length of an interval."""
        return self.minutes * 60 if self.minutes else self.seconds


class MeterSource(_Section, frozen=True):
    """The place where a file names its meter. Without one, the file's name stands for the meter."""

    column: str = ""
    """The column with the meter's id."""
    above: str = ""
    """Pattern of the cell above the header that precedes the meter's id. Without a meter, the
    file's name stands for it."""


class QualityCodes(_Section, frozen=True):
    """Patterns of the sender's quality codes. A code that matches none is an error."""

    column: str = ""
    """The column with quality codes. If the file lacks it, all values are measured."""
    measured: tuple[str, ...] = ()
    """Patterns of the codes of measured values; `""` is an empty cell. A code that is in none of
    these lists is an error."""
    substitute: tuple[str, ...] = ()
    """Patterns of the codes of substitute values."""
    provisional: tuple[str, ...] = ()
    """Patterns of the codes of provisional values."""
    missing: tuple[str, ...] = ()
    """Patterns of the codes of missing values."""
    zero: tuple[str, ...] = ()
    """Codes beside which an empty cell is a reading of zero instead of a gap."""


class ColumnRule(_Section, frozen=True):
    """The meaning of the columns that match a pattern. The first matching rule applies.

    Columns of the same meter and role, such as two tariff registers, are added up.
    """

    name: str
    """Pattern of the column's name."""
    role: Role
    """`import` or `export` at the connection; `net` for import minus export; `load` or `generation`
    behind the meter; `allocated` for the import that the grid operator allocated, and `residual`
    or `surplus` for the import or export that remains after sharing."""
    unit: Literal["wh", "kwh", "mwh", "w", "kw", "mw"] | None = None
    """Unit of energy, or of mean power. If omitted, the file must state it."""
    values: Literal["interval", "total"] = "interval"
    """`total` marks a cumulative register, whose differences are the energy."""
    where: dict[str, str] = {}
    """Restricts the rule to rows whose cell in each named column matches the pattern, as in
    `{ Register = "Offtake *" }`. A row that no rule matches is an error."""
    meter: str = ""
    """The meter of this column, in files with one column per meter. `*` stands for the text that
    the first `*` of `name` matches."""
    quality: str = ""
    """The column with this column's quality codes, if it is not the profile's. Of several
    matching columns, the nearest one to the right applies."""
    negate: bool = False
    """Whether to negate the values, as for a file that writes export as negative numbers."""
    assumed: bool = False
    """Whether the role is an assumption, because nothing in the file gives the direction."""
    reason: str = ""
    """Why the column is unused; shown with the import."""
    file: str = ""
    """Restricts the rule to files whose name matches this pattern. A file whose rules are all
    `unused` is skipped."""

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
    """Name of the format in messages."""
    time: TimeFormat
    columns: tuple[ColumnRule, ...]
    """The meaning of each column with numbers."""
    recognise: Signature = Signature()
    meter: MeterSource = MeterSource()
    quality: QualityCodes = QualityCodes()
    decimal: Literal[".", ","] | None = None
    """Decimal separator; detected if omitted."""
    blanks: tuple[str, ...] = ()
    """Texts that mean that a cell has no value, besides the usual ones such as `-` and `n/a`."""
    country: str = ""
    """ISO 3166 code of the sender's country."""
    source: str = ""
    """Where the format is published."""
    header_row: int | None = None
    """Number of the line or row with the columns' names; detected if omitted. With 0 there is none,
    and the columns are named `column 1`, `column 2` and so on."""
    first_row: int | None = None
    """Number of the line or row with the first readings, if they do not follow the header."""
    delimiter: Literal[",", ";", "|", "tab", "space"] | None = None
    """Separator of the fields of a text file; detected if omitted."""
