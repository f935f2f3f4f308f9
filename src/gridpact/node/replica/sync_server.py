"""Responses to validators that catch up: blocks, records, commit proofs and snapshots."""

import asyncio
import os
import tempfile
import weakref
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO

from gridpact.consensus.engines import protocol_of
from gridpact.core.codec import Wire
from gridpact.core.errors import GridpactError
from gridpact.core.log import get_logger
from gridpact.node.replica.blocks import (
    BlocksResponse,
    ProofsResponse,
    RecordsResponse,
    SnapshotBegun,
    SnapshotChunk,
)
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.snapshot_writer import write_snapshot

BLOCKS_MOST = 64
BLOCKS_BYTES = 512 * 2**10
"""Maximum number and size of the blocks in one message."""
PROOFS_BYTES = 2**20
"""Maximum size of the commit proofs in one message."""
RECORDS_MAX = 1_000
"""Maximum number of records in one message."""
GAP_MAX = 2_000
"""A ledger that lacks more blocks than this is restored from a snapshot."""
PART_BYTES = 512 * 2**10
KEEP_S = 600.0
"""Time after which a snapshot that its peer has stopped fetching is released."""
PAUSE_FACTOR = 3
"""Pause after taking a snapshot, as a multiple of the time that it took.

Without it, repeated requests from a peer would occupy the processor and keep a read transaction
open, which blocks erasures.
"""
BURST = 4
INTERVAL_S = 60.0
"""A peer gets `BURST` snapshots at once, and then one more in each interval."""
REPEATS_MAX = 8
"""Number of chunks that a peer may request beyond those of its snapshot."""

_log = get_logger(__name__)


@dataclass(eq=False)
class SnapshotFile:
    """A snapshot in a file without a name, which no crash can leave behind."""

    height: int
    file: BinaryIO
    parts: int

    def __post_init__(self) -> None:
        """Close the file once no peer's transfer refers to it."""
        weakref.finalize(self, self.file.close)


