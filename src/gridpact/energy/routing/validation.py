"""Exact validation of a queue of paths from any sender, without a path search."""

from collections import Counter
from collections.abc import Mapping, Sequence
from enum import IntEnum
from itertools import pairwise

from gridpact.core.model.grid import BusTrade
from gridpact.core.model.routes import PathPart, PathQueue, RouteBranch, RouteNetwork
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.routing.queue import walk_path


class RoutingFault(IntEnum):
    """Reasons for rejecting a queue of paths, in the order in which they are checked."""

    TRADES_WRONG = 1
    """The queue does not list each trade of the slot exactly once, sorted by number."""
    ENERGY_WRONG = 2
    """A trade's paths carry more than its energy, or a path carries none."""
    PATH_BROKEN = 3
    """A path does not connect the seller's busbar to the buyer's, or visits a busbar twice."""
    ORDER_WRONG = 4
    """A trade's paths are not sorted, or contain a duplicate."""
    BRANCH_OVERLOADED = 5
    """The total flow on a branch exceeds its capacity in one direction."""


def fault_of(
    network: RouteNetwork, trades: Sequence[BusTrade], queue: PathQueue, slot_length_s: int
) -> RoutingFault | None:
    """Validate the paths of a slot.

    Each path is a single chain of branches, so energy is conserved at every busbar by construction.

    Args:
        trades: the slot's trades, in any order; `made` is their number.
        queue: the paths, which need not be trusted.
        slot_length_s: slot length, > 0.

    Returns:
        the first fault, or None if the queue is valid.
    """
    by_number = {trade.made: trade for trade in trades}
    if [routed.trade for routed in queue.trades] != sorted(by_number):
        return RoutingFault.TRADES_WRONG
    branches = {branch.branch_id: branch for branch in network.branches}
    total_wh: Counter[tuple[str, int]] = Counter()
    for routed in queue.trades:
        trade = by_number[routed.trade]
        energies = [part.energy_wh for part in routed.paths]
        if sum(energies) > trade.energy_wh or any(energy_wh <= 0 for energy_wh in energies):
            return RoutingFault.ENERGY_WRONG
        for part in routed.paths:
            steps = _steps(network, branches, trade, part)
            if steps is None:
                return RoutingFault.PATH_BROKEN
            for step in steps:
                total_wh[step] += part.energy_wh
        order = [rank(branches, part) for part in routed.paths]
        if any(earlier >= later for earlier, later in pairwise(order)):
            return RoutingFault.ORDER_WRONG
    for (name, _), energy_wh in total_wh.items():
        if energy_wh * SECONDS_PER_HOUR > branches[name].capacity_w * slot_length_s:
            return RoutingFault.BRANCH_OVERLOADED
    return None


def _steps(
    network: RouteNetwork, branches: Mapping[str, RouteBranch], trade: BusTrade, part: PathPart
) -> list[tuple[str, int]] | None:
    """Return each branch of a path with the busbar it leads to; None when the path is broken."""
    begin = network.busbars.get(trade.seller_bus)
    end = network.busbars.get(trade.buyer_bus)
    if begin is None or end is None:
        return None
    steps = walk_path(branches, begin, part.branches)
    if steps is None:
        return None
    visited = [begin, *(busbar for _, busbar in steps)]
    return steps if visited[-1] == end and len(set(visited)) == len(visited) else None


def rank(branches: Mapping[str, RouteBranch], part: PathPart) -> tuple[int, int, list[str]]:
    """Return the sort key of a trade's paths: loss, length, then branch ids."""
    loss = sum(branches[name].loss_ppm_per_mw for name in part.branches)
    return loss, len(part.branches), part.branches
