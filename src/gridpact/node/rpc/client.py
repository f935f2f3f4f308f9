"""The engine port over the local API of one or several nodes.

What was submitted and not answered is submitted again, to another node when one does not answer: a
transaction has one nonce, so no node executes it twice. An answer comes from a node whose ledger
holds the block.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import TypeVar, cast

from gridpact.core.codec import Wire, decode, sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Verdict
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.blocks import Receipt, read_record
from gridpact.ledger.kernel.statemap import MapProof
from gridpact.node.engine.port import QueryResult, Refusal
from gridpact.node.rpc import messages as api
from gridpact.node.rpc.messages import LocalApiError, NodeStatus
from gridpact.node.runtime.frames import FrameError, in_parts, item_bytes
from gridpact.node.runtime.ports import unix_address

SUBMIT_MAX = 512
"""Transactions in one request."""
SUBMIT_BYTES = 4 * 2**20
"""Envelopes and payloads in one request, unless the first alone has more."""
RETRY_S = 0.1
"""Wait before another node, or a full one, is tried again."""
SILENT_S = 2.0
"""How long each node may take to say whom it waited for."""
ASKED_MAX = 50
"""How often all are asked for that while some have not executed the end of the round."""
KNOWN_MAX = 1000
"""Transactions with a used nonce that are submitted again to the next node."""
_FULL = int(Verdict.MEMPOOL_FULL)

AnswerType = TypeVar("AnswerType", bound=api.Answer)
Item = tuple[bytes, bytes]
"""(envelope, sealed payload)"""
HandedIn = tuple[Item, asyncio.Future[Verdict]]
"""What was handed in, and who waits for the verdict."""


class DisconnectedError(LocalApiError):
    """The connection ended before the answer; the request may have been served."""


class _Connection:
    """A connection to one node."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer
        self._numbers = itertools.count(1)
        self._waiting: dict[int, asyncio.Future[api.Answer]] = {}
        self.is_open = True
        self._task = asyncio.create_task(self._listen())

    async def ask(self, make: Callable[[int], api.Request]) -> api.Answer:
        """Send a request, made with its number, and wait for its answer.

        Raises:
            DisconnectedError: the connection ended first.
            FrameError: no node takes so large a request.
        """
        if not self.is_open:
            raise DisconnectedError("the connection is closed")
        number = next(self._numbers)
        data = api.framed(make(number))
        future: asyncio.Future[api.Answer] = asyncio.get_running_loop().create_future()
        self._waiting[number] = future
        self._writer.write(data)
        try:
            return await future
        finally:
            self._waiting.pop(number, None)

    async def close(self) -> None:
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
                    future.exception()  # seen: somebody may have stopped waiting


