"""Paths of a slot's trades: what the power flow lets through is routed over the branches."""

from __future__ import annotations

from dataclasses import astuple, dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.codec import encode
from gridpact.core.errors import InvariantError, invariant
from gridpact.core.model import SlotPaths, TradePath
from gridpact.core.model.grid import CurtailmentRule, GridLimits
from gridpact.core.model.routes import RoutingMethod, Undelivered
from gridpact.energy.grid import GridModel, curtail
from gridpact.energy.grid.route_network import route_network
from gridpact.energy.routing import Ways, fault_of, losses_uwh, queue_hash, route_greedily
from gridpact.energy.routing.solver import load_solver, route_with_least_loss
from gridpact.ledger.kernel.envelope import SALT_BYTES
from gridpact.ledger.rules.genesis import DEFAULT_LIMITS
from gridpact.ledger.rules.paths import Routes, RoutesPayload

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from gridpact.core.model import Member
    from gridpact.core.model.grid import BusTrade, DeliverableTrade, FloatArray, Network, PowerFlow
    from gridpact.core.model.routes import PathQueue, Routing

METHODS = {
    RoutingMethod.GREEDY: route_greedily,
    RoutingMethod.OPTIMAL: route_with_least_loss,
}
SECONDS_PER_HOUR = 3600
ROUNDS_MAX = 20
"""Of power flow and routing in turn; two are enough but for rare cases. What is broken after the
last is among the slot's violations."""


class Router:
    """Routes one slot after the other over a network.

    Raises:
        InputError: the method needs HiGHS, which is not installed.
    """

    def __init__(self, network: Network, limits: GridLimits, method: RoutingMethod) -> None:
        self.ways = Ways(route_network(network, limits.loading_max_percent))
        if method is RoutingMethod.OPTIMAL and self.ways.has_rings:
            load_solver()  # before a day is traded, not in its first slot
        self._find = METHODS[method]
        self._branches: dict[tuple[str, ...], tuple[str, ...]] = {}
        """Each way once: most slots have the same ones, and a year has 35,000 slots."""

    def route(self, trades: Sequence[BusTrade], slot_length_s: int) -> Routing:
        """Find the paths of a slot's trades, whose `made` is their number."""
        routing = self._find(self.ways, trades, slot_length_s)
        fault = fault_of(self.ways.network, trades, routing.queue, slot_length_s)
        invariant(fault is None, f"paths with a fault: {fault!r}")
        return routing

    def routes(self, members: Iterable[Member]) -> RoutesPayload | None:
        """Return what replicas need to work out the same paths.

        None where they could not: the paths are not greedy ones, or a transaction cannot hold it.
        """
        network = self.ways.network
        found = RoutesPayload(
            Routes(
                sorted(set(network.busbars.values())),
                [astuple(branch) for branch in network.branches],
            ),
            sorted(
                (member.participant_id, network.busbars[member.bus])
                for member in members
                if member.bus in network.busbars
            ),
        )
        is_small = len(encode(found)) + SALT_BYTES <= DEFAULT_LIMITS.payload_bytes
        return found if is_small and self._find is route_greedily else None

    def paths(
        self,
        trades: Sequence[BusTrade],
        members: Mapping[int, tuple[str, str]],
        queue: PathQueue,
        slot_length_s: int,
    ) -> SlotPaths:
        """Return the paths of a slot with the members at their ends."""
        found = []
        for routed in queue.trades:
            for part in routed.paths:
                way = tuple(part.branches)
                way = self._branches.setdefault(way, way)
                found.append(TradePath(routed.trade, *members[routed.trade], part.energy_wh, way))
        lost_uwh = losses_uwh(self.ways.network, trades, queue, slot_length_s)
        return SlotPaths(queue_hash(queue).hex(), lost_uwh, tuple(found))


class Passed(NamedTuple):
    """What power flow and routing both let through."""

    undelivered: tuple[Undelivered, ...]
    """By trade in the order given, with the first place that took from it."""
    queue: PathQueue | None
    """Paths of what is delivered; None without routing."""


