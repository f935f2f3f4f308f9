"""Greedy paths: which way, how much, and what becomes of the rest.

Networks are tables of (branch, from, to, capacity in W, loss in ppm for each MW); slots last an
hour, so that W are Wh.
"""

from __future__ import annotations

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
from gridpact.core.model.routes import PathQueue, RouteNetwork, Routing, Undelivered
from gridpact.energy.routing import Ways, fault_of, queue_hash, route_greedily

CASES = 300
Paths = list[tuple[int, list[str]]]


def routed(net: RouteNetwork, *trades: BusTrade, slot_length_s: int = HOUR_S) -> Routing:
    found = route_greedily(Ways(net), trades, slot_length_s)
    assert fault_of(net, trades, found.queue, slot_length_s) is None
    return found


def paths(routing: Routing) -> dict[int, Paths]:
    return {
        each.trade: [(part.energy_wh, part.branches) for part in each.paths]
        for each in routing.queue.trades
    }


def test_a_path_has_the_least_loss_then_the_fewest_branches_then_the_smallest_ids() -> None:
    lossy = ("direct", 0, 2, 900, 30)
    net = network(3, ("a", 0, 1, 900, 10), ("b", 1, 2, 900, 10), lossy)
    assert paths(routed(net, trade(0, 0, 2, 100))) == {0: [(100, ["a", "b"])]}
    equal = network(3, ("a", 0, 1, 900, 10), ("b", 1, 2, 900, 10), ("direct", 0, 2, 900, 20))
    assert paths(routed(equal, trade(0, 0, 2, 100))) == {0: [(100, ["direct"])]}
    parallel = network(2, ("y", 0, 1, 900, 10), ("x", 1, 0, 900, 10))
    assert paths(routed(parallel, trade(0, 0, 1, 100))) == {0: [(100, ["x"])]}


def test_parallel_branches_share_what_one_cannot_carry() -> None:
    net = network(2, ("thin", 0, 1, 300, 10), ("wide", 0, 1, 900, 20))
    found = routed(net, trade(0, 0, 1, 1_000))
    assert paths(found) == {0: [(300, ["thin"]), (700, ["wide"])]}
    assert found.undelivered == ()


def test_earlier_numbers_go_first_whatever_the_order_given() -> None:
    net = network(2, ("line", 0, 1, 500, 10))
    found = routed(net, trade(7, 0, 1, 400), trade(2, 0, 1, 300))
    assert paths(found) == {2: [(300, ["line"])], 7: [(200, ["line"])]}
    assert found.undelivered == (Undelivered(7, 200, "line"),)


def test_each_direction_has_the_whole_capacity() -> None:
    net = network(2, ("line", 0, 1, 500, 10))
    found = routed(net, trade(0, 0, 1, 500), trade(1, 1, 0, 500))
    assert found.undelivered == ()


def test_a_shorter_slot_has_less_room() -> None:
    net = network(2, ("line", 0, 1, 999, 10))
    found = routed(net, trade(0, 0, 1, 500), slot_length_s=900)
    assert paths(found) == {0: [(249, ["line"])]}
    assert found.undelivered == (Undelivered(0, 251, "line"),)


def test_seller_and_buyer_at_one_busbar_need_no_branch() -> None:
    net = replace(network(1), busbars={"b0": 0, "b1": 0})
    assert paths(routed(net, trade(0, 0, 1, 400), trade(1, 0, 0, 50))) == {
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
def test_what_has_no_way_is_undeliverable_and_says_where(net: RouteNetwork, place: str) -> None:
    found = routed(net, trade(0, 0, 3, 400))
    assert paths(found) == {0: []}
    assert found.undelivered == (Undelivered(0, 400, place),)


def test_after_an_outage_another_way_is_taken_or_none() -> None:
    ring = network(3, ("a", 0, 1, 900, 1), ("b", 1, 2, 200, 1), ("c", 2, 0, 200, 1))
    asked = trade(0, 0, 1, 300)
    assert paths(routed(ring, asked)) == {0: [(300, ["a"])]}
    failed = replace(ring, branches=ring.branches[1:])
    found = routed(failed, asked)
    assert paths(found) == {0: [(200, ["c", "b"])]}
    assert found.undelivered == (Undelivered(0, 100, "c"),)


def test_a_number_stands_for_one_trade() -> None:
    with pytest.raises(InvariantError, match="two trades 3"):
        routed(network(1), trade(3, 0, 0, 1), trade(3, 0, 0, 1))


def test_every_wh_is_on_a_path_or_undelivered() -> None:
    for seed in range(CASES):
        net, trades = random_case(seed)
        found = routed(net, *trades)
        missing = {each.trade: each.energy_wh for each in found.undelivered}
        for asked in trades:
            sent = sum(energy_wh for energy_wh, _ in paths(found)[asked.made])
            assert sent + missing.get(asked.made, 0) == asked.energy_wh, seed


def test_routing_what_was_delivered_gives_the_same_paths() -> None:
    """So the paths follow from what stands on the ledger after curtailment."""
    cut = 0
    for seed in range(CASES):
        net, trades = random_case(seed)
        found = routed(net, *trades)
        missing = {each.trade: each.energy_wh for each in found.undelivered}
        cut += len(missing)
        again = [replace(one, energy_wh=one.energy_wh - missing.get(one.made, 0)) for one in trades]
        assert routed(net, *again) == Routing(found.queue, ()), seed
    assert cut > CASES


def test_kept_ways_change_nothing() -> None:
    """Slots of one run share a `Ways`."""
    for seed in range(CASES):
        net, trades = random_case(seed)
        used = Ways(net)
        for slot_length_s in (900, 60, HOUR_S):
            fresh = route_greedily(Ways(net), trades, slot_length_s)
            assert route_greedily(used, trades, slot_length_s) == fresh, seed


def hashes() -> str:
    """One hash for each random case."""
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


def test_the_form_of_the_queue_stays_as_it_is() -> None:
    """Delegates that run other versions have to get the same bytes."""
    net = network(2, ("thin", 0, 1, 300, 10), ("wide", 0, 1, 900, 20))
    queue = routed(net, trade(0, 0, 1, 400), trade(5, 1, 1, 7)).queue
    data = encode(queue)
    assert decode(PathQueue, data) == queue
    assert data.hex() == GOLDEN_BYTES
    assert queue_hash(queue).hex() == GOLDEN_HASH


GOLDEN_BYTES = "919292009292cd012c91a47468696e926491a477696465920591920790"
GOLDEN_HASH = "40584b51b1bfbb118ecd12aca8b474ba0940740f7b02e17047c67920abbb519c"
