"""Block sync and state sync: fetches from peers the blocks that were compacted out of the log.

Fetched blocks are re-executed, each on its parent. A ledger that is far behind, or that needs
blocks whose payloads were erased, is replaced by a snapshot. Peers are trusted as in a crash fault
model: they may be down, slow or partitioned, but not Byzantine. If the block hash at the target
height differs from the one in the log, the validator stops.
"""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Callable

import structlog

from gridpact.core.codec import Wire
from gridpact.core.errors import StoreError
from gridpact.ledger.app.application import BlockResult
from gridpact.node.replica.blocks import (
    BlocksAsked,
    BlocksSent,
    PartAsked,
    Point,
    SnapshotBegun,
    SnapshotSent,
)
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.storage.snapshot import restore_ledger, snapshot_ledger

BLOCKS_MOST = 64
BLOCKS_BYTES = 512 * 2**10
"""Maximum number and size of the blocks in one message."""
GAP_MAX = 2_000
"""A ledger that lacks more blocks than this is restored from a snapshot."""
PART_BYTES = 512 * 2**10
PARTS_MAX = 8_192
ANSWER_WAITS_S = 3.0
"""Timeout for a peer's response, after which the next peer is tried. A request to a peer that is
down or not yet connected costs this long."""
SNAPSHOT_WAITS_S = 30.0
"""Timeout for the first chunk of a snapshot, once the peer has announced it."""
RETRY_S = 0.1
"""Delay before all peers are tried again, after none of them helped."""

_log = structlog.get_logger(__name__)


class LedgerSync:
    """Fetches missing blocks from peers and serves their requests for blocks."""

    def __init__(
        self,
        ledger: ReplicatedLedger,
        peers: list[str],
        send: Callable[[str, Wire], None],
        executed: Callable[[BlockResult], None],
    ) -> None:
        """Start with no request in progress.

        Args:
            peers: the other validators; names appended later are used too.
            send: sends a message to a peer, without a delivery guarantee.
            executed: called with the result of every executed block.
        """
        self._ledger, self._peers = ledger, peers
        self._send, self._executed = send, executed
        self._asked = ""
        """The peer whose response is awaited."""
        self._answer: asyncio.Future[BlocksSent | SnapshotSent] | None = None
        self._deadline = asyncio.timeout(None)
        """Deadline of the awaited response."""
        self._snapshot: tuple[int, bytes] | None = None
        """(height, file contents) of the snapshot being served."""
        self._taking: asyncio.Task[None] | None = None

    async def to(self, point: Point) -> None:
        """Catch up until the ledger has reached this point.

        Raises:
            StoreError: the ledger has another block hash at this height, there are no peers, or a
                write failed.
        """
        _log.info("catching up", here=self._ledger.application.height, to=point.height)
        turn = 0
        while self._ledger.application.height < point.height:
            if not self._peers:
                raise StoreError(
                    f"{self._ledger.store.folder}: ends before block {point.height}, and there is "
                    "nobody else to get it from; restore a copy"
                )
            peer = self._peers[turn % len(self._peers)]
            if not await self._fetch_from(peer):
                turn += 1
                if turn % len(self._peers) == 0:
                    await asyncio.sleep(RETRY_S)
        here = self._ledger.point
        if here.height == point.height and here.record != point.record:
            raise StoreError(
                f"{self._ledger.store.folder}: block {point.height} is {here.record.hex()}, the "
                f"others have {point.record.hex()}; move the ledger away and begin from the others"
            )
        _log.info("caught up", here=here.height)

    async def _fetch_from(self, peer: str) -> bool:
        """Fetch blocks or a snapshot from a peer; return whether the ledger advanced."""
        before = self._ledger.application.height
        answer = await self._ask(peer, BlocksAsked(before + 1))
        if isinstance(answer, BlocksSent):
            for block in answer.blocks:
                result = self._ledger.execute(block)
                if result is None:
                    break
                self._executed(result)
                await asyncio.sleep(0)
        elif answer is not None:
            await self._restore_snapshot(peer, answer)
        return self._ledger.application.height > before

    async def _restore_snapshot(self, peer: str, first: SnapshotSent) -> None:
        parts = [first.data]
        while len(parts) < min(first.parts, PARTS_MAX):
            wanted = PartAsked(first.height, len(parts))
            answer = await self._ask(peer, wanted)
            if not isinstance(answer, SnapshotSent):
                return
            if (answer.height, answer.part) != (first.height, len(parts)):
                return
            parts.append(answer.data)
        if first.height <= self._ledger.application.height:
            return
        store = self._ledger.store
        folder = store.folder.with_name(f"{store.folder.name}.restored")
        shutil.rmtree(folder, ignore_errors=True)
        where = f"snapshot {first.height} of {peer}"
        restore_ledger(b"".join(parts), folder, where=where, genesis=store.genesis)
        self._ledger.begin_with(folder)
        _log.info("restored from a snapshot", height=first.height, peer=peer)

    async def _ask(self, peer: str, message: Wire) -> BlocksSent | SnapshotSent | None:
        self._asked = peer
        self._answer = asyncio.get_running_loop().create_future()
        self._send(peer, message)
        try:
            async with asyncio.timeout(ANSWER_WAITS_S) as self._deadline:
                return await self._answer
        except TimeoutError:
            return None
        finally:
            self._asked, self._answer = "", None

    def on_message(self, peer: str, message: Wire) -> None:
        """Handle a peer's sync request or response."""
        if isinstance(message, BlocksAsked):
            self._serve_blocks(peer, message.first)
        elif isinstance(message, PartAsked):
            self._serve_chunk(peer, message.height, message.part)
        elif self._answer is None or self._answer.done() or peer != self._asked:
            return  # a stale or unsolicited response
        elif isinstance(message, SnapshotBegun):
            self._deadline.reschedule(asyncio.get_running_loop().time() + SNAPSHOT_WAITS_S)
        elif isinstance(message, BlocksSent | SnapshotSent):
            self._answer.set_result(message)

    def _serve_blocks(self, peer: str, first: int) -> None:
        height = self._ledger.application.height
        lacking = height - first + 1
        blocks = self._ledger.blocks(first, BLOCKS_MOST, BLOCKS_BYTES) if lacking <= GAP_MAX else []
        if blocks or lacking <= 0:
            self._send(peer, BlocksSent(blocks))
        elif self._taking is None:
            self._send(peer, SnapshotBegun(first))
            self._taking = asyncio.create_task(self._serve_snapshot(peer))

    async def _serve_snapshot(self, peer: str) -> None:
        try:
            data, record = await asyncio.to_thread(snapshot_ledger, self._ledger.store.folder)
            self._snapshot = (record.height, data)
            self._serve_chunk(peer, record.height, 0)
        except StoreError as error:
            _log.warning("no snapshot", reason=str(error))
        finally:
            self._taking = None

    def _serve_chunk(self, peer: str, height: int, part: int) -> None:
        snapshot_height, data = self._snapshot or (-1, b"")
        parts = -(-len(data) // PART_BYTES)
        if snapshot_height != height or part >= parts:
            self._send(peer, BlocksSent([]))
            return
        offset = part * PART_BYTES
        self._send(peer, SnapshotSent(height, part, parts, data[offset : offset + PART_BYTES]))
        if part + 1 == parts:
            self._snapshot = None
