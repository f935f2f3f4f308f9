"""Log compaction policy: recent committed blocks are retained for slightly lagging followers."""

from gridpact.consensus.state_machine import Compact
from gridpact.core.codec import encode
from gridpact.node.replica.blocks import Point

PART_BLOCKS = 256
PART_BYTES = 16 * 2**20
"""The log is compacted in segments of this many blocks or bytes, whichever comes first."""


class RetainedBlocks:
    """Segments the log identically on all validators, so that their snapshots can be compared.

    The latest full segment is retained, except that a request for erasure discards the whole log.
    Every snapshot is at the end of a segment, so counting starts again where a log begins.
    """

    def __init__(self) -> None:
        self.latest: Compact | None = None
        """The last compaction that was returned."""
        self._blocks = self._bytes = 0
        """Blocks and bytes in the open segment."""
        self._before: Compact | None = None
        """The compaction up to the end of the latest full segment."""
        self._point = Point(0, bytes(32))

    def restart(self, point: Point) -> None:
        """Begin a segment after a snapshot that has replaced the log."""
        self._blocks = self._bytes = 0
        self._before, self._point = None, point

    def add(self, index: int, point: Point, size: int, *, erases: bool = False) -> Compact | None:
        """Count a committed block, and return the compaction that is due after it, if any.

        Args:
            index: the block's log index.
            point: the ledger point after the block.
            size: the block's size in bytes.
            erases: whether the block requests the erasure of a member.
        """
        # The log can hold a block twice. Replaying the duplicate must not move the point back.
        if point.height >= self._point.height:
            self._point = point
        self._blocks += 1
        self._bytes += size
        if not erases and self._blocks < PART_BLOCKS and self._bytes < PART_BYTES:
            return None
        here = Compact(index, encode(self._point))
        due, self._before = (here, None) if erases else (self._before, here)
        self._blocks = self._bytes = 0
        self.latest = due or self.latest
        return due
