"""Host adapter for hardened SDBFT."""

from gridpact.consensus.pbft.protocol import PbftProtocol
from gridpact.consensus.sdbft.hardened.messages import DelegateMessage
from gridpact.consensus.sdbft.hardened.replica import DelegateReplica

PATIENCE_MS = 1_000
"""Minimum view-change timeout. The synchrony bound delta is a twentieth of the timeout."""

HARDENED = PbftProtocol("sdbft", DelegateReplica, DelegateMessage, PATIENCE_MS)
