"""Log compaction policy: recent committed blocks are retained for slightly lagging followers."""

from __future__ import annotations

from gridpact.consensus.state_machine import Compact
from gridpact.core.codec import encode
from gridpact.node.replica.blocks import Point

PART_BLOCKS = 256
PART_BYTES = 16 * 2**20
"""The log is compacted in segments of this many blocks or bytes, whichever comes first."""


class RetainedBlocks:
    """Segments the log identically on all validators, so that their snapshots can be compared.

    The latest full segment is always retained.
    """

    def __init__(self) -> None:
        self._blocks = self._bytes = 0
        """Blocks and bytes in the open segment."""
        self._before: tuple[int, Point] | None = None
        """Log index and ledger point at which the latest full segment ends."""

    def add(self, index: int, point: Point, size: int) -> Compact | None:
        """Count a committed block.

        Args:
            index: the block's log index.
            point: the ledger point after the block.
            size: the block's size in bytes.

        Returns:
            If the block fills a segment, the event that compacts all earlier segments.
        """
        self._blocks += 1
        self._bytes += size
        if self._blocks < PART_BLOCKS and self._bytes < PART_BYTES:
            return None
        before, self._before = self._before, (index, point)
        self._blocks = self._bytes = 0
        return None if before is None else Compact(before[0], encode(before[1]))
