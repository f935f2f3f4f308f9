"""Hash, branch flows and losses of a queue of routed paths."""

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.core.codec import encode, tagged_hash
from gridpact.core.errors import invariant
from gridpact.core.units import SECONDS_PER_HOUR, floor_divide

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.core.model.grid import BusTrade
    from gridpact.core.model.routes import PathQueue, RouteBranch, RouteNetwork

_TAG = b"gridpact/paths/v1"
UWH_PER_PPM_MW = 10**6
"""Divisor from Wh x W x ppm/MW to micro-Wh; 1 ppm per MW is 10^-12 per W."""


def queue_hash(queue: PathQueue) -> bytes:
    """Return the machine-independent hash of a slot's routed paths, which replicas compare."""
    return tagged_hash(_TAG, encode(queue))


def walk_path(
    branches: Mapping[str, RouteBranch], begin: int, path: Sequence[str]
) -> list[tuple[str, int]] | None:
    """Walk along a path from the seller's busbar.

    Args:
        branches: the network's branches, by id.
        begin: the seller's busbar.
        path: branch ids.

    Returns:
        each branch with the busbar that it leads to; None if a branch does not exist or does not
        start where the previous one ends.
    """
    steps, busbar = [], begin
    for name in path:
        branch = branches.get(name)
        if branch is None or busbar not in {branch.from_busbar, branch.to_busbar}:
            return None
        busbar = branch.to_busbar if busbar == branch.from_busbar else branch.from_busbar
        steps.append((name, busbar))
    return steps


def branch_flows_wh(
    network: RouteNetwork, trades: Iterable[BusTrade], queue: PathQueue
) -> Counter[tuple[str, int]]:
    """Sum the energy on each branch per direction, keyed by branch id and receiving busbar.

    Args:
        trades: the trades; `made` is their number in the queue.
        queue: a queue that passes `fault_of`.
    """
    branches = {branch.branch_id: branch for branch in network.branches}
    seller_bus = {trade.made: trade.seller_bus for trade in trades}
    total_wh: Counter[tuple[str, int]] = Counter()
    for routed in queue.trades:
        for part in routed.paths:
            begin = network.busbars[seller_bus[routed.trade]]
            steps = walk_path(branches, begin, part.branches)
            invariant(steps is not None, f"trade {routed.trade} has a broken path")
            for step in steps or ():
                total_wh[step] += part.energy_wh
    return total_wh


def losses_uwh(
    network: RouteNetwork, trades: Iterable[BusTrade], queue: PathQueue, slot_length_s: int
) -> int:
    """Return the losses of all paths in a slot, in micro-Wh, rounded down.

    Each direction of a branch has a loss quadratic in its own flow; counterflows are not netted.

    Args:
        trades: the trades; `made` is their number in the queue.
        queue: a queue that passes `fault_of`.
        slot_length_s: slot length, > 0.
    """
    loss = {branch.branch_id: branch.loss_ppm_per_mw for branch in network.branches}
    carried = branch_flows_wh(network, trades, queue).items()
    squares = sum(loss[name] * energy_wh**2 for (name, _), energy_wh in carried)
    return floor_divide(squares * SECONDS_PER_HOUR, slot_length_s * UWH_PER_PPM_MW)
