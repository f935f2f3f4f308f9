"""TCP relays that inject network faults, one for each directed pair of validators.

A relay listens at the address that one validator has configured for another and forwards bytes in
both directions. It cannot interpret them, because validators encrypt end to end. A `LinkState`
describes the injected faults. As in TCP, bytes within a connection are never dropped or reordered:
loss appears as a reset or a stalled connection.
"""

import asyncio
import socket
import struct
from contextlib import suppress
from dataclasses import dataclass
from random import Random
from typing import cast

HELD_BYTES_MAX = 2**20
"""Buffer limit of a link; beyond it the sender is blocked by TCP flow control."""
PIECE_BYTES = 2**16
_RESET = struct.pack("ii", 1, 0)
"""SO_LINGER with a zero timeout, which makes closing the socket send a reset."""

Pieces = asyncio.Queue[tuple[float, bytes]]
"""Chunks in flight in one direction, each with its delivery time; an empty chunk marks the end."""


@dataclass(frozen=True, slots=True)
class LinkState:
    """The faults that currently affect a link."""

    held: bool = False
    """Whether the link is stalled; buffered data and new connections wait for its release."""
    cut: bool = False
    """Whether existing and new connections are reset."""
    delay_ms: int = 0
    jitter_ms: int = 0
    """Maximum random addition to the delay."""
    reset_chance: float = 0.0
    """Probability that a chunk resets its connection instead of being delivered."""
    bytes_per_s: int = 0
    """Bandwidth limit; 0 means unlimited."""


HEALTHY = LinkState()


class Relay:
    """A directed link, which one validator dials to reach another at `host` and `port`."""

    def __init__(self, host: str, port: int, rng: Random) -> None:
        self.held_bytes = 0
        """Number of bytes received but not yet forwarded."""
        self._state, self._host, self._port, self._rng = HEALTHY, host, port, rng
        self._server: asyncio.Server | None = None
        self._free = asyncio.Event()
        """Set while the link is not held."""
        self._free.set()
        self._connections: set[asyncio.Task[None]] = set()
        """Tasks of the open connections; cancelling a task resets its connection."""

    async def open(self, host: str) -> int:
        """Listen, and return the port."""
        self._server = await asyncio.start_server(self._serve_connection, host, 0)
        port: int = self._server.sockets[0].getsockname()[1]
        return port

    async def close(self) -> None:
        """Reset all connections and stop listening."""
        if self._server is not None:
            self._server.close()
        for connection in self._connections:
            connection.cancel()
        await asyncio.gather(*self._connections)

    def set(self, state: LinkState) -> None:
        """Apply a new link state to existing and future connections."""
        self._state = state
        if state.held:
            self._free.clear()
        else:
            self._free.set()
        if state.cut:
            for connection in self._connections:
                connection.cancel()

    async def _serve_connection(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        """Forward bytes both ways until one end has closed and all its data is delivered."""
        outbound, inbound, ends = Pieces(), Pieces(), [writer]
        connection = cast("asyncio.Task[None]", asyncio.current_task())
        self._connections.add(connection)
        tasks = [asyncio.create_task(self._receive(reader, outbound, connection))]
        try:
            await self._free.wait()
            if self._state.cut:
                raise ConnectionResetError("the link is cut")
            far_reader, far_writer = await asyncio.open_connection(self._host, self._port)
            ends.append(far_writer)
            deliveries = [
                asyncio.create_task(self._deliver(outbound, far_writer)),
                asyncio.create_task(self._deliver(inbound, writer)),
            ]
            tasks += [
                *deliveries,
                asyncio.create_task(self._receive(far_reader, inbound, connection)),
            ]
            await asyncio.wait(deliveries, return_when=asyncio.FIRST_COMPLETED)
            for end in ends:
                end.close()
        except OSError, asyncio.CancelledError:
            for end in ends:
                _reset(end)
        finally:
            for task in tasks:
                task.cancel()
            for pieces in (outbound, inbound):
                while not pieces.empty():
                    self.held_bytes -= len(pieces.get_nowait()[1])
            self._connections.discard(connection)

    async def _receive(
        self, source: asyncio.StreamReader, pieces: Pieces, connection: asyncio.Task[None]
    ) -> None:
        """Read chunks from one end and queue each with its delivery time."""
        due_s = 0.0
        with suppress(OSError):
            while data := await source.read(PIECE_BYTES):
                if self._rng.random() < self._state.reset_chance:
                    connection.cancel()
                    return
                due_s = max(due_s, asyncio.get_running_loop().time() + self._delay_s(len(data)))
                self.held_bytes += len(data)
                pieces.put_nowait((due_s, data))
                if self.held_bytes > HELD_BYTES_MAX:
                    await pieces.join()
        pieces.put_nowait((due_s, b""))

    def _delay_s(self, size: int) -> float:
        """Return the transit time of a chunk of `size` bytes."""
        state = self._state
        delay_s = (state.delay_ms + state.jitter_ms * self._rng.random()) / 1000
        return delay_s + (size / state.bytes_per_s if state.bytes_per_s else 0.0)

    async def _deliver(self, pieces: Pieces, target: asyncio.StreamWriter) -> None:
        """Deliver chunks when they are due and the link is not stalled."""
        with suppress(OSError):
            while True:
                due_s, data = await pieces.get()
                try:
                    await asyncio.sleep(due_s - asyncio.get_running_loop().time())
                    await self._free.wait()
                finally:
                    self.held_bytes -= len(data)
                if not data:
                    return
                target.write(data)
                pieces.task_done()
                await target.drain()


def _reset(end: asyncio.StreamWriter) -> None:
    sock: socket.socket | None = end.get_extra_info("socket")
    if sock is not None and sock.fileno() >= 0:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET)
    end.transport.abort()
