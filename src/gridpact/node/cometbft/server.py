"""The socket that CometBFT talks to: frames in, answers out, in order on each connection.

A frame is its length (in groups of seven bits) and a request. Requests of one connection are
answered one after the other; connections do not wait for each other.

It does not know what a request means. What is malformed is answered with an exception and ends the
connection; a handler that fails ends it too and tells `failed`, since CometBFT stops for it.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable

import structlog

from gridpact.core.errors import GridpactError, InvariantError
from gridpact.node.cometbft.messages import read_request, write_exception, write_response
from gridpact.node.cometbft.protobuf import Message, WireError, delimited, read_varint
from gridpact.node.runtime.frames import READ_BYTES, FrameError, FrameReader
from gridpact.node.runtime.ports import OwnerServer

FRAME_BYTES_MAX = 32 * 2**20
"""Largest request: a block of 4 MiB, or a chunk of a snapshot, with room to spare."""
CONNECTIONS_MAX = 8
"""CometBFT has four; one that starts again may come before its old ones are gone."""
REQUESTS_WAITING_MAX = 4096
"""With so many nothing more is read from a connection until one of them is answered."""

Handler = Callable[[int, Message], Awaitable[Message]]
"""Answers a request, given by its number."""
Requests = asyncio.Queue[tuple[int, Message] | str]
"""Those of one connection, by number, in order; text says why nothing more is read."""

_log = structlog.get_logger(__name__)


class AbciServer(OwnerServer):
    """Listens for CometBFT, and calls one handler for all requests.

    Whoever connects is taken for CometBFT, and could give us blocks that nobody decided.
    """

    def __init__(
        self,
        handler: Handler,
        failed: Callable[[Exception], None],
        *,
        frame_bytes_max: int = FRAME_BYTES_MAX,
    ) -> None:
        super().__init__()
        self.handler = handler
        self.failed = failed
        self.frame_bytes_max = frame_bytes_max

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Read requests until the connection ends, while another task answers them."""
        if len(self._clients) >= CONNECTIONS_MAX:
            _log.warning("abci connection refused", open=CONNECTIONS_MAX)
            writer.transport.abort()
            return
        requests = Requests(REQUESTS_WAITING_MAX)
        self._clients.add(writer)
        answering = self._begin(self._answer_all(requests, writer))
        try:
            with contextlib.suppress(OSError):
                await self._read_all(reader, requests)
        finally:
            answering.cancel()  # who asked is gone
            self._clients.discard(writer)
            writer.close()

    async def _read_all(self, reader: asyncio.StreamReader, requests: Requests) -> None:
        frames = FrameReader(self.frame_bytes_max, read_varint)
        is_malformed = False
        while data := await reader.read(READ_BYTES):
            if is_malformed:
                continue
            frames.feed(data)
            try:
                while (frame := frames.next()) is not None:
                    await requests.put(read_request(frame))
            except (FrameError, WireError) as error:
                is_malformed = True
                await requests.put(str(error))

    async def _answer_all(self, requests: Requests, writer: asyncio.StreamWriter) -> None:
        """Answer in order; an exception is the last answer."""
        while not writer.is_closing():
            asked = await requests.get()
            if isinstance(asked, str):
                _log.warning("abci connection closed", reason=asked)
                _say_last(writer, f"malformed: {asked}")
                return
            number, request = asked
            try:
                answer = write_response(number, await self.handler(number, request))
            except Exception as error:  # noqa: BLE001 - a bug must stop CometBFT, not hang it
                is_bug = not isinstance(error, GridpactError | InvariantError)
                text = f"{type(error).__name__}: {error}" if is_bug else str(error)
                _log.error("abci request failed", request=number, reason=text, exc_info=is_bug)
                _say_last(writer, text)
                self.failed(error)
                return
            writer.write(delimited(answer))
            with contextlib.suppress(OSError):
                await writer.drain()


def _say_last(writer: asyncio.StreamWriter, text: str) -> None:
    writer.write(delimited(write_exception(text)))
    writer.close()
