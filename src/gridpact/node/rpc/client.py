"""The engine port as an RPC client of one or more nodes.

Unanswered transactions are resubmitted, to another node if one fails. This is safe because each
transaction has a nonce, so it is never executed twice. A receipt comes from a node whose ledger
holds the block.
"""

import asyncio
import contextlib
import itertools
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import cast

from gridpact.core.codec import Wire, decode, sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Verdict
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.blocks import Receipt, read_record
from gridpact.ledger.kernel.statemap import MapProof
from gridpact.node.engine.port import QueryResult, Refusal
from gridpact.node.privacy.erasure import Forgotten
from gridpact.node.rpc import messages as api
from gridpact.node.rpc.messages import LocalApiError, NodeStatus
from gridpact.node.runtime.frames import FrameError, in_parts, item_bytes
from gridpact.node.runtime.ports import unix_address

SUBMIT_MAX = 512
"""Maximum number of transactions in one request."""
SUBMIT_BYTES = 4 * 2**20
"""Maximum size of the envelopes and payloads in one request; a single item may exceed it."""
RETRY_S = 0.1
"""Delay before trying the next node, or retrying one whose mempool is full."""
SILENT_S = 2.0
"""Timeout for each node's response to `AcknowledgersRequest`."""
ASKED_MAX = 50
"""Maximum rounds of `AcknowledgersRequest` while some nodes have not executed the round's end."""
KNOWN_MAX = 1000
"""Maximum remembered transactions with a used nonce, which are resubmitted on failover."""
_FULL = int(Verdict.MEMPOOL_FULL)

Item = tuple[bytes, bytes]
"""(envelope, sealed payload)"""
_Submission = tuple[Item, asyncio.Future[Verdict]]
"""A submitted transaction and the future of its verdict."""


class DisconnectedError(LocalApiError):
    """The connection ended before the response; the request may have been served."""


