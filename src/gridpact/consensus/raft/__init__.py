"""Standard and weighted Raft: one replica with pluggable quorum, timeout and change rules."""

from gridpact.consensus.raft.membership import ChangeAtApply, JointChange, Membership
from gridpact.consensus.raft.messages import RaftMessage
from gridpact.consensus.raft.records import first_start, recover
from gridpact.consensus.raft.replica import RaftReplica
from gridpact.consensus.raft.rules import Role, Rules
from gridpact.consensus.raft.variants import (
    Profile,
    Timing,
    flexible_raft,
    raft,
    weighted_raft,
)

__all__ = [
    "ChangeAtApply",
    "JointChange",
    "Membership",
    "Profile",
    "RaftMessage",
    "RaftReplica",
    "Role",
    "Rules",
    "Timing",
    "first_start",
    "flexible_raft",
    "raft",
    "recover",
    "weighted_raft",
]
