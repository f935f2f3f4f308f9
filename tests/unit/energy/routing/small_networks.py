"""Small networks for the tests of routing, drawn as tables."""

from __future__ import annotations

from random import Random

from gridpact.core.model.grid import BusTrade
from gridpact.core.model.routes import RouteBranch, RouteNetwork

HOUR_S = 3600


def network(buses: int, *branches: tuple[str, int, int, int, int]) -> RouteNetwork:
    """Buses b0, b1, ...; branches as (id, from, to, capacity in W, loss in ppm for each MW)."""
    ordered = [RouteBranch(*branch) for branch in sorted(branches)]
    return RouteNetwork({f"b{number}": number for number in range(buses)}, tuple(ordered))


def trade(number: int, seller: int, buyer: int, energy_wh: int) -> BusTrade:
    return BusTrade(str(number), f"b{seller}", f"b{buyer}", energy_wh, number)


def random_case(seed: int) -> tuple[RouteNetwork, list[BusTrade]]:
    """A network with rings, parallel branches, islands and full branches, and trades on it."""
    chance = Random(seed)
    buses = chance.randint(2, 8)
    branches = []
    for number in range(chance.randint(1, 2 * buses)):
        begin, end = chance.sample(range(buses), 2)
        capacity_w = chance.choice([0, 300, 900, 2_000, 10_000])
        branches.append((f"l{number}", begin, end, capacity_w, chance.choice([0, 5, 5, 70, 900])))
    trades = [
        trade(number, chance.randrange(buses), chance.randrange(buses), chance.randint(0, 1_500))
        for number in range(chance.randint(0, 12))
    ]
    return network(buses, *branches), trades
