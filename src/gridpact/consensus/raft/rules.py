"""The rules that define a Raft variant, and the shared role and timer names."""

from dataclasses import dataclass, field
from enum import Enum

from gridpact.consensus.quorum import QuorumRule, WeightMajority
from gridpact.consensus.raft.membership import ChangeRule, JointChange
from gridpact.consensus.raft.timeouts import TimeoutRule

ELECTION = "election"
HEARTBEAT = "heartbeat"
"""Name of the leader's timer. A replica runs either this or the election timer."""


@dataclass(frozen=True, slots=True)
class Rules:
    """The rules that define a Raft variant."""

    timeouts: TimeoutRule
    heartbeat_ms: int
    quorum: QuorumRule = field(default_factory=WeightMajority)
    change: ChangeRule = field(default_factory=JointChange)
    trial_votes: bool = True
    """Whether to use pre-vote, leader stickiness and the leader's quorum check.

    Source: [ONGARO14], sections 6.2 and 9.6.
    """


class Role(Enum):
    """The role of a replica in its current term."""

    FOLLOWER = "follower"
    TRIAL = "trial"
    """A pre-candidate, which is collecting pre-votes."""
    CANDIDATE = "candidate"
    LEADER = "leader"
