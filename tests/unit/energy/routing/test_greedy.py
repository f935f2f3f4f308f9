"""Greedy routing: path choice, capacity limits and undelivered energy.

Networks are tables of (branch, from, to, capacity in W, loss in ppm per MW). Slots last one hour,
so capacities in W equal those in Wh.
"""

import os
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest
from tests.unit.energy.routing.small_networks import HOUR_S, network, random_case, trade

from gridpact.core.codec import decode, encode
from gridpact.core.errors import InvariantError
from gridpact.core.model.grid import BusTrade
from gridpact.core.model.routes import PathQueue, RouteNetwork, Routing, UnroutedEnergy
from gridpact.energy.routing import Ways, fault_of, queue_hash, route_greedily

CASES = 300
Paths = list[tuple[int, list[str]]]


def route_and_validate(
    net: RouteNetwork, *trades: BusTrade, slot_length_s: int = HOUR_S
) -> Routing:
    routing = route_greedily(Ways(net), trades, slot_length_s)
    assert fault_of(net, trades, routing.queue, slot_length_s) is None
    return routing


def paths(routing: Routing) -> dict[int, Paths]:
    return {
        entry.trade: [(part.energy_wh, part.branches) for part in entry.paths]
        for entry in routing.queue.trades
    }


def test_a_path_has_the_least_loss_then_the_fewest_branches_then_the_smallest_ids() -> None:
    lossy = ("direct", 0, 2, 900, 30)
    net = network(3, ("a", 0, 1, 900, 10), ("b", 1, 2, 900, 10), lossy)
    assert paths(route_and_validate(net, trade(0, 0, 2, 100))) == {0: [(100, ["a", "b"])]}
    equal = network(3, ("a", 0, 1, 900, 10), ("b", 1, 2, 900, 10), ("direct", 0, 2, 900, 20))
    assert paths(route_and_validate(equal, trade(0, 0, 2, 100))) == {0: [(100, ["direct"])]}
    parallel = network(2, ("y", 0, 1, 900, 10), ("x", 1, 0, 900, 10))
    assert paths(route_and_validate(parallel, trade(0, 0, 1, 100))) == {0: [(100, ["x"])]}


def test_parallel_branches_share_what_one_cannot_carry() -> None:
    net = network(2, ("thin", 0, 1, 300, 10), ("wide", 0, 1, 900, 20))
    routing = route_and_validate(net, trade(0, 0, 1, 1_000))
    assert paths(routing) == {0: [(300, ["thin"]), (700, ["wide"])]}
    assert routing.undelivered == ()


def test_trades_are_routed_by_number_not_input_order() -> None:
    net = network(2, ("line", 0, 1, 500, 10))
    routing = route_and_validate(net, trade(7, 0, 1, 400), trade(2, 0, 1, 300))
    assert paths(routing) == {2: [(300, ["line"])], 7: [(200, ["line"])]}
    assert routing.undelivered == (UnroutedEnergy(7, 200, "line"),)


def test_each_direction_has_the_full_capacity() -> None:
    net = network(2, ("line", 0, 1, 500, 10))
    routing = route_and_validate(net, trade(0, 0, 1, 500), trade(1, 1, 0, 500))
    assert routing.undelivered == ()


def test_capacity_scales_with_slot_length() -> None:
    net = network(2, ("line", 0, 1, 999, 10))
    routing = route_and_validate(net, trade(0, 0, 1, 500), slot_length_s=900)
    assert paths(routing) == {0: [(249, ["line"])]}
    assert routing.undelivered == (UnroutedEnergy(0, 251, "line"),)


def test_seller_and_buyer_at_one_busbar_need_no_branch() -> None:
    net = replace(network(1), busbars={"b0": 0, "b1": 0})
    assert paths(route_and_validate(net, trade(0, 0, 1, 400), trade(1, 0, 0, 50))) == {
        0: [(400, [])],
        1: [(50, [])],
    }


@pytest.mark.parametrize(
    ("net", "place"),
    [
        (network(4, ("left", 0, 1, 900, 1), ("right", 2, 3, 900, 1)), "b3"),
        (replace(network(4), busbars={"b0": 0}), "b3"),
        (replace(network(4), busbars={"b3": 3}), "b0"),
        (network(4, ("first", 0, 1, 900, 1), ("none", 1, 3, 0, 1)), "none"),
    ],
    ids=["two islands", "buyer without supply", "seller without supply", "no capacity"],
)
def test_undeliverable_trade_names_its_bottleneck(net: RouteNetwork, place: str) -> None:
    routing = route_and_validate(net, trade(0, 0, 3, 400))
    assert paths(routing) == {0: []}
    assert routing.undelivered == (UnroutedEnergy(0, 400, place),)


