"""Load and generation profiles of a run: the description of their files, and their values."""

from dataclasses import dataclass, field
from enum import Enum, IntEnum
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.model.market import Quality
from gridpact.core.model.named_frame import NamedFrame
from gridpact.core.model.slots import Slot, SlotRow, row_of
from gridpact.core.model.wall_clock import WallClock

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    IntArray = NDArray[np.int64]
    ByteArray = NDArray[np.uint8]


class ProfileUnit(IntEnum):
    """Unit of the values in a profile file."""

    WH = 1
    KWH = 2
    W = 3
    """Mean power over the interval."""
    KW = 4
    RELATIVE = 5
    """Share of the member's nominal power, as in SimBench."""


class ProfileLayout(IntEnum):
    """Layout of a profile file."""

    WIDE = 1
    """One row per interval and one column per meter."""
    LONG = 2
    """One row per meter and interval."""
    UCI = 3
    """Format of the UCI data set `LD2011_2014.txt`: wide, with 96 rows even on clock-change
    days."""
    AUSGRID = 4
    """Ausgrid's solar homes: one row per meter and day, days of 48 columns."""


class IntervalLabel(IntEnum):
    """End of the interval that a timestamp in a file refers to."""

    START = 1
    END = 2


class Repeats(IntEnum):
    """Handling of duplicate readings in a file."""

    REFUSE = 1
    FIRST = 2
    """Use the first reading."""
    LAST = 3
    """Use the last reading, as when a file is corrected by appending."""


@dataclass(frozen=True, slots=True)
class LongColumns:
    """Columns of a file in long layout, other than the time column."""

    meter: str
    values: tuple[tuple[str, str], ...]
    """Suffix and column of each value. The suffix is empty, `/import` or `/export`; members refer
    to a series by meter plus suffix."""
    quality: str
    """Column with `measured`, `estimated` or `substituted`; empty without one."""


class SettingNames(Enum):
    """The spelling of meter files' settings in messages: scenario keys, or `--set` options."""

    KEYS = "profiles.{}"
    OPTIONS = "--set {}=..."

    def spell(self, key: str) -> str:
        """Name a setting."""
        return self.value.format(key)

    def advise(self, key: str, *values: str) -> str:
        """Tell the user to set one of the values, or without any, the value described next."""
        if self is SettingNames.KEYS:
            listed = " or ".join(f'"{value}"' for value in values)
            return f"set profiles.{key} " + (f"= {listed}" if values else "to")
        options = " or ".join(f"--set {key}={value}" for value in values)
        return f"add {options}" if values else f"add {self.spell(key)} with"


@dataclass(frozen=True, slots=True)
class DataPolicy:
    """Handling of faulty data. By default the file is rejected and each faulty line reported."""

    substitute_gaps: bool = False
    """Fill a missing reading from the previous week or day, and mark it as substituted."""
    leave_gaps: bool = False
    """If no substitute exists, count a missing reading as zero and mark it."""
    substitute_absurd: bool = False
    """Treat implausible values as gaps."""
    highest_w: int | None = None
    """Highest plausible mean power of a meter, in W. None uses the capacity of a village
    transformer, and 0 the largest value that the ledger can store."""
    repeats: Repeats = Repeats.REFUSE
    split_evenly: bool = False
    """Split intervals that span a slot boundary evenly, and mark them as estimated."""
    names: SettingNames = field(default=SettingNames.KEYS, compare=False, repr=False)
    """The spelling of these settings in a scenario's messages."""

    @property
    def substitutes(self) -> bool:
        """Whether readings may be substituted from earlier slots."""
        return self.substitute_gaps or self.substitute_absurd


@dataclass(frozen=True, slots=True)
class ProfileSource:
    """Source of load and generation profiles. Unset fields are detected from the files."""

    files: tuple[Path | NamedFrame, ...]
    """The user's files or frame; none for the SimBench extract that ships with the package."""
    time_column: str
    """Name of the time column, or of the date and time columns joined by ` + `."""
    time_zone: str
    """Time zone of timestamps that have no offset."""
    unit: ProfileUnit | None
    layout: ProfileLayout = ProfileLayout.WIDE
    long: LongColumns | None = None
    """Columns of the long layout; None for other layouts."""
    label: IntervalLabel | None = None
    delimiter: str | None = None
    decimal: str | None = None
    """Decimal separator: `.` or `,`."""
    month_first: bool | None = None
    """Whether 3/4/2024 is the fourth of March."""
    total: bool = False
    """Whether the values are cumulative register readings, whose differences give the energy."""
    policy: DataPolicy = DataPolicy()
    formats: tuple[str, ...] = ()
    """Format profiles of the files, as bundled names or paths. If there are any, series are named
    `METER/ROLE`, and `time_zone` is empty unless it overrides theirs."""
    move_plants: bool = False
    """Whether modelled plants are moved to the days of the other files."""


@dataclass(frozen=True, slots=True)
class SlotPrices:
    """Tariff prices that apply in one slot."""

    retail_micro_per_kwh: int
    feed_in_micro_per_kwh: int
    network_fee_micro_per_kwh: int


@dataclass(frozen=True, slots=True)
class Profiles:
    """Gross energy of all members per slot, with the history that forecasts need.

    The columns are `history` slots before the first traded one, followed by the traded slots.
    """

    slots: tuple[Slot, ...]
    """The N traded slots in chronological order."""
    days: tuple[tuple[int, int], ...]
    """Half-open range of indices into `slots` for each traded day. A day on which the clocks change
    may have fewer or more slots, and its last slot may be shorter or longer."""
    history: int
    """H, the number of slots before the first traded one."""
    load_wh: IntArray
    """Gross load of each member in each slot, in Wh, >= 0; shape (members, H + N)."""
    pv_wh: IntArray
    """Gross generation of each member in each slot, in Wh, >= 0; shape (members, H + N)."""
    sources: tuple[str, ...]
    """Name and SHA-256 of each file read, for the manifest."""
    stated_quality: ByteArray | None = None
    """Stored array behind the property `quality`; None if all readings are measured."""
    stated_plant_wh: IntArray | None = None
    """Stored array behind the property `plant_wh`; None if no plant has a meter of its own."""
    remarks: tuple[str, ...] = ()
    """Warnings that describe and count the repairs made to the input data."""
    stated_clock: WallClock | None = None
    """Stored value behind the property `clock`; None if all slots have equal length and the clocks
    never change."""
    stated_row: SlotRow | None = None
    """Stored value behind the property `row`; None if all slots have equal length."""

    @property
    def row(self) -> SlotRow:
        """The traded slots as an unbounded sequence, since households schedule beyond the run."""
        return row_of(self.slots[0]) if self.stated_row is None else self.stated_row

    @property
    def clock(self) -> WallClock:
        """Local times of all H + N slots; the history consists of whole local days."""
        if self.stated_clock is not None:
            return self.stated_clock
        return WallClock.even(self.load_wh.shape[1], self.slots[0].length_s)

    prices: tuple[SlotPrices, ...] = ()
    """Prices of the traded slots if the data include them; otherwise the scenario's tariff
    applies."""

    @property
    def plant_wh(self) -> IntArray:
        """Metered generation of the plants. Shape (members, H + N), Wh, >= 0."""
        return self.pv_wh if self.stated_plant_wh is None else self.stated_plant_wh

    @property
    def quality(self) -> ByteArray:
        """`Quality` of each member's reading in each slot: the worse of load and generation.

        Shape (members, H + N).
        """
        if self.stated_quality is not None:
            return self.stated_quality
        import numpy as np

        return np.full(self.load_wh.shape, Quality.MEASURED, dtype=np.uint8)
