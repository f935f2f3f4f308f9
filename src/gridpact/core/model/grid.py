"""Network elements, power flow results, operating limits and curtailment results.

This module holds data types only; the `grid` package reads, solves and curtails. All power is the
total of a balanced three-phase system.
"""

from dataclasses import dataclass, field, replace
from enum import IntEnum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    IntArray = NDArray[np.int64]
    FloatArray = NDArray[np.float64]
    BoolArray = NDArray[np.bool_]


class BranchEnd(IntEnum):
    """One of the two ends of a branch."""

    FROM = 1
    TO = 2


class EquivalentCircuit(IntEnum):
    """Position of a transformer's magnetizing admittance in its equivalent circuit."""

    T = 1
    """T model: the magnetizing admittance lies between the two halves of the series impedance."""
    PI = 2
    """Pi model: half of the magnetizing admittance lies at each end."""


class SwitchKind(IntEnum):
    """Kind of element that a switch connects to its bus."""

    BUS = 1
    """The switch connects its bus to another bus, without impedance."""
    LINE = 2
    """The switch connects its bus to one end of a line."""
    TRANSFORMER = 3
    """The switch connects its bus to one end of a transformer."""


@dataclass(frozen=True, slots=True)
class Bus:
    """A node of the electrical network."""

    bus_id: str
    name: str
    """Name in the source file; may be empty or duplicated."""
    nominal_kv: float
    """Nominal line-to-line voltage, > 0; the base of per-unit values."""
    in_service: bool
    """If false, the bus is de-energized and all branch ends and switches at it are open."""


@dataclass(frozen=True, slots=True)
class Line:
    """Cable or overhead line, or several identical ones in parallel."""

    line_id: str
    from_bus: str
    to_bus: str
    length_km: float
    """Length, > 0."""
    r_ohm_per_km: float
    """Series resistance per circuit, >= 0."""
    x_ohm_per_km: float
    """Series reactance per circuit."""
    c_nf_per_km: float
    """Capacitance per circuit, >= 0."""
    g_us_per_km: float
    """Insulation conductance per circuit, >= 0."""
    max_i_a: float
    """Continuous current rating per circuit, including derating; infinite if unknown."""
    parallel: int
    """Number of parallel circuits, >= 1."""
    in_service: bool


@dataclass(frozen=True, slots=True)
class Transformer:
    """Nameplate data of a two-winding transformer, or of several identical ones in parallel."""

    transformer_id: str
    from_bus: str
    """Id of the bus at the from-side, which is usually the high-voltage side."""
    to_bus: str
    sn_mva: float
    """Rated power per transformer, > 0."""
    from_kv: float
    """Rated voltage at the from-side, tap in neutral position."""
    to_kv: float
    """Rated voltage at the to-side, tap in neutral position."""
    vk_percent: float
    """Short-circuit voltage, > 0."""
    vkr_percent: float
    """Real part of the short-circuit voltage, 0..vk_percent."""
    pfe_kw: float
    """No-load losses per transformer, >= 0."""
    i0_percent: float
    """No-load current, >= 0."""
    shift_degree: float
    """Phase lag of the to-side behind the from-side: 30 x the clock number of the vector group."""
    tap_end: BranchEnd
    """The winding with the tap changer."""
    tap_position: float
    tap_neutral: float
    """Position at which the rated voltages hold."""
    tap_step_percent: float
    """Voltage change per tap position, in percent of the winding's rated voltage; 0 without a tap
    changer."""
    parallel: int
    """Number of parallel transformers, >= 1."""
    derating: float
    """Share of the rated power that may be used continuously, > 0."""
    circuit: EquivalentCircuit
    in_service: bool
    tap_step_degree: float = 0.0
    """Angle between the winding voltage and the voltage that one tap step adds."""


@dataclass(frozen=True, slots=True)
class ExternalGrid:
    """Upstream grid that acts as the voltage source (slack)."""

    external_grid_id: str
    bus: str
    vm_pu: float
    """Source voltage behind the internal impedance, > 0."""
    va_degree: float
    short_circuit_mva: float
    """Short-circuit power at nominal voltage, > 0; infinite if the voltage is fixed at the bus
    itself."""
    rx_ratio: float
    """R/X ratio of the internal impedance."""
    in_service: bool
    name: str = field(default="", compare=False)
    """Name in the source file; may be empty or duplicated."""
    is_generator: bool = field(default=False, compare=False)
    """Whether the slack is a plant within the network; a power flow treats both alike."""


