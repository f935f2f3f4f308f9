"""The members of a scenario, with their accounts, bidding strategies and assets."""

from dataclasses import dataclass
from datetime import date
from enum import IntEnum

from gridpact.core.model.assets import (
    Battery,
    DailyWindow,
    FlexibleLoad,
    Planning,
)
from gridpact.core.model.carbon_allocations import FUEL_MG_PER_KWH
from gridpact.core.model.devices import HeatPump, Trips
from gridpact.core.model.preferences import NO_PREFERENCE, Preference
from gridpact.core.model.tariffs import Tariff

METER_SUFFIX = ".meter"


class AccountMode(IntEnum):
    """Credit limit of an account. Every mode enforces available >= -limit."""

    PREPAID = 1
    """The limit is 0, so escrowed amounts must be covered by deposits."""
    CREDIT_LIMIT = 2
    """The limit is agreed at registration."""
    POSTPAID = 3
    """There is no limit; a negative balance is a receivable that the next deposit pays."""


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
    """Quote away from the limit price, by a random share of its distance to the other side's best
    price."""
    RANDOM = 3
    """Quote a uniformly random price between the seller's and the buyer's limit price."""
    ADAPTIVE = 4
    """Shade the quote by a share that grows when orders trade and shrinks when they do not."""
    SCARCITY = 5
    """Quote the price that sharing would give, as a real member's agent does by default. Without an
    order book or metered settlement, it equals `TRUTHFUL`."""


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
    trips: Trips | None = None
    """Distribution of trips that vary from day to day; `arrival_wh` is then the mean."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HomePattern:
    """A member's controllable assets with local times; `Home` has them with UTC instants."""

    planning: Planning
    battery: Battery | None = None
    deferrable: tuple[DeferrablePattern, ...] = ()
    flexible: tuple[FlexibleLoad, ...] = ()
    vehicles: tuple[VehiclePattern, ...] = ()
    export_max_w: int | None = None
    heat_pump: HeatPump | None = None
    peak_premium_micro_per_kwh: int | None = None
    """As in `Home`; None derives it from the scenario's prices."""


SUN = "pv-rooftop"
"""Technology name of members' PV plants."""


@dataclass(frozen=True, slots=True)
class Plant:
    """Attributes of a member's plant that determine its certificates and its carbon."""

    technology: str = ""
    """Technology as named by certificate schemes; empty if not declared."""
    commissioned: date | None = None
    """Commissioning date; None if not declared."""
    column: str = ""
    """Profile column with the gross generation of a member whose `registers` measure the grid
    connection; empty if the plant has no meter of its own."""
    stated_mg_per_kwh: int | None = None
    """Emission factor of a plant that burns a fuel; None if not declared."""

    @property
    def fuel_mg_per_kwh(self) -> int | None:
        """Declared emission factor, or else the fuel's default; None if it burns no fuel."""
        if self.stated_mg_per_kwh is not None:
            return self.stated_mg_per_kwh
        return FUEL_MG_PER_KWH.get(self.technology)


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
    """Nominal power by which a relative load profile is multiplied; 0 for absolute profiles."""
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
    group: str = ""
    """Name under which sweeps report the member together with others; empty for none."""
    tariff: Tariff | None = None
    """Prices of the member's own supplier; None if it has the scenario's tariff."""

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
