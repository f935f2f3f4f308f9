"""Delegates: more than half decide, and each leads for one block."""

from __future__ import annotations

from collections.abc import Iterable

from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.views import place_of
from gridpact.consensus.quorum import majority
from gridpact.consensus.state_machine import Finality


class Delegates(Members):
    """Less than half of them may lie."""

    finality = Finality.SYNCHRONOUS
    leaders_prepare = True

    def liars(self, members: int) -> int:
        """See `Members.liars`."""
        return (members - 1) // 2

    def leader(self, view: int, height: int) -> str:
        """See `Members.leader`. Source: [AEPS22], 2.2, k = (k_current + 1) mod (K + 1)."""
        return self.names[(place_of(view) + height - 1) % len(self.names)]

    def term(self, view: int, height: int) -> int:
        """See `Members.term`."""
        return super().term(view, height) + height

    def is_quorum(self, names: Iterable[str]) -> bool:
        """Return whether these are more than half. Source: [AEPS22], 2.2, step 4."""
        return majority(self.weight(names), self.total)
