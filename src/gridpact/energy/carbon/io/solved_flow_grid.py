"""Conversion of a power flow from `grid` to the input of carbon tracing.

The flow through closed switches is undetermined, so a busbar is one node for tracing, as it is for
the power flow. The node has the id of the busbar's first bus.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.model.carbon import FlowNetwork, LoadKind, SolvedFlow, SourceKind
from gridpact.core.units import W_PER_MW
from gridpact.energy.carbon import MeterPolicy, metered
from gridpact.energy.carbon.io.solved_flow_units import Unit, attach_units

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from gridpact.core.model.carbon import FloatArray, IntArray
    from gridpact.core.model.grid import Network, PowerFlow

    BoolArray = NDArray[np.bool_]

SHOWN_MAX = 20


def flow_to_trace(
    network: Network,
    flow: PowerFlow,
    generated_w: FloatArray | None = None,
    policy: MeterPolicy = MeterPolicy.GROSS,
    plants: BoolArray | None = None,
) -> SolvedFlow:
    """Identify the sources and loads in the snapshots of a power flow.

    Sources are the external grids by id, then `generation:BUS` for each bus that feeds in. Loads
    are the buses by id, then `export:GRID` and `shunt:SHUNT`.

    Args:
        network: a network with B buses.
        flow: S snapshots of that network.
        generated_w: shape (S, B), >= 0, generation at each bus, already subtracted in the power
            flow's net load. If omitted, only the net load is known: buses that feed in are sources
            and the others are loads.
        policy: whether a bus's load and generation are traced separately or netted.
        plants: shape (B,), mask of the buses with a source; defaults to those that generate in
            these snapshots. For a batch of a longer series, pass the mask of the whole series.

    Raises:
        InputError: snapshots did not converge (listed by number), a shape is wrong, or generation
            is negative.
    """
    failed = np.flatnonzero(~flow.converged)
    if len(failed):
        problems = [
            Problem(f"snapshot {snapshot}", "the power flow did not converge; correct its loads")
            for snapshot in failed[:SHOWN_MAX].tolist()
        ]
        raise InputError(problems)
    generated = np.maximum(-flow.p_load_w, 0.0) if generated_w is None else generated_w
    if generated.shape != flow.p_load_w.shape or not (generated >= 0.0).all():
        message = f"allowed: shape {flow.p_load_w.shape}, >= 0; give W by snapshot and bus"
        raise InputError([Problem("generated_w", message)])
    generated = np.where(flow.supplied, generated, 0.0)
    load = flow.p_load_w + generated
    if not (load >= -1e-6 * (1.0 + generated)).all():
        snapshot, bus = np.argwhere(~(load >= -1e-6 * (1.0 + generated)))[0].tolist()
        message = (
            f"feeds in {-flow.p_load_w[snapshot, bus]:g} W, more than the "
            f"{generated[snapshot, bus]:g} W generated there; correct generated_w"
        )
        raise InputError([Problem(f"snapshot {snapshot}: bus {flow.bus_ids[bus]}", message)])
    load, injected = metered(np.maximum(load, 0.0), generated, policy)
    feeding = np.flatnonzero(injected.any(axis=0) if plants is None else plants)
    shunt_ids, shunt_bus, shunt_w = live_shunts(network, flow)
    busbars, node_index = np.unique(flow.busbar, return_inverse=True)
    node_of = {bus.bus_id: int(node_index[i]) for i, bus in enumerate(network.buses)}
    grid_bus = np.array([node_of[grid.bus] for grid in network.external_grids], dtype=np.int64)
    kinds = [
        [SourceKind.IMPORT] * len(grid_bus) + [SourceKind.GENERATION] * len(feeding),
        [LoadKind.CONSUMPTION] * len(node_of)
        + [LoadKind.EXPORT] * len(grid_bus)
        + [LoadKind.SHUNT] * len(shunt_ids),
    ]
    flow_network = FlowNetwork(
        bus_ids=tuple(flow.bus_ids[i] for i in busbars.tolist()),
        branch_ids=flow.branch_ids,
        from_bus=node_index[flow.from_bus].astype(np.int64),
        to_bus=node_index[flow.to_bus].astype(np.int64),
        source_ids=(
            *flow.external_grid_ids,
            *(f"generation:{flow.bus_ids[i]}" for i in feeding.tolist()),
        ),
        source_bus=np.concatenate([grid_bus, node_index[feeding]]).astype(np.int64),
        source_kind=np.array(kinds[0], dtype=np.int64),
        load_ids=(
            *flow.bus_ids,
            *(f"export:{name}" for name in flow.external_grid_ids),
            *(f"shunt:{name}" for name in shunt_ids),
        ),
        load_bus=np.concatenate([node_index, grid_bus, node_index[shunt_bus]]).astype(np.int64),
        load_kind=np.array(kinds[1], dtype=np.int64),
    )
    external = np.nan_to_num(flow.p_external_mw)
    return SolvedFlow(
        flow_network,
        np.hstack([np.maximum(external, 0.0), injected[:, feeding] / W_PER_MW]),
        np.hstack([load / W_PER_MW, np.maximum(-external, 0.0), shunt_w / W_PER_MW]),
        np.nan_to_num(flow.p_from_mw),
        np.nan_to_num(flow.p_to_mw),
    )


def solve_nominal(network: Network, policy: MeterPolicy = MeterPolicy.GROSS) -> SolvedFlow:
    """Solve the power flow at the network's nominal load, with a source for each generator.

    Raises:
        SolveError: the power flow has no solution.
    """
    from gridpact.energy.grid import GridModel, nominal_load, require_converged

    model = GridModel(network)
    p_w, q_var, following = nominal_load(network)
    flow = model.flow(p_w, q_var, following)
    require_converged(model, flow, following)
    units = _list_units(network, flow)
    # A slack generator is among the units, so it must not be an import as well.
    grids = tuple(grid for grid in network.external_grids if not grid.is_generator)
    flow = replace(
        flow,
        external_grid_ids=tuple(grid.external_grid_id for grid in grids),
        p_external_mw=flow.p_external_mw[:, [not g.is_generator for g in network.external_grids]],
    )
    return attach_units(flow_to_trace(replace(network, external_grids=grids), flow), units, policy)


def node_indices(flow: PowerFlow) -> IntArray:
    """Return the index of each bus's node in the traced network, shape (B,)."""
    node_index: IntArray = np.unique(flow.busbar, return_inverse=True)[1]
    return node_index


