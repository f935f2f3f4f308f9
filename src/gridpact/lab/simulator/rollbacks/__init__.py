"""Simulation of validators that are rolled back, with the node's own signing guard.

One of four validators is restored from an earlier snapshot of its disk. Except on Raft, another is
usually Byzantine: it hides signatures, forges others and makes false accusations. At the end all
four are killed, and three must commit again.

The restored validator must wait for a quorum, then for its operator, and then catch up. It must
never vote at or below a vote that an honest peer has shown. No other validator may be silenced or
accused.
"""

from gridpact.lab.simulator.rollbacks.mutants import BROKEN_GUARDS
from gridpact.lab.simulator.rollbacks.trial import (
    GUARDED,
    RollbackOutcome,
    RollbackTrial,
    with_rollbacks,
)

__all__ = ["BROKEN_GUARDS", "GUARDED", "RollbackOutcome", "RollbackTrial", "with_rollbacks"]
