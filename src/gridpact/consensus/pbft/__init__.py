"""Practical Byzantine Fault Tolerance: safe while less than a third of the weight is faulty."""

from gridpact.consensus.pbft.records import recover
from gridpact.consensus.pbft.replica import PbftReplica

__all__ = ["PbftReplica", "recover"]
