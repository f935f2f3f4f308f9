"""Greedy routing: each trade in turn fills the cheapest paths that have spare capacity."""

from typing import TYPE_CHECKING

from gridpact.core.errors import invariant
from gridpact.core.model.routes import PathPart, PathQueue, Routing, TradePaths, UnroutedEnergy
from gridpact.energy.routing.shortest_paths import NOTHING_FULL

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.core.model.grid import BusTrade
    from gridpact.energy.routing.shortest_paths import Ways


def route_greedily(ways: Ways, trades: Iterable[BusTrade], slot_length_s: int) -> Routing:
    """Route the trades of a slot in the order of their numbers.

    Energy for which no path has spare capacity is undelivered. Routing the delivered amounts again
    gives the same paths: each trade uses the same paths for the same amounts, and so leaves the
    same capacity to later trades.

    Args:
        trades: the trades of one slot; `made` is each trade's unique number.
        slot_length_s: slot length, > 0.

    Source: [WANG24], section 3.3.2, which names a routing algorithm but does not specify it.
    """
    residual_wh = ways.room_wh(slot_length_s)
    saturated = frozenset(arc for arc, capacity_wh in enumerate(residual_wh) if not capacity_wh)
    routed: list[TradePaths] = []
    undelivered: list[UnroutedEnergy] = []
    for trade in sorted(trades, key=lambda trade: trade.made):
        invariant(not routed or routed[-1].trade < trade.made, f"two trades {trade.made}")
        parts, remaining_wh, saturated = route_trade(ways, trade, residual_wh, saturated)
        routed.append(TradePaths(trade.made, parts))
        if remaining_wh:
            undelivered.append(
                UnroutedEnergy(trade.made, remaining_wh, _find_bottleneck(ways, trade, saturated))
            )
    return Routing(PathQueue(routed), tuple(undelivered))


def route_trade(
    ways: Ways, trade: BusTrade, residual_wh: list[int], saturated: frozenset[int]
) -> tuple[list[PathPart], int, frozenset[int]]:
    """Route a trade over successive cheapest paths until it is delivered or none has capacity.

    Args:
        trade: the trade to route.
        residual_wh: residual capacity of each arc; it is reduced in place.
        saturated: arcs without residual capacity.

    Returns:
        the trade's paths, its undelivered energy, and the updated set of saturated arcs.
    """
    busbars, remaining_wh = ways.network.busbars, trade.energy_wh
    parts: list[PathPart] = []
    begin, end = busbars.get(trade.seller_bus), busbars.get(trade.buyer_bus)
    if begin is None or end is None:
        return parts, remaining_wh, saturated
    while remaining_wh:
        path = ways.cheapest(begin, end, saturated)
        if path is None:
            break
        part_wh = min((residual_wh[arc] for arc in path.arcs), default=remaining_wh)
        part_wh = min(part_wh, remaining_wh)
        for arc in path.arcs:
            residual_wh[arc] -= part_wh
        parts.append(PathPart(part_wh, ways.branch_ids(path)))
        remaining_wh -= part_wh
        if newly_saturated := [arc for arc in path.arcs if not residual_wh[arc]]:
            saturated |= frozenset(newly_saturated)
    return parts, remaining_wh, saturated


def _find_bottleneck(ways: Ways, trade: BusTrade, saturated: frozenset[int]) -> str:
    """Return the id of the bus or saturated branch that blocks a trade's delivery."""
    busbars = ways.network.busbars
    for bus in (trade.seller_bus, trade.buyer_bus):
        if bus not in busbars:
            return bus
    path = ways.cheapest(busbars[trade.seller_bus], busbars[trade.buyer_bus], NOTHING_FULL)
    if path is None:
        return trade.buyer_bus
    return next(
        name for arc, name in zip(path.arcs, ways.branch_ids(path), strict=True) if arc in saturated
    )
