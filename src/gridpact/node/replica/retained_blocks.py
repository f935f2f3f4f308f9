"""Decided blocks that stay in a validator's log, for followers that lag a little."""

from __future__ import annotations

from gridpact.consensus.state_machine import Compact
from gridpact.core.codec import encode
from gridpact.node.replica.blocks import Point

PART_BLOCKS = 256
PART_BYTES = 16 * 2**20
"""The log is forgotten in parts of so many blocks, or bytes if that is earlier."""


class KeptBlocks:
    """Parts the log alike on every validator, so that they can vouch for each other's summaries.

    The latest full part always stays.
    """

    def __init__(self) -> None:
        self._blocks = self._bytes = 0
        """Of the part that is not full."""
        self._before: tuple[int, Point] | None = None
        """Place in the log, and ledger, where the latest full part begins."""

    def add(self, place: int, point: Point, size: int) -> Compact | None:
        """Count one more block.

        Args:
            place: of the block in the log.
            point: the ledger after it.
            size: in bytes.
        Returns:
            What makes the log forget all parts but the latest full one, when one has become full.
        """
        self._blocks += 1
        self._bytes += size
        if self._blocks < PART_BLOCKS and self._bytes < PART_BYTES:
            return None
        before, self._before = self._before, (place, point)
        self._blocks = self._bytes = 0
        return None if before is None else Compact(before[0], encode(before[1]))
