"""A relay between two local sockets, with and without injected faults."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from random import Random

import pytest
from tests.support.waiting import HANG_S

from gridpact.lab.faults.proxy import HELD_BYTES_MAX, LinkState, Relay

HOST = "127.0.0.1"
LARGE = bytes(range(256)) * 16 * 1024
"""A payload that exceeds the socket buffers and the relay's buffer."""


class Rig:
    """An echo server and a relay to it."""

    def __init__(self) -> None:
        self.port = 0
        self.accepted = 0
        self.heard = b""
        self.over = asyncio.Event()
        """Set when the server has seen a connection close."""
        self._server: asyncio.Server | None = None
        self._writers: list[asyncio.StreamWriter] = []

    async def start(self) -> None:
        self._server = await asyncio.start_server(self._echo, HOST, 0)
        there = self._server.sockets[0].getsockname()[1]
        self.relay = Relay(HOST, there, Random(1))
        self.port = await self.relay.open(HOST)

    async def close(self) -> None:
        await self.relay.close()
        self.leave()
        for writer in self._writers:
            writer.close()
        waiting = [writer.wait_closed() for writer in self._writers]
        await asyncio.gather(*waiting, return_exceptions=True)

    def leave(self) -> None:
        """Stop the server from accepting connections."""
        if self._server is not None:
            self._server.close()

    async def _echo(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.accepted += 1
        self._writers.append(writer)
        try:
            while data := await reader.read(2**16):
                self.heard += data
                writer.write(data)
                await writer.drain()
        except OSError:
            pass
        finally:
            self.over.set()
            writer.close()

    def set(self, **state: float) -> None:
        self.relay.set(LinkState(**state))  # type: ignore[arg-type]

    async def connect(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        reader, writer = await asyncio.open_connection(HOST, self.port)
        self._writers.append(writer)
        return reader, writer

    async def holds(self, size: int) -> None:
        """Wait until the relay has buffered `size` bytes."""
        while self.relay.held_bytes < size:  # noqa: ASYNC110 - it tells nobody
            await asyncio.sleep(0)


@asynccontextmanager
async def rig() -> AsyncIterator[Rig]:
    link = Rig()
    await link.start()
    try:
        async with asyncio.timeout(HANG_S):
            yield link
    finally:
        await link.close()


def run(test: Callable[[Rig], Awaitable[None]]) -> None:
    async def main() -> None:
        async with rig() as link:
            await test(link)

    asyncio.run(main())


async def read_to_end(reader: asyncio.StreamReader) -> bytes:
    """Read all remaining data until the connection is closed or reset."""
    received = b""
    try:
        while data := await reader.read(2**16):
            received += data
    except ConnectionError:
        pass
    return received


def test_a_good_link_carries_all_bytes_both_ways() -> None:
    async def test(link: Rig) -> None:
        reader, writer = await link.connect()
        writer.write(LARGE)
        assert await reader.readexactly(len(LARGE)) == LARGE

    run(test)


def test_a_stalled_link_delivers_after_release() -> None:
    async def test(link: Rig) -> None:
        reader, writer = await link.connect()
        writer.write(b"one")
        assert await reader.readexactly(3) == b"one"
        link.set(held=True)
        writer.write(b"two")
        await link.holds(3)
        waits = asyncio.create_task(reader.readexactly(3))
        assert link.relay.held_bytes == 3
        assert not waits.done()
        link.set()
        assert await waits == b"two"

    run(test)


def test_a_stalled_link_has_a_bounded_buffer() -> None:
    async def test(link: Rig) -> None:
        link.set(held=True)
        reader, writer = await link.connect()
        writer.write(LARGE)
        await link.holds(HELD_BYTES_MAX)
        assert link.accepted == 0
        assert link.relay.held_bytes < len(LARGE)
        link.set()
        assert await reader.readexactly(len(LARGE)) == LARGE

    run(test)


def test_a_cut_link_ends_connections_and_takes_no_new_ones() -> None:
    async def test(link: Rig) -> None:
        reader, writer = await link.connect()
        writer.write(b"one")
        await reader.readexactly(3)
        link.set(cut=True)
        assert await read_to_end(reader) == b""
        reader, writer = await link.connect()
        assert await read_to_end(reader) == b""
        assert link.accepted == 1
        link.set()
        reader, writer = await link.connect()
        writer.write(b"two")
        assert await reader.readexactly(3) == b"two"

    run(test)


def test_cutting_a_stalled_link_drops_its_buffer() -> None:
    async def test(link: Rig) -> None:
        link.set(held=True)
        reader, writer = await link.connect()
        writer.write(b"lost")
        await link.holds(4)
        link.set(cut=True)
        assert await read_to_end(reader) == b""
        link.set()
        assert link.relay.held_bytes == 0
        assert link.accepted == 0

    run(test)


def test_random_resets_close_the_connection() -> None:
    async def test(link: Rig) -> None:
        link.set(reset_chance=1.0)
        reader, writer = await link.connect()
        writer.write(b"never")
        assert await read_to_end(reader) == b""

    run(test)


@pytest.mark.parametrize("state", [{"delay_ms": 5, "jitter_ms": 20}, {"bytes_per_s": 2**20}])
def test_a_slow_link_keeps_the_order(state: dict[str, float]) -> None:
    async def test(link: Rig) -> None:
        link.set(**state)
        reader, writer = await link.connect()
        pieces = [bytes([number]) * 100 for number in range(50)]
        for piece in pieces:
            writer.write(piece)
            await asyncio.sleep(0)
        assert await reader.readexactly(5000) == b"".join(pieces)

    run(test)


def test_an_unreachable_target_closes_the_connection() -> None:
    async def test(link: Rig) -> None:
        link.leave()
        reader, _ = await link.connect()
        assert await read_to_end(reader) == b""

    run(test)


def test_data_sent_before_closing_is_delivered() -> None:
    async def test(link: Rig) -> None:
        link.set(held=True)
        _, writer = await link.connect()
        writer.write(b"last words")
        writer.write_eof()
        await link.holds(10)
        link.set()
        await link.over.wait()
        assert link.heard == b"last words"

    run(test)
