"""Block sync and state sync: fetches from peers the blocks that were compacted out of the log.

Fetched blocks are re-executed, each on its parent. A ledger that is far behind, or that needs
blocks whose payloads were erased, is replaced by a snapshot. On a Byzantine engine, nothing is
adopted before it matches a hash that a quorum has signed. On the others, peers may be down, slow or
partitioned, but are believed. If the ledger's block hash differs from the log's, the validator
stops.
"""

import asyncio
import shutil
from collections.abc import Callable
from contextlib import closing

from gridpact.consensus.state_machine import Decide, Restore
from gridpact.core.codec import Wire, decode
from gridpact.core.errors import StoreError
from gridpact.core.log import get_logger
from gridpact.ledger.app.application import BlockResult
from gridpact.ledger.kernel.blocks import header_of
from gridpact.node.membership.quorum import count_tolerated_faults
from gridpact.node.replica import sync_server
from gridpact.node.replica.blocks import (
    Block,
    BlocksRequest,
    BlocksResponse,
    Point,
    ProofsRequest,
    ProofsResponse,
    RecordsRequest,
    RecordsResponse,
    SnapshotBegun,
    SnapshotChunk,
    SnapshotChunkRequest,
    proposal_of,
)
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.replica.signed_hashes import SignedHashes
from gridpact.node.storage.snapshot import SnapshotReceiver, begin_restore
from gridpact.node.verification.commit_proofs import TrustAnchor, select_valid_proofs

PARTS_BELIEVED = 512
"""Largest snapshot, in chunks, that is fetched on the offer of a single peer.

A larger one is fetched only after f + 1 peers have offered snapshots of at least half its size.
"""
ANSWER_WAITS_S = 3.0
"""Timeout for a peer's response, after which the next peer is tried. A request to a peer that is
down or not yet connected costs this long."""
SNAPSHOT_WAITS_S = 30.0
"""Timeout for the first chunk of an announced snapshot, and for the commit that signs its hash.

A transfer is also abandoned once it lags this far behind one chunk per `ANSWER_WAITS_S`.
"""
RETRY_S = 0.1
"""Delay before all peers are tried again, after none of them helped."""

_Response = BlocksResponse | RecordsResponse | ProofsResponse | SnapshotChunk
_log = get_logger(__name__)


class _BadResponseError(Exception):
    """A peer sent data that cannot be authenticated."""


