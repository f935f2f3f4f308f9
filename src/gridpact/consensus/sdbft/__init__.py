"""Simplified delegated Byzantine fault tolerance: a rotating leader and 3 (n - 1) messages."""

from gridpact.consensus.sdbft.messages import SdbftMessage
from gridpact.consensus.sdbft.records import Stored, recover
from gridpact.consensus.sdbft.replica import SdbftReplica

__all__ = ["SdbftMessage", "SdbftReplica", "Stored", "recover"]
