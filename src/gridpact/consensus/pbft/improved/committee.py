"""Voting committee: the smallest subset that tolerates as many Byzantine faults as the full set."""

from collections.abc import Mapping

from gridpact.consensus.pbft.improved.messages import Turn, read_turn
from gridpact.consensus.pbft.improved.points import group_size
from gridpact.consensus.pbft.members import Members


class Group(Members):
    """An equally weighted committee. Initially it consists of the first validators by name."""

    def __init__(self, weights: Mapping[str, int], turn: Turn | None = None) -> None:
        names = sorted(weights)[: group_size(len(weights))]
        super().__init__(dict.fromkeys(names, 1))
        points = [(name, len(names) if name in names else 0) for name in sorted(weights)]
        self.turn = turn or Turn(0, "", [], points)
        """The points of all validators, and the attestations that were scored last."""
        self.reserve = tuple(name for name, _ in self.turn.points if name not in self.weights)

    def after(self, weights: Mapping[str, int], notes: bytes) -> Members:
        """Return the committee and the points that result from a `Change`."""
        return type(self)(weights, read_turn(notes))