@dataclass(frozen=True, slots=True)
class Switch:
    """Ideal switch, without impedance."""

    switch_id: str
    bus: str
    kind: SwitchKind
    element: str
    """Id of the other bus, or of the line or transformer that has one end at `bus`."""
    closed: bool


@dataclass(frozen=True, slots=True)
class Shunt:
    """A constant admittance between a bus and earth."""

    shunt_id: str
    bus: str
    conductance_s: float
    """Conductance in siemens; positive if the shunt consumes active power."""
    susceptance_s: float
    """Susceptance in siemens; positive if the shunt is capacitive and injects reactive power."""
    in_service: bool


@dataclass(frozen=True, slots=True)
class VoltageShares:
    """Voltage dependence of a load (ZIP model); the remaining share is constant power."""

    impedance: float = 0.0
    """Constant-impedance share, 0..1, proportional to the square of the voltage."""
    current: float = 0.0
    """Constant-current share, 0..1, proportional to the voltage."""


CONSTANT_POWER = VoltageShares()


@dataclass(frozen=True, slots=True)
class NominalLoad:
    """Load or generator with the power that the source file gives it."""

    load_id: str
    bus: str
    p_w: float
    """Active power at nominal voltage, + = consumption, - = generation."""
    q_var: float
    """Reactive power at nominal voltage, + = inductive consumption."""
    p_shares: VoltageShares = CONSTANT_POWER
    q_shares: VoltageShares = CONSTANT_POWER


@dataclass(frozen=True, slots=True)
class Network:
    """Validated network: ids are unique, references resolve and all values are in range.

    Buses may still lack a path to an external grid; `grid.unsupplied` lists them.
    """

    reference: str
    """Name by which scenarios refer to the network."""
    frequency_hz: float
    buses: tuple[Bus, ...]
    lines: tuple[Line, ...]
    transformers: tuple[Transformer, ...]
    external_grids: tuple[ExternalGrid, ...]
    switches: tuple[Switch, ...]
    shunts: tuple[Shunt, ...]
    loads: tuple[NominalLoad, ...]
    """Nominal loads and generators of the source file. A power flow does not use them unless they
    are passed to it."""
    unsupported: tuple[str, ...]
    """Elements of the source file that are not modelled. An entry that can affect the power flow
    says how."""


@dataclass(frozen=True, slots=True)
class PowerFlow:
    """S solved snapshots of a network with B buses, L branches and E external grids.

    Branches are the lines, then the transformers, in the order of the network. Power into a branch
    is positive at each end, so both ends sum to its losses. Values of a snapshot that did not
    converge, and of buses without supply, are NaN; open branches carry 0.
    """

    bus_ids: tuple[str, ...]
    branch_ids: tuple[str, ...]
    external_grid_ids: tuple[str, ...]
    from_bus: IntArray
    """Bus at the from-end of each branch, as an index into `bus_ids`; shape (L,)."""
    to_bus: IntArray
    """Bus at the to-end of each branch, as an index into `bus_ids`; shape (L,)."""
    busbar: IntArray
    """Busbar of each bus, shape (B,). A busbar is a group of buses joined by closed switches, and
    is identified by the index of its first bus."""
    supplied: BoolArray
    """Shape (B,): whether the bus has a path to an external grid."""
    p_load_w: FloatArray
    """Shape (S, B), net load at the solved voltage, + = consumption; 0 where there is no supply."""
    q_load_var: FloatArray
    """Reactive load of each bus, shape (S, B), + = inductive; 0 where there is no supply."""
    vm_pu: FloatArray
    """Voltage magnitude of each bus in per unit, shape (S, B)."""
    va_degree: FloatArray
    """Voltage angle of each bus, shape (S, B)."""
    p_from_mw: FloatArray
    """Active power into each branch at its from-end, shape (S, L)."""
    p_to_mw: FloatArray
    """Active power into each branch at its to-end, shape (S, L)."""
    q_from_mvar: FloatArray
    """Reactive power into each branch at its from-end, shape (S, L)."""
    q_to_mvar: FloatArray
    """Reactive power into each branch at its to-end, shape (S, L)."""
    current_a: FloatArray
    """Shape (S, L), current at the more heavily loaded end."""
    loading_percent: FloatArray
    """Shape (S, L), current relative to the branch rating; NaN if the rating is unknown."""
    p_external_mw: FloatArray
    """Active power of each external grid, shape (S, E), + = into the network."""
    losses_w: FloatArray
    """Shape (S,), total losses of branches and shunts."""
    converged: BoolArray
    """Whether the solver converged for each snapshot, shape (S,)."""

    def snapshot(self, number: int) -> PowerFlow:
        """Return one snapshot, as if it had been solved alone."""
        row = slice(number, number + 1)
        return replace(self, **{name: getattr(self, name)[row] for name in _BY_SNAPSHOT})


