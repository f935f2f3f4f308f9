"""Distances between buses for network fees: impedance, and membership of a low-voltage grid."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.grid import SwitchKind
from gridpact.energy.grid.admittances import build_branches
from gridpact.energy.grid.topology import topology_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.grid import BoolArray, FloatArray, Network

REFERENCE_KV = 0.4
"""Voltage to which impedances are referred, so that those of different levels can be added."""
LOW_VOLTAGE_MAX_KV = 1.0


def compute_distances_ohm(network: Network, buses: Sequence[str]) -> FloatArray:
    """Return the Thevenin impedance |Z_ii + Z_jj - 2 Z_ij| between each pair of supplied buses.

    Only series impedances count, so in a radial grid it is the impedance of the path. External
    grids are ideal and form one node.
    """
    topology, branches = topology_of(network), build_branches(network)
    position = {bus.bus_id: index for index, bus in enumerate(network.buses)}
    count, busbar = len(position), topology.busbar
    nominal_kv = np.array([bus.nominal_kv for bus in network.buses])
    begin, end = busbar[topology.from_bus], busbar[topology.to_bus]
    closed = topology.from_closed & topology.to_closed & (begin != end)
    ratio = REFERENCE_KV / nominal_kv[topology.to_bus]
    z_ohm = (branches.r_ohm + 1j * branches.x_ohm) * ratio**2
    begin, end, y_s = begin[closed], end[closed], 1 / z_ohm[closed]
    rows, columns = np.r_[begin, end, begin, end], np.r_[begin, end, end, begin]
    admittance = np.zeros((count, count), np.complex128)
    np.add.at(admittance, (rows, columns), np.r_[y_s, y_s, -y_s, -y_s])

    is_free = topology.supplied & (busbar == np.arange(count))
    sources = [position[grid.bus] for grid in network.external_grids if grid.in_service]
    is_free[busbar[sources]] = False
    nodes = busbar[[position[bus] for bus in buses]]
    injected = np.zeros((count, len(nodes)), np.complex128)
    injected[nodes, np.arange(len(nodes))] = 1
    voltage = np.zeros_like(injected)
    voltage[is_free] = np.linalg.solve(admittance[np.ix_(is_free, is_free)], injected[is_free])
    mutual = voltage[nodes]
    own = mutual.diagonal()
    distances: FloatArray = np.abs(own[:, None] + own[None, :] - mutual - mutual.T)
    return distances


def find_local_pairs(network: Network, buses: Sequence[str]) -> BoolArray:
    """Return whether each pair of buses is joined at low voltage, without any transformer."""
    switches = tuple(item for item in network.switches if item.kind != SwitchKind.TRANSFORMER)
    islands = topology_of(replace(network, transformers=(), switches=switches)).island
    position = {bus.bus_id: index for index, bus in enumerate(network.buses)}
    rows = [position[bus] for bus in buses]
    is_low = np.array([network.buses[row].nominal_kv <= LOW_VOLTAGE_MAX_KV for row in rows])
    pairs: BoolArray = (islands[rows][:, None] == islands[rows][None, :]) & is_low
    return pairs
