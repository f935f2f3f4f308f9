"""Carbon accounting for energy storage, which absorbs its bus's mix and releases it later.

Charging is a load at the bus's intensity, and discharging is a source at the unit's own:
E += eta_c P_c - P_d / eta_d,  C += rho_bus P_c - e P_d,  e = C / (eta_d E).
Storage losses raise the intensity of the remaining energy, so all absorbed carbon is released.
"""

# For `inspect.signature` of public names, since importing `Tracer` would form a cycle.
from __future__ import annotations  # noqa: TID251

from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.model.carbon import LoadKind, SolvedFlow, SourceKind, Trace
from gridpact.energy.carbon.checks import locate_snapshot

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.carbon import FloatArray
    from gridpact.energy.carbon.checks import Locate
    from gridpact.energy.carbon.tracing import Tracer

EMPTY_MWH = 1e-9
"""Energy (1 mWh) below which a unit counts as empty and has no intensity."""
ROUNDING = 1e-9
"""Relative tolerance on energy limits, for floating-point rounding in schedules."""


@dataclass(frozen=True, slots=True)
class Store:
    """A storage unit with its current energy and carbon content."""

    store_id: str
    """Id of both its source and its load in the network."""
    energy_mwh: float
    """Stored energy, >= 0."""
    carbon_t: float
    """Carbon attributed to the stored energy, >= 0; the caller chooses the initial value."""
    charge_efficiency: float
    """Charging efficiency, above 0 and up to 1."""
    discharge_efficiency: float
    """Discharging efficiency, above 0 and up to 1."""
    capacity_mwh: float = np.inf
    """Energy capacity, > 0."""

    @property
    def t_per_mwh(self) -> float:
        """Carbon intensity of discharged energy; NaN if the unit is empty."""
        if self.energy_mwh <= EMPTY_MWH:
            return float("nan")
        return self.carbon_t / (self.discharge_efficiency * self.energy_mwh)


@dataclass(frozen=True, slots=True)
class StoredTrace:
    """A trace together with the resulting storage states."""

    trace: Trace
    stores: tuple[Store, ...]
    """States after the last snapshot, from which the next batch starts."""
    energy_mwh: FloatArray
    """Stored energy of each unit after each snapshot, shape (T, stores)."""
    carbon_t: FloatArray
    """Stored carbon of each unit after each snapshot, shape (T, stores)."""


def trace_with_stores(
    tracer: Tracer,
    flow: SolvedFlow,
    t_per_mwh: FloatArray,
    stores: Sequence[Store],
    hours: float,
    locate: Locate = locate_snapshot,
) -> StoredTrace:
    """Trace snapshots sequentially, because discharge intensity depends on earlier charging.

    Args:
        tracer: tracer of the flow's network, where each unit's id names a source and a load.
        flow: T snapshots, in chronological order.
        t_per_mwh: shape (G,) or (T, G); the values for storage units are ignored.
        stores: storage states before the first snapshot.
        hours: duration of a snapshot, > 0.
        locate: returns the name of a row's snapshot in messages.

    Raises:
        InputError: as for `trace`; also if a unit is not in the network, has values out of range,
            discharges more than it holds, or exceeds its capacity.
        TracingError: as for `trace`.

    Source: [SUN23] has no storage. Ours: the equations in the module docstring. A snapshot's shares
    do not depend on intensities, but one sweep gives the intensity of every bus, so sequential
    sweeps cost less than computing the shares of all units.
    """
    check_stores(stores, hours)
    indices = [_find_indices(flow, store.store_id) for store in stores]
    intensity = np.array(np.broadcast_to(t_per_mwh, flow.p_source_mw.shape), dtype=np.float64)
    energy, carbon = (np.empty((len(intensity), len(stores))) for _ in range(2))
    parts = []
    states = list(stores)
    for t in range(len(intensity)):
        where = partial(_locate_after, locate, t)
        for n, (source, _) in enumerate(indices):
            intensity[t, source] = _discharge_intensity(
                states[n], flow.p_source_mw[t, source], hours, where
            )
        snapshot_flow = SolvedFlow(
            flow.network,
            *(values[t : t + 1] for values in (flow.p_source_mw, flow.p_load_mw)),
            *(values[t : t + 1] for values in (flow.p_from_mw, flow.p_to_mw)),
        )
        parts.append(tracer.trace(snapshot_flow, intensity[t : t + 1], where))
        for n, (source, load) in enumerate(indices):
            charged_t = float(parts[-1].load_t_per_h[0, load]) * hours
            discharged_mwh = float(flow.p_source_mw[t, source]) * hours
            charged_mwh = float(flow.p_load_mw[t, load]) * hours
            states[n] = _advance(states[n], charged_mwh, charged_t, discharged_mwh)
            _check_capacity(states[n], charged_mwh, where)
            energy[t, n], carbon[t, n] = states[n].energy_mwh, states[n].carbon_t
    bus = np.concatenate([part.bus_t_per_mwh for part in parts])
    branch = np.concatenate([part.branch_t_per_mwh for part in parts])
    return StoredTrace(Trace(flow, intensity, bus, branch), tuple(states), energy, carbon)


