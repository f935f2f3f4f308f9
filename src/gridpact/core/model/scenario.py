"""Definition of a simulation run: days, market, tariff, accounts and members.

`docs/reference/scenario.md` lists the keys of the TOML format. This module does not read files.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import date
from enum import IntEnum
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.model.allowances import AllowancePolicy
from gridpact.core.model.assets import Battery, DailyWindow, FlexibleLoad, Planning
from gridpact.core.model.carbon_allocations import CarbonRules
from gridpact.core.model.certificates import Scheme
from gridpact.core.model.grid import CurtailmentRule, GridLimits
from gridpact.core.model.market import Quality
from gridpact.core.model.preferences import NO_PREFERENCE, Preference
from gridpact.core.model.routes import RoutingMethod
from gridpact.core.model.slots import Slot, SlotRow, row_of
from gridpact.core.model.wall_clock import WallClock

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    IntArray = NDArray[np.int64]
    ByteArray = NDArray[np.uint8]


OPERATOR = "operator"
"""Party id of the operator in simulated runs."""
PRICE_AUTHORITY = "price-authority"
"""Party id of the authority that sets tariffs in simulated runs."""
METERING_OPERATOR = "metering-operator"
"""Party id of the metering operator in simulated runs."""
ISSUER = "issuer"
"""Party id of the certificate issuer in simulated runs."""
METER_SUFFIX = ".meter"
SCORE_TOLERANCE_PERMILLE = 100
"""Default tolerance for scores. Without one, a single missing Wh would mark a whole day as
unfulfilled. Forecasts are never that accurate, so only small or lucky traders would gain credit."""


class AccountMode(IntEnum):
    """Credit limit of an account. Every mode enforces available >= -limit."""

    PREPAID = 1
    """The limit is 0, so escrowed amounts must be covered by deposits."""
    CREDIT_LIMIT = 2
    """The limit is agreed at registration."""
    POSTPAID = 3
    """There is no limit; a negative balance is a receivable that the next deposit pays."""


class TieRule(IntEnum):
    """Rationing rule for orders at the same price that cannot all be filled."""

    PRO_RATA = 1
    """Fill in proportion to energy, by largest remainder, so that no member is always first."""
    TIME = 2
    """Fill by signed submission time, then by id, as in the queue of [WANG24]."""


class Settlement(IntEnum):
    """Rule for settling matched orders after metering."""

    FIRM = 1
    """Contracts are paid in full, and metered deviations are settled with the grid."""
    METERED = 2
    """Contracts count as far as both meters confirm them, and the remaining energy is shared."""


class FeePayer(IntEnum):
    """Party that pays the network fee on traded energy."""

    EACH_BUYER = 1
    """The buyer in each trade, even on energy that it resells in the same slot. Used by genesis
    files of version 3, whose slots have one gate."""
    BUYER = 2
    """The buyer. As in the modes below, the fee applies to net purchases in the slot."""
    SELLER = 3
    SHARED = 4
    """Half each; the buyer pays the odd micro-currency per kWh."""


@dataclass(frozen=True, slots=True)
class TariffWindow:
    """Time-of-use window with its own prices; the last matching window applies."""

    days: frozenset[int]
    """Weekdays on which it applies, Monday 0 to Sunday 6, in the scenario's time zone."""
    from_minute: int
    """First minute of the day, 0..1439."""
    to_minute: int
    """Exclusive end minute, 1..1440; if not above from_minute, the window spans midnight."""
    retail_micro_per_kwh: int
    feed_in_micro_per_kwh: int


@dataclass(frozen=True, slots=True)
class Tariff:
    """Prices outside the market: retail price, feed-in tariff and network fee."""

    region: str
    """The fee is booked to this region's network account."""
    retail_micro_per_kwh: int
    """Import price including network charges; applies outside all windows."""
    feed_in_micro_per_kwh: int
    """Export price; applies outside all windows."""
    network_fee_micro_per_kwh: int
    """Paid by the buyer on traded energy."""
    windows: tuple[TariffWindow, ...]


@dataclass(frozen=True, slots=True)
class AccountPolicy:
    """Payment terms of a member's account."""

    mode: AccountMode
    limit_micro: int
    """Credit limit in micro-currency; 0 unless the mode is `credit_limit`."""
    deposit_micro: int
    """Deposit made before the first slot, in micro-currency."""


class Quoting(IntEnum):
    """Bidding strategy that turns a member's private limit price into a quote."""

    TRUTHFUL = 1
    """Quote the limit price."""
    SHADED = 2
    """Shade the quote by a random share of the margin between the limit and the other side's
    best."""
    RANDOM = 3
    """Quote a uniformly random price between the two limits."""
    ADAPTIVE = 4
    """Shade the quote by a share that grows when orders trade and shrinks when they do not."""


