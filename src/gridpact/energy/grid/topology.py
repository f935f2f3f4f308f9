"""Topology processing: busbars, open branch ends, islands and energised buses."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import Problem
from gridpact.core.model.grid import SwitchKind

if TYPE_CHECKING:
    from gridpact.core.model.grid import BoolArray, IntArray, Line, Network, Transformer

LISTED_IDS_MAX = 12
"""Maximum number of ids listed in one message."""


@dataclass(frozen=True, slots=True)
class Topology:
    """Connectivity of B buses and L branches, with switch states and service flags applied."""

    busbar: IntArray
    """Index of the first bus that closed switches join to each bus, shape (B,)."""
    from_bus: IntArray
    """Bus index at the from-end of each branch, lines before transformers, shape (L,)."""
    to_bus: IntArray
    """Bus index at the to-end of each branch, shape (L,)."""
    from_closed: BoolArray
    """Whether the from-end is connected, shape (L,)."""
    to_closed: BoolArray
    """Whether the to-end is connected, shape (L,)."""
    supplied: BoolArray
    """Whether each bus is in service and has a path to an external grid in service, shape (B,)."""
    island: IntArray
    """Smallest bus index in each bus's island, shape (B,)."""


class UnionFind:
    """Union-find structure over 0..count-1; the smallest member represents its set."""

    def __init__(self, count: int) -> None:
        self._parent = list(range(count))

    def root(self, item: int) -> int:
        """Return the smallest member of an item's set."""
        parent = self._parent
        while parent[item] != item:
            parent[item] = parent[parent[item]]
            item = parent[item]
        return item

    def join(self, item: int, other: int) -> None:
        """Merge the sets of two items."""
        first, second = sorted((self.root(item), self.root(other)))
        self._parent[second] = first

    def roots(self) -> IntArray:
        """Return the root of every item."""
        return np.array([self.root(item) for item in range(len(self._parent))], dtype=np.int64)


def topology_of(network: Network) -> Topology:
    """Apply all switch states and service flags; the network's ids must already be validated."""
    position = {bus.bus_id: index for index, bus in enumerate(network.buses)}
    bus_in_service = np.array([bus.in_service for bus in network.buses], dtype=np.bool_)
    branches: list[Line | Transformer] = [*network.lines, *network.transformers]
    from_bus = np.array([position[branch.from_bus] for branch in branches], dtype=np.int64)
    to_bus = np.array([position[branch.to_bus] for branch in branches], dtype=np.int64)
    in_service = np.array([branch.in_service for branch in branches], dtype=np.bool_)
    from_closed, to_closed = (
        in_service & bus_in_service[from_bus],
        in_service & bus_in_service[to_bus],
    )
    lines = {line.line_id: index for index, line in enumerate(network.lines)}
    transformers = {
        transformer.transformer_id: len(lines) + index
        for index, transformer in enumerate(network.transformers)
    }
    components = UnionFind(len(network.buses))
    for switch in network.switches:
        bus = position[switch.bus]
        if switch.kind == SwitchKind.BUS:
            other = position[switch.element]
            if switch.closed and bus_in_service[bus] and bus_in_service[other]:
                components.join(bus, other)
        elif not switch.closed:
            branch = (lines if switch.kind == SwitchKind.LINE else transformers)[switch.element]
            if from_bus[branch] == bus:
                from_closed[branch] = False
            if to_bus[branch] == bus:
                to_closed[branch] = False
    busbar = components.roots()
    for ends in np.column_stack([from_bus, to_bus])[from_closed & to_closed].tolist():
        components.join(*ends)
    island = components.roots()
    sources = [position[grid.bus] for grid in network.external_grids if grid.in_service]
    with_source = {int(island[bus]) for bus in sources if bus_in_service[bus]}
    supplied = bus_in_service & np.isin(island, sorted(with_source))
    return Topology(busbar, from_bus, to_bus, from_closed, to_closed, supplied, island)


def supplied_buses(network: Network) -> frozenset[str]:
    """Return the ids of the buses with a path to an external grid, where members can trade."""
    supplied = topology_of(network).supplied
    return frozenset(
        bus.bus_id for bus, has_supply in zip(network.buses, supplied, strict=True) if has_supply
    )


def unsupplied(network: Network) -> tuple[Problem, ...]:
    """Return one problem per island without an external grid, naming its buses and loads.

    A run can continue despite such islands: no power flows there, and their members cannot trade.
    """
    topology = topology_of(network)
    at_bus: dict[str, list[str]] = {}
    for load in network.loads:
        at_bus.setdefault(load.bus, []).append(load.load_id)
    problems = []
    for root in np.unique(topology.island[~topology.supplied]):
        buses = [network.buses[index].bus_id for index in np.flatnonzero(topology.island == root)]
        loads = [load for bus in buses for load in at_bus.get(bus, ())]
        noun = "bus" if len(buses) == 1 else "buses"
        for_loads = f" for {format_ids(loads)}" if loads else ""
        problems.append(
            Problem(
                f"{network.reference}: {noun} {format_ids(buses)}",
                f"no path to an external grid: no supply{for_loads}, and members there cannot "
                "trade; close a switch, add a line or an external grid",
            )
        )
    return tuple(problems)


def format_ids(ids: list[str]) -> str:
    """List the first ids, and count the others."""
    more = f" and {len(ids) - LISTED_IDS_MAX} more" if len(ids) > LISTED_IDS_MAX else ""
    return ", ".join(ids[:LISTED_IDS_MAX]) + more
