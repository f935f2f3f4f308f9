"""Inputs and results of carbon flow tracing.

This module holds data types only; the `carbon` package does the tracing. Power is active power in
MW, intensities are in t/MWh (equal to kg/kWh) and carbon flows in t/h. Arrays of T snapshots have
the shape (T, elements).
"""

from dataclasses import dataclass
from enum import IntEnum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

type IntArray = NDArray[np.int64]
type FloatArray = NDArray[np.float64]


class SourceKind(IntEnum):
    """Origin of a source's emissions."""

    GENERATION = 1
    """Emitted at the source."""
    IMPORT = 2
    """Emitted upstream of an external grid connection."""
    STORE = 3
    """Emitted earlier and released by a discharging storage unit."""


class LoadKind(IntEnum):
    """Destination of the carbon that a load withdraws."""

    CONSUMPTION = 1
    EXPORT = 2
    """Exported to an external grid."""
    CHARGING = 3
    """Charged into a storage unit."""
    SHUNT = 4
    """Lost at the bus, in shunts and as iron losses."""


@dataclass(frozen=True, slots=True)
class FlowNetwork:
    """Topology shared by all snapshots: B buses, L branches, G sources and K loads."""

    bus_ids: tuple[str, ...]
    branch_ids: tuple[str, ...]
    from_bus: IntArray
    """Bus at the from-end of each branch, as an index into `bus_ids`; shape (L,). Power may flow in
    either direction."""
    to_bus: IntArray
    """Bus at the to-end of each branch, as an index into `bus_ids`; shape (L,)."""
    source_ids: tuple[str, ...]
    source_bus: IntArray
    """Bus index of each source, shape (G,); a bus may have several sources."""
    source_kind: IntArray
    """`SourceKind` of each source, shape (G,)."""
    load_ids: tuple[str, ...]
    load_bus: IntArray
    """Bus index of each load, shape (K,); a bus may have several loads."""
    load_kind: IntArray
    """`LoadKind` of each load, shape (K,)."""


@dataclass(frozen=True, slots=True)
class SolvedFlow:
    """T solved snapshots of active power.

    Power into a branch is positive at each end, so the two ends sum to its loss. Elements that are
    out of service carry 0.
    """

    network: FlowNetwork
    p_source_mw: FloatArray
    """Power of each source, shape (T, G), >= 0; 0 for a unit that is off."""
    p_load_mw: FloatArray
    """Power of each load, shape (T, K), >= 0."""
    p_from_mw: FloatArray
    """Power into each branch at its from-end, shape (T, L)."""
    p_to_mw: FloatArray
    """Power into each branch at its to-end, shape (T, L)."""


@dataclass(frozen=True, slots=True)
class FlowToTrace:
    """One or more snapshots with the emission intensities of their sources."""

    flow: SolvedFlow
    low_t_per_mwh: FloatArray
    """Lower bound of each source's carbon intensity, shape (T, G). It is NaN only for units that
    are off and for storage units, which track their own intensity."""
    high_t_per_mwh: FloatArray
    """Upper bound of each source's carbon intensity, shape (T, G). It equals the lower bound if the
    intensity is known exactly."""
    start_s: IntArray | None = None
    """Shape (T,), start of each snapshot in Unix seconds; None if unknown."""


@dataclass(frozen=True, slots=True)
class Trace:
    """Carbon intensities and flows of T solved snapshots."""

    flow: SolvedFlow
    source_t_per_mwh: FloatArray
    """Carbon intensity of each source, as passed to the tracing; shape (T, G)."""
    bus_t_per_mwh: FloatArray
    """Shape (T, B), intensity of the power that leaves each bus; NaN where nothing flows."""
    branch_t_per_mwh: FloatArray
    """Shape (T, L), intensity in the branch; NaN where nothing flows."""

    @property
    def source_t_per_h(self) -> FloatArray:
        """Shape (T, G), carbon that each source injects."""
        return _compute_carbon_flow(self.flow.p_source_mw, self.source_t_per_mwh)

    @property
    def load_t_per_h(self) -> FloatArray:
        """Shape (T, K), carbon that each load withdraws."""
        return _compute_carbon_flow(
            self.flow.p_load_mw, self.bus_t_per_mwh[:, self.flow.network.load_bus]
        )

    @property
    def branch_t_per_h(self) -> FloatArray:
        """Shape (T, L), carbon that enters each branch."""
        entering = self.flow.p_from_mw.clip(min=0.0) + self.flow.p_to_mw.clip(min=0.0)
        return _compute_carbon_flow(entering, self.branch_t_per_mwh)

    @property
    def loss_t_per_h(self) -> FloatArray:
        """Shape (T, L), carbon of each branch's loss, with the sign of the loss."""
        return _compute_carbon_flow(self.flow.p_from_mw + self.flow.p_to_mw, self.branch_t_per_mwh)

    @property
    def residual_t_per_h(self) -> FloatArray:
        """Shape (T,): carbon of the sources minus that of loads and losses.

        It equals the power mismatch at each bus times the intensity there, so it is close to zero.
        """
        out = self.load_t_per_h.sum(axis=1) + self.loss_t_per_h.sum(axis=1)
        residual: FloatArray = self.source_t_per_h.sum(axis=1) - out
        return residual


def _compute_carbon_flow(p_mw: FloatArray, t_per_mwh: FloatArray) -> FloatArray:
    """Multiply power by intensity; the NaN intensity of a zero flow gives zero carbon."""
    carbon: FloatArray = p_mw * t_per_mwh
    carbon[t_per_mwh != t_per_mwh] = 0.0  # noqa: PLR0124 - NaN, without numpy
    return carbon


@dataclass(frozen=True, slots=True)
class SourceShares:
    """Distribution of selected sources' power in one snapshot, as sparse columns.

    Column i holds the power of source `sources[i]` through each bus that it reaches: entries
    `start[i]` to `start[i + 1]` of `bus` and `p_mw`.
    """

    sources: IntArray
    """Indices into the network's sources."""
    start: IntArray
    """Column offsets; one more than there are sources."""
    bus: IntArray
    p_mw: FloatArray
    """Part of the power through the bus that comes from the source, > 0."""


@dataclass(frozen=True, slots=True)
class Allocation:
    """Exactly balanced carbon allocation of one delivery slot, in integer micrograms."""

    emitted_ug: tuple[int, ...]
    """Carbon per source, including imports and storage, in network order."""
    load_ug: tuple[int, ...]
    """Carbon per load, including exports, charging and shunts."""
    loss_ug: tuple[int, ...]
    """Carbon per branch loss; negative where a branch of an equivalent circuit gains power."""
    generated_ug: int
    imported_ug: int
    consumed_ug: int
    lost_ug: int
    """Carbon of the losses in branches and shunts."""
    stored_ug: int
    """Carbon charged minus carbon discharged."""
    exported_ug: int

    @property
    def residual_ug(self) -> int:
        """Generated + imported - consumed - lost - stored - exported: always 0."""
        outflow_ug = self.consumed_ug + self.lost_ug + self.stored_ug + self.exported_ug
        return self.generated_ug + self.imported_ug - outflow_ug
