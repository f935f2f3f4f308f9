"""Commit latency with weighted votes: the event model of [XIONG23], section 5.2.

Each link has a fixed round-trip time. The leader's entry commits once the received replies carry
enough weight; the last of them comes from the paper's "intermediate node". Times are integer
microseconds, so results are identical on every platform.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from gridpact.consensus.configuration import Faults, next_weights, voting_weights
from gridpact.consensus.quorum import QuorumRule, WeightMajority
from gridpact.ledger.settlement.score_parts import POINT_MICRO, ScoreParts
from gridpact.ledger.settlement.scores import after_round
from gridpact.papers.xiong23.consensus.market import NAMES, Season, factors_of, scores_of

ROUNDS = 200
EPOCH_ROUNDS = 30
"""Settlement rounds per epoch, equal to the interval between two score decays."""
NEAR_US = (16_500, 43_500)
"""Fitted, so that weights save about as much time as [XIONG23] reports in section 5.2.3."""
WIDE_US = (10_000, 50_000)
"""Bounds of the uniform distributions of round-trip times; both have a mean of 30 ms."""
FLEXIBLE_ACKNOWLEDGEMENTS = 13
"""Commit quorum among 30 members, including the leader; the election quorum is then 18."""
EQUAL = dict.fromkeys(NAMES, 1)
_FACTORS = {name: factors_of(name) for name in NAMES}

Weigh = Callable[[Mapping[str, ScoreParts], dict[str, int], int], dict[str, int]]
"""Maps (score components, participation scores, round number) to that round's voting weights."""


@dataclass(frozen=True, slots=True)
class Round:
    """One committed entry."""

    time_us: int
    credited: tuple[str, ...]
    """Members whose acknowledgements the commit waited for, in order of arrival."""


def draw_rtts_us(seed: int, bounds_us: tuple[int, int]) -> dict[str, dict[str, int]]:
    """Draw a symmetric round-trip time for each pair of members; both bounds are inclusive."""
    rng = np.random.default_rng([seed, 2])
    rtts_us: dict[str, dict[str, int]] = {name: {} for name in NAMES}
    for index, source in enumerate(NAMES):
        for target in NAMES[index + 1 :]:
            rtts_us[source][target] = rtts_us[target][source] = int(
                rng.integers(bounds_us[0], bounds_us[1] + 1)
            )
    return rtts_us


def decide_round(
    rtts_us: Mapping[str, int],
    weights: Mapping[str, int],
    leader: str,
    rule: QuorumRule,
    down: frozenset[str] = frozenset(),
) -> Round | None:
    """Count acknowledgements in order of arrival; return None if no quorum is live.

    Args:
        weights: voting weights of all members, including those that are down.

    Source: [XIONG23], section 4.1.1, consensus, step 3, and section 5.2.2.
    """
    total = sum(weights.values())
    weight, credited = weights[leader], []
    for name in sorted((name for name in rtts_us if name not in down), key=rtts_us.__getitem__):
        weight += weights[name]
        credited.append(name)
        if rule.commits(weight, len(credited) + 1, total, len(weights)):
            return Round(rtts_us[name], tuple(credited))
    return None


def by_score(board: Mapping[str, ScoreParts], earned: dict[str, int], k: int) -> dict[str, int]:
    """Return the current scores as weights, as in the paper. Ours: the minimum of 1."""
    return {name: max(1, score) for name, score in scores_of(dict(board), earned, _FACTORS).items()}


def by_endowment(board: Mapping[str, ScoreParts], earned: dict[str, int], k: int) -> dict[str, int]:
    """Return the scores without the consensus-participation component (gamma = 0)."""
    return by_score(board, {}, k)


def epoch_weights(
    current: Mapping[str, int], scores_micro: Mapping[str, int], faulty: int, faults: Faults
) -> dict[str, int]:
    """Compute the voting weights of the next epoch.

    Args:
        current: weights of the ending epoch. They remain in force if the new weights would not
            tolerate `faulty` failures.
        scores_micro: each member's score in millionths of a point, after the epoch's last trades
            are metered.

    >>> epoch_weights({"a": 1, "b": 1, "c": 1}, {"a": 90_000_000, "b": 0, "c": 0}, 1, Faults.CRASH)
    {'a': 37, 'b': 20, 'c': 20}

    Source: [XIONG23], section 4.1.1. Ours: weights are bounded, change only between epochs, and
    take effect once a configuration that contains them is committed.
    """
    proposed = voting_weights(scores_micro, score_unit=POINT_MICRO, faulty=faulty, faults=faults)
    return next_weights(current, proposed, faulty, faults)


class ByEpoch:
    """Ours: voting weights that change only between epochs and tolerate `faulty` crashes.

    Scores are read when the last trades of the epoch are metered.
    """

    def __init__(self, faulty: int) -> None:
        self._faulty = faulty
        self._next = dict(EQUAL)

    def __call__(
        self, board: Mapping[str, ScoreParts], earned: dict[str, int], k: int
    ) -> dict[str, int]:
        """Return the weights of round `k`, and update them at the end of an epoch."""
        current = self._next
        if k % EPOCH_ROUNDS == 0:
            scores = scores_of(dict(board), earned, _FACTORS)
            self._next = epoch_weights(current, scores, self._faulty, Faults.CRASH)
        return current


def weighted_rounds(
    season: Season,
    rtts_us: Mapping[str, int],
    leader: str,
    weigh: Weigh,
    down_from: tuple[int, int] = (0, 0),
) -> list[Round]:
    """Simulate a season in which scores and acknowledgements determine the weights.

    From round `down_from[0]` on, the `down_from[1]` heaviest followers are down.
    """
    seats = {name: ScoreParts(0, 0, 0, 0, 0, 0, 0) for name in NAMES}
    rounds = []
    down: frozenset[str] = frozenset()
    for k, board in enumerate(season.boards, start=1):
        earned = {name: parts.participation_micro for name, parts in seats.items()}
        weights = weigh(board, earned, k)
        if k == down_from[0]:
            down = heaviest(weights, leader, down_from[1])
        decided = decide_round(rtts_us, weights, leader, WeightMajority(), down)
        if decided is None:
            break
        rounds.append(decided)
        seats = after_round(seats, round_number=k, leader=leader, acknowledged=decided.credited)
    return rounds


def heaviest(weights: Mapping[str, int], leader: str, count: int) -> frozenset[str]:
    """Return the `count` followers with the highest voting weights."""
    order = sorted(weights.keys() - {leader}, key=lambda name: (-weights[name], name))
    return frozenset(order[:count])


def plain_rounds(
    rtts_us: Mapping[str, int],
    leader: str,
    rounds: int,
    rule: QuorumRule = WeightMajority(),  # noqa: B008 - holds nothing
    down: frozenset[str] = frozenset(),
) -> list[Round]:
    """Return rounds with equal weights, which all take equally long."""
    decided = decide_round(rtts_us, EQUAL, leader, rule, down)
    return [decided] * rounds if decided else []


def total_us(rounds: Sequence[Round]) -> int:
    """Add up the time of all rounds."""
    return sum(entry.time_us for entry in rounds)


def time_saved(weighted: Sequence[Round], plain: Sequence[Round]) -> float:
    """Return the fraction of plain Raft's time that is saved; negative if weights are slower."""
    return 1 - total_us(weighted) / total_us(plain)
