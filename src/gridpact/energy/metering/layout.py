"""The layout of a meter file: which cells hold the readings of which series.

A format profile and a scenario's column names are both translated into a `Layout`, and everything
after that step is shared.
"""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from datetime import tzinfo

    from gridpact.core.model import IntervalLabel
    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.rows import Rows, TextColumn
    from gridpact.energy.metering.types import Flag


@dataclass(frozen=True, slots=True)
class TimeRules:
    """The meaning of a file's timestamps."""

    zone: tzinfo
    label: IntervalLabel
    month_first: bool | None = None
    """Whether 3/4/2024 is the fourth of March; None to infer the order from the dates."""
    interval_s: int | None = None
    """Length of an interval; None if it is the most common step between rows."""
    fixed_day: Literal["start", "end"] | None = None
    """For files with 24 hours of rows even when the clocks change: whether an interval's start or
    its end determines its local time. None for other files."""
    any_order: bool = False
    """Whether rows may be unsorted, such as the newest day first with its hours ascending."""
    irregular: bool = False
    """Whether rows may have any time, so that each channel must be resampled."""
    omits_zeros: bool = False
    """Whether an interval without a value is zero, on a day that has any reading."""
    drops_skipped_hour: bool = False
    """Whether rows with energy in the hour that the clocks skip are dropped, not rejected."""


@dataclass(frozen=True, slots=True, eq=False)
class RowGroup:
    """Rows that form one sequence of intervals: a wide file, or one register of a long file."""

    name: str
    """The meter, for messages; empty if the columns name the meters."""
    rows: IntArray


@dataclass(frozen=True, slots=True)
class Channel:
    """The cells of one column in one group of rows."""

    group: RowGroup
    column: str
    unit: str
    """Unit of the values: `wh`, `kwh`, `mwh`, `w` or `kw`; empty to infer it from their size."""
    total: bool = False
    """Whether the cells are readings of a cumulative register."""
    negate: bool = False
    quality: str = ""
    """The column with the quality codes."""

    @property
    def name(self) -> str | Message:
        """Name of the channel in messages."""
        if not self.group.name:
            return Message("column {column}", column=self.column)
        if not self.column:
            return self.group.name
        return Message("{column} of {meter}", column=self.column, meter=self.group.name)


@dataclass(frozen=True, slots=True)
class Term:
    """One channel, or its positive or negative values, as a summand of an energy series."""

    channel: Channel
    sign: int = 0
    """1 takes the positive values, -1 the negative ones, and 0 rejects negative values."""


@dataclass(frozen=True, slots=True, eq=False)
class Layout:
    """The rows of a file, and the series that they hold."""

    rows: Rows
    labels: TextColumn
    """Timestamp of each row."""
    time: TimeRules
    series: Mapping[str, Sequence[Term]]
    decimal: str | None = None
    blanks: Sequence[str] = ()
    """Further placeholders that mean that a cell has no value."""
    flag_of: Callable[[str], Flag | None] = field(default=lambda _: None)
    """Returns the flag of a quality code, or None if the code is unknown."""
    quality_hint: str | Message = ""
    """The remedy for an unknown quality code."""
    tariffs_alternate: bool = False
    """Whether the terms of a series may be tariff registers of which only one has a value at a
    time."""
    means_zero: Callable[[str], bool] | None = None
    """Tests whether an empty cell with a quality code is a reading of zero."""

    @property
    def channels(self) -> list[Channel]:
        """The channels of all series, each once."""
        return list(dict.fromkeys(term.channel for terms in self.series.values() for term in terms))
