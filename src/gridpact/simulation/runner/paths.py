"""Routing of a slot's trades over network branches, after curtailment by power flow."""

from dataclasses import astuple, dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.codec import encode
from gridpact.core.errors import InvariantError, invariant
from gridpact.core.model import SlotPaths, TradePath
from gridpact.core.model.grid import CurtailmentRule, GridLimits
from gridpact.core.model.routes import RoutingMethod, UnroutedEnergy
from gridpact.core.units import SECONDS_PER_HOUR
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
    from gridpact.energy.grid.feed_in import SlotCheck

METHODS = {
    RoutingMethod.GREEDY: route_greedily,
    RoutingMethod.OPTIMAL: route_with_least_loss,
}
ROUNDS_MAX = 20
"""Maximum number of alternations of power flow and routing; two almost always suffice. Limits still
exceeded after the last round are reported as violations of the slot."""


class Router:
    """Routes the trades of successive slots over a network.

    Raises:
        InputError: the method needs HiGHS, which is not installed.
    """

    def __init__(self, network: Network, limits: GridLimits, method: RoutingMethod) -> None:
        self.ways = Ways(route_network(network, limits.loading_max_percent))
        if method is RoutingMethod.OPTIMAL and self.ways.has_rings:
            load_solver()  # Fail before trading starts, not in the first slot.
        self._find = METHODS[method]
        self._branches: dict[tuple[str, ...], tuple[str, ...]] = {}
        """Interned branch sequences: most slots share the same paths, and a year has 35,000
        slots."""

    def route(self, trades: Sequence[BusTrade], slot_length_s: int) -> Routing:
        """Find the paths of a slot's trades, whose field `made` must hold the trade number."""
        routing = self._find(self.ways, trades, slot_length_s)
        fault = fault_of(self.ways.network, trades, routing.queue, slot_length_s)
        invariant(fault is None, f"the computed paths are invalid: {fault!r}")
        return routing

    def route_all(self, trades: Sequence[BusTrade], slot_length_s: int) -> PathQueue | None:
        """Return paths for all the energy, as the ledger requires; None if some has no path."""
        routing = self.route(trades, slot_length_s)
        return None if routing.undelivered else routing.queue

    def routes(self, members: Iterable[Member]) -> RoutesPayload | None:
        """Return the data that replicas need to recompute the same paths.

        Returns None if routing is not greedy or the data does not fit in a transaction.
        """
        network = self.ways.network
        payload = RoutesPayload(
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
        is_small = len(encode(payload)) + SALT_BYTES <= DEFAULT_LIMITS.payload_bytes
        return payload if is_small and self._find is route_greedily else None

    def paths(
        self,
        trades: Sequence[BusTrade],
        members: Mapping[int, tuple[str, str]],
        queue: PathQueue,
        slot_length_s: int,
    ) -> SlotPaths:
        """Return the network path, seller and buyer of a slot's routed trades, and their losses."""
        routed_paths = []
        for routed in queue.trades:
            for part in routed.paths:
                branches = tuple(part.branches)
                branches = self._branches.setdefault(branches, branches)
                routed_paths.append(
                    TradePath(routed.trade, *members[routed.trade], part.energy_wh, branches)
                )
        lost_uwh = losses_uwh(self.ways.network, trades, queue, slot_length_s)
        return SlotPaths(queue_hash(queue).hex(), lost_uwh, tuple(routed_paths))


class DeliverableFlows(NamedTuple):
    """Result of curtailing trades by both power flow and routing."""

    undelivered: tuple[UnroutedEnergy, ...]
    """Undelivered energy per trade in input order, with the first element that limited it."""
    queue: PathQueue | None
    """Paths of the delivered energy; None without routing, or if some of it has no path."""
    causes: frozenset[tuple[str, str]] = frozenset()
    """Pairs of a curtailed seller's bus and each element that limited one of its trades."""


def curtail_and_route(
    trades: Sequence[BusTrade],
    limit_trades: Callable[[Sequence[BusTrade]], Sequence[DeliverableTrade]],
    router: Router | None,
    slot_length_s: int,
) -> DeliverableFlows:
    """Curtail trades by power flow and route the remainder.

    A trade that cannot be routed may have relieved a branch for other trades, so the power flow is
    repeated until routing removes nothing more.

    Args:
        trades: trades of one slot; `made` is the trade number.
        limit_trades: returns the deliverable part of each trade, in input order.
        router: None to skip routing.
        slot_length_s: slot length in seconds, positive.
    """
    remaining, queue = list(trades), None
    limited_by: dict[int, str] = {}
    causes: set[tuple[str, str]] = set()
    seller_bus = {trade.made: trade.seller_bus for trade in trades}
    for _ in range(ROUNDS_MAX):
        deliverable = limit_trades(remaining)
        for result, trade in zip(deliverable, remaining, strict=True):
            if result.curtailed_wh:
                limited_by.setdefault(trade.made, result.bound_by[0] if result.bound_by else "")
                causes.update((trade.seller_bus, element) for element in result.bound_by or [""])
        remaining = [
            replace(trade, energy_wh=result.delivered_wh) if result.curtailed_wh else trade
            for trade, result in zip(remaining, deliverable, strict=True)
        ]
        if router is None:
            break
        routing = router.route(remaining, slot_length_s)
        queue = routing.queue
        missing_wh = {result.trade: result.energy_wh for result in routing.undelivered}
        if not missing_wh:
            break
        limited_by = {result.trade: result.bound_by for result in routing.undelivered} | limited_by
        causes.update((seller_bus[result.trade], result.bound_by) for result in routing.undelivered)
        remaining = [
            replace(trade, energy_wh=trade.energy_wh - missing_wh.get(trade.made, 0))
            for trade in remaining
        ]
    undelivered = tuple(
        UnroutedEnergy(trade.made, trade.energy_wh - result.energy_wh, limited_by[trade.made])
        for trade, result in zip(trades, remaining, strict=True)
        if result.energy_wh < trade.energy_wh
    )
    return DeliverableFlows(undelivered, queue, frozenset(causes))


def plan_delivery(
    trades: Sequence[BusTrade], check: SlotCheck, router: Router | None, *, is_shared: bool
) -> tuple[DeliverableFlows, dict[int, int]]:
    """Curtail and route a slot's trades, so that sellers withhold only energy that harms the grid.

    Args:
        is_shared: settlement shares all metered feed-in. A cut that the seller still feeds in would
            then be shared again, so it is not made.

    Returns:
        The flows, and by trade number the curtailed Wh that the seller may still feed in.
    """
    length_s = check.slot_length_s
    flows = curtail_and_route(trades, lambda left: check.curtail(left).trades, router, length_s)
    if not flows.undelivered:
        return flows, {}
    by_trade = {cut.trade: cut.energy_wh for cut in flows.undelivered}
    cut_wh = [by_trade.get(trade.made, 0) for trade in trades]
    is_relieved = check.is_caused_by_feed_in(trades, flows.causes)
    if is_relieved and not check.is_harmed_by_withholding(trades, cut_wh):
        return flows, {}
    results = check.reduce_feed_in(trades, cut_wh)
    pairs = list(zip(trades, results, strict=True))
    if not is_shared:
        return flows, {trade.made: fed.delivered_wh for trade, fed in pairs if fed.delivered_wh}
    undelivered = tuple(
        UnroutedEnergy(trade.made, fed.curtailed_wh, next(iter(fed.bound_by), ""))
        for trade, fed in pairs
        if fed.curtailed_wh
    )
    left = [replace(trade, energy_wh=trade.energy_wh - fed.curtailed_wh) for trade, fed in pairs]
    queue = None if router is None else router.route_all(left, length_s)
    return DeliverableFlows(undelivered, queue), {}


class Peak(NamedTuple):
    """The most heavily loaded branch."""

    branch: str
    loading_percent: float


@dataclass(frozen=True, slots=True)
class RoutedSlot:
    """Routing result for one slot on a network without other load."""

    queue: PathQueue
    queue_hash: bytes
    undelivered: tuple[UnroutedEnergy, ...]
    losses_uwh: int
    """Losses on the paths, computed separately for each direction of a branch."""
    peak: Peak | None
    """Peak loading by power flow; None if no rating is known or there is no solution."""


def route_slot(
    network: Network, trades: Sequence[BusTrade], method: RoutingMethod, slot_length_s: int
) -> RoutedSlot:
    """Curtail and route trades on a network that carries nothing else.

    The field `made` of each trade must hold its trade number.

    Raises:
        InputError: a trade's bus is not in the network, or HiGHS is needed and not installed.
    """
    model, limits = GridModel(network), GridLimits()
    zero_load_w = np.zeros(len(network.buses))

    def limit_trades(left: Sequence[BusTrade]) -> Sequence[DeliverableTrade]:
        rule = CurtailmentRule.PRO_RATA
        return curtail(model, left, zero_load_w, rule, limits, slot_length_s=slot_length_s).trades

    router = Router(network, limits, method)
    undelivered, queue, _ = curtail_and_route(trades, limit_trades, router, slot_length_s)
    if queue is None:
        raise InvariantError("no paths")
    return RoutedSlot(
        queue,
        queue_hash(queue),
        undelivered,
        losses_uwh(router.ways.network, trades, queue, slot_length_s),
        _find_peak(model.flow(_load_w(network, trades, queue, slot_length_s))),
    )


def _load_w(
    network: Network, trades: Sequence[BusTrade], queue: PathQueue, slot_length_s: int
) -> FloatArray:
    """Return the bus loads caused by the routed energy, shape (1, buses)."""
    position = {bus.bus_id: index for index, bus in enumerate(network.buses)}
    sent_wh = {
        routed.trade: sum(part.energy_wh for part in routed.paths) for routed in queue.trades
    }
    load_wh = np.zeros((1, len(position)))
    for trade in trades:
        load_wh[0, position[trade.seller_bus]] -= sent_wh[trade.made]
        load_wh[0, position[trade.buyer_bus]] += sent_wh[trade.made]
    return load_wh * (SECONDS_PER_HOUR / slot_length_s)


def _find_peak(flow: PowerFlow) -> Peak | None:
    loading = flow.loading_percent[0]
    if not np.isfinite(loading).any():
        return None
    peak = int(np.nanargmax(loading))
    return Peak(flow.branch_ids[peak], float(loading[peak]))
