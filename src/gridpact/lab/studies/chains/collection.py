"""Parameters of a grid collected by UDP and by TLS over TCP, through sockets of this machine.

The study loses packets by chance from a seed. What they take on a line, and what senders wait, is
added up instead of slept, so that a busy machine changes no result. A lost packet of TCP is played
as a late one, since the kernel would repeat it.

Source: [SUN23], 3.1, which prefers UDP because it sets up no connection and has short headers.
"""

from __future__ import annotations

import socket
import ssl
import tempfile
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from random import Random
from statistics import median
from time import thread_time

from nacl.bindings import crypto_sign, crypto_sign_open

from gridpact.node import SimulatedKeys
from gridpact.node.p2p.identity import (
    Member,
    client_context,
    make_identity,
    server_context,
    write_key,
)

SEED = 25
"""With this one as many single datagrams are lost as on average."""
HOST = "127.0.0.1"
READINGS = 100
"""Sent one after the other, each by a functional node of its own."""
READING_BYTES = 300
LOSSES = (0.0, 0.05)
UDP_HEADER_BYTES, TCP_HEADER_BYTES = 28, 40
"""Of a packet, with the 20 bytes of IPv4."""
PACKET_BYTES_MAX = 1500
SETUP_WAITS = 5
"""TCP repeats the first packets of a connection after a second: five times the usual wait."""
CLOSING_PACKETS = 3
ANSWER = b"ok"
SOCKET_S = 10
"""No packet takes as long between two sockets of one machine."""
UDP, ANSWERED, TLS = "UDP, once", "UDP, until answered", "TLS over TCP"


@dataclass(frozen=True, slots=True)
class Network:
    """How packets travel."""

    loss: float
    """Part of them that is lost."""
    one_way_s: float = 0.01
    repeat_s: float = 0.2
    """Until a packet is repeated, twice as long each time; TCP on Linux waits no less."""


@dataclass(frozen=True, slots=True)
class Collected:
    """All readings, collected in one way."""

    way: str
    loss: float
    """Part of the packets that was lost."""
    median_ms: float
    """Until a reading was there, of those that arrived."""
    longest_ms: float
    packets: float
    """Per reading, in both directions, without TCP's bare acknowledgements."""
    sent_bytes: float
    """Per reading, with headers."""
    missing: int
    """Readings that never arrived."""


class Line:
    """The packets between senders and the collector."""

    def __init__(self, network: Network, header_bytes: int) -> None:
        self.network = network
        self.packets = self.sent_bytes = 0
        self.waited_s = 0.0
        self._header_bytes, self._chance = header_bytes, Random(SEED)

    def carry(self, size: int) -> bool:
        """Count a packet, and return whether it arrives."""
        self.packets += 1
        self.sent_bytes += size + self._header_bytes
        if self._chance.random() < self.network.loss:
            return False
        self.waited_s += self.network.one_way_s
        return True

    def repeat(self, size: int, waits: int = 1) -> None:
        """Carry a packet of TCP until it arrives."""
        wait_s = waits * self.network.repeat_s
        while not self.carry(size):
            self.waited_s += wait_s
            wait_s *= 2

    @property
    def now_s(self) -> float:
        """Time on the line and of the processor since any moment."""
        return self.waited_s + thread_time()


def collect_all() -> list[Collected]:
    """Collect in each way, with and without losses.

    Raises:
        InputError: the package `cryptography`, which TLS needs, is not installed.
    """
    return [collect(way, Network(loss)) for loss in LOSSES for way in (UDP, ANSWERED, TLS)]


