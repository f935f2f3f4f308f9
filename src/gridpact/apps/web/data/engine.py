"""Client for the engine of a validator in another process, with request timeouts."""

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from litestar.concurrency import sync_to_thread
from litestar.exceptions import ServiceUnavailableException

from gridpact.core.codec import sha256
from gridpact.core.errors import InputError
from gridpact.core.model import Verdict
from gridpact.node.devnet import LEDGER
from gridpact.node.rpc import RemoteEngine, rpc_socket_path
from gridpact.node.rpc.messages import LocalApiError, PeerStatus
from gridpact.node.rpc.server import is_listening
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Coroutine, Sequence
    from pathlib import Path

    from gridpact.core.codec import Wire
    from gridpact.ledger.kernel.blocks import Receipt
    from gridpact.node.engine.port import QueryResult, Refusal

PATIENCE_S = 10.0
"""Request timeout in seconds, long enough for the network to elect a new leader."""


class TimelyEngine:
    """Engine port of a running validator that responds within a timeout or raises an error.

    Args:
        home: the validator's folder.
        genesis_hash: identifier of its chain.
    """

    def __init__(self, home: Path, genesis_hash: bytes) -> None:
        self.genesis_hash = genesis_hash
        self._home = home
        self._remote = RemoteEngine([rpc_socket_path(home)])
        self._requests: set[asyncio.Task[Any]] = set()
        self._was_there = False
        """Whether the socket was probed in this loop iteration, which covers a whole batch."""

    async def close(self) -> None:
        """Close the connection. Submitted transactions remain with the validator."""
        for task in self._requests:
            task.cancel()
        await self._remote.close()

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """Submit a transaction; one that the validator already has counts as accepted.

        A client that got no response can therefore resubmit to learn the outcome.
        """
        self._require_running()
        verdict = await self._in_time(self._remote.submit(envelope, payload))
        if verdict == Verdict.NONCE_USED:
            with suppress(InputError):  # another transaction has used it
                await self.receipts([sha256(envelope)])
                return Verdict.ACCEPTED
        return verdict

    async def receipts(self, ids: Sequence[bytes]) -> list[Receipt | Refusal]:
        """Wait for the receipts of transactions, up to the timeout."""
        return await self._in_time(self._remote.receipts(ids))

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        """Return public values as of this validator's last block.

        They are read from its ledger, because the BFT engines commit a block for each query that
        the validator answers.
        """

        def read() -> list[Wire | None]:
            with read_ledger(self._home / LEDGER) as view:
                return [view.value(key) for key in keys]

        return await sync_to_thread(read)

    async def query(self, key: str) -> QueryResult:
        """Query the validator for a state entry, waiting up to the timeout."""
        self._require_running()
        return await self._in_time(self._remote.query(key))

    async def read_peers(self) -> PeerStatus | None:
        """Return the node's view of its network; None if it is stopped or does not respond."""
        try:
            self._require_running()
            return await self._in_time(self._remote.read_peers())
        except ServiceUnavailableException:
            return None

    def _require_running(self) -> None:
        """Fail at once if the validator is down, since the remote engine would submit later.

        Raises:
            ServiceUnavailableException: nothing listens on its socket.
        """
        if self._was_there:
            return
        if not is_listening(rpc_socket_path(self._home)):
            text = f"{self._home.name} is not running; its administrator must start `gridpact node`"
            raise ServiceUnavailableException(text)
        self._was_there = True
        asyncio.get_running_loop().call_soon(setattr, self, "_was_there", False)

    async def _in_time[Answer](self, asking: Coroutine[Any, Any, Answer]) -> Answer:
        """Await a request, up to the timeout.

        Raises:
            ServiceUnavailableException: no response arrived in time; the message gives the cause.
        """
        # The task continues after a timeout, because the remote engine keeps a transaction until
        # its receipt arrives.
        task = asyncio.create_task(asking)
        self._requests.add(task)
        task.add_done_callback(self._discard_request)
        await asyncio.wait({task}, timeout=PATIENCE_S)
        if not task.done():
            raise ServiceUnavailableException(
                f"{self._home.name} did not respond within {PATIENCE_S:g} s: the node is busy, "
                "too few validators are connected, or an earlier transaction of the sender is "
                "missing. Submitted transactions may still be committed; the same bytes can safely "
                "be sent again to learn the result"
            )
        try:
            return task.result()
        except LocalApiError as error:
            raise ServiceUnavailableException(f"{self._home.name}: {error}") from error

    def _discard_request(self, task: asyncio.Task[Any]) -> None:
        self._requests.discard(task)
        if not task.cancelled():
            task.exception()  # mark it as retrieved, even after a timeout