def _locate_after(locate: Locate, first: int, row: int) -> str:
    return locate(first + row)


def _advance(store: Store, charged_mwh: float, charged_t: float, discharged_mwh: float) -> Store:
    """Return a storage unit's state after one snapshot; it discharges before it charges."""
    remaining_mwh = store.energy_mwh - discharged_mwh / store.discharge_efficiency
    discharged_t = 0.0 if discharged_mwh == 0.0 else store.t_per_mwh * discharged_mwh
    return replace(
        store,
        energy_mwh=max(0.0, remaining_mwh + store.charge_efficiency * charged_mwh),
        carbon_t=max(0.0, store.carbon_t - discharged_t) + charged_t,
    )


def _check_capacity(store: Store, charged_mwh: float, locate: Locate) -> None:
    """Reject a state that exceeds the unit's capacity."""
    if store.energy_mwh > store.capacity_mwh * (1 + ROUNDING):
        message = (
            f"holds {store.energy_mwh:g} MWh after charging {charged_mwh:g} MWh; allowed: up to "
            f"its capacity of {store.capacity_mwh:g} MWh; correct its schedule or its capacity_mwh"
        )
        raise InputError([Problem(f"{locate(0)}: store {store.store_id}", message)])


def _discharge_intensity(store: Store, p_mw: float, hours: float, locate: Locate) -> float:
    """Return the carbon intensity of a unit's discharge; reject discharging more than it holds."""
    if p_mw == 0.0:
        return 0.0
    max_mw = store.energy_mwh * store.discharge_efficiency / hours
    if not p_mw <= max_mw * (1 + ROUNDING) or store.energy_mwh <= EMPTY_MWH:
        message = (
            f"discharges {p_mw:g} MW, but its stored energy allows at most {max_mw:g} MW; correct "
            "its schedule or its initial energy"
        )
        raise InputError([Problem(f"{locate(0)}: store {store.store_id}", message)])
    return store.t_per_mwh


def check_stores(stores: Sequence[Store], hours: float) -> None:
    """Validate storage parameters and the snapshot duration.

    Raises:
        InputError: values out of range, by store.
    """
    problems = []
    if not 0.0 < hours < np.inf:
        problems.append(Problem("hours", f"{hours:g} is not allowed; allowed: above 0"))
    for store in stores:
        for name in ("energy_mwh", "carbon_t"):
            if not 0.0 <= getattr(store, name) < np.inf:
                message = f"{name} {getattr(store, name):g} is not allowed; allowed: >= 0"
                problems.append(Problem(f"store {store.store_id}", message))
        for name in ("charge_efficiency", "discharge_efficiency"):
            if not 0.0 < getattr(store, name) <= 1.0:
                message = f"{name} {getattr(store, name):g} is not allowed; allowed: 0 to 1"
                problems.append(Problem(f"store {store.store_id}", message))
        if not store.capacity_mwh > 0.0 or store.energy_mwh > store.capacity_mwh * (1 + ROUNDING):
            message = f"capacity_mwh {store.capacity_mwh:g} is not allowed; allowed: above 0 and"
            message = f"{message} not below energy_mwh, {store.energy_mwh:g}; correct one of them"
            problems.append(Problem(f"store {store.store_id}", message))
    if problems:
        raise InputError(problems)


def _find_indices(flow: SolvedFlow, store_id: str) -> tuple[int, int]:
    """Return a storage unit's index among the sources and among the loads."""
    network = flow.network
    indices = []
    for ids, kinds, kind, side in (
        (network.source_ids, network.source_kind, SourceKind.STORE, "source"),
        (network.load_ids, network.load_kind, LoadKind.CHARGING, "load"),
    ):
        matches = [
            i for i, element_id in enumerate(ids) if element_id == store_id and kinds[i] == kind
        ]
        if len(matches) != 1:
            message = (
                f"must match exactly one {side} of the kind {kind.name} in the network; add it "
                "there"
            )
            raise InputError([Problem(f"store {store_id}", message)])
        indices.append(matches[0])
    return indices[0], indices[1]
