"""Claims of [XIONG23] about elections, and what our reading does on a wide network.

The paper's timeout is 100 + 5 n_i ms, n_i the rank by weight. In our reading, as in Raft, a
candidate waits for votes no longer than that. Here five replicas on a bench with constant or spread
delays elect their first leader and, when it is gone, the next. The numbers are printed
(`pytest -s`); each is from many seeds, all of them counted.
"""

from collections.abc import Callable
from random import Random
from statistics import mean

import pytest
from tests.support.raft_harness import Group

from gridpact.consensus.raft import Profile, Rules, Timing, raft, weighted_raft

WEIGHTS = {"a": 40, "b": 33, "c": 31, "d": 26, "e": 21}
LAN_MS = 1
WIDE_MS = (40, 100)
"""Bounds of the one-way delay; the paper's ranks are 5 ms apart."""
HORIZON_MS = 20_000
SEEDS = 30

Delay = Callable[[str, str], int]


def within(low_ms: int, high_ms: int, seed: int) -> Delay:
    random = Random(seed)
    return lambda _sender, _receiver: random.randint(low_ms, high_ms)


def by_link(low_ms: int, high_ms: int, seed: int) -> Delay:
    random = Random(seed)
    delays: dict[tuple[str, str], int] = {}
    for source in WEIGHTS:
        for target in WEIGHTS:
            delays[source, target] = random.randint(low_ms, high_ms)
    return lambda sender, receiver: delays[sender, receiver]


def report(line: str) -> None:
    print(line)  # noqa: T201 - shown by `pytest -s`, and when the test fails


def election_ms(rules: Rules, delay_ms: Delay, seed: int) -> int | None:
    """Return the time from the first timer to the first leader, or None after the horizon."""
    group = Group(rules, WEIGHTS, seed=seed, delay_ms=delay_ms)
    group.run(HORIZON_MS, stop=lambda: bool(group.leaders()))
    return group.now_ms if group.leaders() else None


def next_leader(rules: Rules, delay_ms: Delay, seed: int) -> tuple[str, int | None]:
    """Return the first leader, and the time from its crash until the next one is elected."""
    group = Group(rules, WEIGHTS, seed=seed, delay_ms=delay_ms)
    group.run(HORIZON_MS, stop=lambda: bool(group.leaders()))
    (first,) = group.leaders()
    group.run(group.now_ms + 1_000)
    group.crash(first)
    crashed_ms = group.now_ms
    group.run(crashed_ms + HORIZON_MS, stop=lambda: bool(group.leaders()))
    return first, group.now_ms - crashed_ms if group.leaders() else None


def test_on_a_lan_ranks_elect_the_heaviest_faster_than_random_timeouts() -> None:
    """About 105 ms and a round trip, where 150..300 takes about 175; the heaviest leads always,
    and the second when the heaviest is gone. Source: section 4.1.2, eq. (7)."""
    timing = Timing(LAN_MS)
    ranked = [
        election_ms(weighted_raft(Profile.PAPER, timing), within(1, 1, seed), seed)
        for seed in range(SEEDS)
    ]
    randomized = [
        election_ms(raft(Profile.PAPER, timing), within(1, 1, seed), seed) for seed in range(SEEDS)
    ]
    assert ranked == [107] * SEEDS
    elected_ms = [time_ms for time_ms in randomized if time_ms is not None]
    assert len(elected_ms) == SEEDS
    report(f"first leader on a LAN: ranks {ranked[0]} ms, chance {mean(elected_ms):.0f} ms")
    assert 155 < mean(elected_ms) < 195
    for seed in range(5):
        first, gap_ms = next_leader(weighted_raft(Profile.PAPER, timing), within(1, 1, seed), seed)
        assert first == "a"
        assert gap_ms is not None
        assert gap_ms <= 115


@pytest.mark.parametrize("one_way_ms", [60, 100])
def test_once_a_round_trip_takes_longer_than_the_timeout_ranks_elect_nobody(
    one_way_ms: int,
) -> None:
    """In every term, all candidates time out before the votes arrive.

    Source: section 4.1.2, eq. (7). Up to 50 ms it still elects, after several terms.
    """
    paper = weighted_raft(Profile.PAPER, Timing(one_way_ms))
    assert election_ms(paper, within(one_way_ms, one_way_ms, 0), 0) is None
    assert election_ms(paper, within(50, 50, 0), 0) == 520


def test_where_links_take_40_to_100_ms_ranks_elect_nobody_and_hardened_ones_always_do() -> None:
    """Each link has a fixed delay, as between real sites. Source: section 4.1.2, eq. (7).

    If each message draws its own delay, a lucky term elects a leader after some seconds. The test
    records this because a claim of "never" would be too strong in that case.
    """
    timing = Timing(WIDE_MS[1])
    paper, hardened = (weighted_raft(profile, timing) for profile in Profile)
    seeds = range(8)
    ranked = [election_ms(paper, by_link(*WIDE_MS, seed), seed) for seed in seeds]
    per_message = [election_ms(paper, within(*WIDE_MS, seed), seed) for seed in seeds]
    ours = [election_ms(hardened, by_link(*WIDE_MS, seed), seed) for seed in seeds]
    report(f"links of 40-100 ms, {HORIZON_MS} ms: the paper's {ranked}, hardened {ours}")
    report(f"messages of 40-100 ms: the paper's {per_message}")
    assert ranked == [None] * len(seeds)
    assert None not in ours
    lucky = [time_ms for time_ms in per_message if time_ms is not None]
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
    elected_ms = [time_ms for time_ms in times if time_ms is not None]
    assert len(elected_ms) == SEEDS
    report(
        f"{low_ms}-{one_way_ms} ms one way, hardened: first leader after {mean(elected_ms):.0f} ms"
    )
    assert max(elected_ms) <= 2 * (timing.least_ms + 7 * timing.step_ms)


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
