"""Membership of hardened SDBFT: majority quorums, and a leader that rotates with every block."""

from collections.abc import Iterable

from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.views import place_of
from gridpact.consensus.quorum import majority
from gridpact.consensus.state_machine import Finality


class Delegates(Members):
    """The voting delegates, of which fewer than half may be Byzantine."""

    finality = Finality.SYNCHRONOUS
    leaders_prepare = True

    def max_faults(self, members: int) -> int:
        """Return the number of Byzantine delegates tolerated: the largest minority."""
        return (members - 1) // 2

    def leader(self, view: int, height: int) -> str:
        """Rotate the leader by height. Source: [AEPS22], 2.2, k = (k_current + 1) mod (K + 1)."""
        return self.names[(place_of(view) + height - 1) % len(self.names)]

    def term(self, view: int, height: int) -> int:
        """Return a number that increases with the view and the height, as the leader changes."""
        return super().term(view, height) + height

    def is_quorum(self, names: Iterable[str]) -> bool:
        """Return whether these delegates are a majority. Source: [AEPS22], 2.2 and 3.3."""
        return majority(self.weight(names), self.total)