class RemoteEngine:
    """The engine port of a node in another process.

    Args:
        doors: sockets of nodes of one chain, the first of which is tried first.
    """

    def __init__(self, doors: Sequence[Path]) -> None:
        self._doors = list(doors)
        self._at = 0
        self._connection: _Connection | None = None
        self._connecting = asyncio.Lock()
        self._closed = False
        self.genesis_hash = b""
        """Name of the chain, once it is connected."""
        self._unsent: list[HandedIn] = []
        self._sending: set[asyncio.Task[None]] = set()
        self._items: dict[bytes, Item] = {}
        """What was taken in and not answered yet, by transaction id."""
        self._known: dict[bytes, Item] = {}
        """The latest of what a node had before: it may wait there, and nowhere else."""

    @classmethod
    async def connect(cls, doors: Sequence[Path]) -> RemoteEngine:
        """Connect to the first node that answers."""
        engine = cls(doors)
        try:
            engine.genesis_hash = (await engine.status()).genesis
        except BaseException:  # also when nobody waits any longer
            await engine.close()
            raise
        return engine

    async def close(self) -> None:
        """End the connection and fail pending calls; what was submitted stays with the node."""
        self._closed = True
        if self._connection is not None:
            await self._connection.close()
        await asyncio.gather(*self._sending, return_exceptions=True)

    async def status(self) -> NodeStatus:
        """Ask how the node is."""
        return await self._ask(NodeStatus, api.Status)

    async def acknowledged(self, market: str, round_number: int) -> api.Acknowledged | None:
        """Ask whose acknowledgements the last decision of a settlement round waited for.

        Args:
            round_number: of the last one, as `participation/MARKET` has it.
        Returns:
            None where none of these nodes says so: see `Acknowledged.validators`.
        """
        height = (await self.status()).height
        for _ in range(ASKED_MAX):
            asked = (_who_acknowledged(door, market, round_number) for door in self._doors)
            found = [answer for answer in await asyncio.gather(*asked) if answer is not None]
            for answer in found:
                if answer.validators:
                    return answer
            if all(answer.height >= height for answer in found):
                break
            await asyncio.sleep(RETRY_S)
        return None

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        """See `EnginePort.submit`; calls made together go in one request, in their order."""
        loop = asyncio.get_running_loop()
        future: asyncio.Future[Verdict] = loop.create_future()
        if not self._unsent:
            loop.call_soon(self._send)
        self._unsent.append(((envelope, payload), future))
        return await future

    async def receipts(self, ids: Sequence[bytes]) -> list[Receipt | Refusal]:
        """See `EnginePort.receipts`."""
        wanted = list(ids)
        # What waits is submitted again to the next node.
        answer = await self._ask(api.Outcomes, partial(api.Receipts, ids=wanted))
        for transaction_id in wanted:
            self._items.pop(transaction_id, None)
            self._known.pop(transaction_id, None)
        return [
            Refusal(key, Verdict(verdict)) if hash_ is None else Receipt(key, verdict, hash_)
            for key, (verdict, hash_) in zip(wanted, answer.outcomes, strict=True)
        ]

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        """See `EnginePort.values`."""
        found = (await self._ask(api.Found, partial(api.Values, keys=list(keys)))).values
        return [
            None if data is None else decode(_type_of(key), data)
            for key, data in zip(keys, found, strict=True)
        ]

    async def query(self, key: str) -> QueryResult:
        """See `EnginePort.query`."""
        proved = await self._ask(api.Proved, partial(api.Query, key=key))
        entry = None
        if proved.entry is not None:
            salt, value = proved.entry
            entry = Entry(decode(_type_of(key), value), salt, -1, value)
        return QueryResult(read_record(proved.record), entry, decode(MapProof, proved.proof))

    async def _ask(self, kind: type[AnswerType], make: Callable[[int], api.Request]) -> AnswerType:
        """Ask what may be asked twice."""
        while True:
            connection = await self._open()
            with contextlib.suppress(DisconnectedError):
                return _expect(kind, await connection.ask(make))

    def _send(self) -> None:
        unsent, self._unsent = self._unsent, []
        for batch in in_parts(
            unsent, lambda submitted: item_bytes(submitted[0]), SUBMIT_BYTES, SUBMIT_MAX
        ):
            task = asyncio.create_task(self._submit(batch))
            self._sending.add(task)
            task.add_done_callback(self._sending.discard)

    async def _submit(self, batch: list[HandedIn]) -> None:
        """Submit a batch; to the next node when the connection ends before the answer."""
        items = [item for item, _ in batch]
        try:
            again = False
            while True:
                connection = await self._open()
                try:
                    answer = await connection.ask(partial(api.Submit, items=items))
                except DisconnectedError:
                    again = True
                    continue
                break
            verdicts = [Verdict(number) for number in _expect(api.Verdicts, answer).verdicts]
        except Exception as error:  # noqa: BLE001 - told to everybody who waits
            for _, future in batch:
                if not future.done():
                    future.set_exception(error)
            return
        for (item, future), said in zip(batch, verdicts, strict=True):
            # taken in by the first node, perhaps: `receipts` tells
            verdict = Verdict.ACCEPTED if again and said == Verdict.NONCE_USED else said
            if verdict == Verdict.ACCEPTED:
                self._items[sha256(item[0])] = item
            elif verdict == Verdict.NONCE_USED:
                self._known[sha256(item[0])] = item
                if len(self._known) > KNOWN_MAX:
                    del self._known[next(iter(self._known))]
            if not future.done():
                future.set_result(verdict)

    async def _open(self) -> _Connection:
        """Return the open connection, or connect to the next node that answers.

        Raises:
            LocalApiError: this engine was closed.
        """
        async with self._connecting:
            while self._connection is None or not self._connection.is_open:
                if self._closed:
                    raise LocalApiError("the connection was closed here; connect again")
                path = self._doors[self._at % len(self._doors)]
                try:
                    with unix_address(path) as address:
                        reader, writer = await asyncio.open_unix_connection(address)
                except OSError:
                    self._at += 1
                    await asyncio.sleep(RETRY_S)
                    continue
                self._connection = _Connection(reader, writer)
                await self._hand_in_again(self._connection)
            return self._connection

    async def _hand_in_again(self, connection: _Connection) -> None:
        """Submit what another node has taken in and not answered.

        A full node is asked again. Whatever else it refuses may still come from the other one:
        `receipts` says that this node has no such transaction.
        """
        items = list((self._items | self._known).values())
        with contextlib.suppress(DisconnectedError):
            while items:
                full: list[Item] = []
                for part in in_parts(items, item_bytes, SUBMIT_BYTES, SUBMIT_MAX):
                    answer = await connection.ask(partial(api.Submit, items=part))
                    said = answer.verdicts if isinstance(answer, api.Verdicts) else ()
                    full += [
                        one for one, verdict in zip(part, said, strict=False) if verdict == _FULL
                    ]
                items = full
                if items:
                    await asyncio.sleep(RETRY_S)


async def _who_acknowledged(door: Path, market: str, round_number: int) -> api.Acknowledged | None:
    """Ask one node; None when it is away, silent or older than the question."""
    with contextlib.suppress(OSError, LocalApiError):
        async with asyncio.timeout(SILENT_S):
            with unix_address(door) as address:
                connection = _Connection(*await asyncio.open_unix_connection(address))
            try:
                asked = partial(api.WhoAcknowledged, market=market, round=round_number)
                answer = await connection.ask(asked)
                return _expect(api.Acknowledged, answer)
            finally:
                await connection.close()
    return None


def _type_of(key: str) -> type[Wire]:
    return LEAVES[key.partition("/")[0]].wire_type


def _expect(kind: type[AnswerType], answer: api.Answer) -> AnswerType:
    if isinstance(answer, api.Failed):
        if answer.where:
            raise InputError([Problem(answer.where, answer.text)])
        raise LocalApiError(answer.text)
    if not isinstance(answer, kind):
        raise LocalApiError(f"an answer of the kind {type(answer).__name__}")
    return cast(AnswerType, answer)