def test_outage_reroutes_up_to_the_remaining_capacity() -> None:
    ring = network(3, ("a", 0, 1, 900, 1), ("b", 1, 2, 200, 1), ("c", 2, 0, 200, 1))
    request = trade(0, 0, 1, 300)
    assert paths(route_and_validate(ring, request)) == {0: [(300, ["a"])]}
    failed = replace(ring, branches=ring.branches[1:])
    routing = route_and_validate(failed, request)
    assert paths(routing) == {0: [(200, ["c", "b"])]}
    assert routing.undelivered == (UnroutedEnergy(0, 100, "c"),)


def test_duplicate_trade_numbers_are_rejected() -> None:
    with pytest.raises(InvariantError, match="two trades 3"):
        route_and_validate(network(1), trade(3, 0, 0, 1), trade(3, 0, 0, 1))


def test_every_wh_is_on_a_path_or_undelivered() -> None:
    for seed in range(CASES):
        net, trades = random_case(seed)
        routing = route_and_validate(net, *trades)
        missing = {shortfall.trade: shortfall.energy_wh for shortfall in routing.undelivered}
        for request in trades:
            sent = sum(energy_wh for energy_wh, _ in paths(routing)[request.made])
            assert sent + missing.get(request.made, 0) == request.energy_wh, seed


def test_rerouting_delivered_energy_gives_the_same_paths() -> None:
    """The paths can therefore be derived from the curtailed trades on the ledger."""
    curtailed = 0
    for seed in range(CASES):
        net, trades = random_case(seed)
        routing = route_and_validate(net, *trades)
        missing = {shortfall.trade: shortfall.energy_wh for shortfall in routing.undelivered}
        curtailed += len(missing)
        again = [
            replace(request, energy_wh=request.energy_wh - missing.get(request.made, 0))
            for request in trades
        ]
        assert route_and_validate(net, *again) == Routing(routing.queue, ()), seed
    assert curtailed > CASES


def test_path_cache_does_not_change_results() -> None:
    """All slots of a run share one `Ways` and its cache."""
    for seed in range(CASES):
        net, trades = random_case(seed)
        used = Ways(net)
        for slot_length_s in (900, 60, HOUR_S):
            fresh = route_greedily(Ways(net), trades, slot_length_s)
            assert route_greedily(used, trades, slot_length_s) == fresh, seed


def hashes() -> str:
    """Return the queue hash of each random case."""
    return " ".join(
        queue_hash(route_greedily(Ways(net), trades, HOUR_S).queue).hex()
        for net, trades in map(random_case, range(40))
    )


def test_other_processes_get_the_same_hash() -> None:
    code = "from tests.unit.energy.routing.test_greedy import hashes; print(hashes())"
    root = Path(__file__).resolve().parents[4]
    for seed in ("1", "2"):
        path = os.pathsep.join([str(root), *sys.path])
        environment = os.environ | {"PYTHONHASHSEED": seed, "PYTHONPATH": path}
        done = subprocess.run(
            [sys.executable, "-c", code],
            capture_output=True,
            text=True,
            env=environment,
            check=False,
            cwd=root,
        )
        assert done.stdout.strip() == hashes(), done.stderr


def test_queue_encoding_is_stable() -> None:
    """Delegates that run other versions must produce the same bytes."""
    net = network(2, ("thin", 0, 1, 300, 10), ("wide", 0, 1, 900, 20))
    queue = route_and_validate(net, trade(0, 0, 1, 400), trade(5, 1, 1, 7)).queue
    data = encode(queue)
    assert decode(PathQueue, data) == queue
    assert data.hex() == GOLDEN_BYTES
    assert queue_hash(queue).hex() == GOLDEN_HASH


GOLDEN_BYTES = "919292009292cd012c91a47468696e926491a477696465920591920790"
GOLDEN_HASH = "40584b51b1bfbb118ecd12aca8b474ba0940740f7b02e17047c67920abbb519c"
