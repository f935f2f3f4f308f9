"""Voting committee: the smallest subset that tolerates as many Byzantine faults as the full set."""

from __future__ import annotations

from collections.abc import Mapping

from gridpact.consensus.pbft.improved.points import group_size
from gridpact.consensus.pbft.members import Members


class Group(Members):
    """An equally weighted committee. Initially it consists of the first validators by name."""

    def __init__(self, weights: Mapping[str, int]) -> None:
        names = sorted(weights)[: group_size(len(weights))]
        super().__init__(dict.fromkeys(names, 1))
