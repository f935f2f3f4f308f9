"""Whether a queue of paths can be right, whoever made it: exact, and without searching for ways."""

from __future__ import annotations

from collections import Counter
from enum import IntEnum
from itertools import pairwise
from typing import TYPE_CHECKING

from gridpact.energy.routing.queue import SECONDS_PER_HOUR, follow

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.core.model.grid import BusTrade
    from gridpact.core.model.routes import PathPart, PathQueue, RouteBranch, RouteNetwork


class RoutingFault(IntEnum):
    """What is wrong with a queue of paths, in the order in which it is looked for."""

    TRADES_WRONG = 1
    """it does not list each trade of the slot once, by number."""
    ENERGY_WRONG = 2
    """the paths of a trade carry more than the trade, or one carries nothing."""
    PATH_BROKEN = 3
    """branches do not lead from the seller's busbar to the buyer's, or pass a busbar twice."""
    ORDER_WRONG = 4
    """paths of a trade are not in order, or one is there twice."""
    BRANCH_OVERLOADED = 5
    """all paths together put more on a branch than it may carry in one direction."""


def fault_of(
    network: RouteNetwork, trades: Sequence[BusTrade], queue: PathQueue, slot_length_s: int
) -> RoutingFault | None:
    """Check the paths of a slot.

    What enters a path leaves it at its end, as it is one chain of branches: that is conservation
    at every busbar.

    Args:
        trades: of the slot, in any order; `made` is their number.
        queue: from anybody.
        slot_length_s: > 0.
    Returns:
        the first fault; None when the queue is sound.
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
        if any(one >= other for one, other in pairwise(order)):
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
    steps = follow(branches, begin, part.branches)
    if steps is None:
        return None
    passed = [begin, *(busbar for _, busbar in steps)]
    return steps if passed[-1] == end and len(set(passed)) == len(passed) else None


def rank(branches: Mapping[str, RouteBranch], part: PathPart) -> tuple[int, int, list[str]]:
    """Return by what the paths of a trade are ordered: loss, length, ids."""
    loss = sum(branches[name].loss_ppm_per_mw for name in part.branches)
    return loss, len(part.branches), part.branches
