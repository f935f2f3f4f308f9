"""Host adapter for improved PBFT."""

from gridpact.consensus.pbft.improved.messages import ImprovedMessage
from gridpact.consensus.pbft.improved.replica import ImprovedReplica
from gridpact.consensus.pbft.protocol import PbftProtocol

IMPROVED = PbftProtocol("improved-pbft", ImprovedReplica, ImprovedMessage)
