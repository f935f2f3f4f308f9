"""Reduction of a grid model to a tree of streets that starts at its substation."""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from gridpact.core.model.grid import Network
from gridpact.energy.grid.topology import topology_of

DEAD_ENDS_MAX = 14
"""Number of dead ends that fit on a map. Shorter ones are folded into the street they leave."""
DEAD_END_BUSES_MIN = 3
"""Minimum number of buses of a dead-end street. Shorter branches count as service cables."""
EMPTY_STOP = 0.3
"""Street length of a bus without homes, relative to that of one home."""


@dataclass(slots=True, eq=False)
class Stop:
    """A busbar on a street, with the cable that leads to it from the substation's side."""

    branch: int | None = None
    """Index of that cable among the network's branches; None in an island of its own."""
    direction: int = 1
    """1 if the branch's from-end is on the substation's side, otherwise -1."""
    homes: list[str] = field(default_factory=list)
    children: list[Stop] = field(default_factory=list)
    depth: int = 1
    """Number of stops on the longest path that starts here."""

    @property
    def length(self) -> float:
        """The street length that the stop needs, in homes."""
        return len(self.homes) or EMPTY_STOP


class Segment(NamedTuple):
    """A piece of street between two junctions."""

    parent: int
    """Index of the segment at whose end it starts; -1 at the substation."""
    stops: list[Stop]
    length: float


class StreetTree(NamedTuple):
    """The streets of a grid."""

    segments: list[Segment]
    """The segments in depth-first order, so that parents come first and neighbours are adjacent."""
    ties: list[tuple[Stop, Stop, int]]
    """The from-end, to-end and index of each branch that closes a mesh."""
    transformers: list[int]
    """Branch indices of the substation's transformers."""


def build_streets(network: Network, buses: Mapping[str, str]) -> StreetTree:
    """Return the streets of a network, given the bus of each home."""
    topology = topology_of(network)
    busbars = dict(zip((bus.bus_id for bus in network.buses), topology.busbar, strict=True))
    neighbours: dict[int, list[tuple[int, int, int]]] = defaultdict(list)
    ends = {}
    for branch in map(int, (topology.from_closed & topology.to_closed).nonzero()[0]):
        first, second = topology.busbar[[topology.from_bus[branch], topology.to_bus[branch]]]
        ends[branch] = first, second
        neighbours[first].append((second, branch, 1))
        neighbours[second].append((first, branch, -1))

    sources = [busbars[grid.bus] for grid in network.external_grids if grid.in_service]
    source = sources[0] if sources else topology.busbar[0]
    station, transformers = source, [branch for _, branch, _ in neighbours[source]]
    beyond = {other for other, _, _ in neighbours[source]}
    if len(beyond) == 1 and min(transformers) >= len(network.lines):
        (station,) = beyond
    else:
        transformers = []

    root = Stop()
    stops, order = {source: root, station: root}, list[Stop]()
    for start in (station, *sources, *(busbars[bus] for bus in buses.values())):
        if start not in stops:
            stops[start] = Stop()
            root.children.append(stops[start])
        elif order:
            continue
        queue = [start]
        for busbar in queue:
            order.append(stops[busbar])
            for other, branch, direction in neighbours[busbar]:
                if other not in stops:
                    stops[other] = Stop(branch, direction)
                    stops[busbar].children.append(stops[other])
                    queue.append(other)
    for home, bus in buses.items():
        stops[busbars[bus]].homes.append(home)

    hosts = _fold_dead_ends(root, order)
    segments = _split_at_junctions(root)
    drawn = {busbar: hosts.get(stop, stop) for busbar, stop in stops.items()}
    in_tree = {*transformers, *(stop.branch for stop in order)}
    ties = [
        (drawn[first], drawn[second], branch)
        for branch, (first, second) in ends.items()
        if branch not in in_tree and drawn.get(first) is not drawn.get(second)
    ]
    return StreetTree(segments, ties, transformers)


def _fold_dead_ends(root: Stop, order: list[Stop]) -> dict[Stop, Stop]:
    """Remove all but the longest dead ends, and return the stop that replaces each removed one."""
    for stop in reversed(order):
        stop.children.sort(key=lambda child: -child.depth)
        stop.depth += stop.children[0].depth if stop.children else 0
    side_streets = [
        child
        for stop in order
        for child in stop.children[1:]
        if stop is root or child.depth >= DEAD_END_BUSES_MIN
    ]
    kept = set(sorted(side_streets, key=lambda child: -child.depth)[: DEAD_ENDS_MAX - 1])
    hosts = {}
    for stop in order:
        folded = [child for child in stop.children[1:] if child not in kept]
        stop.children[1:] = [child for child in stop.children[1:] if child in kept]
        for child in folded:
            stop.homes += child.homes
            folded += child.children
            child.children, hosts[child] = [], stop
    root.children = root.children or [Stop()]
    root.children[0].homes[:0] = root.homes
    return hosts


def _split_at_junctions(root: Stop) -> list[Segment]:
    segments: list[Segment] = []

    def follow(junction: Stop, parent: int) -> None:
        # The longest street continues in the middle, and the others branch off on both sides.
        for child in [*junction.children[1::2][::-1], *junction.children[::2]]:
            stops = [child]
            while len(stops[-1].children) == 1:
                stops += stops[-1].children
            segments.append(Segment(parent, stops, sum(stop.length for stop in stops)))
            follow(stops[-1], len(segments) - 1)

    follow(root, -1)
    return segments
