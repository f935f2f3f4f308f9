"""The protocol with which a paper compares its own, on the same voters, links and blocks."""

from collections.abc import Iterable

from gridpact.consensus.raft import Profile
from gridpact.core.model.consensus_rounds import Commit
from gridpact.lab.closed_loop.voters import Links, Voters
from gridpact.lab.simulator.paper_protocols import PlainDpos
from gridpact.lab.simulator.timed.commits import get_kind

BASELINES = {"weighted-raft": "raft", "score-dpos": PlainDpos.name, "sdbft": "pbft"}
"""Source: [XIONG23], 5.2; [WANG24], 4.2; [AEPS22], 2.2."""
MESSAGES_PER_RUN = 12_000
"""The messages that a baseline may send, in equal parts on each day.

Those of PBFT and classic DPoS grow with the square of the voters, and the rounds of one day differ
little. Repeating all of them would multiply the time of a large run.
"""
MESSAGES_PER_DAY_MIN = 200
"""Enough for one round of Raft among the 30 voters of [XIONG23], so that each day has one."""


class Baseline:
    """Repeats each day's first rounds with equal votes and without faults.

    Args:
        name: one of the values of `BASELINES`.
        days: the number of days among which `MESSAGES_PER_RUN` is divided.
    """

    def __init__(self, name: str, profile: Profile, links: Links, seed: int, days: int) -> None:
        # Only Raft has a profile `paper`, in which it has the timeouts of [XIONG23].
        profile = profile if name == "raft" else Profile.HARDENED
        kind = PlainDpos() if name == PlainDpos.name else get_kind(name, profile)
        self._voters = Voters(kind, links, seed)
        self._messages_per_day = max(MESSAGES_PER_RUN // days, MESSAGES_PER_DAY_MIN)
        self._messages_left = 0

    def begin_day(self, members: Iterable[str]) -> None:
        """Seat a day's voters, unless earlier rounds have used up this day's messages too."""
        self._messages_left = min(0, self._messages_left) + self._messages_per_day
        if self._messages_left > 0:
            self._voters.seat(dict.fromkeys(members, 1))

    def repeat(self, block: bytes, leader: str) -> Commit | None:
        """Commit a block that `leader` has committed; None if the day's messages are used up."""
        if self._messages_left <= 0:
            return None
        if self._voters.is_raft:
            self._voters.hand_over(leader)
        commit = self._voters.commit(block)
        self._messages_left -= commit.messages
        return commit
