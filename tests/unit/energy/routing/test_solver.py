"""Loss-minimising routing: never worse than greedy, and correct in analytic cases."""

import sys
from random import Random

import pytest
from tests.unit.energy.routing.small_networks import HOUR_S, network, random_case, trade

from gridpact.core.errors import InputError
from gridpact.core.model.grid import BusTrade
from gridpact.core.model.routes import RouteNetwork, Routing
from gridpact.energy.routing import Ways, fault_of, losses_uwh, route_greedily
from gridpact.energy.routing.solver import route_with_least_loss


def route_both(net: RouteNetwork, trades: list[BusTrade]) -> tuple[Routing, Routing]:
    """Return the greedy and the optimal routing."""
    ways = Ways(net)
    return route_greedily(ways, trades, HOUR_S), route_with_least_loss(ways, trades, HOUR_S)


def delivered_wh(routing: Routing) -> list[int]:
    return [sum(part.energy_wh for part in entry.paths) for entry in routing.queue.trades]


def test_two_equal_cables_carry_half_each_and_lose_half() -> None:
    net = network(2, ("a", 0, 1, 10_000, 1_000_000), ("b", 0, 1, 10_000, 1_000_000))
    trades = [trade(0, 0, 1, 8_000)]
    greedy, optimal = route_both(net, trades)
    (routed,) = optimal.queue.trades
    assert [(part.energy_wh, part.branches) for part in routed.paths] == [
        (4_000, ["a"]),
        (4_000, ["b"]),
    ]
    # The loss is 1 % per 10 kW, so 8 kW loses 0.8 % of 8,000 Wh.
    assert losses_uwh(net, trades, greedy.queue, HOUR_S) == 64_000_000
    assert losses_uwh(net, trades, optimal.queue, HOUR_S) == 32_000_000


def test_at_equal_energy_the_optimum_never_loses_more_and_often_less() -> None:
    better = 0
    for seed in range(150):
        net, trades = random_case(seed)
        greedy, optimal = route_both(net, trades)
        assert fault_of(net, trades, optimal.queue, HOUR_S) is None, seed
        assert delivered_wh(optimal) == delivered_wh(greedy), seed
        assert optimal.undelivered == greedy.undelivered, seed
        greedy_uwh, optimal_uwh = (
            losses_uwh(net, trades, routing.queue, HOUR_S) for routing in (greedy, optimal)
        )
        assert optimal_uwh <= greedy_uwh, seed
        better += optimal_uwh < greedy_uwh
    assert better > 20


def test_integer_optimum_reduces_losses_under_congestion() -> None:
    """Rounding a fractional solution would exceed the capacity of saturated branches."""
    rng = Random(1)
    buses = 40
    street = [(f"l{i}", i, rng.randrange(max(0, i - 5), i), 6_000, 300) for i in range(1, buses)]
    rings = [(f"r{i}", *rng.sample(range(buses), 2), 6_000, 2_000) for i in range(8)]
    net = network(buses, *street, *rings)
    trades = [
        trade(number, *rng.sample(range(buses), 2), rng.randint(100, 3_000)) for number in range(60)
    ]
    greedy, optimal = route_both(net, trades)
    assert greedy.undelivered
    assert delivered_wh(optimal) == delivered_wh(greedy)
    greedy_uwh, optimal_uwh = (
        losses_uwh(net, trades, routing.queue, HOUR_S) for routing in (greedy, optimal)
    )
    assert optimal_uwh < 0.9 * greedy_uwh


def test_without_the_solver_a_message_says_what_to_install(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setitem(sys.modules, "highspy", None)
    with pytest.raises(InputError, match=r"\[agents\]"):
        route_both(network(2, ("a", 0, 1, 900, 1), ("b", 0, 1, 900, 1)), [trade(0, 0, 1, 5)])
    greedy, optimal = route_both(network(2, ("a", 0, 1, 900, 1)), [trade(0, 0, 1, 5)])
    assert optimal == greedy