class Forecasting(IntEnum):
    """Forecasting method of a run."""

    SEASONAL_NAIVE = 1
    """Repeat the readings of the previous day or week."""
    LEARNED = 2
    """Use boosted trees trained on the history."""
    CERTAIN = 3
    """Use perfect foresight, for members that announce nothing; needs no history."""
    BACKTESTED = 4
    """Use the forecast of real members' agents, which picks the most accurate of three rules."""


@dataclass(frozen=True, slots=True)
class AgentPolicy:
    """How a member forecasts and quotes."""

    season_days: int
    """The forecast for a slot is the metered value this many days before."""
    quoting: Quoting | str
    """Built-in strategy, or the import path (`module:name`) of a plugin's function."""
    shade_max_percent: int
    """Maximum share of the price band by which a shaded or adaptive quote is shaded, 0..100; 0 for
    the other strategies."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DeferrablePattern:
    """Deferrable load that must run once in each daily window."""

    name: str
    energy_wh: int
    power_w: int
    interruptible: bool
    window: DailyWindow


@dataclass(frozen=True, slots=True, kw_only=True)
class VehiclePattern:
    """Vehicle that is at home during a daily window."""

    name: str
    capacity_wh: int
    charge_w: int
    charge_permille: int
    discharge_w: int
    discharge_permille: int
    at_home: DailyWindow
    arrival_wh: int
    needed_wh: int


@dataclass(frozen=True, slots=True, kw_only=True)
class HomePattern:
    """A member's controllable assets with local times; `Home` has them with UTC instants."""

    planning: Planning
    battery: Battery | None = None
    deferrable: tuple[DeferrablePattern, ...] = ()
    flexible: tuple[FlexibleLoad, ...] = ()
    vehicles: tuple[VehiclePattern, ...] = ()
    export_max_w: int | None = None


SUN = "pv-rooftop"
"""Technology name of members' PV plants."""


@dataclass(frozen=True, slots=True)
class Plant:
    """Attributes of a member's plant that appear on certificates."""

    technology: str = ""
    """Technology as named by certificate schemes; empty if not declared."""
    commissioned: date | None = None
    """Commissioning date; None if not declared."""
    column: str = ""
    """Profile column with the gross generation of a member whose `registers` measure the grid
    connection; empty if the plant has no meter of its own."""


@dataclass(frozen=True, slots=True)
class Member:
    """Household or other customer that trades and is metered net."""

    participant_id: str
    """Permanent id, which also names the member's meter, `<id>.meter`."""
    bus: str
    """Connection point in the network; empty when the scenario has no network."""
    load_column: str
    """Column of the profiles with the gross load."""
    pv_column: str
    """Column of the profiles with the gross generation; empty without generation."""
    load_nominal_w: int
    """Power that a value of 1 stands for in relative profiles; 0 for absolute profiles."""
    pv_nominal_w: int
    account: AccountPolicy
    agent: AgentPolicy
    home: HomePattern | None = None
    """Battery, deferrable and flexible loads and vehicles; None if there are only the profiles."""
    settings: object = None
    """Market-specific settings, in that market's own type; None for the defaults."""
    registers: bool = False
    """Whether load and generation are the import and export registers of the grid connection
    instead of gross values behind the meter."""
    from_day: date | None = None
    """First day of participation; None means from the start. Earlier energy is not counted."""
    to_day: date | None = None
    """Last day of participation; None means until the end. Later energy is not counted."""
    label: str = ""
    """Display name on pages and in the workbook, never on the ledger; empty means the id."""
    plant: Plant = Plant()
    premium_micro_per_kwh: int | None = None
    """Premium that the member pays for certified energy; None uses the scenario's setting."""
    preference: Preference = NO_PREFERENCE
    """The member's area and preferred sellers."""

    @property
    def meter_id(self) -> str:
        """Party id of the member's meter."""
        return self.participant_id + METER_SUFFIX

    @property
    def technology(self) -> str:
        """Technology of the plant; empty if it is not declared and cannot be inferred.

        The key `pv` implies solar power, whereas an export register can measure any technology.
        """
        return self.plant.technology or ("" if self.registers and not self.plant.column else SUN)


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
    """`LD2011_2014.txt` of the UCI repository: wide, with 96 rows even on clock-change days."""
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

    @property
    def substitutes(self) -> bool:
        """Whether readings may be substituted from earlier slots."""
        return self.substitute_gaps or self.substitute_absurd


@dataclass(frozen=True, slots=True)
class ProfileSource:
    """Source of load and generation profiles. Unset fields are detected from the files."""

    files: tuple[Path, ...]
    """The user's files; none for the SimBench extract that ships with the package."""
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


