"""Claims of [XIONG23] about elections: fast on a LAN, and none at all on a wide network.

The paper's timeout is 100 + 5 n_i ms, n_i the rank by weight. Here five replicas on a bench with
constant or spread delays elect their first leader and, when it is gone, the next. The numbers are
printed (`pytest -s`); each is from many seeds, all of them counted.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from statistics import mean

import pytest
from tests.support.raft_harness import Group

from gridpact.consensus.raft import Profile, Rules, Timing, raft, weighted_raft

WEIGHTS = {"a": 40, "b": 33, "c": 31, "d": 26, "e": 21}
LAN_MS = 1
WIDE_MS = (40, 100)
"""One way; the paper's ranks are 5 ms apart."""
HORIZON_MS = 20_000
SEEDS = 30

Delay = Callable[[str, str], int]


def within(low_ms: int, high_ms: int, seed: int) -> Delay:
    random = Random(seed)
    return lambda _sender, _receiver: random.randint(low_ms, high_ms)


def by_link(low_ms: int, high_ms: int, seed: int) -> Delay:
    random = Random(seed)
    drawn: dict[tuple[str, str], int] = {}
    for one in WEIGHTS:
        for other in WEIGHTS:
            drawn[one, other] = random.randint(low_ms, high_ms)
    return lambda sender, receiver: drawn[sender, receiver]


def tell(line: str) -> None:
    print(line)  # noqa: T201 - shown by `pytest -s`, and when the test fails


def election_ms(rules: Rules, delay_ms: Delay, seed: int) -> int | None:
    """From the first timer to the first leader; None when there is none within the horizon."""
    group = Group(rules, WEIGHTS, seed=seed, delay_ms=delay_ms)
    group.run(HORIZON_MS, stop=lambda: bool(group.leaders()))
    return group.now_ms if group.leaders() else None


def next_leader(rules: Rules, delay_ms: Delay, seed: int) -> tuple[str, int | None]:
    """(who led first, time from its crash to the next leader)."""
    group = Group(rules, WEIGHTS, seed=seed, delay_ms=delay_ms)
    group.run(HORIZON_MS, stop=lambda: bool(group.leaders()))
    (first,) = group.leaders()
    group.run(group.now_ms + 1_000)
    group.crash(first)
    crashed_ms = group.now_ms
    group.run(crashed_ms + HORIZON_MS, stop=lambda: bool(group.leaders()))
    return first, group.now_ms - crashed_ms if group.leaders() else None


def test_on_a_lan_ranks_elect_faster_than_chance_and_the_heaviest_first() -> None:
    """About 105 ms and a round trip, where 150..300 takes about 175; the heaviest leads always,
    and the second when the heaviest is gone. Source: section 4.1.2, eq. (7)."""
    timing = Timing(LAN_MS)
    ranked = [
        election_ms(weighted_raft(Profile.PAPER, timing), within(1, 1, seed), seed)
        for seed in range(SEEDS)
    ]
    chance = [
        election_ms(raft(Profile.PAPER, timing), within(1, 1, seed), seed) for seed in range(SEEDS)
    ]
    assert ranked == [107] * SEEDS
    found = [each for each in chance if each is not None]
    assert len(found) == SEEDS
    tell(f"first leader on a LAN: ranks {ranked[0]} ms, chance {mean(found):.0f} ms")
    assert 155 < mean(found) < 195
    for seed in range(5):
        first, gap_ms = next_leader(weighted_raft(Profile.PAPER, timing), within(1, 1, seed), seed)
        assert first == "a"
        assert gap_ms is not None
        assert gap_ms <= 115


@pytest.mark.parametrize("one_way_ms", [60, 100])
def test_once_a_round_trip_takes_longer_than_the_timeout_ranks_elect_nobody(
    one_way_ms: int,
) -> None:
    """Everybody stands again before the answers have come, in every term.

    Source: section 4.1.2, eq. (7). Up to 50 ms it still elects, after several terms.
    """
    paper = weighted_raft(Profile.PAPER, Timing(one_way_ms))
    assert election_ms(paper, within(one_way_ms, one_way_ms, 0), 0) is None
    assert election_ms(paper, within(50, 50, 0), 0) == 520


def test_where_links_take_40_to_100_ms_ranks_elect_nobody_and_hardened_ones_always_do() -> None:
    """Each link has its own delay, as places on a map have. Source: section 4.1.2, eq. (7).

    Where every message draws anew, luck ends it in some seconds, terms later: stated, since a claim
    of "never" would be too strong there.
    """
    timing = Timing(WIDE_MS[1])
    paper, hardened = (weighted_raft(profile, timing) for profile in Profile)
    seeds = range(8)
    ranked = [election_ms(paper, by_link(*WIDE_MS, seed), seed) for seed in seeds]
    drawn = [election_ms(paper, within(*WIDE_MS, seed), seed) for seed in seeds]
    ours = [election_ms(hardened, by_link(*WIDE_MS, seed), seed) for seed in seeds]
    tell(f"links of 40-100 ms, {HORIZON_MS} ms: the paper's {ranked}, hardened {ours}")
    tell(f"messages of 40-100 ms: the paper's {drawn}")
    assert ranked == [None] * len(seeds)
    assert None not in ours
    lucky = [each for each in drawn if each is not None]
    assert lucky
    assert mean(lucky) > 1_000


@pytest.mark.parametrize("one_way_ms", [1, 40, 100])
def test_hardened_timeouts_elect_on_every_network(one_way_ms: int) -> None:
    """At least ten round trips, ranks a one-way delay apart: within two timeouts, all seeds.

    Ours: what the paper's rule lacks.
    """
    timing = Timing(one_way_ms)
    rules = weighted_raft(Profile.HARDENED, timing)
    low_ms = min(one_way_ms, 40)
    times = [election_ms(rules, within(low_ms, one_way_ms, seed), seed) for seed in range(SEEDS)]
    found = [each for each in times if each is not None]
    assert len(found) == SEEDS
    tell(f"{low_ms}-{one_way_ms} ms one way, hardened: first leader after {mean(found):.0f} ms")
    assert max(found) <= 2 * (timing.least_ms + 7 * timing.step_ms)


def test_a_vote_beyond_half_of_the_weight_elects_and_half_does_not() -> None:
    """ "Exceeds half of the sum of the weights of all the nodes". Source: section 4.1.1, (2)."""
    rules = weighted_raft(Profile.PAPER, Timing(LAN_MS))
    half = Group(rules, {"a": 2, "b": 1, "c": 1})
    half.part("a", "b", "c")
    half.fire("a")
    assert half.leaders() == []
    more = Group(rules, {"a": 3, "b": 1, "c": 1})
    more.part("a", "b", "c")
    more.fire("a")
    assert more.leaders() == ["a"]
