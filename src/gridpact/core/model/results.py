"""Results of a simulation run, as read by tables, reports and other tools."""

# For `inspect.signature` of public names, since importing `Scenario` would form a cycle.
from __future__ import annotations  # noqa: TID251

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from gridpact.core.model.allowances import AllowanceCycleResult, AllowanceStatementResult
from gridpact.core.model.assets import Shortfall
from gridpact.core.model.carbon_allocations import CarbonLine, CarbonStatement, SlotCarbon
from gridpact.core.model.certificates import DailyUse, SourceSums
from gridpact.core.model.consensus_rounds import ConsensusRun
from gridpact.core.model.grid import Violation
from gridpact.core.model.market import (
    Bill,
    BillLine,
    CreditNote,
    LineKind,
    SharedEnergy,
    Side,
    SlotState,
)
from gridpact.core.model.outside_checks import Anchoring, SpotCheck
from gridpact.core.model.slots import Slot

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.core.model.assets import Planning
    from gridpact.core.model.carbon import FloatArray, Trace
    from gridpact.core.model.device_series import HomeSeries
    from gridpact.core.model.grid_terms import MemberCharges
    from gridpact.core.model.scenario import Scenario


@dataclass(frozen=True, slots=True)
class PlacedOrder:
    """Order as submitted by its sender."""

    participant_id: str
    side: Side
    price_micro_per_kwh: int
    energy_wh: int
    limit_micro_per_kwh: int
    submitted_ms: int = 0


@dataclass(frozen=True, slots=True)
class TradeCut:
    """Trade that was partly or fully curtailed."""

    trade: int
    """Number of the trade in the clearing."""
    seller: str
    buyer: str
    energy_wh: int
    """Traded energy before curtailment."""
    curtailed_wh: int
    bound_by: str
    """Branch or bus whose limit caused the curtailment."""


@dataclass(frozen=True, slots=True)
class TradePath:
    """Part of a trade's energy that takes one path."""

    trade: int
    """Number of the trade in the clearing."""
    seller: str
    buyer: str
    energy_wh: int
    branches: tuple[str, ...]
    """Branches from the seller to the buyer; empty if both are at the same busbar."""


@dataclass(frozen=True, slots=True)
class SlotPaths:
    """Paths of a slot's trades through the network."""

    queue_hash: str
    """Hash of all paths of the slot, in hexadecimal; see `docs/reference/routing.md`."""
    losses_uwh: int
    """Total losses on these paths."""
    paths: tuple[TradePath, ...]
    """Paths sorted by trade, then by routing preference."""


@dataclass(frozen=True, slots=True)
class SlotGrid:
    """Power flow results for a slot's metered energy; numbers are None without convergence."""

    vm_min_pu: float | None
    vm_min_bus: str
    vm_max_pu: float | None
    vm_max_bus: str
    loading_max_percent: float | None
    loading_max_branch: str
    losses_wh: float | None
    from_outside_wh: float | None
    """Energy exchanged with the external grids, + = into the network."""
    cuts: tuple[TradeCut, ...]
    """Curtailments after clearing, sorted by trade."""
    violations: tuple[Violation, ...]
    """Violations that remained after curtailment, worst first; `snapshot` is the slot's index."""


@dataclass(frozen=True, slots=True)
class BusBand:
    """Voltage range of one bus over a run."""

    bus: str
    vm_min_pu: float | None
    vm_max_pu: float | None


@dataclass(frozen=True, slots=True)
class BranchPeak:
    """Highest loading of one branch over a run; None when its rating is not known."""

    branch: str
    loading_max_percent: float | None


@dataclass(frozen=True, slots=True)
class GridResult:
    """Network results of a run."""

    reference: str
    buses: tuple[BusBand, ...]
    branches: tuple[BranchPeak, ...]
    unsupported: tuple[str, ...]
    """Elements of the network file that are not modelled."""
    unsupplied: tuple[str, ...]
    """Descriptions of the islands without an external grid."""


@dataclass(frozen=True, slots=True)
class HomeResult:
    """Totals of one member's battery, loads and vehicles over a run."""

    participant_id: str
    planning: Planning
    charged_wh: int
    discharged_wh: int
    conversion_loss_uwh: int
    self_discharge_uwh: int
    deferrable_wh: int
    flexible_wh: int
    vehicle_charged_wh: int
    vehicle_discharged_wh: int
    spilled_wh: int
    """PV energy that was curtailed."""
    fallback_plans: int
    """Number of schedules that fell back to self-consumption: it was cheaper, or the LP failed."""
    shortfalls: tuple[Shortfall, ...]
    heat_pump_wh: int = 0
    """Electrical energy of the heat pump."""
    heat_wh: int = 0
    """Heat that the heat pump supplied."""
    cold_mkh: int = 0
    """Comfort violation: thousandths of a kelvin-hour below the comfort band."""
    heat_left_wh: int = 0
    """Heat stored at the end, relative to the start; negative if the building is too cold."""
    unfinished_wh: int = 0
    """Electrical energy that is still owed to vehicles, loads and a cold building at the end."""
    stored_left_wh: int = 0
    """Drawable energy at the end in the battery, and in vehicles beyond their need."""
    initial_energy_wh: int = 0
    """The counterpart of `final_energy_wh` before the first slot."""

    @property
    def final_energy_wh(self) -> int:
        """Energy that is stored at the end, less that which is still owed."""
        return self.stored_left_wh - self.unfinished_wh


