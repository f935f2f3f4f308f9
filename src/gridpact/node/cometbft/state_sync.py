"""The start of a validator without a ledger: by replay of all blocks, or from a snapshot.

Replay is preferred, because it gives the whole history. Otherwise CometBFT's light client needs one
trusted block. That is a block whose hash more than a third of the known validators confirm over
their authenticated links, so that at least one of them is honest. From there the light client
verifies the snapshot's block against the signatures of more than two thirds of the voting weight.
"""

import asyncio
import contextlib
import random
import re
import shutil
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Annotated

import msgspec

from gridpact.core.files import sync_folder, write_atomically
from gridpact.core.log import get_logger
from gridpact.node.cometbft.adapter import Adapter
from gridpact.node.cometbft.config import CHUNK_TIMEOUT_S, COMETBFT, DATA
from gridpact.node.cometbft.peer_calls import CAN_REPLAY, SNAPSHOT, PeerCalls, RpcRequest

UNFINISHED = f"{COMETBFT}/state-sync"
"""File that exists from the start of a state sync until the first block after the snapshot."""
ASK_AGAIN_S = 1.0
STALLED_S = CHUNK_TIMEOUT_S + 20.0
"""Time without progress after which a state sync starts over, possibly with another peer. It lets
CometBFT repeat a lost request first, which keeps the chunks received so far."""
TRUST_PERIOD = "876000h"
"""The light client's trust period. An idle chain's last block, just confirmed, can be any age."""
REQUEST_BYTES_MAX = 4096
_LOOPBACK = "127.0.0.1"

_log = get_logger(__name__)


class _BlockId(msgspec.Struct):
    hash: Annotated[str, msgspec.Meta(pattern=r"^[0-9A-F]{64}\Z")]


class _Commit(msgspec.Struct):
    block_id: _BlockId


class _SignedHeader(msgspec.Struct):
    commit: _Commit


class _CommitResult(msgspec.Struct):
    signed_header: _SignedHeader


def find_witnesses[Answer](answers: Mapping[str, Answer], needed: int) -> list[str]:
    """Return the peers that gave the most common response, or [] if fewer than `needed` did."""
    for answer, count in Counter(answers.values()).most_common(1):
        if count >= needed:
            return [peer for peer in answers if answers[peer] == answer]
    return []


class StateSync:
    """Finds out how an empty ledger can catch up, and supports CometBFT in a state sync."""

    def __init__(
        self, home: Path, adapter: Adapter, calls: PeerCalls, peers: Sequence[str]
    ) -> None:
        """Start idle; `peers` are the names of the other validators, which may change."""
        self._home, self._adapter, self._calls = home, adapter, calls
        self._peers = peers
        self._proxy: asyncio.Server | None = None
        self._watchdog: asyncio.Task[None] | None = None
        self._source = ""
        """The peer that answers the light client."""
        self.is_unfinished = (home / UNFINISHED).exists()
        self.trouble = ""
        """Reason why this validator waits; empty if it has a ledger or can replay the blocks."""

    async def prepare(self, restart: Callable[[], None]) -> dict[str, str]:
        """Return the settings for CometBFT's next start, as soon as enough peers have answered.

        Args:
            restart: called if the state sync stalls.
        """
        self.close()
        if self.is_unfinished:
            self._discard()
        while not self._adapter.height and self._peers:
            needed = len(self._peers) // 3 + 1
            answers = await self._calls.ask_all(RpcRequest(CAN_REPLAY), bool)
            if sum(answers.values()) >= needed:
                break
            if len(answers) < needed:
                self._report(f"waiting for {needed} other validators to accept its connection")
            elif not all(answers.values()) and (trusted := await self._find_trusted_block(needed)):
                self._report("restoring the ledger from a snapshot")
                return await self._begin(*trusted, restart)
            else:
                self._report("waiting for other validators to prepare a snapshot")
            await asyncio.sleep(ASK_AGAIN_S)
        self.trouble = ""
        return {}

    def finish(self) -> None:
        """End a state sync, because CometBFT has committed a block and so has stored its state."""
        if self.is_unfinished:
            self.close()
            (self._home / UNFINISHED).unlink()
            sync_folder(self._home / COMETBFT)
            self.is_unfinished, self.trouble = False, ""

    def close(self) -> None:
        """Stop serving the light client."""
        if self._proxy is not None:
            self._proxy.close()
        if self._watchdog is not None:
            self._watchdog.cancel()

    def _report(self, trouble: str) -> None:
        if trouble != self.trouble:
            self.trouble = trouble
            _log.info("validator has no ledger yet", reason=trouble)

    def _discard(self) -> None:
        """Delete the files of an interrupted state sync, since CometBFT cannot resume one."""
        self._adapter.snapshots.abandon_restore()
        if self._adapter.height:
            self._adapter.start_over()
        shutil.rmtree(self._home / DATA, ignore_errors=True)
        self.finish()

    async def _find_trusted_block(self, needed: int) -> tuple[int, str] | None:
        """Return the height and hash of the newest snapshot's block that enough peers confirm."""
        snapshots = await self._calls.ask_all(RpcRequest(SNAPSHOT), int)
        for height in sorted({height for height in snapshots.values() if height > 0}, reverse=True):
            request = RpcRequest("commit", {"height": str(height)})
            commits = await self._calls.ask_all(request, _CommitResult)
            hashes = {peer: commits[peer].signed_header.commit.block_id.hash for peer in commits}
            if witnesses := find_witnesses(hashes, needed):
                self._source = random.choice(witnesses)
                return height, hashes[self._source]
        return None

    async def _begin(self, height: int, block: str, restart: Callable[[], None]) -> dict[str, str]:
        write_atomically(self._home / UNFINISHED, b"")
        self.is_unfinished = True
        # CometBFT skips the state sync if it has blocks, which are useless without their ledger.
        shutil.rmtree(self._home / DATA, ignore_errors=True)
        self._proxy = await asyncio.start_server(self._forward, _LOOPBACK, 0)
        self._watchdog = asyncio.create_task(self._watch(restart))
        address = f"{_LOOPBACK}:{self._proxy.sockets[0].getsockname()[1]}"
        return {
            "statesync.enable": "true",
            "statesync.rpc_servers": f"{address},{address}",  # CometBFT insists on two
            "statesync.trust_height": str(height),
            "statesync.trust_hash": block,
            "statesync.trust_period": TRUST_PERIOD,
        }

    async def _watch(self, restart: Callable[[], None]) -> None:
        """Restart a state sync that makes no progress; CometBFT only logs its failure."""
        applied = -1
        while applied != self._adapter.snapshots.applied:
            applied = self._adapter.snapshots.applied
            await asyncio.sleep(STALLED_S)
        _log.warning("state sync stalled", source=self._source)
        restart()

    async def _forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Forward one HTTP request of the light client to the peer that serves the state sync."""
        with (
            contextlib.closing(writer),
            contextlib.suppress(OSError, EOFError, asyncio.LimitOverrunError),
        ):
            async with asyncio.timeout(STALLED_S):
                head = await reader.readuntil(b"\r\n\r\n")
                length = re.search(rb"(?i)\ncontent-length: *(\d{1,9})\r", head)
                if length is None or int(length[1]) > REQUEST_BYTES_MAX:
                    return
                request = await reader.readexactly(int(length[1]))
                if response := await self._calls.exchange(self._source, request):
                    writer.write(b"HTTP/1.0 200 OK\r\n\r\n" + response)
                    await writer.drain()
