"""The ABCI socket server.

A frame is a varint length followed by a request. Requests are served in order on each connection,
and connections are independent of each other.

The server does not interpret requests. A malformed one is answered with an exception and closes the
connection. A handler error does the same and also calls `failed`, because CometBFT stops on it.
"""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable

from gridpact.core.errors import GridpactError, InvariantError
from gridpact.core.log import get_logger
from gridpact.node.cometbft.messages import read_request, write_exception, write_response
from gridpact.node.protobuf.codec import Message, WireError, prefix_length, read_varint
from gridpact.node.runtime.frames import READ_BYTES, FrameError, FrameReader
from gridpact.node.runtime.ports import OwnerServer

FRAME_BYTES_MAX = 32 * 2**20
"""Maximum request size, well above a 4 MiB block or a snapshot chunk."""
CONNECTIONS_MAX = 8
"""CometBFT uses four connections, and may reconnect before the old ones are closed."""
REQUESTS_WAITING_MAX = 4096
"""Maximum queued requests per connection, at which reading pauses."""

Handler = Callable[[int, Message], Awaitable[Message]]
"""Serves a request, given its message number."""
Requests = asyncio.Queue[tuple[int, Message] | str]
"""One connection's (number, request) pairs in order; a string is a decoding error."""

_log = get_logger(__name__)


class AbciServer(OwnerServer):
    """Listens for CometBFT and passes all requests to one handler.

    Any client is trusted as CometBFT and could inject uncommitted blocks, so the socket is private.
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
            answering.cancel()  # the client has disconnected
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
        """Respond in order; an exception is the last response on a connection."""
        while not writer.is_closing():
            item = await requests.get()
            if isinstance(item, str):
                _log.warning("abci connection closed", reason=item)
                _close_with_exception(writer, f"malformed: {item}")
                return
            number, request = item
            try:
                answer = write_response(number, await self.handler(number, request))
            except Exception as error:  # noqa: BLE001 - a bug must stop CometBFT, not hang it
                is_bug = not isinstance(error, GridpactError | InvariantError)
                text = f"{type(error).__name__}: {error}" if is_bug else str(error)
                _log.error("abci request failed", request=number, reason=text, exc_info=is_bug)
                _close_with_exception(writer, text)
                self.failed(error)
                return
            writer.write(prefix_length(answer))
            with contextlib.suppress(OSError):
                await writer.drain()


def _close_with_exception(writer: asyncio.StreamWriter, text: str) -> None:
    writer.write(prefix_length(write_exception(text)))
    writer.close()
