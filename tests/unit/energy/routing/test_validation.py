"""Path validation: valid queues pass, and each fault is detected and identified."""

from collections.abc import Callable

import pytest
from tests.unit.energy.routing.small_networks import HOUR_S, network, random_case, trade

from gridpact.core.model.grid import BusTrade
from gridpact.core.model.routes import PathPart, PathQueue, RouteNetwork, TradePaths
from gridpact.energy.routing import Ways, fault_of, route_greedily
from gridpact.energy.routing.greedy import route_trade
from gridpact.energy.routing.validation import RoutingFault

NET = network(
    4, ("a", 0, 1, 500, 10), ("b", 1, 2, 500, 10), ("c", 0, 2, 500, 30), ("d", 2, 3, 0, 1)
)
TRADES = [trade(0, 0, 2, 600), trade(1, 1, 1, 50)]
HOME = TradePaths(1, [PathPart(50, [])])
AB, C = PathPart(500, ["a", "b"]), PathPart(100, ["c"])


def fault(*routed: TradePaths) -> RoutingFault | None:
    return fault_of(NET, TRADES, PathQueue(list(routed)), HOUR_S)


def test_valid_paths_pass_even_with_partial_delivery() -> None:
    assert fault(TradePaths(0, [AB, C]), HOME) is None
    assert fault(TradePaths(0, [C]), TradePaths(1, [])) is None


@pytest.mark.parametrize(
    ("parts", "expected"),
    [
        ([AB, PathPart(101, ["c"])], RoutingFault.ENERGY_WRONG),
        ([PathPart(0, ["c"])], RoutingFault.ENERGY_WRONG),
        ([PathPart(-5, ["c"])], RoutingFault.ENERGY_WRONG),
        ([PathPart(10, ["a"])], RoutingFault.PATH_BROKEN),
        ([PathPart(10, ["b", "a"])], RoutingFault.PATH_BROKEN),
        ([PathPart(10, ["a", "x"])], RoutingFault.PATH_BROKEN),
        ([PathPart(10, [])], RoutingFault.PATH_BROKEN),
        ([PathPart(10, ["c", "b", "a", "c"])], RoutingFault.PATH_BROKEN),
        ([C, AB], RoutingFault.ORDER_WRONG),
        ([C, C], RoutingFault.ORDER_WRONG),
        ([PathPart(501, ["c"])], RoutingFault.BRANCH_OVERLOADED),
    ],
)
def test_each_fault_of_a_path_is_named(parts: list[PathPart], expected: RoutingFault) -> None:
    assert fault(TradePaths(0, parts), HOME) is expected


def test_each_trade_is_listed_once_and_in_order() -> None:
    first = TradePaths(0, [C])
    for routed in ([first], [HOME, first], [first, HOME, HOME], [first, HOME, TradePaths(2, [])]):
        assert fault(*routed) is RoutingFault.TRADES_WRONG


def test_path_at_a_de_energised_bus_is_rejected() -> None:
    queue = PathQueue([TradePaths(0, [PathPart(10, [])])])
    assert fault_of(NET, [trade(0, 9, 9, 10)], queue, HOUR_S) is RoutingFault.PATH_BROKEN


# Mutants: routers with one bug each, run on the random cases that the correct router passes.

Router = Callable[[RouteNetwork, list[BusTrade]], PathQueue]


def ignores_used_capacity(net: RouteNetwork, trades: list[BusTrade]) -> PathQueue:
    ways = Ways(net)
    routed = []
    for request in trades:
        room_wh = ways.room_wh(HOUR_S)
        full = frozenset(arc for arc, room in enumerate(room_wh) if not room)
        routed.append(TradePaths(request.made, route_trade(ways, request, room_wh, full)[0]))
    return PathQueue(routed)


def swaps_seller_and_buyer(net: RouteNetwork, trades: list[BusTrade]) -> PathQueue:
    swapped = [
        BusTrade(
            request.trade_id, request.buyer_bus, request.seller_bus, request.energy_wh, request.made
        )
        for request in trades
    ]
    return route_greedily(Ways(net), swapped, HOUR_S).queue


def omits_undelivered_trades(net: RouteNetwork, trades: list[BusTrade]) -> PathQueue:
    queue = route_greedily(Ways(net), trades, HOUR_S).queue
    return PathQueue([entry for entry in queue.trades if entry.paths])


@pytest.mark.parametrize(
    ("router", "expected"),
    [
        (ignores_used_capacity, RoutingFault.BRANCH_OVERLOADED),
        (swaps_seller_and_buyer, RoutingFault.PATH_BROKEN),
        (omits_undelivered_trades, RoutingFault.TRADES_WRONG),
    ],
)
def test_validation_detects_mutant_routers(router: Router, expected: RoutingFault) -> None:
    faults = set()
    for seed in range(100):
        net, trades = random_case(seed)
        faults.add(fault_of(net, trades, router(net, trades), HOUR_S))
    assert expected in faults
