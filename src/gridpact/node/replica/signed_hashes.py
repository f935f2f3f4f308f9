"""The block hashes that a quorum has signed, against which fetched blocks are authenticated.

A stable checkpoint names a block hash, and every committed block names that of its parent. The
replica has verified the signatures of both. Each record in turn names its proposal and its parent,
so trust extends backwards through records that any peer supplies.
"""

import asyncio
import contextlib
from collections.abc import Sequence

from gridpact.ledger.kernel.blocks import Record, proposal_hash, record_hash
from gridpact.node.replica.blocks import Block, Point, proposal_of


class SignedHashes:
    """The authenticated hashes that one catch-up needs."""

    def __init__(self) -> None:
        self._records: dict[int, bytes] = {}
        """Block hash by height."""
        self._proposals: dict[int, bytes] = {}
        """Proposal hash by height."""
        self._added = asyncio.Event()

    def add(self, point: Point) -> None:
        """Trust the height and block hash that a checkpoint or a committed block names."""
        self._records[point.height] = point.record
        self._added.set()

    def add_records(self, records: Sequence[Record]) -> bool:
        """Trust ascending block records that end at a trusted hash; return False on a forgery."""
        for record in reversed(records):
            if self._records.get(record.height) != record_hash(record):
                return False
            self._records[record.height - 1] = record.parent
            self._proposals[record.height] = record.proposal
        return True

    def find_gap(self, first: int, last: int) -> range:
        """Return the heights from `first` to the highest block that is not yet authenticated."""
        while last >= first and last in self._proposals:
            last -= 1
        return range(first, last + 1)

    def is_authentic(self, block: Block) -> bool:
        """Return whether a trusted record names this block. Its payloads are not examined."""
        return self._proposals.get(block.height) == proposal_hash(proposal_of(block))

    async def wait_for(self, height: int, timeout_s: float) -> bytes:
        """Return the block hash at a height, or b"" if no commit names it in time."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while height not in self._records:
                    self._added.clear()
                    await self._added.wait()
        return self._records.get(height, b"")

    def forget_below(self, height: int) -> None:
        """Discard the trusted hashes below a height, which the ledger has already reached."""
        self._records = {at: known for at, known in self._records.items() if at >= height}
        self._proposals.clear()
