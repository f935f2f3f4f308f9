"""Two-level simulation: child chains and the parent chain that anchors their blocks.

Eight child chains run on the five engines with commit proofs, and eight consecutive seeds share
each child run. Anchors come from stale reads, and are delayed by up to three timeouts. A fifth are
lost, a fifth are duplicated, and a fifth of the ledgers read have a rewritten block.

Anchors must be gapless, unique and equal to the committed records. A rewritten block must be
identified, and after healing all blocks but the last must be anchored.
"""

from gridpact.lab.simulator.levels.mutants import BROKEN_LEVELS
from gridpact.lab.simulator.levels.parent_chain import LevelsTrial

__all__ = ["BROKEN_LEVELS", "LevelsTrial"]