def take_snapshot(ledger: Path) -> SnapshotFile:
    """Write a snapshot beside a ledger, since the system's temporary folder may be in memory."""
    with store_errors(ledger), ExitStack() as stack:
        file = stack.enter_context(tempfile.TemporaryFile(dir=ledger.parent))
        record = write_snapshot(ledger, file, signed=True)
        parts = -(-file.seek(0, os.SEEK_END) // PART_BYTES)
        stack.pop_all()
    return SnapshotFile(record.height, file, parts)


class SyncServer:
    """Serves one ledger to its peers, none of which can disturb the transfer to another."""

    def __init__(self, ledger: ReplicatedLedger, send: Callable[[str, Wire], None]) -> None:
        self._ledger, self._send = ledger, send
        self.snapshots: dict[str, SnapshotFile] = {}
        """The snapshot that each peer is fetching. Peers that asked together share one."""
        self._chunks_left: dict[str, int] = {}
        self._refilled_s: dict[str, float] = {}
        """Time of the event loop from which each peer has its whole `BURST` again."""
        self._waiting: set[str] = set()
        """The peers for which a snapshot is being taken."""
        self._unclaimed: set[str] = set()
        """The peers that may have stopped waiting before their snapshot was ready."""
        self._expiries: dict[str, asyncio.TimerHandle] = {}
        self._taking: asyncio.Task[None] | None = None
        self._next_s = 0.0
        """Time of the event loop before which no snapshot is begun."""
        self._height_min = 0

    def drop_snapshots(self, height: int) -> None:
        """Discard the snapshots from before a height, including one that is being taken."""
        self._height_min = height
        for peer in [peer for peer, own in self.snapshots.items() if own.height < height]:
            self._release(peer)

    def serve_blocks(self, peer: str, first: int) -> None:
        """Send the blocks from a height on, or a snapshot if they are too many or incomplete."""
        first = max(first, 1)
        lacking = self._ledger.application.height - first + 1
        blocks = self._ledger.blocks(first, BLOCKS_MOST, BLOCKS_BYTES) if lacking <= GAP_MAX else []
        if blocks or lacking <= 0:
            self._send(peer, BlocksResponse(blocks))
            return
        if peer in self._unclaimed:
            # The peer timed out while its snapshot was being taken. Send that one, because a new
            # snapshot of a large ledger would be late again.
            self._unclaimed.remove(peer)
            self._send_chunk(peer, 0)
            return
        if peer not in self._waiting and not self._admit(peer):
            self._send(peer, BlocksResponse([]))
            return
        self._send(peer, SnapshotBegun(first))
        self._waiting.add(peer)
        if self._taking is None:
            self._taking = asyncio.create_task(self._take_snapshot())

    def _admit(self, peer: str) -> bool:
        """Count a request for a new snapshot; return False if the peer has had too many."""
        now_s = asyncio.get_running_loop().time()
        refilled_s = max(now_s, self._refilled_s.get(peer, now_s))
        if refilled_s - now_s > (BURST - 1) * INTERVAL_S:
            return False
        self._refilled_s[peer] = refilled_s + INTERVAL_S
        return True

    def serve_records(self, peer: str, first: int, count: int) -> None:
        """Send the records of consecutive blocks, or none if one of them is not stored."""
        store, heights = self._ledger.store, range(first, first + min(count, RECORDS_MAX))
        is_stored = heights.stop <= self._ledger.application.height + 1 and all(
            store.record_bytes(height) for height in heights
        )
        self._send(peer, RecordsResponse([store.record(at) for at in heights] if is_stored else []))

    def serve_proofs(self, peer: str, first: int, count: int) -> None:
        """Send the commit proofs of consecutive blocks, as far as they fit into one message."""
        store, tip = self._ledger.store, self._ledger.application.height
        proofs: list[bytes] = []
        for height in range(first, min(first + min(count, BLOCKS_MOST), tip + 1)):
            proof = store.decision_proof(height)
            if proof and not any(proofs):
                proof = protocol_of(self._ledger.engine).completed(height, store.next_proof)
            # The first proof has every change of the weights since the genesis.
            if len(proof) + sum(map(len, proofs)) > PROOFS_BYTES:
                break
            proofs.append(proof)
        self._send(peer, ProofsResponse(proofs))

    def serve_chunk(self, peer: str, height: int, part: int) -> None:
        """Send one chunk of a peer's snapshot, and release the snapshot after the last one."""
        snapshot = self.snapshots.get(peer)
        if snapshot is None or snapshot.height != height or part >= snapshot.parts:
            self._send(peer, BlocksResponse([]))
            return
        self._unclaimed.discard(peer)
        self._send_chunk(peer, part)

    def _send_chunk(self, peer: str, part: int) -> None:
        snapshot = self.snapshots[peer]
        snapshot.file.seek(part * PART_BYTES)
        data = snapshot.file.read(PART_BYTES)
        self._send(peer, SnapshotChunk(snapshot.height, part, snapshot.parts, data))
        self._chunks_left[peer] -= 1
        if expiry := self._expiries.pop(peer, None):
            expiry.cancel()
        if part + 1 == snapshot.parts or not self._chunks_left[peer]:
            self._release(peer)
        else:
            loop = asyncio.get_running_loop()
            self._expiries[peer] = loop.call_later(KEEP_S, self._release, peer)

    def _release(self, peer: str) -> None:
        self.snapshots.pop(peer, None)
        self._unclaimed.discard(peer)

    async def _take_snapshot(self) -> None:
        loop = asyncio.get_running_loop()
        await asyncio.sleep(self._next_s - loop.time())
        started_s = loop.time()
        try:
            snapshot = await asyncio.to_thread(take_snapshot, self._ledger.store.folder)
            for peer in sorted(self._waiting) if snapshot.height >= self._height_min else ():
                self.snapshots[peer] = snapshot
                self._chunks_left[peer] = snapshot.parts + REPEATS_MAX
                self._unclaimed.add(peer)
                self._send_chunk(peer, 0)
        except GridpactError as error:
            _log.warning("no snapshot", reason=str(error))
        finally:
            self._next_s = loop.time() + PAUSE_FACTOR * (loop.time() - started_s)
            self._waiting.clear()
            self._taking = None