@dataclass(frozen=True, slots=True)
class EnergyChange:
    """A member's final energy less its initial energy; + if its devices end fuller."""

    energy_wh: int
    value_nano: int


@dataclass(frozen=True, slots=True)
class ForecastErrors:
    """Error metrics of forecasts against meter readings."""

    values: int
    """Number of values compared."""
    mae_wh: float
    """Mean absolute error."""
    rmse_wh: float
    bias_wh: float
    """Mean of forecast minus metered energy."""
    naive_mae_wh: float
    """Mean absolute error of the seasonal naive forecast on the same values."""
    skill: float
    """1 - MAE / MAE of the naive forecast: 1 is perfect, 0 no better, below 0 worse; NaN when the
    naive forecast is perfect."""
    pinball_wh: dict[float, float]
    """Mean pinball loss of each quantile."""
    below: dict[float, float]
    """Share of metered values at or below each quantile; near the quantile if well calibrated."""


@dataclass(frozen=True, slots=True)
class SlotResult:
    """One delivery slot from orders to settlement."""

    slot: Slot
    state: SlotState
    """Ledger state of the slot after settlement."""
    load_wh: int
    """Gross load of all members, including deferrable and flexible loads and vehicles."""
    pv_wh: int
    """Gross generation of all members."""
    metered_net_wh: int
    """Net metered energy, summed over all members; + = export."""
    stored_wh: int
    """Energy charged minus energy discharged, over all members' batteries."""
    spilled_wh: int
    """PV energy curtailed because of congestion or an export limit."""
    grid: SlotGrid | None
    """Power flow results of the slot; None if the scenario has no network."""
    shared: SharedEnergy | None = None
    """Totals of the metered energy that members shared; None under firm settlement."""
    paths: SlotPaths | None = None
    """Grid paths of the slot's trades; None if no trades were routed."""
    net_without_market_wh: int | None = None
    """`metered_net_wh` of the paired run without a market; None until the run is over."""

    @property
    def traded_wh(self) -> int:
        """Energy that members received from other members."""
        return self.state.traded_wh if self.shared is None else self.shared.shared_wh

    @property
    def turnover_nano(self) -> int:
        """Total that members pay each other for this energy, excluding fees."""
        return self.state.turnover_nano if self.shared is None else self.shared.turnover_nano


@dataclass(frozen=True, slots=True)
class BillResult:
    """One participant's bill of one day."""

    participant_id: str
    day: str
    bill: Bill
    lines: Sequence[BillLine]
    baseline_nano: int
    """Bill in the paired run without a market, less `final_energy_nano`; + if it is received."""
    at_tariffs_nano: int = 0
    """Bill for this run's own readings at the feed-in and retail tariffs alone."""
    spilled_wh: int = 0
    """Generation that the participant had to switch off."""
    spilled_without_market_wh: int = 0
    final_energy_nano: int = 0
    """On the participant's last day, the value of its final energy; + if the market left more."""


@dataclass(frozen=True, slots=True)
class CreditResult:
    """Corrections to one participant's bill of one day."""

    participant_id: str
    day: str
    note: CreditNote
    lines: Sequence[BillLine]


@dataclass(frozen=True, slots=True)
class Estimated:
    """Part of a daily bill, including corrections, that is based on estimated readings."""

    own_wh: dict[LineKind, int] = field(default_factory=dict)
    """Energy billed by estimated or substituted readings of the participant's own meter."""
    own_slots: set[int] = field(default_factory=set)
    """Starts of the slots in `own_wh`."""
    others_wh: dict[LineKind, int] = field(default_factory=dict)
    """Energy that the participant shared in slots where its own reading was measured but another
    member's was estimated."""
    others_slots: set[int] = field(default_factory=set)
    """Starts of the slots in `others_wh`."""


@dataclass(frozen=True, slots=True)
class CarbonStatementResult:
    """One participant's carbon statement of one day."""

    participant_id: str
    day: str
    statement: CarbonStatement
    lines: Sequence[CarbonLine]