_BY_SNAPSHOT = (
    *("p_load_w", "q_load_var", "vm_pu", "va_degree", "p_from_mw", "p_to_mw", "q_from_mvar"),
    *("q_to_mvar", "current_a", "loading_percent", "p_external_mw", "losses_w", "converged"),
)
"""Fields of `PowerFlow` that have one row per snapshot."""


@dataclass(frozen=True, slots=True)
class GridLimits:
    """Operating limits for voltage and branch loading."""

    vm_min_pu: float = 0.9
    vm_max_pu: float = 1.1
    """Upper voltage limit. EN 50160:2010, section 4.2.2, allows nominal voltage +/- 10 % in
    low-voltage grids."""
    loading_max_percent: float = 100.0
    """Maximum loading, in percent of the branch's continuous current rating."""


class LimitKind(IntEnum):
    """Kind of limit violation."""

    LOADING = 1
    """A branch is overloaded."""
    UNDERVOLTAGE = 2
    OVERVOLTAGE = 3
    COLLAPSE = 4
    """The power flow has no solution because the grid cannot carry the load."""


@dataclass(frozen=True, slots=True)
class Violation:
    """Violation of an operating limit."""

    kind: LimitKind
    snapshot: int
    """Index of the snapshot in the power flow."""
    element: str
    """Id of the branch or bus; empty if a collapse cannot be located."""
    value: float
    """The violating value: loading in percent or voltage in per unit; NaN for a collapse."""
    limit: float
    """Violated limit, in the unit of `value`."""
    severity: float
    """Relative excess; infinite for a collapse. 0.2 is a loading 20 % above its limit, or a
    deviation from 1 pu that is 20 % larger than allowed."""

    def __str__(self) -> str:
        if self.kind == LimitKind.COLLAPSE:
            at = f" near bus {self.element}" if self.element else ""
            return f"snapshot {self.snapshot}: the voltage collapses{at}"
        if self.kind == LimitKind.LOADING:
            return (
                f"snapshot {self.snapshot}: branch {self.element} is loaded {self.value:.1f} %, "
                f"above {self.limit:.1f} %"
            )
        side = "below" if self.kind == LimitKind.UNDERVOLTAGE else "above"
        return (
            f"snapshot {self.snapshot}: bus {self.element} has {self.value:.4f} pu, "
            f"{side} {self.limit:.4f} pu"
        )


class CurtailmentRule(IntEnum):
    """Rule that selects the trades to curtail under congestion."""

    PRO_RATA = 1
    """Curtail all trades that load the binding constraint by the same share."""
    LAST_IN_FIRST_OUT = 2
    """Curtail the trades that load the binding constraint from newest to oldest."""


@dataclass(frozen=True, slots=True)
class BusTrade:
    """Trade expressed as one slot's energy from one bus to another."""

    trade_id: str
    seller_bus: str
    buyer_bus: str
    energy_wh: int
    """Traded energy, >= 0."""
    made: int
    """Position in the order in which trades were made; ties are broken by trade id."""


@dataclass(frozen=True, slots=True)
class DeliverableTrade:
    """Deliverable and curtailed energy of one trade."""

    trade_id: str
    delivered_wh: int
    curtailed_wh: int
    """Curtailed energy, >= 0; with `delivered_wh` it sums to the traded energy."""
    bound_by: tuple[str, ...]
    """Ids of the branches and buses whose limits caused the curtailment, in order. If the seller's
    or buyer's bus has no supply, it is that bus's id."""


@dataclass(frozen=True, slots=True)
class Curtailment:
    """Result of curtailing one slot's trades to the grid limits."""

    trades: tuple[DeliverableTrade, ...]
    """Trades in input order."""
    binding: tuple[Violation, ...]
    """Violations in the order in which curtailment resolved them, each with its value just before
    it was resolved."""
    pre_existing: tuple[Violation, ...]
    """Violations that exist without any trade, worst first; curtailment cannot resolve them."""

    @property
    def curtailed_wh(self) -> int:
        """Total curtailed energy of all trades."""
        return sum(trade.curtailed_wh for trade in self.trades)
