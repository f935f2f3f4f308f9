"""Shortest paths between busbars, and arc capacities per slot.

A branch is modelled as two opposite arcs, each with the branch's full capacity. A counterflow
neither adds capacity, because its trade may fail, nor consumes any.
"""

import heapq
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.units import SECONDS_PER_HOUR

if TYPE_CHECKING:
    from gridpact.core.model.routes import RouteNetwork

CACHED_PATHS_MAX = 500_000
"""Maximum number of cached paths, about 200 MB."""

NOTHING_FULL: frozenset[int] = frozenset()


class ArcPath(NamedTuple):
    """A path as a sequence of arcs; tuple comparison gives routing's order of preference."""

    loss_ppm_per_mw: int
    """Sum of the loss coefficients of its branches."""
    length: int
    """Number of branches."""
    arcs: tuple[int, ...]
    """Arc numbers: twice the branch index, plus 1 in the reverse direction.

    Branches are sorted by id, so arcs compare in the same order as ids.
    """


EMPTY_PATH = ArcPath(0, 0, ())
"""The path from a busbar to itself."""


class Ways:
    """Shortest-path finder for one network, with a cache that persists across slots."""

    def __init__(self, network: RouteNetwork) -> None:
        self.network = network
        self._adjacency: dict[int, list[tuple[int, int]]] = {}
        """Adjacency list: the outgoing arcs of each busbar, with their end busbars."""
        for index, branch in enumerate(network.branches):
            for arc, begin, end in (
                (2 * index, branch.from_busbar, branch.to_busbar),
                (2 * index + 1, branch.to_busbar, branch.from_busbar),
            ):
                self._adjacency.setdefault(begin, []).append((arc, end))
        self.has_rings = _has_rings(network)
        """Whether the network is meshed, so that some busbars have several paths between them."""
        self._trees: dict[tuple[int, frozenset[int]], dict[int, ArcPath]] = {}
        """Cached shortest-path trees, keyed by start busbar and set of saturated arcs."""
        self._cached_count = 0

    def room_wh(self, slot_length_s: int) -> list[int]:
        """Return the capacity of each arc in one slot, rounded down to Wh."""
        capacities_wh = (
            branch.capacity_w * slot_length_s // SECONDS_PER_HOUR
            for branch in self.network.branches
        )
        return [arc_wh for branch_wh in capacities_wh for arc_wh in (branch_wh, branch_wh)]

    def branch_ids(self, way: ArcPath) -> list[str]:
        """Return the branch ids along a path, from its start."""
        return [self.network.branches[arc // 2].branch_id for arc in way.arcs]

    def cheapest(self, begin: int, end: int, full: frozenset[int]) -> ArcPath | None:
        """Return the path with the lowest loss; ties go to fewer branches, then smaller ids.

        Args:
            begin: the seller's busbar.
            end: the buyer's busbar.
            full: saturated arcs, which cannot be used.

        Returns:
            None if there is no path.
        """
        way = self._cached_tree(begin, NOTHING_FULL).get(end)
        if way is None or full.isdisjoint(way.arcs):
            return way  # An unconstrained optimum that avoids all saturated arcs is still optimal.
        return self._cached_tree(begin, full).get(end)

    def _cached_tree(self, begin: int, full: frozenset[int]) -> dict[int, ArcPath]:
        """Return the shortest-path tree from `begin`, using the cache if possible."""
        key = begin, full
        # One lookup only: a node's duties share this cache with its replica, in another thread.
        if (tree := self._trees.get(key)) is None:
            tree = self._build_tree(begin, full)
            if self._cached_count + len(tree) > CACHED_PATHS_MAX:
                self._trees.clear()
                self._cached_count = 0
            self._trees[key] = tree
            self._cached_count += len(tree)
        return tree

    def _build_tree(self, begin: int, full: frozenset[int]) -> dict[int, ArcPath]:
        """Compute the cheapest path to each reachable busbar with Dijkstra's algorithm.

        Each arc increases the path length, so the sort key grows strictly even along lossless
        branches. The first path popped for a busbar is therefore its cheapest.
        """
        settled: dict[int, ArcPath] = {}
        heap: list[tuple[int, int, tuple[int, ...], int, int]] = []
        path, busbar = EMPTY_PATH, begin
        while True:
            settled[busbar] = path
            for arc, end in self._adjacency.get(busbar, ()):
                if arc not in full and end not in settled:
                    loss = path.loss_ppm_per_mw + self.network.branches[arc // 2].loss_ppm_per_mw
                    # This key sorts like the extended path, which is built only when popped.
                    heapq.heappush(heap, (loss, path.length + 1, path.arcs, arc, end))
            while heap and heap[0][-1] in settled:
                heapq.heappop(heap)
            if not heap:
                return settled
            loss, length, prefix, arc, busbar = heapq.heappop(heap)
            path = ArcPath(loss, length, (*prefix, arc))


def _has_rings(network: RouteNetwork) -> bool:
    """Return whether the network has a cycle, using union-find."""
    parent: dict[int, int] = {}

    def root(busbar: int) -> int:
        while parent.setdefault(busbar, busbar) != busbar:
            parent[busbar] = parent[parent[busbar]]
            busbar = parent[busbar]
        return busbar

    for branch in network.branches:
        begin, end = root(branch.from_busbar), root(branch.to_busbar)
        if begin == end:
            return True
        parent[begin] = end
    return False