@dataclass(frozen=True, slots=True)
class CarbonMix:
    """Source mix of members' consumption, taken from the trace and not stored on the ledger."""

    import_share: FloatArray
    """Share of each member's consumption that came from external grids, shape (members, slots); NaN
    where nothing was traced."""
    storage_share: FloatArray
    """Share of each member's consumption that came from members' storage, shape (members, slots).
    What is neither imported nor from storage is members' generation."""
    mixed: tuple[int, Trace] | None
    """Index and trace of the slot in which members' carbon intensities differ most. Each household
    is a bus of the trace."""


@dataclass(frozen=True, slots=True)
class CarbonResult:
    """Carbon results of a run, as recorded on the ledger."""

    slots: tuple[SlotCarbon | None, ...]
    """One entry per slot of the run; None where the slot could not be traced."""
    statements: tuple[CarbonStatementResult, ...]
    """Statements sorted by day, then participant."""
    held_ug: dict[str, int]
    """Carbon held in storage at the end of the run, by participant."""
    residual_ug: int
    """Imbalance over slots, statements and storage, which must be 0."""
    untraced: tuple[str, ...]
    """Slots that could not be traced, each with the reason."""
    mix: CarbonMix

    @property
    def is_complete(self) -> bool:
        """Whether every slot was traced; otherwise the statements lack some of the carbon."""
        return None not in self.slots


@dataclass(frozen=True, slots=True)
class Gate:
    """Trading totals of one gate (bidding round), such as the second, over all slots of a run."""

    orders: int
    trades: int
    traded_wh: int
    turnover_nano: int
    """Total that buyers pay, excluding fees."""


@dataclass(frozen=True, slots=True)
class Book:
    """All orders of one slot, or of one of its gates."""

    slot: Slot
    orders: tuple[PlacedOrder, ...]
    """Orders sorted by participant."""
    state: SlotState | None = None
    """State of the slot after these orders were cleared, with the totals of that gate alone."""
    gates: tuple[Gate, ...] = ()
    """Totals of the whole run for each gate number; empty if slots have a single gate."""


@dataclass(frozen=True, slots=True)
class Gains:
    """Gains from the market compared with the paired run without it.

    A participant counts as a seller in the slots in which its meter injected and as a buyer in the
    others. With separate import and export registers it counts as both.

    Source: [WANG24], section 4.1: seller income and buyer cost against "surplus power grid".
    """

    seller_income_nano: int
    seller_baseline_nano: int
    buyer_cost_nano: int
    buyer_baseline_nano: int

    @property
    def seller_gain_pct(self) -> float | None:
        """Increase in the sellers' income, in percent; None if the baseline is not positive."""
        if self.seller_baseline_nano <= 0:
            return None
        return 100 * (self.seller_income_nano / self.seller_baseline_nano - 1)

    @property
    def buyer_saving_pct(self) -> float | None:
        """Decrease in the buyers' cost, in percent; None if the baseline is not positive."""
        if self.buyer_baseline_nano <= 0:
            return None
        return 100 * (1 - self.buyer_cost_nano / self.buyer_baseline_nano)


@dataclass(frozen=True, slots=True)
class LedgerResult:
    """Location, height and hashes of a run's ledger."""

    path: Path | None
    """Path of the ledger. None for an in-memory run, whose height is 0 and whose hashes are
    empty."""
    height: int
    transactions: int
    record_hash: str
    """Hash of the last block, as accepted by `verify --root`."""
    state_root: str
    market_state_root: str


@dataclass(frozen=True, slots=True)
class UseResult:
    """A participant's consumption on one day and its coverage by certificates."""

    participant_id: str
    day: str
    use: DailyUse
    matched_permille: int | None
    """Share of consumption covered by certificates of the same slot; None without consumption."""
    paid_nano: int
    """Cost of certificates bought on the order book minus the proceeds of those sold."""


@dataclass(frozen=True, slots=True)
class CertificateResult:
    """Certificates of a run, over all zones and days."""

    scheme: str
    certificate_wh: int
    """Energy of one certificate."""
    sources: dict[str, SourceSums]
    """Sums by technology."""
    used_wh: int
    """Total consumption of the members."""
    matched_permille: int | None
    """Share of consumption covered by certificates of the same slot; None without consumption."""
    uses: tuple[UseResult, ...]
    """Daily results sorted by day, then participant."""
    premiums_nano: int
    """Total premiums that members paid for certified energy."""

    @property
    def turnover_nano(self) -> int:
        """Total that members paid each other for certificates on the order book."""
        return sum(max(0, use.paid_nano) for use in self.uses)

    def total(self, name: str) -> int:
        """Add up one field of `SourceSums` over all technologies."""
        return sum(getattr(source, name) for source in self.sources.values())


