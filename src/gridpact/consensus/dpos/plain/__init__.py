"""Classic DPoS: delegates propose in turn, and the longest chain wins."""

from gridpact.consensus.dpos.plain.messages import PlainMessage
from gridpact.consensus.dpos.plain.replica import PlainReplica

__all__ = ["PlainMessage", "PlainReplica"]
