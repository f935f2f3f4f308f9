"""Options and results of the meter file reader."""

from dataclasses import dataclass, field
from enum import IntEnum
from typing import TYPE_CHECKING, Literal

from gridpact.core.errors import InputError
from gridpact.core.model.profiles import SettingNames
from gridpact.core.text.translation import Message
from gridpact.energy.metering.profile import ALLOCATIONS, Role

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence
    from datetime import date
    from fractions import Fraction
    from pathlib import Path

    import numpy as np
    from numpy.typing import NDArray

    from gridpact.core.errors import Problem
    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.messages.types import LoadCurve
    from gridpact.energy.metering.profile import FormatProfile

Basis = Literal["bundled", "confirmed", "chosen", "detected"]


class Flag(IntEnum):
    """Quality of the energy in one slot. A slot gets the highest flag of its readings."""

    MEASURED = 0
    SPLIT = 1
    """Measured over a longer interval and divided evenly."""
    SUBSTITUTE = 2
    """A final substitute value of the sender, such as quality L2 in Austria."""
    PROVISIONAL = 3
    """A value that the sender will replace, such as quality L3 in Austria."""
    FILLED = 4
    """Missing in the file, and copied from the week or the day before."""
    MISSING = 5
    """Missing in the file; the energy is zero."""


@dataclass(frozen=True, slots=True)
class ReadOptions:
    """Everything that the reader needs besides the files."""

    time_zone: str
    """Time zone whose midnights divide the result into days."""
    settings: Mapping[str, str] = field(default_factory=dict)
    """The user's `--set` options: keys of [profiles], `profile` and `columns.NAME`."""
    confirmed: Sequence[FormatProfile] = ()
    """Profiles that the user added or confirmed earlier. They precede the bundled ones."""
    meter_of: Callable[[str], str] | None = None
    """Returns the known meter that a column's name refers to, or "" if there is none."""
    only_feeds_in: Callable[[str], bool] | None = None
    """Tests whether a name refers to known meters, none of which draws from the grid."""
    slot_length_s: int | None = None
    """Length of the result's slots. The default is the shortest multiple of a quarter-hour that
    holds whole intervals of every file."""
    fill_whole_days: bool = True
    """Whether a day without any reading is a gap to fill and report, or stays flagged missing."""
    list_earlier: Callable[[Collection[str], Collection[date]], Sequence[Path]] | None = None
    """Returns the grid operator's messages that were imported for these points and days."""
    communities: Collection[str] = ()
    """The community's own ids, if known. Earlier messages with another id are ignored."""
    parsed: Mapping[Path, Sequence[LoadCurve]] = field(default_factory=dict)
    """The content of messages that the caller has already read."""
    names: SettingNames = SettingNames.OPTIONS
    """The spelling of settings in messages."""
    asks_about_zones: bool = True
    """Whether a file's own zone raises a question, or just applies if its profile has none."""
    rejects_vague_zones: bool = False
    """Whether a zone that may mean the local one is an error, unless the rows show local time."""
    file_settings: Mapping[str, Mapping[str, str]] | None = None
    """Further settings by the pattern of a table's name; None if the caller accepts none."""
    signed_meters: Collection[str] | None = None
    """Names of a grid operator's meters, whose columns are signed and may be in MW; None for the
    meters of households."""
    moves_plants: bool = False
    """Whether modelled plants are moved to the days of the other files."""
    divides_rises: bool = False
    """Whether a register's rise across a gap is divided evenly over it. Bills keep the gap, because
    the times of the energy decide who shares it, and estimating them is the office's choice."""


@dataclass(frozen=True, slots=True)
class RegisterEnds:
    """The first and the last reading in one file of each register that a series adds up."""

    first_s: int
    last_s: int
    first_wh: tuple[Fraction, ...]
    last_wh: tuple[Fraction, ...]
    interval_s: int
    step_max_wh: Fraction
    """Highest plausible rise of a register in one interval."""


@dataclass(frozen=True, slots=True, eq=False)
class MeterSeries:
    """Energy of one meter and role in each of T slots."""

    meter: str
    """The meter's id or its owner's name, as the file gives it."""
    role: Role
    """Quantity that the series measures. It is never `NET`, which becomes an import and an export
    series, and never `UNUSED`."""
    role_is_stated: bool
    """False if nothing in the file gave the direction, so that consumption was assumed."""
    origin: str
    """The file and column, for messages."""
    labels: tuple[str, ...]
    """Texts that may identify the meter, most specific first: column, cells above it, file name."""
    energy_wh: IntArray
    """Energy in each slot, shape (T,)."""
    flags: NDArray[np.uint8]
    """Shape (T,): the `Flag` of each slot."""
    ends: RegisterEnds | None = None
    """The first and the last reading, if the series consists of registers that divide rises."""
    matches_rises: bool = True
    """False if overlapping files leave a register's gap with other energy than its rise."""
    seams_s: frozenset[int] = frozenset()
    """The times at which one of the series' tables begins or ends, in Unix seconds."""


@dataclass(frozen=True, slots=True)
class Delivery:
    """The extent of a file with grid operators' messages."""

    first_day: date
    last_day: date
    points: frozenset[str]
    communities: frozenset[str]
    """The ids of the energy communities that the messages name."""
    created_s: tuple[float, float]
    """Creation of the oldest and of the newest message, in Unix seconds."""


@dataclass(frozen=True, slots=True)
class FileFormat:
    """How one file was read."""

    path: Path
    profile: FormatProfile
    basis: Basis
    """Origin of the profile: bundled, one of `ReadOptions.confirmed`, the user's settings, or
    detection of an unknown format."""
    description: Message
    """One line for the user, with the columns that were not used."""
    overrides_unit: bool = False
    """Whether the setting `unit` contradicts a unit that the file states."""
    delivery: Delivery | None = None
    """None for a table."""
    table_name: str = ""
    """The file's name, with the sheet if a workbook has several tables."""
    time_remarks: tuple[str, ...] = ()
    """Remarks on times that were counted, which begin with `!`, or guessed, with `?`."""


@dataclass(frozen=True, slots=True, eq=False)
class MeterData:
    """All series of some meter files, on the T slots of D consecutive local days."""

    days: Sequence[date]
    first_slots: Sequence[int]
    """Index of each day's first slot."""
    starts_s: IntArray
    """Shape (T,): start of each slot, in Unix seconds."""
    slot_length_s: int
    series: Sequence[MeterSeries]
    formats: Sequence[FileFormat]
    notes: Sequence[str | Message]
    """Sentences on how the files were combined, and on everything that was repaired or skipped."""
    moves: Sequence[str] = ()
    """Sentences on the modelled plants that were moved as requested; they are no warnings."""
    warnings: Sequence[Message] = ()
    """Warnings about energy that seems to count twice."""

    @property
    def has_allocation(self) -> bool:
        """Whether the files state the grid operator's allocation."""
        return any(series.role in {*ALLOCATIONS, Role.SURPLUS} for series in self.series)


@dataclass(frozen=True, slots=True)
class Interpretation:
    """One plausible way to read a file."""

    description: Message
    import_wh: int
    export_wh: int
    settings: Mapping[str, str]
    """The `--set` options that select this interpretation."""


class AmbiguousFormatError(InputError):
    """A file has several plausible interpretations. The message lists them with their options."""

    def __init__(self, problem: Problem, interpretations: Sequence[Interpretation]) -> None:
        super().__init__([problem])
        self.interpretations = interpretations
