"""Voter configurations, and the conversion of application scores into voting weights.

A score may change with every log entry. A voting weight changes only through a new configuration,
which is committed like any other entry. Weights are equal unless the scenario sets a weight policy.
"""

from collections.abc import Iterable, Mapping
from enum import Enum

from gridpact.consensus.quorum import majority
from gridpact.core.codec import CodecError, Name, Natural, PositiveQuantity, Wire, decode, encode

BASE_WEIGHT = 20
LEVELS_MAX = 20
SCORE_MAX = 100
VOTERS_MAX = 1000


class Voter(Wire, frozen=True):
    """A replica with its voting weight."""

    name: Name
    weight: PositiveQuantity


class Configuration(Wire, frozen=True):
    """The voting members, sorted by name. The configuration is joint if `before` is not empty."""

    number: Natural
    """Sequence number, one higher than that of the previous configuration."""
    voters: list[Voter]
    before: list[Voter]
    """Voters of the outgoing configuration. During joint consensus, both sets need a quorum."""

    @property
    def is_joint(self) -> bool:
        """Whether this is a joint configuration of old and new voters."""
        return bool(self.before)


class Faults(Enum):
    """The fault model: faulty members either crash or behave arbitrarily."""

    CRASH = "crash"
    BYZANTINE = "byzantine"


def configuration_of(number: int, weights: Mapping[str, int]) -> Configuration:
    """Build a non-joint configuration with its voters sorted by name."""
    return Configuration(number, voters_of(weights), [])


def is_usable(configuration: Configuration) -> bool:
    """Return whether there are voters, and each set is sorted, unique and within `VOTERS_MAX`."""
    for voters in (configuration.voters, configuration.before):
        names = [voter.name for voter in voters]
        if names != sorted(set(names)) or len(names) > VOTERS_MAX:
            return False
    return bool(configuration.voters)


def are_usable(weights: Mapping[str, int]) -> bool:
    """Return whether these weights form a valid configuration that survives encoding."""
    configuration = configuration_of(0, weights)
    try:
        return is_usable(decode(Configuration, encode(configuration)))
    except CodecError:
        return False


def voters_of(weights: Mapping[str, int]) -> list[Voter]:
    """Return the voters for these weights, sorted by name."""
    return [Voter(name, weights[name]) for name in sorted(weights)]


def weights_of(voters: Iterable[Voter]) -> dict[str, int]:
    """Return a mapping from voter name to weight."""
    return {voter.name: voter.weight for voter in voters}


def levels_for(members: int, faulty: int, faults: Faults) -> int:
    """Return how many weight levels above the base are safe if any `faulty` members fail.

    This is the largest L <= 20 with (20 + L) / 20 < n/f - 1 for crash faults. For Byzantine faults
    the right-hand side is halved.

    >>> levels_for(5, 1, Faults.CRASH), levels_for(5, 2, Faults.CRASH)
    (20, 9)
    >>> levels_for(4, 1, Faults.BYZANTINE)
    9

    With r the ratio of the largest to the smallest weight, the conditions are f < n / (1 + r) and f
    < n / (1 + 2r).
    """
    if faulty == 0:
        return LEVELS_MAX
    share = 2 if faults is Faults.BYZANTINE else 1
    headroom = BASE_WEIGHT * (members - faulty) - BASE_WEIGHT * faulty * share
    return max(0, min(LEVELS_MAX, (headroom - 1) // (faulty * share)))


def voting_weights(
    scores: Mapping[str, int], *, score_unit: int, faulty: int, faults: Faults
) -> dict[str, int]:
    """Return the voting weights of an epoch: base + floor(score x levels / 100).

    Args:
        scores: Score of each member, 0..100 points in units of 1 / `score_unit`.
        score_unit: Units per point.
        faulty: Number of faulty members to tolerate.
        faults: The fault model.

    Returns:
        Integers >= 1. They are all equal if no unequal weighting tolerates `faulty` members.
    """
    levels = levels_for(len(scores), faulty, faults)
    if levels == 0:
        return dict.fromkeys(scores, 1)
    return {
        name: BASE_WEIGHT + score * levels // (SCORE_MAX * score_unit)
        for name, score in scores.items()
    }


def tolerates(weights: Mapping[str, int], faulty: int, faults: Faults) -> bool:
    """Return whether safety and liveness hold when the `faulty` heaviest members fail.

    They must hold less than half of the total weight for crash faults, and less than a third for
    Byzantine faults.

    >>> tolerates({"a": 2, "b": 1, "c": 1}, 1, Faults.CRASH)
    False
    """
    total = sum(weights.values())
    heaviest = sum(sorted(weights.values(), reverse=True)[:faulty])
    if faults is Faults.BYZANTINE:
        return 3 * heaviest < total
    return majority(total - heaviest, total)


def next_weights(
    current: Mapping[str, int], proposed: Mapping[str, int], faulty: int, faults: Faults
) -> dict[str, int]:
    """Return the proposed weights if they tolerate `faulty` members, else the current ones."""
    return dict(proposed if tolerates(proposed, faulty, faults) else current)


def ranks(weights: Mapping[str, int]) -> dict[str, int]:
    """Return each member's unique rank by weight; the heaviest has rank 1.

    Source: [XIONG23], eq. (7), n_i. Ours: ties by name.
    """
    order = sorted(weights, key=lambda name: (-weights[name], name))
    return {name: rank for rank, name in enumerate(order, start=1)}
