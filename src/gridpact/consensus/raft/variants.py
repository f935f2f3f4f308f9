"""The Raft variants, each composed of a quorum rule, a timeout rule and a change rule.

The `paper` profile is our reading of the publication. Deployments use `hardened`.
"""

from dataclasses import dataclass
from enum import Enum

from gridpact.consensus.quorum import CountedQuorum
from gridpact.consensus.raft.membership import ChangeAtApply
from gridpact.consensus.raft.rules import Rules
from gridpact.consensus.raft.timeouts import PaperRankTimeout, RandomTimeout, RankTimeout

PAPER_HEARTBEAT_MS = 50
LEAST_MS = 50
"""Floor of the election timeout on any network, to allow for disk and scheduler latency."""


class Profile(Enum):
    """Whether a protocol follows our reading of its paper, or adds our safeguards."""

    PAPER = "paper"
    HARDENED = "hardened"


@dataclass(frozen=True, slots=True)
class Timing:
    """Timing parameters derived from the network delay."""

    one_way_ms: int
    """99th percentile of the delay from one replica to another."""

    @property
    def least_ms(self) -> int:
        """The minimum election timeout: ten round trips, and at least `LEAST_MS`."""
        return max(LEAST_MS, 20 * self.one_way_ms)

    @property
    def step_ms(self) -> int:
        """The timeout difference between adjacent ranks."""
        return max(1, self.one_way_ms)

    @property
    def heartbeat_ms(self) -> int:
        """The heartbeat interval. Four heartbeats may be lost within the minimum timeout."""
        return self.least_ms // 5


def raft(profile: Profile, timing: Timing) -> Rules:
    """Return the rules of standard Raft, with randomized election timeouts.

    Source: [ONGARO14].
    """
    if profile is Profile.PAPER:
        return Rules(RandomTimeout(150, 300), PAPER_HEARTBEAT_MS, trial_votes=False)
    timeouts = RandomTimeout(timing.least_ms, 2 * timing.least_ms)
    return Rules(timeouts, timing.heartbeat_ms)


def weighted_raft(profile: Profile, timing: Timing) -> Rules:
    """Return the rules of weighted Raft, where weights determine quorums and election order.

    Source: [XIONG23], section 4.1. Ours in `hardened`: timeouts scaled to the network, weights that
    take effect on append, and joint consensus.
    """
    if profile is Profile.PAPER:
        return Rules(
            PaperRankTimeout(), PAPER_HEARTBEAT_MS, change=ChangeAtApply(), trial_votes=False
        )
    timeouts = RankTimeout(timing.least_ms, timing.step_ms, 2 * timing.step_ms)
    return Rules(timeouts, timing.heartbeat_ms)


def flexible_raft(profile: Profile, timing: Timing, acknowledgements: int) -> Rules:
    """Return an unweighted baseline with smaller commit and larger election quorums."""
    standard = raft(profile, timing)
    return Rules(
        standard.timeouts,
        standard.heartbeat_ms,
        quorum=CountedQuorum(acknowledgements),
        trial_votes=standard.trial_votes,
    )
