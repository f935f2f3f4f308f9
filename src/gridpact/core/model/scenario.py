"""Definition of a simulation run: days, market, tariff, network and metering.

`docs/reference/scenario.md` lists the keys of the TOML format. This module does not read files.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import date, timedelta
from enum import IntEnum
from pathlib import Path
from typing import Any

from gridpact.core.model.allowances import AllowancePolicy
from gridpact.core.model.carbon_allocations import CarbonRules
from gridpact.core.model.certificates import Scheme
from gridpact.core.model.consensus_policy import (
    DEFAULT_CONSENSUS,
    ConsensusPolicy,
    Misconduct,
    Offence,
)
from gridpact.core.model.devices import Weather
from gridpact.core.model.grid import CurtailmentRule, GridLimits
from gridpact.core.model.grid_terms import GridCharges, ImportLimit
from gridpact.core.model.members import Member
from gridpact.core.model.price_series import PriceSeries
from gridpact.core.model.profiles import Profiles, ProfileSource
from gridpact.core.model.routes import RoutingMethod
from gridpact.core.model.tariffs import Tariff

OPERATOR = "operator"
"""Party id of the operator in simulated runs."""
PRICE_AUTHORITY = "price-authority"
"""Party id of the authority that sets tariffs in simulated runs."""
METERING_OPERATOR = "metering-operator"
"""Party id of the metering operator in simulated runs."""
ISSUER = "issuer"
"""Party id of the certificate issuer in simulated runs."""
SCORE_TOLERANCE_PERMILLE = 100
"""Default share of a day's contracted energy that may be missing without lowering a score.

Without a tolerance, a single missing Wh would mark a whole day as unfulfilled. Forecasts are never
that accurate, so only small or lucky traders would gain credit."""


class TieRule(IntEnum):
    """Rationing rule for orders at the same price that cannot all be filled."""

    PRO_RATA = 1
    """Fill in proportion to energy, by largest remainder, so that no member is always first."""
    TIME = 2
    """Fill by signed submission time, then by id."""


class Settlement(IntEnum):
    """Rule for settling matched orders after metering."""

    FIRM = 1
    """Contracts are paid in full, and metered deviations are settled with the grid."""
    METERED = 2
    """Contracts count as far as both meters confirm them, and the remaining energy is shared."""


class FeePayer(IntEnum):
    """Party that pays the network fee on traded energy."""

    EACH_BUYER = 1
    """The buyer pays on each trade, even on energy that it resells in the same slot. Genesis
    files of version 3, whose slots have one gate, use this mode."""
    BUYER = 2
    """The buyer pays on its net purchases in the slot. The modes below also use net purchases."""
    SELLER = 3
    SHARED = 4
    """Buyer and seller each pay half; the buyer pays the remainder of an odd fee per kWh."""


class Forecasting(IntEnum):
    """Forecasting method of a run."""

    SEASONAL_NAIVE = 1
    """Repeat the readings of the previous day or week."""
    LEARNED = 2
    """Use boosted trees trained on the history."""
    CERTAIN = 3
    """Use the actual values as the forecast, for markets without orders; needs no history."""
    BACKTESTED = 4
    """Forecast as the agents of real members do, by the most accurate of three rules."""


@dataclass(frozen=True, slots=True)
class NetworkPolicy:
    """Network between the members, and the rule for curtailing trades under congestion."""

    reference: str
    """Network reference, in the syntax of `docs/reference/grid.md`."""
    folder: Path
    """Base folder for a relative path in the reference."""
    rule: CurtailmentRule | None = CurtailmentRule.PRO_RATA
    """None if no trade is curtailed, so that violations are only reported."""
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
    """CSV file with a time series of the external grids' emission factor."""
    validator_checks: bool = True
    """Whether each validator also traces the carbon, if the consensus engine ranks validators by
    the accuracy of their results."""
    providers: tuple[str, ...] = ()
    """Behaviour of each provider that traces one slot again under masks, as a spot check."""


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
    """Emission factors for carbon tracing; None disables tracing."""
    certificates: CertificatePolicy | None = None
    """Certificate settings; None disables certificates."""
    allowances: AllowancePolicy | None = None
    """Allowance policy; None disables carbon allowances."""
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
    rule: Callable[..., Any] | None = None
    """The function that clears the market, if `mechanism` is `function.NAME`."""
    strategies: tuple[tuple[str, Callable[..., Any]], ...] = ()
    """Member ids, each with the function that quotes in place of its `agent.quoting`."""
    grid_charges: GridCharges | None = None
    """Capacity charge, and fees by distance or grid level; None if there are none."""
    import_limits: tuple[ImportLimit, ...] = ()
    """Windows in which the import of controllable devices is limited, as in § 14a EnWG."""
    weather: Weather | None = None
    """Outdoor temperature for heat pumps; None uses the default year."""
    version: int = 1
    """Version of the scenario. From 2 on, it is settled by the rules of a real community."""
    history_days: int = 0
    """Days of history that are read as far as the profiles have them, if `season_days` is less."""
    argument: str | None = field(default=None, compare=False)
    """The path that names it in a command; empty for the built-in day, and None if it has none."""
    consensus: ConsensusPolicy = DEFAULT_CONSENSUS
    misconduct: tuple[Misconduct, ...] = ()
    has_parent_chain: bool = False
    """Whether a run anchors its blocks on a parent chain of its own."""

    def list_offenders(self, offence: Offence, day_number: int) -> set[str]:
        """Return the members that commit an offence on a day of the run; the first day is 0."""
        day = self.first_day + timedelta(days=day_number)
        rows = (row for row in self.misconduct if row.first_day <= day <= row.last_day)
        return {name for row in rows if row.offence is offence for name in row.members}

    @property
    def own_tariffs(self) -> tuple[Tariff, ...]:
        """The distinct tariffs that participants have with suppliers of their own."""
        return tuple(dict.fromkeys(member.tariff for member in self.members if member.tariff))

    @property
    def price_series(self) -> tuple[PriceSeries, ...]:
        """The time series of the scenario's tariff, and those of participants' tariffs."""
        return tuple(s for tariff in (self.tariff, *self.own_tariffs) for s in tariff.series)

    @property
    def has_fuels(self) -> bool:
        """Whether a member's plant burns a fuel."""
        return any(member.plant.fuel_mg_per_kwh is not None for member in self.members)
