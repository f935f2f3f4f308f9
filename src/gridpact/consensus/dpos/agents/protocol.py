"""Host adapter for EA-DPoS."""

from gridpact.consensus.dpos.agents.messages import AgentMessage
from gridpact.consensus.dpos.agents.replica import AgentReplica
from gridpact.consensus.pbft.protocol import PbftProtocol

AGENTS = PbftProtocol("ea-dpos", AgentReplica, AgentMessage)
