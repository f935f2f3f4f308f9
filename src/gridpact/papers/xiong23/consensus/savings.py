"""Latency saved by weighted votes, cases without a saving, and an unweighted alternative.

Both sides of every comparison have the same leader, links and number of rounds.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import cache, partial
from statistics import fmean, stdev

import numpy as np

from gridpact.consensus.quorum import CountedQuorum, WeightMajority
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.papers.xiong23.consensus.market import NAMES, Season, simulate_season
from gridpact.papers.xiong23.consensus.rounds import (
    FLEXIBLE_ACKNOWLEDGEMENTS,
    NEAR_US,
    ROUNDS,
    WIDE_US,
    ByEpoch,
    Weigh,
    by_endowment,
    by_score,
    draw_rtts_us,
    heaviest,
    plain_rounds,
    time_saved,
    weighted_rounds,
)

LEADER = "p01"
SEEDS = 40
EQUAL_US = (30_000, 30_000)
BOUNDS_US = {
    "equal 30 ms": EQUAL_US,
    "U(16.5, 43.5) ms": NEAR_US,
    "U(10, 50) ms": WIDE_US,
}
CRASH_ROUND = 101
CRASHED = 8
EPOCH_FAULTS = (9, 13)
"""Crashes that the bounded weights tolerate; equal weights tolerate 14 of 30."""

PAPER, NO_PART, FLEXIBLE = (
    "scores as weights (paper)",
    "without taking part",
    "13 replies, 18 votes",
)


def epoch_kind(faulty: int) -> str:
    """Return the label of the bounded weights that tolerate `faulty` crashes."""
    return f"by epoch, {faulty} may crash"


@cache
def season_of(seed: int) -> Season:
    """Simulate the market for a seed; the result is cached."""
    return simulate_season(seed, ROUNDS)


@dataclass(frozen=True, slots=True)
class Mean:
    """A mean over seeds."""

    mean: float
    error: float
    """Standard error of the mean."""


def mean_of(values: Sequence[float]) -> Mean:
    """Return the mean and its standard error."""
    spread = stdev(values) if len(values) > 1 else 0.0
    return Mean(fmean(values), float(spread / len(values) ** 0.5))


def savings(bounds_us: tuple[int, int], seeds: int = SEEDS) -> dict[str, Mean]:
    """Compute the fraction of plain Raft's time that each weighting saves over 200 rounds.

    Each seed has its own market and its own links, with round-trip times between the bounds.
    """
    kinds: dict[str, Callable[[], Weigh]] = {
        PAPER: lambda: by_score,
        NO_PART: lambda: by_endowment,
        **{epoch_kind(faulty): partial(ByEpoch, faulty) for faulty in EPOCH_FAULTS},
    }
    samples: dict[str, list[float]] = {kind: [] for kind in (*kinds, FLEXIBLE)}
    for seed in range(seeds):
        rtts_us = draw_rtts_us(seed, bounds_us)[LEADER]
        plain = plain_rounds(rtts_us, LEADER, ROUNDS)
        for kind, weigh in kinds.items():
            rounds = weighted_rounds(season_of(seed), rtts_us, LEADER, weigh())
            samples[kind].append(time_saved(rounds, plain))
        counted = plain_rounds(rtts_us, LEADER, ROUNDS, CountedQuorum(FLEXIBLE_ACKNOWLEDGEMENTS))
        samples[FLEXIBLE].append(time_saved(counted, plain))
    return {kind: mean_of(values) for kind, values in samples.items()}


@dataclass(frozen=True, slots=True)
class CorrelationPoint:
    """Savings at one level of correlation between weight and delay."""

    wanted: float
    correlation: float
    """Spearman correlation of endowment score and round-trip time; +1 if heaviest is farthest."""
    with_part: Mean
    without_part: Mean


def correlation_point(
    wanted: float,
    seeds: int = SEEDS,
    bounds_us: tuple[int, int] = WIDE_US,
    leader: str = LEADER,
) -> CorrelationPoint:
    """Compute the savings when heavy members are near (-1), anywhere (0) or far away (+1).

    Args:
        wanted: how strongly the order of link delays follows the order of scores, from -1 to 1.
        leader: leader of all rounds; its own weight counts immediately.
    """
    correlations, with_part, without_part = [], [], []
    for seed in range(seeds):
        season = season_of(seed)
        followers = [name for name in NAMES if name != leader]
        scores = [by_endowment(board, {}, 1) for board in season.boards]
        mean_scores = np.array(
            [fmean(round_scores[name] for round_scores in scores) for name in followers]
        )
        rng = np.random.default_rng([seed, 3])
        score_rank = _ranks(mean_scores) / len(followers) - 0.5
        noise = rng.uniform(-0.5, 0.5, len(followers))
        order = np.argsort(wanted * score_rank + (1 - abs(wanted)) * noise, kind="stable")
        delays = sorted(draw_rtts_us(seed, bounds_us)[leader].values())
        rtts_us = {followers[follower]: delays[rank] for rank, follower in enumerate(order)}
        delay_ranks = _ranks(np.array([rtts_us[name] for name in followers]))
        correlations.append(float(np.corrcoef(_ranks(mean_scores), delay_ranks)[0, 1]))
        plain = plain_rounds(rtts_us, leader, ROUNDS)
        with_part.append(time_saved(weighted_rounds(season, rtts_us, leader, by_score), plain))
        without_part.append(
            time_saved(weighted_rounds(season, rtts_us, leader, by_endowment), plain)
        )
    return CorrelationPoint(wanted, fmean(correlations), mean_of(with_part), mean_of(without_part))


def _ranks(values: np.ndarray) -> np.ndarray:
    return np.argsort(np.argsort(values, kind="stable"), kind="stable")


@dataclass(frozen=True, slots=True)
class Crash:
    """One season in which the eight heaviest followers crash half-way."""

    weighted_us: list[int]
    plain_us: list[int]
    flexible_us: list[int]


def crash(seed: int, bounds_us: tuple[int, int] = WIDE_US) -> Crash:
    """Return round times of weighted, plain and flexible Raft when the heaviest followers crash."""
    season = season_of(seed)
    rtts_us = draw_rtts_us(seed, bounds_us)[LEADER]
    at_crash: dict[str, int] = {}

    def weigh(board: Mapping[str, ScoreParts], earned: dict[str, int], k: int) -> dict[str, int]:
        weights = by_score(board, earned, k)
        if k == CRASH_ROUND:
            at_crash.update(weights)
        return weights

    weighted = weighted_rounds(season, rtts_us, LEADER, weigh, (CRASH_ROUND, CRASHED))
    down = heaviest(at_crash, LEADER, CRASHED)
    times = [[entry.time_us for entry in weighted]]
    for rule in (WeightMajority(), CountedQuorum(FLEXIBLE_ACKNOWLEDGEMENTS)):
        before = plain_rounds(rtts_us, LEADER, CRASH_ROUND - 1, rule)
        after = plain_rounds(rtts_us, LEADER, ROUNDS - CRASH_ROUND + 1, rule, down)
        times.append([entry.time_us for entry in (*before, *after)])
    return Crash(*times)


def crash_savings(seeds: int = SEEDS) -> dict[str, Mean]:
    """Compute the time that weights save before the crash, just after it, and later."""
    spans = {
        "100 rounds before": (CRASH_ROUND - 101, CRASH_ROUND - 1),
        "10 rounds after": (CRASH_ROUND - 1, CRASH_ROUND + 9),
        "100 rounds after": (CRASH_ROUND - 1, ROUNDS),
    }
    samples: dict[str, list[float]] = {span: [] for span in spans}
    for seed in range(seeds):
        result = crash(seed)
        for span, (first, last) in spans.items():
            samples[span].append(
                1 - sum(result.weighted_us[first:last]) / sum(result.plain_us[first:last])
            )
    return {span: mean_of(values) for span, values in samples.items()}