@dataclass(frozen=True, slots=True)
class RoundScores:
    """Scores at the end of a settlement round, by participant, in millionths of a point."""

    day: str
    credit_micro: dict[str, int]
    """Credit score for fulfilling contracts."""
    score_micro: dict[str, int]
    """Total score over all components."""
    weights: dict[str, int]
    """Voting weights of the validators after this round; empty until they first change."""
    delegates: tuple[str, ...] = ()
    """Validators that voted on this day's blocks. This field and those below are empty unless
    validators are elected."""
    composite_micro: dict[str, int] = field(default_factory=dict)
    """Composite score of [WANG24], which elects the next day's delegates."""
    reputation_micro: dict[str, int] = field(default_factory=dict)
    amount_micro: dict[str, int] = field(default_factory=dict)


@dataclass(slots=True)
class Origin:
    """Origin of the energy that a member bought from other members."""

    participant_id: str
    bought_wh: int = 0
    near_wh: int = 0
    """Energy from members in the same area."""
    green_wh: int = 0
    """Energy from members whose plants get certificates."""
    sellers: dict[str, tuple[bool, bool]] = field(default_factory=dict)
    """For each seller's id: whether it is in the same area, and whether it gets certificates."""


@dataclass(frozen=True, slots=True)
class RunResult:
    """Complete result of a simulation run."""

    scenario: Scenario
    engine: str
    slots: tuple[SlotResult, ...]
    bills: tuple[BillResult, ...]
    """Bills sorted by day, then participant."""
    credits: tuple[CreditResult, ...]
    """Credit notes sorted by day, then participant."""
    own: object
    """Market-specific result. For an order book it is the `Book` of the slot with the most trades,
    or None if no order was placed; the other books would be too large to keep for a year."""
    grid: GridResult | None
    homes: tuple[HomeResult, ...]
    """Results of the members with controllable assets, sorted by participant."""
    forecast: ForecastErrors
    """Forecast errors: ordered energy compared with metered energy, excluding battery flows."""
    carbon: CarbonResult | None
    """Carbon results; None if the scenario has no carbon tracing."""
    gains: Gains
    energy_residual_wh: int
    money_residual_nano: int
    system_nano: dict[str, int]
    """Balance of each system account at the end."""
    ledger: LedgerResult
    receipts: dict[str, int]
    """Number of transactions per result code."""
    sizes: dict[str, int]
    """Sizes of the envelopes, the payloads and the store, in bytes."""
    timings_s: dict[str, float]
    sources: tuple[str, ...]
    """Name and SHA-256 of each file read."""
    remarks: tuple[str, ...]
    """Warnings about repairs to the input data and about anything that was skipped."""
    estimated: dict[tuple[str, str], Estimated] = field(default_factory=dict)
    """Parts of bills that rest on estimated readings, by participant and billing day; bills without
    such readings are omitted."""
    certificates: CertificateResult | None = None
    """Certificate results; None if the scenario has no certificates."""
    allowances: tuple[AllowanceCycleResult, ...] = ()
    """Compliance cycles in chronological order; empty if the scenario has no allowances."""
    allowance_statements: tuple[AllowanceStatementResult, ...] = ()
    """Statements sorted by cycle, then participant."""
    scores: tuple[RoundScores, ...] = ()
    """Scores of each day; empty if members have no scores."""
    origins: tuple[Origin, ...] = ()
    """Origin of each participant's purchases; empty if no member has an area or a preference."""
    changed_members: tuple[str, ...] = ()
    """Ids of the members whose metered energy differs from that in the run without a market."""
    unbilled: tuple[BillResult, ...] = ()
    """Empty bills for unbilled days with a figure to compare, and for members without any bill."""
    charges: dict[str, MemberCharges] = field(default_factory=dict)
    """Grid charges by participant, which are on no daily bill; empty if the scenario has none."""
    homes_without_market: tuple[HomeResult, ...] = ()
    """`homes` in the run without a market."""
    netting_nano: int = 0
    """Part of the gain from covering a member's import with its own export."""
    energy_changes: dict[str, EnergyChange] = field(default_factory=dict)
    """The change of the energy in devices, by the id of each member for which it is not zero."""
    consensus: ConsensusRun | None = None
    """The members' simulated consensus; None if the run had no profile."""
    anchoring: Anchoring | None = None
    spot_check: SpotCheck | None = None
    home_series: HomeSeries | None = field(default=None, repr=False, compare=False)
    """The homes' flows in every slot; None without homes, and in a study."""
    frames: dict[str, Any] = field(default_factory=dict, init=False, repr=False, compare=False)
    """Cache of the run's tables as polars data frames, by name, which reports fill."""

    @property
    def fullest_book(self) -> Book | None:
        """Orders of the slot with the most trades; None in markets without orders."""
        return self.own if isinstance(self.own, Book) else None
