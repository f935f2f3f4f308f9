"""Paths trade by trade: each takes the cheapest way that still has room, then the next one."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.core.errors import invariant
from gridpact.core.model.routes import PathPart, PathQueue, Routing, TradePaths, Undelivered
from gridpact.energy.routing.shortest_paths import NOTHING_FULL

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.core.model.grid import BusTrade
    from gridpact.energy.routing.shortest_paths import Ways


def route_greedily(ways: Ways, trades: Iterable[BusTrade], slot_length_s: int) -> Routing:
    """Route the trades of a slot in the order of their numbers.

    What finds no way with room is not delivered. Routing what was delivered once more gives the
    same paths: a trade that asks for what it got takes the same ways up to the same unit, and
    leaves the same room to those after it.

    Args:
        trades: of one slot; `made` is their number, which is unique.
        slot_length_s: > 0.

    Source: [WANG24], section 4.1, which names a routing algorithm and leaves it open.
    """
    room_wh = ways.room_wh(slot_length_s)
    full = frozenset(arc for arc, room in enumerate(room_wh) if not room)
    routed: list[TradePaths] = []
    undelivered: list[Undelivered] = []
    for trade in sorted(trades, key=lambda each: each.made):
        invariant(not routed or routed[-1].trade < trade.made, f"two trades {trade.made}")
        parts, left_wh, full = take_ways(ways, trade, room_wh, full)
        routed.append(TradePaths(trade.made, parts))
        if left_wh:
            undelivered.append(Undelivered(trade.made, left_wh, _binding(ways, trade, full)))
    return Routing(PathQueue(routed), tuple(undelivered))


def take_ways(
    ways: Ways, trade: BusTrade, room_wh: list[int], full: frozenset[int]
) -> tuple[list[PathPart], int, frozenset[int]]:
    """Send a trade over one cheapest way after the other, as long as there is room.

    Args:
        trade: whose energy is to be sent.
        room_wh: of each arc; what the trade takes is subtracted.
        full: arcs without room.
    Returns:
        its paths, the energy that is left, and the arcs that are full afterwards.
    """
    busbars, left_wh = ways.network.busbars, trade.energy_wh
    parts: list[PathPart] = []
    begin, end = busbars.get(trade.seller_bus), busbars.get(trade.buyer_bus)
    if begin is None or end is None:
        return parts, left_wh, full
    while left_wh:
        way = ways.cheapest(begin, end, full)
        if way is None:
            break
        part_wh = min((room_wh[arc] for arc in way.arcs), default=left_wh)
        part_wh = min(part_wh, left_wh)
        for arc in way.arcs:
            room_wh[arc] -= part_wh
        parts.append(PathPart(part_wh, ways.branch_ids(way)))
        left_wh -= part_wh
        if filled := [arc for arc in way.arcs if not room_wh[arc]]:
            full |= frozenset(filled)
    return parts, left_wh, full


def _binding(ways: Ways, trade: BusTrade, full: frozenset[int]) -> str:
    """Name what keeps a trade from being delivered."""
    busbars = ways.network.busbars
    for bus in (trade.seller_bus, trade.buyer_bus):
        if bus not in busbars:
            return bus
    way = ways.cheapest(busbars[trade.seller_bus], busbars[trade.buyer_bus], NOTHING_FULL)
    if way is None:
        return trade.buyer_bus
    return next(
        name for arc, name in zip(way.arcs, ways.branch_ids(way), strict=True) if arc in full
    )