@dataclass(frozen=True, slots=True)
class NetworkPolicy:
    """Network between the members, and the rule for curtailing trades under congestion."""

    reference: str
    """Network reference, in the syntax of `docs/reference/grid.md`."""
    folder: Path
    """Base folder for a relative path in the reference."""
    rule: CurtailmentRule = CurtailmentRule.PRO_RATA
    limits: GridLimits = field(default_factory=GridLimits)
    power_factor_permille: int = 930
    """Inductive power factor of all loads; generators feed in active power only."""
    routing: RoutingMethod | None = None
    """Method of routing trades; None disables routing."""


@dataclass(frozen=True, slots=True)
class CarbonPolicy:
    """Emission factors of a run, in mg/kWh."""

    rules: CarbonRules
    """Factors that are written to the genesis file."""
    import_mg_per_kwh: int
    """Emission factor of the external grids, used where `imports` gives none."""
    imports: Path | None = None
    """CSV file with a time series of that factor."""


@dataclass(frozen=True, slots=True)
class CertificatePolicy:
    """Settings for certificates on members' generation."""

    scheme: Scheme
    submetered: bool = True
    """Whether plants and batteries have their own registers, so that self-consumed energy gets
    certificates too."""
    official_every: int = 0
    """Every n-th plant has official certificates elsewhere and gets none here; 0 for no plant."""
    premium_micro_per_kwh: int = 0
    """Premium that some members pay for certified energy."""
    premium_every: int = 3
    """Every n-th member pays the premium."""


class Reporting(IntEnum):
    """Party that submits the readings."""

    METER = 1
    """Each meter submits its own reading for each slot."""
    METERING_OPERATOR = 2
    """The metering operator submits one transaction per meter and day."""


@dataclass(frozen=True, slots=True)
class MeteringPolicy:
    """How readings reach the ledger."""

    reporting: Reporting = Reporting.METER
    late_permille: int = 0
    """Share of readings, drawn by the seed, that miss the settlement. The metering operator
    substitutes them by profile, and the meter's own readings follow before the slot is final."""


@dataclass(frozen=True, slots=True)
class Scenario:
    """Complete input of a run, apart from the data in its profile files."""

    name: str
    seed: int
    """Seed of all randomness: simulated members' keys, salts and quotes."""
    currency: str
    """ISO 4217 code, one per ledger."""
    time_zone: str
    """Time zone of days, bills and tariff windows: an IANA name or an offset such as `+01:00`."""
    first_day: date
    days: int
    slot_length_s: int
    market_id: str
    tie: TieRule
    orders_per_slot: int
    """Maximum number of open orders per participant and slot."""
    network: NetworkPolicy | None
    tariff: Tariff
    profiles: ProfileSource | Profiles
    """Source of the load and generation profiles, or the profiles themselves."""
    members: tuple[Member, ...]
    forecasting: Forecasting = Forecasting.SEASONAL_NAIVE
    metering: MeteringPolicy = MeteringPolicy()
    sealed_deposit_micro: int = 0
    """Deposit per sealed order, which is revealed after gate closure; 0 disables sealing."""
    settlement: Settlement = Settlement.METERED
    """Settlement rule of markets with an order book."""
    fee_payer: FeePayer = FeePayer.BUYER
    """Payer of the network fee in markets with an order book or requests."""
    gates: int = 0
    """Gates per slot in markets with an order book or requests; 0 uses the market's default."""
    carbon: CarbonPolicy | None = None
    """None disables carbon tracing."""
    certificates: CertificatePolicy | None = None
    """None disables certificates."""
    allowances: AllowancePolicy | None = None
    """None disables carbon allowances."""
    mechanism: str = "auction"
    """Name of the market design, as listed in `core.registry.MARKETS`."""
    settings: object = None
    """Market-specific settings, in that market's own type; None for the defaults."""
    scores: bool = False
    """Whether members have scores, in markets where scores are optional."""
    voting: str = "fixed"
    """Policy for updating voting weights; unless it is `fixed`, members act as validators."""
    participation_permille: int = 0
    """Weight of consensus participation in scores; above 0, members act as validators."""
    tolerance_permille: int = SCORE_TOLERANCE_PERMILLE
    """Share of a day's contracts that may be missing while scores count them as fulfilled."""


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
    """Shape (members, H + N), Wh, >= 0."""
    pv_wh: IntArray
    """Shape (members, H + N), Wh, >= 0."""
    sources: tuple[str, ...]
    """Name and SHA-256 of each file read, for the manifest."""
    stated_quality: ByteArray | None = None
    """Explicit value of `quality`; None if all readings are measured."""
    stated_plant_wh: IntArray | None = None
    """Explicit value of `plant_wh`; None if no plant has a meter besides the connection's."""
    remarks: tuple[str, ...] = ()
    """Warnings that describe and count the repairs made to the input data."""
    stated_clock: WallClock | None = None
    """Explicit value of `clock`; None if all slots have equal length and the clocks never
    change."""
    stated_row: SlotRow | None = None
    """Explicit value of `row`; None if all slots have equal length."""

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
