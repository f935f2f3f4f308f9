"""Quorum thresholds over voting weights, in exact integer arithmetic.

All protocols use these functions; no other module compares weights.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Protocol

STEPS_MAX = 1_000_000
"""Work limit of one quorum intersection check, so that it cannot stall a leader's heartbeats."""


def majority(weight: int, total: int) -> bool:
    """Return whether `weight` is more than half of the total. Any two such sets intersect.

    >>> majority(2, 3), majority(2, 4)
    (True, False)
    """
    return 2 * weight > total


def half(weight: int, total: int) -> bool:
    """Return whether `weight` is at least half of the total. Two such sets can be disjoint.

    >>> half(2, 3), half(2, 4)
    (True, True)
    """
    return 2 * weight >= total


def byzantine_quorum(weight: int, total: int, faulty: int) -> bool:
    """Return whether any two such sets share more than `faulty` weight, hence a correct member.

    >>> byzantine_quorum(3, 4, 1), byzantine_quorum(2, 4, 1)
    (True, False)

    Source: [CASTRO99], quorums of 2f+1 of 3f+1, for weights.
    """
    return 2 * weight > total + faulty


class QuorumRule(Protocol):
    """Defines the election and commit quorums."""

    def elects(self, weight: int, count: int, total: int, members: int) -> bool:
        """Return whether `count` votes of this combined weight elect a leader."""

    def commits(self, weight: int, count: int, total: int, members: int) -> bool:
        """Return whether an entry that is durable on replicas of this weight is committed."""

    def meets(self, old: Mapping[str, int], new: Mapping[str, int]) -> bool:
        """Return whether every quorum under `old` intersects every quorum under `new`."""


@dataclass(frozen=True, slots=True)
class WeightMajority:
    """Weighted majority for elections and commits. Equal weights give standard Raft.

    Source: [XIONG23], section 4.1.1.
    """

    def elects(self, weight: int, count: int, total: int, members: int) -> bool:
        """Return whether the votes carry more than half of the weight."""
        return majority(weight, total)

    def commits(self, weight: int, count: int, total: int, members: int) -> bool:
        """Return whether the acknowledgements carry more than half of the weight."""
        return majority(weight, total)

    def meets(self, old: Mapping[str, int], new: Mapping[str, int]) -> bool:
        """Return whether the majorities of the two weightings always intersect."""
        return always_meet(old, new)


@dataclass(frozen=True, slots=True)
class CountedQuorum:
    """Flexible quorums that ignore weights: q acknowledgements commit, n - q + 1 votes elect.

    Every election quorum therefore intersects every commit quorum. This is an unweighted baseline
    that trades smaller commit quorums for larger election quorums.

    Source: [HOWARD16], flexible quorums.
    """

    acknowledgements: int
    """Size q of a commit quorum, including the leader; 1..members."""

    def elects(self, weight: int, count: int, total: int, members: int) -> bool:
        """Require n - q + 1 votes, and also a majority so that a term has at most one leader."""
        return count + self._commit_quorum(members) > members and majority(count, members)

    def commits(self, weight: int, count: int, total: int, members: int) -> bool:
        """Return whether at least q replicas have acknowledged."""
        return count >= self._commit_quorum(members)

    def meets(self, old: Mapping[str, int], new: Mapping[str, int]) -> bool:
        """Return whether the members are the same; weights are irrelevant."""
        return old.keys() == new.keys()

    def _commit_quorum(self, members: int) -> int:
        return min(self.acknowledgements, members)


def always_meet(old: Mapping[str, int], new: Mapping[str, int]) -> bool:
    """Return whether every weighted majority under `old` intersects every one under `new`.

    The check is exact. Dynamic programming over the old weight finds the majority under `old` that
    is lightest under `new`. The quorums always intersect iff its complement is no majority under
    `new`. If that would exceed `STEPS_MAX` steps, the safe answer False is returned.

    >>> always_meet({"a": 1, "b": 1, "c": 1}, {"a": 2, "b": 1, "c": 1})
    True
    >>> always_meet({"a": 10, "b": 10, "c": 30}, {"a": 40, "b": 20, "c": 15})
    False
    """
    needed = sum(old.values()) // 2 + 1
    if needed * len(old) > STEPS_MAX:
        return False
    total_new = sum(new.values())
    unreachable = total_new + 1
    lightest = [0] + [unreachable] * needed
    """Minimum new weight of a set, indexed by its old weight (capped at `needed`)."""
    for name, weight in old.items():
        cost = new.get(name, 0)
        # Descending, as in the 0/1 knapsack problem, so that no member is counted twice.
        for reached in range(needed - 1, -1, -1):
            if lightest[reached] < unreachable:
                target = min(needed, reached + weight)
                lightest[target] = min(lightest[target], lightest[reached] + cost)
    return not majority(total_new - lightest[needed], total_new)
