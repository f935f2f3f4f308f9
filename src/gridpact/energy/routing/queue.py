"""What a queue of paths comes to: its hash, what each branch carries, and what is lost."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.core.codec import encode, tagged_hash
from gridpact.core.errors import invariant
from gridpact.core.units import floor_divide

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.core.model.grid import BusTrade
    from gridpact.core.model.routes import PathQueue, RouteBranch, RouteNetwork

_TAG = b"gridpact/paths/v1"
SECONDS_PER_HOUR = 3600
UWH_PER_PPM_MW = 10**6
"""A ppm for each MW is 10^-12 for each W, so Wh x W x ppm/MW over 10^6 is micro-Wh."""


def queue_hash(queue: PathQueue) -> bytes:
    """Return the hash by which queues are compared: the same on every machine."""
    return tagged_hash(_TAG, encode(queue))


def follow(
    branches: Mapping[str, RouteBranch], begin: int, path: Sequence[str]
) -> list[tuple[str, int]] | None:
    """Walk along a path.

    Args:
        branches: of the network, by id.
        begin: busbar of the seller.
        path: ids of branches.
    Returns:
        each branch with the busbar that it is left at; None when one does not exist or does not
        begin where the one before it ends.
    """
    steps, busbar = [], begin
    for name in path:
        branch = branches.get(name)
        if branch is None or busbar not in {branch.from_busbar, branch.to_busbar}:
            return None
        busbar = branch.to_busbar if busbar == branch.from_busbar else branch.from_busbar
        steps.append((name, busbar))
    return steps


def carried_wh(
    network: RouteNetwork, trades: Iterable[BusTrade], queue: PathQueue
) -> Counter[tuple[str, int]]:
    """Add up what goes over each branch towards each of its busbars.

    Args:
        trades: whose `made` are the numbers in the queue.
        queue: without a fault, see `fault_of`.
    """
    branches = {branch.branch_id: branch for branch in network.branches}
    seller_bus = {trade.made: trade.seller_bus for trade in trades}
    total_wh: Counter[tuple[str, int]] = Counter()
    for routed in queue.trades:
        for part in routed.paths:
            begin = network.busbars[seller_bus[routed.trade]]
            steps = follow(branches, begin, part.branches)
            invariant(steps is not None, f"trade {routed.trade} has a broken path")
            for step in steps or ():
                total_wh[step] += part.energy_wh
    return total_wh


def losses_uwh(
    network: RouteNetwork, trades: Iterable[BusTrade], queue: PathQueue, slot_length_s: int
) -> int:
    """Return what the paths lose in a slot, in millionths of a Wh, rounded down.

    Each direction of a branch loses by the square of what it carries, as if the other had nothing.

    Args:
        trades: whose `made` are the numbers in the queue.
        queue: without a fault, see `fault_of`.
        slot_length_s: > 0.
    """
    loss = {branch.branch_id: branch.loss_ppm_per_mw for branch in network.branches}
    carried = carried_wh(network, trades, queue).items()
    squares = sum(loss[name] * energy_wh**2 for (name, _), energy_wh in carried)
    return floor_divide(squares * SECONDS_PER_HOUR, slot_length_s * UWH_PER_PPM_MW)