def _list_units(network: Network, flow: PowerFlow) -> list[Unit]:
    """Return the network's nominal loads and generators with their power at the solved voltages."""
    from gridpact.energy.grid.loads import factor_at

    bus_index = {bus.bus_id: i for i, bus in enumerate(network.buses)}
    powers_mw = np.nan_to_num(flow.p_external_mw[0]).tolist()
    units = [
        Unit(grid.external_grid_id, bus_index[grid.bus], p_mw)
        for grid, p_mw in zip(network.external_grids, powers_mw, strict=True)
        if grid.is_generator
    ]
    for load in network.loads:
        bus = bus_index[load.bus]
        factor = factor_at(load.p_shares, flow.vm_pu[:, bus]).item() if flow.supplied[bus] else 0.0
        units.append(Unit(load.load_id, bus, -load.p_w * factor / W_PER_MW))
    return units


def live_shunts(network: Network, flow: PowerFlow) -> tuple[list[str], IntArray, FloatArray]:
    """Return the ids, bus indices and losses in W, shape (S, shunts), of energised lossy shunts."""
    bus_index = {bus.bus_id: i for i, bus in enumerate(network.buses)}
    live = [
        shunt
        for shunt in network.shunts
        if shunt.in_service and shunt.conductance_s > 0.0 and flow.supplied[bus_index[shunt.bus]]
    ]
    bus = np.array([bus_index[shunt.bus] for shunt in live], dtype=np.int64)
    nominal_v = np.array([1000 * network.buses[i].nominal_kv for i in bus.tolist()])
    conductance = np.array([shunt.conductance_s for shunt in live])
    power_w = conductance * (flow.vm_pu[:, bus] * nominal_v) ** 2
    return [shunt.shunt_id for shunt in live], bus, power_w
