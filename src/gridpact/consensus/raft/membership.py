"""Raft membership: quorums of simple and joint configurations, and rules for changing them."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Protocol

from gridpact.consensus.configuration import (
    Configuration,
    configuration_of,
    ranks,
    voters_of,
    weights_of,
)
from gridpact.consensus.quorum import QuorumRule

if TYPE_CHECKING:
    from collections.abc import Collection

    from gridpact.consensus.raft.log import Log


class Membership:
    """A configuration prepared for counting quorums."""

    __slots__ = ("configuration", "members", "rank", "rule", "sides")

    def __init__(self, configuration: Configuration, rule: QuorumRule) -> None:
        self.configuration, self.rule = configuration, rule
        both = [configuration.voters, *([configuration.before] if configuration.is_joint else [])]
        weights = [weights_of(voters) for voters in both]
        self.sides = [(side, sum(side.values())) for side in weights]
        """Weights by name and total weight of each voter set that needs its own quorum."""
        self.members = frozenset(name for side in weights for name in side)
        self.rank = ranks(weights[0])

    def elects(self, voters: Collection[str]) -> bool:
        """Return whether these voters form an election quorum in every voter set."""
        for side, total in self.sides:
            granted = [side[name] for name in voters if name in side]
            if not self.rule.elects(sum(granted), len(granted), total, len(side)):
                return False
        return True

    def reached(self, values: Mapping[str, int]) -> int:
        """Return the highest value that a commit quorum of every voter set has reached, or 0.

        Args:
            values: A value per member, such as its match index. Missing members count as 0.
        """
        lowest = -1
        for side, total in self.sides:
            quorum_value = cumulative = 0
            by_value = [(values.get(name, 0), weight) for name, weight in side.items()]
            by_value.sort(reverse=True)
            for count, (value, weight) in enumerate(by_value, start=1):
                cumulative += weight
                if self.rule.commits(cumulative, count, total, len(side)):
                    quorum_value = value
                    break
            # Joint consensus: a value counts only once a quorum of each voter set has reached it.
            lowest = quorum_value if lowest < 0 else min(lowest, quorum_value)
        return lowest


class ChangeRule(Protocol):
    """Defines when a new configuration takes effect and the steps that lead to it."""

    def in_force(self, log: Log, commit: int) -> Configuration:
        """Return the configuration that currently determines quorums."""

    def next_step(
        self, held: Configuration, weights: Mapping[str, int], rule: QuorumRule
    ) -> Configuration:
        """Return the next configuration on the way from `held` to these weights."""


class JointChange:
    """Joint consensus. A configuration takes effect when appended and is undone by truncation.

    If the old and new quorums can be disjoint, a joint configuration that needs both comes between
    them. Source: [ONGARO14], section 4.3. Ours: the exact intersection check that allows skipping
    the joint phase.
    """

    def in_force(self, log: Log, commit: int) -> Configuration:
        """Return the latest configuration in the log, committed or not."""
        return log.configurations[-1][1]

    def next_step(
        self, held: Configuration, weights: Mapping[str, int], rule: QuorumRule
    ) -> Configuration:
        """Return the target configuration if quorums always intersect, else the joint one."""
        after = configuration_of(held.number + 1, weights)
        before = weights_of(held.voters)
        if rule.meets(before, weights):
            return after
        return Configuration(held.number + 1, after.voters, voters_of(before))


class ChangeAtApply:
    """Our reading of the paper: a replica switches to new weights when it applies their entry.

    UNSAFE: two replicas can use different weights at the same time and form disjoint majorities.
    The rule exists only to demonstrate this.

    Source: [XIONG23], section 2.1, updates the weights after every trade and every consensus. Ours:
    the moment at which each replica switches, which the paper does not give.
    """

    def in_force(self, log: Log, commit: int) -> Configuration:
        """Return the latest committed configuration."""
        return log.configuration_at(commit)

    def next_step(
        self, held: Configuration, weights: Mapping[str, int], rule: QuorumRule
    ) -> Configuration:
        """Return the target configuration, without a joint phase."""
        return configuration_of(held.number + 1, weights)
