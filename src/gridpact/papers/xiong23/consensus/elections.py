"""Election winners and latency of real Raft replicas, plain and weighted, on LANs and WANs.

Each election starts just after the leader has crashed: all other replicas have just heard from it,
and none has become a candidate yet.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from statistics import median

from gridpact.consensus.raft import Profile, Rules, Timing, raft, weighted_raft
from gridpact.consensus.raft.protocol import RaftProtocol
from gridpact.lab.simulator.timed.busy_hosts import draw_link_delays
from gridpact.lab.simulator.timed.replicas import US_PER_MS, world_of
from gridpact.papers.xiong23.consensus.market import NAMES, Season
from gridpact.papers.xiong23.consensus.rounds import by_endowment

ELECTIONS = 200
LAN_US = (200, 1_000)
"""Bounds of the one-way delay in a local network."""
LAN = Timing(one_way_ms=1)
PATIENCE_MS = 10_000
"""An election without a leader after this time, about a hundred timeouts, counts as failed."""
SWEEP_MS = (1, 2, 5, 10, 15, 20, 30, 40, 60, 80, 100)
"""One-way delays that the sweep goes through."""
SWEEP_SEEDS = 10
SWEEP_MEMBERS = 30
WAN_MS = (40, 100)
"""One-way delays between continents."""
PAPER_RANK, PAPER_RANDOM = "rank, 100 + 5n ms (paper)", "random, 150 to 300 ms"
HARDENED_RANK = "rank, fitted to the delay (hardened)"


@dataclass(frozen=True, slots=True)
class Election:
    """Outcome of an election."""

    winner: str
    """Name of the elected leader; empty if none was elected in time."""
    after_ms: float


def elect(
    weights: Mapping[str, int],
    rules: Rules,
    seed: int,
    delay_us: tuple[int, int],
    links_seed: int | None = None,
) -> Election:
    """Run one election among fresh replicas, timed in whole milliseconds.

    Args:
        delay_us: bounds of the uniform distribution from which each link's fixed delay is drawn.
        links_seed: seed of the links, if it differs from that of the timeouts.
    """
    links = draw_link_delays(weights, seed if links_seed is None else links_seed, delay_us)
    world = world_of(
        RaftProtocol("raft", lambda *_: rules),
        weights,
        one_way_us=lambda *ends: links.get(ends, 0),
        disk_us=0,
        seed=seed,
    )
    for host in world.hosts:
        world.start(host)
    while (leader := world.leader()) is None and world.now_us < PATIENCE_MS * US_PER_MS:
        world.run(world.now_us + US_PER_MS)
    return Election(leader.name if leader else "", world.now_us / US_PER_MS)


def plain_elections(
    seed: int, elections: int = ELECTIONS, profile: Profile = Profile.PAPER
) -> list[Election]:
    """Hold elections among 30 equal replicas with random timeouts, on one network."""
    weights = dict.fromkeys(NAMES, 1)
    rules = raft(profile, LAN)
    # New links for each election would hide the advantage of a well-connected replica.
    return [elect(weights, rules, seed * 1000 + k, LAN_US, seed) for k in range(elections)]


def weighted_elections(season: Season, elections: int = ELECTIONS) -> list[Election]:
    """Hold an election after each round, with the scores of that round as weights, gamma = 0.

    Source: [XIONG23], section 5.2.1.
    """
    rules = weighted_raft(Profile.PAPER, LAN)
    return [
        elect(by_endowment(board, {}, k), rules, season.seed * 1000 + k, LAN_US)
        for k, board in enumerate(season.boards[:elections])
    ]


def winners(elections: list[Election]) -> dict[str, int]:
    """Count how often each participant won."""
    counts = Counter(election.winner for election in elections)
    return {name: counts[name] for name in NAMES}


def median_ms(elections: list[Election]) -> float:
    """Return the median time to elect a leader; it is infinite if most elections failed."""
    return median(election.after_ms if election.winner else float("inf") for election in elections)


@dataclass(frozen=True, slots=True)
class SweepPoint:
    """Election results for one range of delays, by type of timeout."""

    one_way_ms: tuple[float, float]
    """Bounds of the uniform distribution of link delays."""
    members: int
    seeds: int
    elected: dict[str, int]
    """Number of the `seeds` elections that produced a leader."""
    median_ms: dict[str, float]
    """Median time to elect a leader; infinite if most elections failed."""


def sweep_point(
    one_way_ms: tuple[float, float], members: int = SWEEP_MEMBERS, seeds: int = SWEEP_SEEDS
) -> SweepPoint:
    """Run elections for one range of delays with rank-based, random and hardened timeouts.

    Args:
        one_way_ms: bounds of the uniform distribution of link delays.
        members: number of replicas, each with a different weight.

    Source: [XIONG23], eq. (7). The random timeout is the customary 150 to 300 ms.
    """
    low_us, high_us = (round(bound * US_PER_MS) for bound in one_way_ms)
    timing = Timing(one_way_ms=-(-high_us // US_PER_MS))
    weights = {name: 100 - rank for rank, name in enumerate(NAMES[:members])}
    kinds = {
        PAPER_RANK: weighted_raft(Profile.PAPER, timing),
        PAPER_RANDOM: raft(Profile.PAPER, timing),
        HARDENED_RANK: weighted_raft(Profile.HARDENED, timing),
    }
    by_kind = {
        kind: [elect(weights, rules, seed, (low_us, high_us)) for seed in range(seeds)]
        for kind, rules in kinds.items()
    }
    return SweepPoint(
        one_way_ms,
        members,
        seeds,
        {
            kind: sum(bool(election.winner) for election in elections)
            for kind, elections in by_kind.items()
        },
        {kind: median_ms(elections) for kind, elections in by_kind.items()},
    )
