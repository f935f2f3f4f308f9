"""Two-level simulation: child chains and the parent chain that anchors their blocks."""

from gridpact.lab.simulator.levels.mutants import BROKEN_LEVELS
from gridpact.lab.simulator.levels.parent_chain import LevelsTrial

__all__ = ["BROKEN_LEVELS", "LevelsTrial"]
