"""Index structures of a network's topology for the tracing sweeps, shared by all snapshots."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from gridpact.core.model.carbon import FloatArray, FlowNetwork, IntArray

    BoolArray = NDArray[np.bool_]
    UintArray = NDArray[np.uint32]


@dataclass(frozen=True, slots=True)
class Incidence:
    """Bus-branch incidence in compressed sparse row form.

    Self-loops, with both ends at one bus, transfer no power and are excluded. Their losses have the
    carbon intensity of that bus.
    """

    kept: IntArray | None
    """Indices of the branches that are not self-loops; None if there are no self-loops."""
    from_bus: IntArray
    """Bus index at the from-end of each included branch."""
    to_bus: IntArray
    start: IntArray
    """Shape (B + 1,): the branches at bus i are `incident[start[i]:start[i + 1]]`."""
    incident: IntArray

    def columns(self, p_mw: FloatArray) -> FloatArray:
        """Drop the columns of self-loops from an array of branch powers, giving shape (T, kept)."""
        chosen = p_mw if self.kept is None else p_mw[:, self.kept]
        return np.ascontiguousarray(chosen)


@dataclass(frozen=True, slots=True)
class Radial:
    """A radial network, with its buses numbered by position in breadth-first order."""

    place: IntArray
    """Position of each bus, shape (B,)."""
    bus: UintArray
    """Bus index at each position, shape (B,)."""
    parent: UintArray
    """Position of each position's parent, shape (B,); always earlier, and 0 for a root."""
    branch: UintArray
    """Branch to the parent, shape (B,); 0 for a root."""
    child_is_from: BoolArray
    """Whether the bus at each position is the from-bus of that branch, shape (B,)."""
    roots: int
    """Number of islands; their root buses occupy the first positions."""


def build_incidence(network: FlowNetwork) -> Incidence:
    """Build the list of incident branches for each bus."""
    loop = network.from_bus == network.to_bus
    kept = np.flatnonzero(~loop) if loop.any() else None
    from_bus = network.from_bus if kept is None else network.from_bus[kept]
    to_bus = network.to_bus if kept is None else network.to_bus[kept]
    ends = np.concatenate([from_bus, to_bus])
    by_bus = np.argsort(ends, kind="stable")
    start = np.searchsorted(ends[by_bus], np.arange(len(network.bus_ids) + 1))
    return Incidence(
        kept,
        np.ascontiguousarray(from_bus, dtype=np.int64),
        np.ascontiguousarray(to_bus, dtype=np.int64),
        start.astype(np.int64),
        (by_bus % max(len(from_bus), 1)).astype(np.int64),
    )


def order_radial(incidence: Incidence) -> Radial | None:
    """Order a radial network breadth-first; return None if it has a loop or parallel branches."""
    buses = len(incidence.start) - 1
    position = np.full(buses, -1, dtype=np.int64)
    bus, parent, branch = (np.zeros(buses, dtype=np.int64) for _ in range(3))
    from_side = np.zeros(buses, dtype=np.bool_)
    from_bus, to_bus = incidence.from_bus.tolist(), incidence.to_bus.tolist()
    start, incident = incidence.start.tolist(), incidence.incident.tolist()
    roots = _island_roots(buses, from_bus, to_bus)
    for tail, root in enumerate(roots):
        position[root], bus[tail] = tail, root
    tail, head, used = len(roots), 0, 0
    while head < tail:
        current = int(bus[head])
        for entry in incident[start[current] : start[current + 1]]:
            other = to_bus[entry] if from_bus[entry] == current else from_bus[entry]
            if position[other] < 0:
                position[other], bus[tail], parent[tail] = tail, other, head
                branch[tail], from_side[tail] = entry, from_bus[entry] == other
                tail += 1
                used += 1
        head += 1
    if used < len(from_bus):
        return None
    unsigned = bus.astype(np.uint32), parent.astype(np.uint32), branch.astype(np.uint32)
    return Radial(position, *unsigned, from_side, len(roots))


def _island_roots(buses: int, from_bus: list[int], to_bus: list[int]) -> list[int]:
    parent = list(range(buses))

    def find_root(bus: int) -> int:
        while parent[bus] != bus:
            parent[bus] = parent[parent[bus]]
            bus = parent[bus]
        return bus

    for first, second in zip(from_bus, to_bus, strict=True):
        parent[find_root(second)] = find_root(first)
    return [bus for bus in range(buses) if parent[bus] == bus]
