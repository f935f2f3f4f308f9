"""Conversion of a network to power-grid-model's input arrays; no other module imports it.

power-grid-model comes with the `grid` extra. Buses joined by closed switches become one node, and
every line and transformer becomes a generic branch.
"""

from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.errors import InputError, Problem, install

if TYPE_CHECKING:
    from collections.abc import Sequence

    from power_grid_model import PowerGridModel

    from gridpact.core.model.grid import BoolArray, IntArray, Network, NominalLoad
    from gridpact.energy.grid.admittances import Branches
    from gridpact.energy.grid.topology import Topology

IDEAL_VA = 1e20
"""Short-circuit power of an ideal source; a million MVA changes its voltage by 1e-8 pu."""
FIRST_LOAD, FIRST_BRANCH, FIRST_SHUNT, FIRST_SOURCE, FIRST_ZIP_LOAD = (
    number << 26 for number in (1, 2, 3, 4, 5)
)
"""First id of each component type; the solver's ids are global, and busbars start at 0."""
CONSTANT_POWER, CONSTANT_IMPEDANCE, CONSTANT_CURRENT = 0, 1, 2
"""The solver's codes for the voltage dependence of a load."""

Columns = dict[str, Any]
"""Attributes of one component type; each is an array, or one value for all components."""


def build_solver(
    network: Network,
    topology: Topology,
    branches: Branches,
    node_index: IntArray,
    bypassed: BoolArray,
    following: Sequence[NominalLoad] = (),
) -> PowerGridModel:
    """Build the solver's model of a network.

    Args:
        network: a network with B buses and L branches.
        node_index: shape (B,), index of each bus's busbar, 0..N-1.
        bypassed: shape (L,), lines with both ends on one busbar; only their shunts remain.
        following: voltage-dependent loads, the same in every snapshot.

    Raises:
        InputError: power-grid-model is not installed.
    """
    try:
        from power_grid_model import PowerGridModel, initialize_array
    except ImportError as error:
        message = f"a power flow needs power-grid-model; {install('grid')}"
        raise InputError([Problem("power-grid-model", message)]) from error

    busbars = int(node_index.max()) + 1
    nominal_v = np.empty(busbars + 1)
    nominal_v[node_index] = [1000 * bus.nominal_kv for bus in network.buses]
    nominal_v[busbars] = nominal_v[0]
    node_of = {bus.bus_id: int(node_index[index]) for index, bus in enumerate(network.buses)}
    components: dict[str, Columns] = {
        "node": {"id": np.arange(busbars + 1), "u_rated": nominal_v},
        "sym_load": {
            "id": FIRST_LOAD + np.arange(busbars),
            "node": np.arange(busbars),
            "status": 1,
            "type": CONSTANT_POWER,
            "p_specified": 0.0,
            "q_specified": 0.0,
        },
        "generic_branch": _branch_columns(topology, branches, node_index, bypassed),
        "shunt": _shunt_columns(
            network, node_of, branches, node_index[topology.from_bus], bypassed
        ),
        "source": _source_columns(network, node_of),
        "sym_gen": _zip_load_columns(following, node_of),
    }
    arrays = {}
    for kind, columns in components.items():
        arrays[kind] = initialize_array("input", kind, len(columns["id"]))
        for name, values in columns.items():
            arrays[kind][name] = values
    return PowerGridModel(arrays)


def _branch_columns(
    topology: Topology, branches: Branches, node_index: IntArray, bypassed: BoolArray
) -> Columns:
    """Return the solver's input arrays for all branches that closed switches do not bypass.

    The solver needs two distinct nodes per branch. A line that starts at a busbar and has an open
    end at the same busbar therefore gets a spare node for its open end.
    """
    spare = int(node_index.max()) + 1
    from_bus, to_bus = node_index[topology.from_bus], node_index[topology.to_bus]
    loop = from_bus == to_bus
    to_bus = np.where(loop & ~topology.to_closed, spare, to_bus)
    from_bus = np.where(loop & topology.to_closed & ~topology.from_closed, spare, from_bus)
    included = np.flatnonzero(~bypassed)
    return {
        "id": FIRST_BRANCH + included,
        "from_node": from_bus[included],
        "to_node": to_bus[included],
        "from_status": topology.from_closed[included],
        "to_status": topology.to_closed[included],
        "r1": branches.r_ohm[included],
        "x1": branches.x_ohm[included],
        "g1": branches.g_s[included],
        "b1": branches.b_s[included],
        "k": branches.ratio[included],
        "theta": branches.shift_radian[included],
        "sn": 1.0,  # Unused, because `GridModel` computes the loading itself.
    }


def _shunt_columns(
    network: Network,
    node_of: dict[str, int],
    branches: Branches,
    from_bus: IntArray,
    bypassed: BoolArray,
) -> Columns:
    """Return the columns of the shunts, including bypassed lines, which act as shunts."""
    rows = [
        (node_of[shunt.bus], shunt.conductance_s, shunt.susceptance_s)
        for shunt in network.shunts
        if shunt.in_service
    ]
    rows += [
        (int(from_bus[line]), branches.g_s[line], branches.b_s[line])
        for line in np.flatnonzero(bypassed)
    ]
    return {
        "id": FIRST_SHUNT + np.arange(len(rows)),
        "node": [row[0] for row in rows],
        "status": 1,
        "g1": [row[1] for row in rows],
        "b1": [row[2] for row in rows],
    }


def _zip_load_columns(loads: Sequence[NominalLoad], node_of: dict[str, int]) -> Columns:
    """Model voltage-dependent loads as generators with negative power.

    Using a separate component type lets a batch update set all of `sym_load` without listing ids.
    """
    rows = []
    for load in loads:
        p, q = load.p_shares, load.q_shares
        for kind, p_share, q_share in (
            (CONSTANT_POWER, 1 - p.impedance - p.current, 1 - q.impedance - q.current),
            (CONSTANT_IMPEDANCE, p.impedance, q.impedance),
            (CONSTANT_CURRENT, p.current, q.current),
        ):
            rows.append((node_of[load.bus], kind, -load.p_w * p_share, -load.q_var * q_share))
    return {
        "id": FIRST_ZIP_LOAD + np.arange(len(rows)),
        "node": [row[0] for row in rows],
        "status": 1,
        "type": [row[1] for row in rows],
        "p_specified": [row[2] for row in rows],
        "q_specified": [row[3] for row in rows],
    }


def _source_columns(network: Network, node_of: dict[str, int]) -> Columns:
    buses_in_service = {bus.bus_id for bus in network.buses if bus.in_service}
    grids = network.external_grids
    return {
        "id": FIRST_SOURCE + np.arange(len(grids)),
        "node": [node_of[grid.bus] for grid in grids],
        "status": [grid.in_service and grid.bus in buses_in_service for grid in grids],
        "u_ref": [grid.vm_pu for grid in grids],
        "u_ref_angle": np.radians([grid.va_degree for grid in grids]),
        "sk": [min(grid.short_circuit_mva * 1e6, IDEAL_VA) for grid in grids],
        "rx_ratio": [grid.rx_ratio for grid in grids],
    }
