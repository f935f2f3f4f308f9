"""The node's end of its local API."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Sequence
from pathlib import Path

import structlog

from gridpact.core.codec import encode
from gridpact.core.errors import GridpactError, InputError
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.node.engine.port import EnginePort
from gridpact.node.rpc import messages as api
from gridpact.node.rpc.messages import NodeStatus
from gridpact.node.runtime.frames import FrameError
from gridpact.node.runtime.ports import OwnerServer

REQUESTS_MAX = 1024
"""Requests of one client under way; it waits with more."""
UNSENT_BYTES_MAX = 4 * 2**20
"""A client with more unread answers gets no others until it has caught up."""

_log = structlog.get_logger(__name__)


def door_path(home: Path) -> Path:
    """Return the socket on which the validator of a folder serves programs of this machine."""
    return home.resolve() / "door.sock"


class LocalApi(OwnerServer):
    """Lets programs on this machine use an engine."""

    def __init__(
        self,
        engine: EnginePort,
        status: Callable[[int], NodeStatus],
        waited_for: Callable[[str, int], Sequence[str]] = lambda _market, _round: (),
    ) -> None:
        """Prepare; nothing is served before `start`.

        Args:
            status: makes the answer to the request with a number.
            waited_for: answers `WhoAcknowledged`, given market and round.
        """
        super().__init__()
        self._engine, self._status, self._waited_for = engine, status, waited_for

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._clients.add(writer)
        room = asyncio.Semaphore(REQUESTS_MAX)
        try:
            with contextlib.suppress(OSError, asyncio.IncompleteReadError):
                while True:
                    request = await api.read(reader, api.REQUESTS)
                    await room.acquire()
                    task = self._begin(self._answer_one(request, writer, room))
                    if isinstance(request, api.Submit):  # one after the other: nonces have an order
                        await asyncio.wait({task})
        except FrameError as error:
            _log.warning("client dismissed", reason=str(error))
        finally:
            self._clients.discard(writer)
            writer.close()

    async def _answer_one(
        self, request: api.Request, writer: asyncio.StreamWriter, room: asyncio.Semaphore
    ) -> None:
        try:
            while writer.transport.get_write_buffer_size() > UNSENT_BYTES_MAX:
                await writer.drain()
            writer.write(_framed(await self._answer(request)))
        except OSError:
            pass  # the client is gone; it will ask again
        finally:
            room.release()

    async def _answer(self, request: api.Request) -> api.Answer:
        number = request.number
        try:
            match request:
                case api.Submit(items=items):
                    verdicts = [int(await self._engine.submit(*item)) for item in items]
                    return api.Verdicts(number, verdicts)
                case api.Receipts(ids=ids):
                    found = await self._engine.receipts(ids)
                    return api.Outcomes(
                        number,
                        [
                            (int(o.verdict), o.postings_hash if isinstance(o, Receipt) else None)
                            for o in found
                        ],
                    )
                case api.Values(keys=keys):
                    values = await self._engine.values(keys)
                    return api.Found(number, [None if v is None else encode(v) for v in values])
                case api.Query(key=key):
                    return await self._prove(number, key)
                case api.Status():
                    return self._status(number)
                case api.WhoAcknowledged(market=market, round=round_number):
                    own, names = self._status(number), self._waited_for(market, round_number)
                    return api.Acknowledged(number, own.name, own.height, [*names])
        except InputError as error:
            problem = error.problems[0]
            return api.Failed(number, problem.where, problem.message)
        except GridpactError as error:
            return api.Failed(number, "", str(error))
        except Exception as error:  # noqa: BLE001 - our own bug: who asked must not wait for ever
            _log.exception("request failed")
            return api.Failed(number, "", f"{type(error).__name__}: {error}")

    async def _prove(self, number: int, key: str) -> api.Proved:
        result = await self._engine.query(key)
        entry = None
        if result.entry is not None:
            entry = (result.entry.salt, result.entry.encoded)
        return api.Proved(number, encode(result.record), entry, encode(result.proof))


def _framed(answer: api.Answer) -> bytes:
    try:
        return api.framed(answer)
    except FrameError as error:
        return api.framed(api.Failed(answer.number, "", f"{error}: ask for less at a time"))
