"""Meshes on real local sockets, and raw clients that send them arbitrary bytes.

The short limits here are safe only on the idle clock, so run tests with `run_on_idle_clock`.
"""

import asyncio
import contextlib
import random
import socket
import ssl
from collections import Counter
from collections.abc import AsyncIterator, Callable, Sequence
from pathlib import Path

from tests.support.waiting import HANG_S

from gridpact.core.codec import encode
from gridpact.node.p2p import Limits, Member, Mesh, Reason, make_identity, write_key
from gridpact.node.p2p.connection import GREETING, Connection, Hello, frame_on
from gridpact.node.p2p.identity import client_context, server_context
from gridpact.node.runtime.ports import free_ports

HOST = "127.0.0.1"
CHAIN = b"\x01" * 32
VERSION = 7
QUICK = Limits(
    greeting_s=0.8, frame_s=0.3, unknown_max=4, retry_first_s=0.02, retry_most_s=0.1, close_s=1.0
)
PATIENT = Limits(retry_first_s=0.02, retry_most_s=0.1)
"""Limits with long timeouts, for slow raw clients."""


def hello(name: str, *, version: int = VERSION, chain: bytes = CHAIN) -> bytes:
    """Return an encoded greeting frame."""
    return frame_on(GREETING, encode(Hello(version, chain, name)))


class ObservedCounter(Counter[tuple[str, Reason]]):
    """A rejection counter that signals each increment."""

    def __init__(self, changed: asyncio.Event) -> None:
        super().__init__()
        self.changed = changed

    def __setitem__(self, key: tuple[str, Reason], value: int) -> None:
        super().__setitem__(key, value)
        self.changed.set()


class Links(dict[str, Connection]):
    """Connections by peer, which signal each addition and removal."""

    def __init__(self, changed: asyncio.Event) -> None:
        super().__init__()
        self.changed = changed

    def __setitem__(self, peer: str, connection: Connection) -> None:
        super().__setitem__(peer, connection)
        self.changed.set()

    def pop(self, peer: str, default: Connection | None = None) -> Connection | None:
        self.changed.set()
        return super().pop(peer, default)


class Station:
    """A mesh that records its frames, connections and rejections."""

    def __init__(self, place: Place, name: str, limits: Limits, knows: str) -> None:
        self.name = name
        self.port = place.ports[name]
        self.got: list[tuple[str, int, bytes]] = []
        self.changed = asyncio.Event()
        self.on_frame: Callable[[str, int, bytes], None] = lambda *_: None
        own = place.member(name)
        peers = [place.member(other) for other in knows if other != name]
        self.mesh = Mesh(
            own,
            place.key(name),
            peers,
            chain=place.chains.get(name, CHAIN),
            version=place.versions.get(name, VERSION),
            received=self._received,
            chance=random.Random(name),
            limits=limits,
        )
        self.mesh.counts.refusals = ObservedCounter(self.changed)
        self.mesh._outbound = Links(self.changed)

    def _received(self, peer: str, channel: int, data: bytes) -> None:
        self.got.append((peer, channel, data))
        self.changed.set()
        self.on_frame(peer, channel, data)

    async def until(self, happened: Callable[[], object]) -> None:
        """Wait for a condition that depends on frames, connections or rejections."""
        async with asyncio.timeout(HANG_S):
            while not happened():
                self.changed.clear()
                await self.changed.wait()

    async def refused(self, peer: str, reason: Reason) -> None:
        await self.until(lambda: self.mesh.counts.refusals[peer, reason])

    def is_up(self, peer: str) -> bool:
        """Whether frames to a peer can be sent now."""
        return peer in self.mesh._outbound

    async def up(self, *peers: str) -> None:
        """Wait until frames can be sent to these peers."""
        await self.until(lambda: all(self.is_up(peer) for peer in peers))


class Place:
    """Names, keys and ports of a test network; closes all its stations at the end."""

    def __init__(self, folder: Path, names: str) -> None:
        self.folder = folder
        self.chains: dict[str, bytes] = {}
        self.versions: dict[str, int] = {}
        """Overrides for members with another chain or protocol version."""
        # An ephemeral port could go to an outgoing connection while its station restarts.
        self.ports = dict(zip(names, free_ports(HOST, len(names)), strict=True))
        self.listeners = {name: socket.create_server((HOST, self.ports[name])) for name in names}
        self.certificates: dict[str, str] = {}
        self.stations: list[Station] = []
        for name in names:
            key, self.certificates[name] = make_identity(name)
            write_key(self.key(name), key)

    def key(self, name: str) -> Path:
        return self.folder / f"{name}.pem"

    def member(self, name: str) -> Member:
        return Member(name, HOST, self.ports[name], self.certificates[name])

    async def station(self, name: str, *, knows: str = "abc", limits: Limits = QUICK) -> Station:
        """Start a mesh; after a close, it restarts on the same port."""
        station = Station(self, name, limits, knows)
        listener = self.listeners.pop(name, None) or socket.create_server((HOST, self.ports[name]))
        self.stations.append(station)
        await station.mesh.start(listener)
        return station

    def dials_as(self, name: str, *, knows: str = "abc") -> ssl.SSLContext:
        peers = [self.member(other) for other in knows if other != name]
        return client_context(self.member(name), self.key(name), peers)

    def listens_as(self, name: str, *, knows: str = "abc") -> ssl.SSLContext:
        peers = [self.member(other) for other in knows if other != name]
        return server_context(self.member(name), self.key(name), peers)

    async def close(self) -> None:
        for station in self.stations:
            await station.mesh.close()
        for listener in self.listeners.values():
            listener.close()


@contextlib.asynccontextmanager
async def place(folder: Path, names: str = "abcx") -> AsyncIterator[Place]:
    """Provide a test network for the duration of a test."""
    network = Place(folder, names)
    try:
        async with asyncio.timeout(HANG_S):
            yield network
    finally:
        await network.close()


async def exchange(*stations: Station) -> None:
    """Assert that frames arrive between all pairs, so earlier events did no harm."""
    names = [station.name for station in stations]
    for station in stations:
        await station.up(*(name for name in names if name != station.name))
    data = b"still here %d" % sum(len(station.got) for station in stations)
    for station in stations:
        for name in names:
            if name != station.name:
                assert station.mesh.send(name, 9, data)
    for station in stations:
        expected = {(name, 9, data) for name in names if name != station.name}
        await station.until(lambda s=station, e=expected: e <= set(s.got))


@contextlib.asynccontextmanager
async def stranger(
    port: int, context: ssl.SSLContext | None, *says: bytes
) -> AsyncIterator[tuple[asyncio.StreamReader, asyncio.StreamWriter]]:
    """Open a raw connection and send each of these byte strings in its own write."""
    reader, writer = await asyncio.open_connection(
        HOST, port, ssl=context, server_hostname="" if context else None
    )
    try:
        for data in says:
            writer.write(data)
            await writer.drain()
        yield reader, writer
    finally:
        writer.transport.abort()
        with contextlib.suppress(OSError):
            await writer.wait_closed()


async def left(reader: asyncio.StreamReader) -> bytes:
    """Read from a raw connection until the other end closes it."""
    told = b""
    with contextlib.suppress(OSError):
        while data := await reader.read(2**16):
            told += data
    return told


def from_peer(station: Station, peer: str) -> Sequence[bytes]:
    """The data that came from one peer, in order."""
    return [data for name, _, data in station.got if name == peer]