class LedgerSync:
    """Fetches missing blocks from peers and serves their requests for blocks."""

    def __init__(
        self,
        ledger: ReplicatedLedger,
        peers: list[str],
        send: Callable[[str, Wire], None],
        executed: Callable[[BlockResult], None],
        trusted: TrustAnchor | None = None,
    ) -> None:
        """Start with no request in progress.

        Args:
            peers: the other validators; the caller may change the list at any time.
            send: sends a message to a peer, without a delivery guarantee.
            executed: called with the result of every executed block.
            trusted: verifies commit proofs; None if the engine tolerates only crashes.
        """
        self._ledger, self._peers = ledger, peers
        self._send, self._executed = send, executed
        self._trusted = trusted
        self._signed = None if trusted is None else SignedHashes()
        self.server = sync_server.SyncServer(ledger, send)
        self._asked = ""
        """The peer whose response is awaited."""
        self._request: Wire | None = None
        self._answer: asyncio.Future[_Response] | None = None
        self._deadline: asyncio.Timeout | None = None
        """Deadline of the awaited response, as long as the peer may still extend it."""
        self._offered_parts: dict[str, int] = {}
        """Number of chunks in the snapshot that each peer offered last."""

    def observe(self, output: Decide | Restore) -> None:
        """Note the block hash in a commit or checkpoint that arrives during a catch-up."""
        if self._signed is None:
            return
        if isinstance(output, Restore):
            self._signed.add(decode(Point, output.data))
        else:
            block = decode(Block, output.payload)
            self._signed.add(Point(block.height - 1, block.parent))

    async def to(self, point: Point) -> None:
        """Fetch blocks or a snapshot until the ledger has the height and hash of `point`.

        Raises:
            StoreError: the ledger has another block hash at this height, there are no peers, or a
                write failed.
        """
        _log.info("catching up", here=self._ledger.application.height, to=point.height)
        if self._signed is not None:
            self._signed.add(point)
        turn, reported = 0, set()
        while self._ledger.application.height < point.height:
            if not self._peers:
                raise StoreError(
                    f"{self._ledger.store.folder}: ends before block {point.height}, and there is "
                    "no peer to fetch it from; restore a copy"
                )
            peer, count = self._peers[turn % len(self._peers)], len(self._peers)
            try:
                if await self._fetch_from(peer, point):
                    continue
            except _BadResponseError as error:
                if peer not in reported:
                    reported.add(peer)
                    _log.warning("peer's data rejected", peer=peer, reason=str(error))
            turn += 1
            if turn % count == 0:
                await asyncio.sleep(RETRY_S)
        if self._ledger.application.height == point.height:
            self._require_tip(point.record)
        if self._signed is not None:
            self._signed.forget_below(self._ledger.application.height)
        _log.info("caught up", here=self._ledger.application.height)

    def _require_tip(self, expected: bytes) -> None:
        here = self._ledger.point
        if here.record != expected:
            raise StoreError(
                f"{self._ledger.store.folder}: block {here.height} is {here.record.hex()}, but "
                f"the other validators have {expected.hex()}; move the ledger away and restart to "
                "fetch it from them"
            )

    async def _fetch_from(self, peer: str, point: Point) -> bool:
        """Fetch blocks or a snapshot from a peer; return whether to ask the same peer again."""
        before = self._ledger.application.height
        answer = await self._ask(peer, BlocksRequest(before + 1))
        if isinstance(answer, SnapshotChunk):
            await self._restore_snapshot(peer, answer, point)
        elif isinstance(answer, BlocksResponse) and self._signed is not None:
            return await self._execute_authentic(peer, answer.blocks, point, self._signed)
        elif isinstance(answer, BlocksResponse):
            for block in answer.blocks:
                if not await self._execute(block):
                    break
        return self._ledger.application.height > before

    async def _execute(self, block: Block, proof: bytes = b"") -> bool:
        result = self._ledger.execute(block, proof)
        if result is not None:
            self._executed(result)
            await asyncio.sleep(0)
        return result is not None

    async def _execute_authentic(
        self, peer: str, blocks: list[Block], point: Point, signed: SignedHashes
    ) -> bool:
        """Verify and execute a peer's blocks up to `point`; return whether it sent a full batch."""
        first = self._ledger.application.height + 1
        if not blocks or blocks[0].height != first:
            return False  # the peer is behind, or this is a late response to an earlier request
        if not await self._fetch_records(peer, first, point, signed):
            return False
        blocks = blocks[: point.height - first + 1]  # later ones come from the log
        for height, block in enumerate(blocks, first):
            if block.height != height or not signed.is_authentic(block):
                raise _BadResponseError(f"block {height} is not the one that was committed")
        proofs = await self._fetch_proofs(peer, blocks)
        for block in blocks:
            self._require_tip(block.parent)
            if not await self._execute(block, proofs.get(block.height, b"")):
                raise _BadResponseError(f"block {block.height} has a wrong or missing payload")
        # A peer that sends one block at a time must not hold up the others.
        size = sum(len(raw) + len(sealed) for block in blocks for raw, sealed in block.items)
        return len(blocks) >= sync_server.BLOCKS_MOST or 2 * size >= sync_server.BLOCKS_BYTES

    async def _fetch_proofs(self, peer: str, blocks: list[Block]) -> dict[int, bytes]:
        """Return valid commit proofs by height. Only `prove` needs them, so any may be missing."""
        answer = await self._ask(peer, ProofsRequest(blocks[0].height, len(blocks)))
        if not isinstance(answer, ProofsResponse) or self._trusted is None:
            return {}
        headers = (header_of(proposal_of(block)) for block in blocks)
        proofs = select_valid_proofs(zip(headers, answer.proofs, strict=False), self._trusted)
        if len(proofs) < sum(map(bool, answer.proofs)):
            _log.warning("peer's data rejected", peer=peer, reason="a commit proof is invalid")
        return proofs

    async def _fetch_records(
        self, peer: str, first: int, point: Point, signed: SignedHashes
    ) -> bool:
        """Fetch and verify block records from `point` back to `first`; return whether all came."""
        while gap := signed.find_gap(first, point.height)[-sync_server.RECORDS_MAX :]:
            answer = await self._ask(peer, RecordsRequest(gap.start, len(gap)))
            if not isinstance(answer, RecordsResponse):
                return False
            if [record.height for record in answer.records] != list(gap):
                return False
            if not signed.add_records(answer.records):
                raise _BadResponseError(f"its records do not lead to block {point.height}")
        return True

    async def _restore_snapshot(self, peer: str, first: SnapshotChunk, point: Point) -> None:
        if first.height <= self._ledger.application.height:
            return
        root = b""
        if self._signed is not None:
            root = await self._find_signed_hash(peer, first, point, self._signed)
            if not root:
                return
        store = self._ledger.store
        folder = store.folder.with_name(f"{store.folder.name}.restored")
        shutil.rmtree(folder, ignore_errors=True)
        where = f"snapshot {first.height} of {peer}"
        receiver = begin_restore(folder, where=where, genesis=store.genesis, root=root.hex())
        try:
            with closing(receiver):
                if not await self._fetch_chunks(peer, first, receiver):
                    return
                receiver.finish()
        except Exception as error:
            # Only a local disk failure may stop the validator; data from a peer never may.
            if self._signed is None or isinstance(error, StoreError):
                raise
            raise _BadResponseError(str(error)) from error
        self._ledger.begin_with(folder)
        _log.info("restored from a snapshot", height=first.height, peer=peer)

    async def _find_signed_hash(
        self, peer: str, offer: SnapshotChunk, point: Point, signed: SignedHashes
    ) -> bytes:
        """Return the block hash that an offered snapshot must have, or b"" to decline it."""
        self._offered_parts[peer] = offer.parts
        sizes = sorted(self._offered_parts.values(), reverse=True)
        trusted = self._trusted
        faulty = count_tolerated_faults(trusted.engine, len(self._peers)) if trusted else 0
        if offer.parts > max(PARTS_BELIEVED, 2 * sum(sizes[faulty : faulty + 1])):
            _log.info("large snapshot deferred until more peers offer one", peer=peer)
            return b""
        # If the point is an empty block, peers serve the state under the record before it.
        if offer.height < point.height - 1 or not await self._fetch_records(
            peer, offer.height + 1, point, signed
        ):
            return b""
        if root := await signed.wait_for(offer.height, SNAPSHOT_WAITS_S):
            return root
        raise _BadResponseError(f"no commit confirms its snapshot of block {offer.height}")

    async def _fetch_chunks(
        self, peer: str, first: SnapshotChunk, receiver: SnapshotReceiver
    ) -> bool:
        """Pass a snapshot's chunks to the receiver; return False if the transfer breaks off."""
        loop = asyncio.get_running_loop()
        data = first.data
        # One slow block on the peer must not restart a transfer of a thousand chunks.
        credit_s = SNAPSHOT_WAITS_S
        for part in range(1, first.parts):
            if len(data) != sync_server.PART_BYTES:
                raise _BadResponseError(f"a chunk of its snapshot has {len(data)} bytes")
            receiver.add(data)
            credit_s += ANSWER_WAITS_S
            asked_s = loop.time()
            request = SnapshotChunkRequest(first.height, part)
            answer = await self._ask(peer, request, min(SNAPSHOT_WAITS_S, credit_s))
            credit_s -= loop.time() - asked_s
            if not isinstance(answer, SnapshotChunk):
                return False
            data = answer.data
        receiver.add(data)
        return True

    async def _ask(self, peer: str, message: Wire, wait_s: float | None = None) -> _Response | None:
        self._asked = peer
        self._request = message
        self._answer = asyncio.get_running_loop().create_future()
        self._send(peer, message)
        try:
            async with asyncio.timeout(ANSWER_WAITS_S if wait_s is None else wait_s) as deadline:
                self._deadline = deadline if isinstance(message, BlocksRequest) else None
                return await self._answer
        except TimeoutError:
            return None
        finally:
            self._asked, self._answer = "", None

    def on_message(self, peer: str, message: Wire) -> None:
        """Handle a peer's sync request or response."""
        if isinstance(message, BlocksRequest):
            self.server.serve_blocks(peer, message.first)
        elif isinstance(message, RecordsRequest):
            self.server.serve_records(peer, message.first, message.count)
        elif isinstance(message, ProofsRequest):
            self.server.serve_proofs(peer, message.first, message.count)
        elif isinstance(message, SnapshotChunkRequest):
            self.server.serve_chunk(peer, message.height, message.part)
        elif self._answer is None or self._answer.done() or peer != self._asked:
            return  # a stale or unsolicited response
        elif isinstance(message, SnapshotChunk) and not _is_requested(message, self._request):
            return  # A peer that is busy with a large block responds after the request's timeout.
        elif isinstance(message, SnapshotBegun) and self._deadline is not None:
            self._deadline.reschedule(asyncio.get_running_loop().time() + SNAPSHOT_WAITS_S)
            self._deadline = None  # only once, or a peer could keep this validator waiting
        elif isinstance(message, _Response):
            self._answer.set_result(message)


def _is_requested(chunk: SnapshotChunk, request: Wire | None) -> bool:
    if isinstance(request, SnapshotChunkRequest):
        return (chunk.height, chunk.part) == (request.height, request.part)
    return isinstance(request, BlocksRequest) and chunk.part == 0
