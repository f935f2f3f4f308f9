"""Simulation of validators that are rolled back, with the node's own signing guard."""

from gridpact.lab.simulator.rollbacks.mutants import BROKEN_GUARDS
from gridpact.lab.simulator.rollbacks.trial import (
    GUARDED,
    RollbackOutcome,
    RollbackTrial,
    with_rollbacks,
)

__all__ = ["BROKEN_GUARDS", "GUARDED", "RollbackOutcome", "RollbackTrial", "with_rollbacks"]
