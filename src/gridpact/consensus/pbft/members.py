"""PBFT membership: leader selection and weighted Byzantine quorums."""

from collections.abc import Iterable, Mapping

from gridpact.consensus.pbft.views import place_of, term_of
from gridpact.consensus.quorum import byzantine_quorum
from gridpact.consensus.state_machine import Finality


class Members:
    """The voting replicas, of which fewer than a third may be Byzantine.

    A protocol with a different fault model subclasses this.

    Args:
        weights: Voting weight of each member.
    """

    finality = Finality.BYZANTINE
    leaders_prepare = False
    """Whether the leader sends a `Prepare`. If not, its `PrePrepare` counts as its vote."""
    bans: tuple[tuple[str, int], ...] = ()
    """See `Leadership.bans`. Only protocols with a proposer queue have any."""
    reserve: tuple[str, ...] = ()
    """See `Leadership.reserve`. Only protocols that select a committee have one."""

    def __init__(self, weights: Mapping[str, int]) -> None:
        self.weights = dict(sorted(weights.items()))
        self.voters = tuple(self.weights.items())
        self.names = tuple(self.weights)
        self.total = sum(self.weights.values())
        heaviest = sorted(self.weights.values(), reverse=True)
        self.faulty = sum(heaviest[: self.max_faults(len(heaviest))])
        """Maximum combined weight of the Byzantine members: that of the f heaviest."""

    @property
    def seats(self) -> tuple[tuple[str, int], ...]:
        """The voters and the reserve, which must be the application's; see `Leadership.seats`."""
        return tuple(sorted((*self.voters, *((name, 1) for name in self.reserve))))

    def after(self, weights: Mapping[str, int], notes: bytes) -> Members:
        """Return the membership that results from a `Change`."""
        return self if weights == self.weights else type(self)(weights)

    def max_faults(self, members: int) -> int:
        """Return f, the number of Byzantine replicas tolerated among this many members."""
        return (members - 1) // 3

    def starter(self, view: int) -> str:
        """Return the primary that starts a view. Source: [CASTRO99], 4.1, p = v mod |R|."""
        return self.names[place_of(view) % len(self.names)]

    def leader(self, view: int, height: int) -> str:
        """Return the proposer of a height in a view."""
        return self.starter(view)

    def term(self, view: int, height: int) -> int:
        """Return a number that increases with every leader change."""
        return term_of(view)

    def is_quorum(self, names: Iterable[str]) -> bool:
        """Return whether these replicas share a correct member with every other quorum."""
        return byzantine_quorum(self.weight(names), self.total, self.faulty)

    def has_honest(self, names: Iterable[str]) -> bool:
        """Return whether these replicas must include a correct one (the f + 1 threshold)."""
        return self.weight(names) > self.faulty

    def weight(self, names: Iterable[str]) -> int:
        """Return the combined weight of these replicas. Non-members count as 0."""
        return sum(self.weights.get(name, 0) for name in names)
