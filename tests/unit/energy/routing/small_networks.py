"""Small networks for the routing tests, defined by branch tables."""

from random import Random

from gridpact.core.model.grid import BusTrade
from gridpact.core.model.routes import RouteBranch, RouteNetwork

HOUR_S = 3600


def network(buses: int, *branches: tuple[str, int, int, int, int]) -> RouteNetwork:
    """Build buses b0, b1, ... from branches (id, from, to, capacity in W, loss in ppm per MW)."""
    ordered = [RouteBranch(*branch) for branch in sorted(branches)]
    return RouteNetwork({f"b{number}": number for number in range(buses)}, tuple(ordered))


def trade(number: int, seller: int, buyer: int, energy_wh: int) -> BusTrade:
    return BusTrade(str(number), f"b{seller}", f"b{buyer}", energy_wh, number)


def random_case(seed: int) -> tuple[RouteNetwork, list[BusTrade]]:
    """Generate trades on a network with loops, parallel branches, islands and congestion."""
    rng = Random(seed)
    buses = rng.randint(2, 8)
    branches = []
    for number in range(rng.randint(1, 2 * buses)):
        begin, end = rng.sample(range(buses), 2)
        capacity_w = rng.choice([0, 300, 900, 2_000, 10_000])
        branches.append((f"l{number}", begin, end, capacity_w, rng.choice([0, 5, 5, 70, 900])))
    trades = [
        trade(number, rng.randrange(buses), rng.randrange(buses), rng.randint(0, 1_500))
        for number in range(rng.randint(0, 12))
    ]
    return network(buses, *branches), trades