def let_through(
    trades: Sequence[BusTrade],
    curtailed: Callable[[Sequence[BusTrade]], Sequence[DeliverableTrade]],
    router: Router | None,
    slot_length_s: int,
) -> Passed:
    """Curtail trades by power flow, and route what is left.

    A trade that finds no room may have relieved a branch for others, so the power flow is asked
    again until routing takes nothing more.

    Args:
        trades: of one slot; `made` is their number.
        curtailed: what the power flow leaves of trades, in their order.
        router: None where paths are not asked for.
        slot_length_s: > 0.
    """
    left, queue = list(trades), None
    places: dict[int, str] = {}
    for _ in range(ROUNDS_MAX):
        kept = curtailed(left)
        for each, trade in zip(kept, left, strict=True):
            if each.curtailed_wh:
                places.setdefault(trade.made, each.bound_by[0] if each.bound_by else "")
        left = [
            replace(trade, energy_wh=each.delivered_wh)
            for trade, each in zip(left, kept, strict=True)
        ]
        if router is None:
            break
        routing = router.route(left, slot_length_s)
        queue = routing.queue
        missing_wh = {each.trade: each.energy_wh for each in routing.undelivered}
        if not missing_wh:
            break
        places = {each.trade: each.bound_by for each in routing.undelivered} | places
        left = [
            replace(trade, energy_wh=trade.energy_wh - missing_wh.get(trade.made, 0))
            for trade in left
        ]
    undelivered = tuple(
        Undelivered(trade.made, trade.energy_wh - each.energy_wh, places[trade.made])
        for trade, each in zip(trades, left, strict=True)
        if each.energy_wh < trade.energy_wh
    )
    return Passed(undelivered, queue)


class Peak(NamedTuple):
    """The branch that is loaded most."""

    branch: str
    loading_percent: float


@dataclass(frozen=True, slots=True)
class RoutedSlot:
    """One slot of trades on a network without other load."""

    queue: PathQueue
    queue_hash: bytes
    undelivered: tuple[Undelivered, ...]
    losses_uwh: int
    """On the paths, each direction of a branch by itself."""
    peak: Peak | None
    """By power flow; None when no rating is known, or there is no solution."""


def route_slot(
    network: Network, trades: Sequence[BusTrade], method: RoutingMethod, slot_length_s: int
) -> RoutedSlot:
    """Curtail and route trades on a network that carries nothing else.

    `made` of a trade is its number.

    Raises:
        InputError: a trade's bus is not in the network, or HiGHS is needed and not installed.
    """
    model, limits = GridModel(network), GridLimits()
    nothing_w = np.zeros(len(network.buses))

    def curtailed(left: Sequence[BusTrade]) -> Sequence[DeliverableTrade]:
        rule = CurtailmentRule.PRO_RATA
        return curtail(model, left, nothing_w, rule, limits, slot_length_s=slot_length_s).trades

    router = Router(network, limits, method)
    undelivered, queue = let_through(trades, curtailed, router, slot_length_s)
    if queue is None:
        raise InvariantError("no paths")
    return RoutedSlot(
        queue,
        queue_hash(queue),
        undelivered,
        losses_uwh(router.ways.network, trades, queue, slot_length_s),
        _peak(model.flow(_load_w(network, trades, queue, slot_length_s))),
    )


def _load_w(
    network: Network, trades: Sequence[BusTrade], queue: PathQueue, slot_length_s: int
) -> FloatArray:
    """Return the load of each bus from what the paths carry, shape (1, B)."""
    position = {bus.bus_id: place for place, bus in enumerate(network.buses)}
    sent_wh = {each.trade: sum(part.energy_wh for part in each.paths) for each in queue.trades}
    load_wh = np.zeros((1, len(position)))
    for trade in trades:
        load_wh[0, position[trade.seller_bus]] -= sent_wh[trade.made]
        load_wh[0, position[trade.buyer_bus]] += sent_wh[trade.made]
    return load_wh * (SECONDS_PER_HOUR / slot_length_s)


def _peak(flow: PowerFlow) -> Peak | None:
    loading = flow.loading_percent[0]
    if not np.isfinite(loading).any():
        return None
    most = int(np.nanargmax(loading))
    return Peak(flow.branch_ids[most], float(loading[most]))
