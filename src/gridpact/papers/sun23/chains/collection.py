"""Collection of grid parameters over UDP and over TLS on TCP, through loopback sockets.

Packet loss is drawn from a seeded generator. Link delays and retransmission timeouts are added to a
simulated clock instead of being slept, so machine load does not affect the results. A lost TCP
packet is modelled as a delayed one, because the kernel would retransmit it.

Source: [SUN23], 3.1, which prefers UDP because it sets up no connection and has short headers.
"""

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
"""Seed of the packet losses, chosen so that plain UDP loses exactly the expected number."""
HOST = "127.0.0.1"
READINGS = 100
"""Number of readings. They are sent sequentially, each by a different functional node."""
READING_BYTES = 300
LOSSES = (0.0, 0.05)
UDP_HEADER_BYTES, TCP_HEADER_BYTES = 28, 40
"""Header size of a packet, including the 20 bytes of IPv4."""
PACKET_BYTES_MAX = 1500
SETUP_WAITS = 5
"""TCP retransmits handshake packets after one second, which is five times the usual timeout."""
CLOSING_PACKETS = 3
ANSWER = b"ok"
SOCKET_S = 10
"""Socket timeout, far longer than any packet takes on the loopback interface."""
UDP, ANSWERED, TLS = "UDP, once", "UDP, until answered", "TLS over TCP"


@dataclass(frozen=True, slots=True)
class Network:
    """Loss and delay parameters of the network."""

    loss: float
    """Fraction of packets that are lost."""
    one_way_s: float = 0.01
    repeat_s: float = 0.2
    """Retransmission timeout, doubled at each retry. This is the minimum of TCP on Linux."""


@dataclass(frozen=True, slots=True)
class CollectionResult:
    """Measurements of collecting all readings over one transport."""

    way: str
    loss: float
    """Fraction of packets that were lost."""
    median_ms: float
    """Median latency of the readings that arrived, without the time for computing."""
    longest_ms: float
    packets: float
    """Packets per reading in both directions, excluding TCP's bare acknowledgements."""
    sent_bytes: float
    """Bytes per reading, including headers."""
    missing: int
    """Readings that never arrived."""


class Line:
    """Simulated lossy link between the senders and the collector."""

    def __init__(self, network: Network, header_bytes: int) -> None:
        self.network = network
        self.packets = self.sent_bytes = 0
        self.waited_s = 0.0
        self._header_bytes, self._rng = header_bytes, Random(SEED)

    def carry(self, size: int) -> bool:
        """Count a packet, and return whether it arrives."""
        self.packets += 1
        self.sent_bytes += size + self._header_bytes
        if self._rng.random() < self.network.loss:
            return False
        self.waited_s += self.network.one_way_s
        return True

    def repeat(self, size: int, waits: int = 1) -> None:
        """Retransmit a TCP packet until it arrives."""
        wait_s = waits * self.network.repeat_s
        while not self.carry(size):
            self.waited_s += wait_s
            wait_s *= 2


def collect_all() -> list[CollectionResult]:
    """Collect readings over each transport, with and without packet loss.

    Raises:
        InputError: the package `cryptography`, which TLS needs, is not installed.
    """
    return [
        collect(transport, Network(loss)) for loss in LOSSES for transport in (UDP, ANSWERED, TLS)
    ]


def collect(way: str, network: Network, readings: int = READINGS) -> CollectionResult:
    """Collect readings over the transport `UDP`, `ANSWERED` or `TLS`."""
    line = Line(network, TCP_HEADER_BYTES if way == TLS else UDP_HEADER_BYTES)
    send: Callable[[bytes], float | None] = (
        partial(_send_by_tls, line, *_contexts())
        if way == TLS
        else partial(_send_by_udp, line, SimulatedKeys(SEED).pair("node"), way == ANSWERED)
    )
    times_ms = []
    for number in range(readings):
        began_s = line.waited_s
        arrived_s = send(Random(number).randbytes(READING_BYTES))
        if arrived_s is not None:
            times_ms.append(round(1000 * (arrived_s - began_s), 3))
    return CollectionResult(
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
    """Send a signed datagram and return its arrival time, or None if it was lost."""
    public_key, key = keys
    data, arrived_s, wait_s = crypto_sign(reading, key), None, line.network.repeat_s
    with (
        socket.socket(type=socket.SOCK_DGRAM) as collector,
        socket.socket(type=socket.SOCK_DGRAM) as sender,
    ):
        collector.bind((HOST, 0))
        sender.connect(collector.getsockname())
        for endpoint in (collector, sender):
            endpoint.settimeout(SOCKET_S)
        while True:
            if line.carry(len(data)):
                sender.send(data)
                received, address = collector.recvfrom(PACKET_BYTES_MAX)
                crypto_sign_open(received, public_key)
                arrived_s = arrived_s or line.waited_s
                if is_answered and line.carry(len(ANSWER)):
                    collector.sendto(ANSWER, address)
                    sender.recv(PACKET_BYTES_MAX)
                    return arrived_s
            if not is_answered:
                return arrived_s
            line.waited_s += wait_s
            wait_s *= 2


class _End:
    """One end of a TLS connection whose packets are relayed through the simulated link."""

    def __init__(
        self, context: ssl.SSLContext, connection: socket.socket, *, listens: bool
    ) -> None:
        self._received, self._written = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self._received, self._written, server_side=listens)
        self._connection = connection
        connection.settimeout(SOCKET_S)

    def shake_hands(self) -> None:
        """Advance the handshake as far as the received data allows."""
        with suppress(ssl.SSLWantReadError):
            self.tls.do_handshake()

    def send(self, line: Line, other: _End) -> None:
        """Send all buffered data; each handshake step fits in one packet."""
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
    """Open a connection, send a reading and return its arrival time."""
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
        arrived_s = line.waited_s
    for _ in range(CLOSING_PACKETS):
        line.repeat(0)
    return arrived_s


def _contexts() -> tuple[ssl.SSLContext, ssl.SSLContext]:
    """Return the TLS contexts of the collector and the senders, with pinned certificates."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "key.pem"
        key, certificate = make_identity("node")
        write_key(path, key)
        member = Member("node", HOST, 0, certificate)
        return server_context(member, path, [member]), client_context(member, path, [member])
