"""How long a round takes when replies are weighed: the event model of [XIONG23], section 5.2.

A round trip per link stays as drawn. The leader's entry is decided when the replies that are in
weigh enough; the last of them comes from the "intermediate node" of the paper. Times are whole
microseconds, so that a run is the same everywhere.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from gridpact.consensus.configuration import Faults, next_weights, voting_weights
from gridpact.consensus.quorum import QuorumRule, WeightMajority
from gridpact.lab.studies.consensus.market import NAMES, Season, factors_of, scores_of
from gridpact.ledger.settlement.score_parts import POINT_MICRO, ScoreParts
from gridpact.ledger.settlement.scores import after_round

ROUNDS = 200
EPOCH_ROUNDS = 30
"""Settlement rounds in an epoch: as long as between two decays."""
NEAR_US = (16_500, 43_500)
WIDE_US = (10_000, 50_000)
"""Round trips are drawn evenly between two bounds; both have a mean of 30 ms."""
FLEXIBLE_ACKNOWLEDGEMENTS = 13
"""Of 30, the leader's included; elections then need 18."""
EQUAL = dict.fromkeys(NAMES, 1)

Weigh = Callable[[Mapping[str, ScoreParts], dict[str, int], int], dict[str, int]]
"""(board, participation, round) -> weights that count in this round."""


@dataclass(frozen=True, slots=True)
class Round:
    """One decided entry."""

    time_us: int
    slowest: str
    """Whose acknowledgement completed the quorum: the paper's intermediate node."""
    credited: tuple[str, ...]
    """All whose acknowledgements the decision waited for, the slowest last."""


def draw_rtts_us(seed: int, bounds_us: tuple[int, int]) -> dict[str, dict[str, int]]:
    """Draw a round trip for each pair, the same in both directions; both bounds are included."""
    chance = np.random.default_rng([seed, 2])
    found: dict[str, dict[str, int]] = {name: {} for name in NAMES}
    for place, one in enumerate(NAMES):
        for other in NAMES[place + 1 :]:
            found[one][other] = found[other][one] = int(
                chance.integers(bounds_us[0], bounds_us[1] + 1)
            )
    return found


def decide_round(
    rtts_us: Mapping[str, int],
    weights: Mapping[str, int],
    leader: str,
    rule: QuorumRule,
    down: frozenset[str] = frozenset(),
) -> Round | None:
    """Count acknowledgements in the order in which they arrive; None when too few are up.

    Args:
        weights: of all members, also of those that are down.

    Source: [XIONG23], section 4.1.1, consensus, step 3, and section 5.2.2.
    """
    total = sum(weights.values())
    weight, credited = weights[leader], []
    for name in sorted((name for name in rtts_us if name not in down), key=rtts_us.__getitem__):
        weight += weights[name]
        credited.append(name)
        if rule.commits(weight, len(credited) + 1, total, len(weights)):
            return Round(rtts_us[name], name, tuple(credited))
    return None


def by_score(board: Mapping[str, ScoreParts], taken: dict[str, int], k: int) -> dict[str, int]:
    """Return the paper's weights: scores as they are in this round, at least 1."""
    factors = {name: factors_of(name) for name in board}
    return {name: max(1, score) for name, score in scores_of(dict(board), taken, factors).items()}


def by_endowment(board: Mapping[str, ScoreParts], taken: dict[str, int], k: int) -> dict[str, int]:
    """Return scores without the part for taking part in consensus (gamma = 0)."""
    return by_score(board, {}, k)


def epoch_weights(
    held: Mapping[str, int], scores_micro: Mapping[str, int], faulty: int, faults: Faults
) -> dict[str, int]:
    """Compute the voting weights of the next epoch.

    Args:
        held: weights of the epoch that ends; they stay when the new ones would not tolerate
            `faulty` failures.
        scores_micro: by member, in millionths of a point, once the epoch's last trades are metered.

    >>> epoch_weights({"a": 1, "b": 1, "c": 1}, {"a": 90_000_000, "b": 0, "c": 0}, 1, Faults.CRASH)
    {'a': 37, 'b': 20, 'c': 20}

    Source: [XIONG23], section 4.1.1. Ours: weights are bounded, change between epochs only and
    count once a configuration with them is decided.
    """
    proposed = voting_weights(scores_micro, score_unit=POINT_MICRO, faulty=faulty, faults=faults)
    return next_weights(held, proposed, faulty, faults)


class ByEpoch:
    """Ours: voting weights that change at the end of an epoch only, for so many crashes.

    Scores are read when the last trades of the epoch are metered.
    """

    def __init__(self, faulty: int) -> None:
        self._faulty = faulty
        self._next = dict(EQUAL)

    def __call__(
        self, board: Mapping[str, ScoreParts], taken: dict[str, int], k: int
    ) -> dict[str, int]:
        """See `Weigh`."""
        held = self._next
        if k % EPOCH_ROUNDS == 0:
            factors = {name: factors_of(name) for name in board}
            scores = scores_of(dict(board), taken, factors)
            self._next = epoch_weights(held, scores, self._faulty, Faults.CRASH)
        return held


def weighted_rounds(
    season: Season,
    rtts_us: Mapping[str, int],
    leader: str,
    weigh: Weigh,
    down_from: tuple[int, int] = (0, 0),
) -> list[Round]:
    """Play a season under weights that its scores and its acknowledgements move.

    From round `down_from[0]` on so many of the heaviest followers are down.
    """
    seats = {name: ScoreParts(0, 0, 0, 0, 0, 0, 0) for name in NAMES}
    rounds = []
    down: frozenset[str] = frozenset()
    for k, board in enumerate(season.boards, start=1):
        taken = {name: parts.participation_micro for name, parts in seats.items()}
        weights = weigh(board, taken, k)
        if k == down_from[0]:
            down = heaviest(weights, leader, down_from[1])
        decided = decide_round(rtts_us, weights, leader, WeightMajority(), down)
        if decided is None:
            break
        rounds.append(decided)
        seats = after_round(seats, round_number=k, leader=leader, acknowledged=decided.credited)
    return rounds


def heaviest(weights: Mapping[str, int], leader: str, count: int) -> frozenset[str]:
    """Return the heaviest followers."""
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
    return sum(each.time_us for each in rounds)


def saved(weighted: Sequence[Round], plain: Sequence[Round]) -> float:
    """Return the share of the plain time that is saved; negative when weights cost time."""
    return 1 - total_us(weighted) / total_us(plain)
