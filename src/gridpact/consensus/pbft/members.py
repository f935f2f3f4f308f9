"""Who votes, who leads, and how much weight is enough when some of it lies."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from gridpact.consensus.pbft.views import place_of, term_of
from gridpact.consensus.quorum import byzantine_quorum
from gridpact.consensus.state_machine import Finality


class Members:
    """Those who decide, less than a third of whom may lie.

    A protocol that tolerates others has a class that goes on from this one.

    Args:
        weights: of each, by name.
    """

    finality = Finality.BYZANTINE
    leaders_prepare = False
    """Whether leaders vote for their blocks; where not, to propose one counts as a vote."""

    def __init__(self, weights: Mapping[str, int]) -> None:
        self.weights = dict(sorted(weights.items()))
        self.voters = tuple(self.weights.items())
        self.names = tuple(self.weights)
        self.total = sum(self.weights.values())
        heaviest = sorted(self.weights.values(), reverse=True)
        self.faulty = sum(heaviest[: self.liars(len(heaviest))])
        """What those that lie weigh together, whichever they are."""

    def after(self, weights: Mapping[str, int], notes: bytes) -> Members:
        """Return who decides after a change: see `Change`."""
        return self if weights == self.weights else type(self)(weights)

    def liars(self, members: int) -> int:
        """Return how many of so many members may lie."""
        return (members - 1) // 3

    def starter(self, view: int) -> str:
        """Return who begins a view. Source: [CASTRO99], 4.1, p = v mod |R|."""
        return self.names[place_of(view) % len(self.names)]

    def leader(self, view: int, height: int) -> str:
        """Return who proposes the block at a height of a view."""
        return self.starter(view)

    def term(self, view: int, height: int) -> int:
        """Return a number that rises with every change of leader."""
        return term_of(view)

    def is_quorum(self, names: Iterable[str]) -> bool:
        """Return whether any other quorum shares an honest member with these."""
        return byzantine_quorum(self.weight(names), self.total, self.faulty)

    def has_honest(self, names: Iterable[str]) -> bool:
        """Return whether these weigh more than all that may lie."""
        return self.weight(names) > self.faulty

    def weight(self, names: Iterable[str]) -> int:
        """Return what these weigh together."""
        return sum(self.weights.get(name, 0) for name in names)