class Connection:
    """A connection to one node."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer
        self._numbers = itertools.count(1)
        self._waiting: dict[int, asyncio.Future[api.Answer]] = {}
        self.is_open = True
        self._task = asyncio.create_task(self._listen())

    async def ask(self, make: Callable[[int], api.Request]) -> api.Answer:
        """Send the request that `make` builds for a request id, and wait for its response.

        Raises:
            DisconnectedError: the connection ended first.
            FrameError: the request exceeds the message size limit.
        """
        if not self.is_open:
            raise DisconnectedError("the connection is closed")
        number = next(self._numbers)
        data = api.encode_frame(make(number))
        future: asyncio.Future[api.Answer] = asyncio.get_running_loop().create_future()
        self._waiting[number] = future
        self._writer.write(data)
        try:
            return await future
        finally:
            self._waiting.pop(number, None)

    async def close(self) -> None:
        """Disconnect, which fails the pending requests."""
        self._task.cancel()
        await asyncio.gather(self._task, return_exceptions=True)

    async def _listen(self) -> None:
        try:
            with contextlib.suppress(OSError, asyncio.IncompleteReadError, FrameError):
                while True:
                    answer = await api.read(self._reader, api.ANSWERS)
                    future = self._waiting.get(answer.number)
                    if future is not None and not future.done():
                        future.set_result(answer)
        finally:
            self.is_open = False
            self._writer.close()
            for future in self._waiting.values():
                if not future.done():
                    future.set_exception(DisconnectedError("the node ended the connection"))
                    future.exception()  # mark as retrieved, in case the caller was cancelled


class RemoteEngine:
    """The engine port of a node in another process.

    Args:
        doors: the RPC sockets of nodes of one chain, in the order in which they are tried.
    """

    def __init__(self, doors: Sequence[Path]) -> None:
        self._sockets = list(doors)
        self._at = 0
        self._connection: Connection | None = None
        self._connecting = asyncio.Lock()
        self._closed = False
        self.genesis_hash = b""
        """Genesis hash of the chain, set on connecting."""
        self._unsent: list[_Submission] = []
        self._sending: set[asyncio.Task[None]] = set()
        self._items: dict[bytes, Item] = {}
        """Accepted transactions without a receipt yet, by transaction id."""
        self._known: dict[bytes, Item] = {}
        """Recent transactions with a used nonce, which may be pending on that node only."""

    @classmethod
    async def connect(cls, doors: Sequence[Path]) -> RemoteEngine:
        """Connect to the first node that answers."""
        engine = cls(doors)
        try:
            engine.genesis_hash = (await engine.status()).genesis
        except BaseException:  # including cancellation
            await engine.close()
            raise
        return engine

    async def close(self) -> None:
        """Disconnect and fail pending calls; submitted transactions stay with the node."""
        self._closed = True
        if self._connection is not None:
            await self._connection.close()
        await asyncio.gather(*self._sending, return_exceptions=True)

    async def status(self) -> NodeStatus:
        """Return the node's status."""
        return await self._ask(NodeStatus, api.Status)

    async def read_peers(self) -> api.PeerStatus:
        """Return the node's view of its network."""
        return await self._ask(api.PeerStatus, api.Peers)

    async def wait_for_block(self, height: int) -> int:
        """Wait until the node's ledger is higher than `height`, and return its height."""
        return (await self._ask(NodeStatus, partial(api.NextBlock, height=height))).height

    async def erase(self, participant: str) -> Forgotten:
        """Let an embedded node erase the data of a member whose account is closed."""
        return (await self._ask(api.Erasure, partial(api.Erase, participant=participant))).report

    async def acknowledged(self, market: str, round_number: int) -> api.Acknowledgements | None:
        """Return which validators acknowledged the block that ended a settlement round.

        Args:
            round_number: the latest round, as stored in `participation/MARKET`.

        Returns:
            None if none of the nodes reports them; see the response's `validators`.
        """
        height = (await self.status()).height
        for _ in range(ASKED_MAX):
            requests = (_who_acknowledged(path, market, round_number) for path in self._sockets)
            answers = [answer for answer in await asyncio.gather(*requests) if answer is not None]
            for answer in answers:
                if answer.validators:
                    return answer
            if all(answer.height >= height for answer in answers):
                break
            await asyncio.sleep(RETRY_S)
        return None

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """Submit a transaction; concurrent calls are batched into one request, in order."""
        loop = asyncio.get_running_loop()
        future: asyncio.Future[Verdict] = loop.create_future()
        if not self._unsent:
            loop.call_soon(self._send)
        self._unsent.append(((envelope, payload), future))
        return await future

    async def receipts(self, ids: Sequence[bytes]) -> list[Receipt | Refusal]:
        """Wait for the receipt or the rejection of each transaction."""
        wanted = list(ids)
        # On failover, pending transactions are resubmitted to the next node first.
        answer = await self._ask(api.Outcomes, partial(api.Receipts, ids=wanted))
        for transaction_id in wanted:
            self._items.pop(transaction_id, None)
            self._known.pop(transaction_id, None)
        return [
            Refusal(key, Verdict(verdict)) if hash_ is None else Receipt(key, verdict, hash_)
            for key, (verdict, hash_) in zip(wanted, answer.outcomes, strict=True)
        ]

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        """Return the state value of each key, or None where there is none."""
        encoded = (await self._request_values(list(keys))).values
        return [
            None if data is None else decode(_type_of(key), data)
            for key, data in zip(keys, encoded, strict=True)
        ]

    async def query(self, key: str) -> QueryResult:
        """Return a state entry with its Merkle proof."""
        proved = await self._ask(api.StateProof, partial(api.Query, key=key))
        entry = None
        if proved.entry is not None:
            salt, value = proved.entry
            entry = Entry(decode(_type_of(key), value), salt, -1, value)
        return QueryResult(read_record(proved.record), entry, decode(MapProof, proved.proof))

    async def _request_values(self, keys: list[str]) -> api.StateValues:
        return await self._ask(api.StateValues, partial(api.Values, keys=keys))

    async def _ask[AnswerType: api.Answer](
        self, kind: type[AnswerType], make: Callable[[int], api.Request]
    ) -> AnswerType:
        """Send an idempotent request, retrying after a disconnect."""
        while True:
            connection = await self._open()
            with contextlib.suppress(DisconnectedError):
                return expect_answer(kind, await connection.ask(make))

    def _send(self) -> None:
        unsent, self._unsent = self._unsent, []
        for batch in in_parts(
            unsent, lambda submitted: item_bytes(submitted[0]), SUBMIT_BYTES, SUBMIT_MAX
        ):
            task = asyncio.create_task(self._submit(batch))
            self._sending.add(task)
            task.add_done_callback(self._sending.discard)

    async def _submit(self, batch: list[_Submission]) -> None:
        """Submit a batch, failing over if the connection ends before the response."""
        items = [item for item, _ in batch]
        try:
            is_retry = False
            while True:
                connection = await self._open()
                try:
                    answer = await connection.ask(partial(api.Submit, items=items))
                except DisconnectedError:
                    is_retry = True
                    continue
                break
            verdicts = [Verdict(number) for number in expect_answer(api.Verdicts, answer).verdicts]
        except Exception as error:  # noqa: BLE001 - passed to all waiting callers
            for _, future in batch:
                if not future.done():
                    future.set_exception(error)
            return
        for (item, future), reported in zip(batch, verdicts, strict=True):
            # The first attempt may have used the nonce; `receipts` gives the real outcome.
            verdict = Verdict.ACCEPTED if is_retry and reported == Verdict.NONCE_USED else reported
            if verdict == Verdict.ACCEPTED:
                self._items[sha256(item[0])] = item
            elif verdict == Verdict.NONCE_USED:
                self._known[sha256(item[0])] = item
                if len(self._known) > KNOWN_MAX:
                    del self._known[next(iter(self._known))]
            if not future.done():
                future.set_result(verdict)

    async def _open(self) -> Connection:
        """Return the open connection, or connect to the next node that answers.

        Raises:
            LocalApiError: this engine was closed.
        """
        async with self._connecting:
            while self._connection is None or not self._connection.is_open:
                if self._closed:
                    raise LocalApiError("this client has closed the connection; connect again")
                path = self._sockets[self._at % len(self._sockets)]
                try:
                    with unix_address(path) as address:
                        reader, writer = await asyncio.open_unix_connection(address)
                except OSError:
                    self._at += 1
                    await asyncio.sleep(RETRY_S)
                    continue
                self._connection = Connection(reader, writer)
                await self._resubmit(self._connection)
            return self._connection

    async def _resubmit(self, connection: Connection) -> None:
        """Resubmit the transactions that another node accepted without giving a receipt.

        A full mempool is retried. Any other rejected transaction may still be committed through the
        previous node; `receipts` then reports that this node does not know it.
        """
        items = list((self._items | self._known).values())
        with contextlib.suppress(DisconnectedError):
            while items:
                full: list[Item] = []
                for part in in_parts(items, item_bytes, SUBMIT_BYTES, SUBMIT_MAX):
                    answer = await connection.ask(partial(api.Submit, items=part))
                    verdicts = answer.verdicts if isinstance(answer, api.Verdicts) else ()
                    full += [
                        item
                        for item, verdict in zip(part, verdicts, strict=False)
                        if verdict == _FULL
                    ]
                items = full
                if items:
                    await asyncio.sleep(RETRY_S)


async def _who_acknowledged(
    path: Path, market: str, round_number: int
) -> api.Acknowledgements | None:
    """Fetch a round's acknowledgements; None if the node is down, slow or of an old release."""
    with contextlib.suppress(OSError, LocalApiError):
        async with asyncio.timeout(SILENT_S):
            with unix_address(path) as address:
                connection = Connection(*await asyncio.open_unix_connection(address))
            try:
                make_request = partial(api.AcknowledgersRequest, market=market, round=round_number)
                answer = await connection.ask(make_request)
                return expect_answer(api.Acknowledgements, answer)
            finally:
                await connection.close()
    return None


def _type_of(key: str) -> type[Wire]:
    return LEAVES[key.partition("/")[0]].wire_type


def expect_answer[AnswerType: api.Answer](kind: type[AnswerType], answer: api.Answer) -> AnswerType:
    """Return a response of the expected type, or raise the error that the node reported."""
    if isinstance(answer, api.Failure):
        if answer.where:
            raise InputError([Problem(answer.where, answer.text)])
        raise LocalApiError(answer.text)
    if not isinstance(answer, kind):
        raise LocalApiError(f"an unexpected response of the type {type(answer).__name__}")
    return cast(AnswerType, answer)
