"""The group that decides: as many of the validators as tolerate as many liars as all would."""

from __future__ import annotations

from collections.abc import Mapping

from gridpact.consensus.pbft.improved.points import group_size
from gridpact.consensus.pbft.members import Members


class Group(Members):
    """See `Members`; of more validators than are needed the first ones by name begin."""

    def __init__(self, weights: Mapping[str, int]) -> None:
        names = sorted(weights)[: group_size(len(weights))]
        super().__init__(dict.fromkeys(names, 1))