def collect(way: str, network: Network, readings: int = READINGS) -> Collected:
    """Collect readings by `UDP`, `ANSWERED` or `TLS`."""
    line = Line(network, TCP_HEADER_BYTES if way == TLS else UDP_HEADER_BYTES)
    send: Callable[[bytes], float | None] = (
        partial(_send_by_tls, line, *_contexts())
        if way == TLS
        else partial(_send_by_udp, line, SimulatedKeys(SEED).pair("node"), way == ANSWERED)
    )
    times_ms = []
    for number in range(readings):
        began_s = line.now_s
        arrived_s = send(Random(number).randbytes(READING_BYTES))
        if arrived_s is not None:
            times_ms.append(1000 * (arrived_s - began_s))
    return Collected(
        way,
        network.loss,
        median_ms=median(times_ms),
        longest_ms=max(times_ms),
        packets=line.packets / readings,
        sent_bytes=line.sent_bytes / readings,
        missing=readings - len(times_ms),
    )


def _send_by_udp(
    line: Line, keys: tuple[bytes, bytes], is_answered: bool, reading: bytes
) -> float | None:
    """Send a signed datagram, and return when it arrived."""
    public_key, key = keys
    data, arrived_s, wait_s = crypto_sign(reading, key), None, line.network.repeat_s
    with (
        socket.socket(type=socket.SOCK_DGRAM) as collector,
        socket.socket(type=socket.SOCK_DGRAM) as sender,
    ):
        collector.bind((HOST, 0))
        sender.connect(collector.getsockname())
        for each in (collector, sender):
            each.settimeout(SOCKET_S)
        while True:
            if line.carry(len(data)):
                sender.send(data)
                received, address = collector.recvfrom(PACKET_BYTES_MAX)
                crypto_sign_open(received, public_key)
                arrived_s = arrived_s or line.now_s
                if is_answered and line.carry(len(ANSWER)):
                    collector.sendto(ANSWER, address)
                    sender.recv(PACKET_BYTES_MAX)
                    return arrived_s
            if not is_answered:
                return arrived_s
            line.waited_s += wait_s
            wait_s *= 2


class _End:
    """One end of a TLS connection, whose packets the study passes on."""

    def __init__(
        self, context: ssl.SSLContext, connection: socket.socket, *, listens: bool
    ) -> None:
        self._received, self._written = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self._received, self._written, server_side=listens)
        self._connection = connection
        connection.settimeout(SOCKET_S)

    def shake_hands(self) -> None:
        """Go on with the handshake as far as what has arrived allows."""
        with suppress(ssl.SSLWantReadError):
            self.tls.do_handshake()

    def send(self, line: Line, other: _End) -> None:
        """Send all that was written; each step of a handshake fits one packet."""
        data = self._written.read()
        line.repeat(len(data))
        self._connection.sendall(data)
        while data:
            received = other._connection.recv(len(data))
            other._received.write(received)
            data = data[len(received) :]


def _send_by_tls(
    line: Line, collecting: ssl.SSLContext, sending: ssl.SSLContext, reading: bytes
) -> float:
    """Set up a connection, send a reading, and return when it arrived."""
    with (
        socket.create_server((HOST, 0)) as listener,
        socket.create_connection(listener.getsockname(), SOCKET_S) as connection,
        listener.accept()[0] as accepted,
    ):
        for _ in range(2):
            line.repeat(0, SETUP_WAITS)
        sender = _End(sending, connection, listens=False)
        collector = _End(collecting, accepted, listens=True)
        sender.shake_hands()
        sender.send(line, collector)
        collector.shake_hands()
        collector.send(line, sender)
        sender.shake_hands()
        sender.tls.write(reading)
        sender.send(line, collector)
        collector.shake_hands()
        collector.tls.read(len(reading))
        arrived_s = line.now_s
    for _ in range(CLOSING_PACKETS):
        line.repeat(0)
    return arrived_s


def _contexts() -> tuple[ssl.SSLContext, ssl.SSLContext]:
    """Return how the collector listens and how senders connect, with pinned certificates."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "key.pem"
        key, certificate = make_identity("node")
        write_key(path, key)
        member = Member("node", HOST, 0, certificate)
        return server_context(member, path, [member]), client_context(member, path, [member])
