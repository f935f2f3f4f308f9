"""Composite-score DPoS as published, where approvals from half of the delegates commit a block.

Source: [WANG24], 3.3.2. Proposal, validation and approval work as in SDBFT, [AEPS22]. `PROTOCOL.md`
shows why this threshold is unsafe.
"""

from __future__ import annotations

from gridpact.consensus.quorum import half
from gridpact.consensus.sdbft import SdbftReplica


class PaperScoreReplica(SdbftReplica):
    """An SDBFT delegate whose quorum is half of the delegates."""

    enough = staticmethod(half)
