"""Host adapter for hardened composite-score DPoS."""

from gridpact.consensus.dpos.hardened.replica import ScoreReplica
from gridpact.consensus.pbft.protocol import PbftProtocol

SCORE = PbftProtocol("score-dpos", ScoreReplica)
