"""The cheapest way between two busbars, and how much room branches have in a slot.

A branch is two arcs, one in each direction, each with the branch's whole capacity: energy that
flows the other way never helps, as its trade may fail, and never hinders.
"""

from __future__ import annotations

import heapq
from typing import TYPE_CHECKING, NamedTuple

from gridpact.energy.routing.queue import SECONDS_PER_HOUR

if TYPE_CHECKING:
    from gridpact.core.model.routes import RouteNetwork

WAYS_MAX = 500_000
"""That are kept, in some 200 MB."""

NOTHING_FULL: frozenset[int] = frozenset()


class Way(NamedTuple):
    """Arcs that follow each other; ways compare as routing prefers them."""

    loss_ppm_per_mw: int
    """Sum over its branches."""
    length: int
    """Number of branches."""
    arcs: tuple[int, ...]
    """Twice the position of a branch, and 1 more against its direction. Branches stand in the order
    of their ids, so arcs compare as ids do."""


HERE = Way(0, 0, ())
"""The way from a busbar to itself."""


class Ways:
    """Finds cheapest ways over one network, and keeps them from slot to slot."""

    def __init__(self, network: RouteNetwork) -> None:
        self.network = network
        self._from: dict[int, list[tuple[int, int]]] = {}
        """By busbar: the arcs that leave it, and where they lead."""
        for place, branch in enumerate(network.branches):
            for arc, begin, end in (
                (2 * place, branch.from_busbar, branch.to_busbar),
                (2 * place + 1, branch.to_busbar, branch.from_busbar),
            ):
                self._from.setdefault(begin, []).append((arc, end))
        self.has_rings = _has_rings(network)
        """Whether some busbars have more than one way between them."""
        self._trees: dict[tuple[int, frozenset[int]], dict[int, Way]] = {}
        """Cheapest ways by their end, for each begin and set of full arcs."""
        self._kept = 0

    def room_wh(self, slot_length_s: int) -> list[int]:
        """Return what each arc can carry in a slot, rounded down to Wh."""
        rooms = (
            branch.capacity_w * slot_length_s // SECONDS_PER_HOUR
            for branch in self.network.branches
        )
        return [room for each in rooms for room in (each, each)]

    def branch_ids(self, way: Way) -> list[str]:
        """Return the branches of a way, from its begin."""
        return [self.network.branches[arc // 2].branch_id for arc in way.arcs]

    def cheapest(self, begin: int, end: int, full: frozenset[int]) -> Way | None:
        """Return the way with the least loss, then the fewest branches, then the smallest ids.

        Args:
            begin: busbar of the seller.
            end: busbar of the buyer.
            full: arcs that cannot be used.
        Returns:
            None when there is no way.
        """
        way = self._ways_from(begin, NOTHING_FULL).get(end)
        if way is None or full.isdisjoint(way.arcs):
            return way  # the cheapest of all is the cheapest of those with room
        return self._ways_from(begin, full).get(end)

    def _ways_from(self, begin: int, full: frozenset[int]) -> dict[int, Way]:
        """Return the cheapest way to each busbar, kept from the last time if there was one."""
        key = begin, full
        if key not in self._trees:
            tree = self._tree(begin, full)
            if self._kept + len(tree) > WAYS_MAX:
                self._trees.clear()
                self._kept = 0
            self._trees[key] = tree
            self._kept += len(tree)
        return self._trees[key]

    def _tree(self, begin: int, full: frozenset[int]) -> dict[int, Way]:
        """Return the cheapest way to each busbar that can be reached: Dijkstra's algorithm.

        Each arc makes a way longer, so the order of ways grows along them even where nothing is
        lost, and the first way taken from the heap for a busbar is its cheapest.
        """
        found: dict[int, Way] = {}
        heap: list[tuple[int, int, tuple[int, ...], int, int]] = []
        way, busbar = HERE, begin
        while True:
            found[busbar] = way
            for arc, end in self._from.get(busbar, ()):
                if arc not in full and end not in found:
                    loss = way.loss_ppm_per_mw + self.network.branches[arc // 2].loss_ppm_per_mw
                    # Compares as the longer way would, which is built only when it is taken.
                    heapq.heappush(heap, (loss, way.length + 1, way.arcs, arc, end))
            while heap and heap[0][-1] in found:
                heapq.heappop(heap)
            if not heap:
                return found
            loss, length, before, arc, busbar = heapq.heappop(heap)
            way = Way(loss, length, (*before, arc))


def _has_rings(network: RouteNetwork) -> bool:
    """Tell whether a branch joins busbars that others join already."""
    joined: dict[int, int] = {}

    def root(busbar: int) -> int:
        while joined.setdefault(busbar, busbar) != busbar:
            joined[busbar] = joined[joined[busbar]]
            busbar = joined[busbar]
        return busbar

    for branch in network.branches:
        begin, end = root(branch.from_busbar), root(branch.to_busbar)
        if begin == end:
            return True
        joined[begin] = end
    return False
