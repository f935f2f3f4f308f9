"""All links of one validator: it listens, and keeps a connection to each other member.

What is sent goes over the connection that we made, what comes over the one that the peer made; so
a link is up in each direction by itself. Frames may be lost: when a peer is away, when it does not
keep up, when a connection ends. They are never reordered on one connection, and whose they are is
known by the certificate, never by what they say.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import random
import socket
import ssl
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

import structlog

from gridpact.core.codec import Hash
from gridpact.core.errors import InputError, Problem, invariant
from gridpact.ledger.kernel.versions import protocol_problem
from gridpact.node.p2p.connection import (
    FRAME_BYTES_MOST,
    GREETING,
    HEAD_BYTES,
    Connection,
    Hello,
    Limits,
    frame_on,
)
from gridpact.node.p2p.identity import Member, client_context, pin, server_context
from gridpact.node.p2p.rejections import LinkError, Reason

UNKNOWN = "unknown"
"""Name under which all peers are counted that have shown no certificate."""
CHANNEL_MAX = 255
_BACKLOG = 128
_ACCEPT_AGAIN_S = 0.5
"""Wait when the operating system gives no more sockets."""
_CERTIFICATE_FAULTS = {"CERTIFICATE_VERIFY_FAILED", "PEER_DID_NOT_RETURN_A_CERTIFICATE"}

_log = structlog.get_logger(__name__)


@dataclass(slots=True)
class Counts:
    """What a mesh has done since it was made."""

    frames_in: int = 0
    frames_out: int = 0
    """Handed to the connection; they may still be lost with it."""
    bytes_in: int = 0
    """Of whole frames, heads included."""
    bytes_out: int = 0
    away: int = 0
    """Frames dropped because the peer was not connected."""
    behind: int = 0
    """Frames dropped because the peer had too much unsent."""
    connected: int = 0
    """Connections made to peers that greeted well."""
    unreached: int = 0
    """Tries to connect that ended before a greeting, without a breach of the protocol."""
    missing: dict[str, str] = field(default_factory=dict)
    """Peers that could not be reached when they were last tried: name -> address and reason."""
    refusals: Counter[tuple[str, Reason]] = field(default_factory=Counter)
    """By peer, or `UNKNOWN`, and reason."""


class Mesh:
    """One validator's links.

    Args:
        own: this validator; its host and port are listened on unless `start` is given a socket.
        key: file with the private key of its certificate.
        peers: the other members; nobody else is talked to.
        chain: hash of the genesis, 32 bytes.
        version: of the protocol that the frames belong to; links are between equal ones.
        received: told peer, channel and data of each frame, in order. It must be quick.
            `LinkError` from it ends the connection; anything else is a bug.
        chance: for the spread of waits.
    Raises:
        InputError: a member twice, a certificate or the key that is none.
    """

    def __init__(
        self,
        own: Member,
        key: Path,
        peers: Sequence[Member],
        *,
        chain: Hash,
        version: int,
        received: Callable[[str, int, bytes], None],
        chance: random.Random,
        limits: Limits | None = None,
    ) -> None:
        self.counts = Counts()
        self._own = own
        self._limits = limits or Limits()
        invariant(self._limits.frame_bytes_max <= FRAME_BYTES_MOST, "frames of 16 MiB at most")
        self._peers = {peer.name: peer for peer in peers}
        self._names = {peer.fingerprint(): peer.name for peer in peers}
        if len({own.name, *self._peers}) <= len(peers):
            raise InputError([Problem(own.name, "two members of one name")])
        if len({own.fingerprint(), *self._names}) <= len(peers):
            raise InputError([Problem(own.name, "two members with one certificate")])
        self._as_server = server_context(own, key, peers)
        self._as_client = client_context(own, key, peers)
        self._hello = Hello(version, chain, own.name)
        self._received = received
        self._chance = chance
        self._outbound: dict[str, Connection] = {}
        """Peers that frames can be sent to."""
        self._inbound: dict[str, Connection] = {}
        self._returned = {name: asyncio.Event() for name in self._peers}
        """Set when a peer connected to us: it is there again."""
        self._named: set[str] = set()
        """Missing peers that the log has named."""
        self._unknown: dict[socket.socket, asyncio.Task[None]] = {}
        """Who has not shown who it is, in the order of coming."""
        self._serving: set[asyncio.Task[None]] = set()
        self._dialling: list[asyncio.Task[None]] = []
        self._fresh: set[socket.socket] = set()
        """Those of them that nothing has been said to yet."""
        self._again: asyncio.TimerHandle | None = None
        """Listens again when there are sockets again."""
        self._listener: socket.socket | None = None
        self._closing = False

    @property
    def peers(self) -> Sequence[str]:
        """Names of the other members, connected or not."""
        return tuple(self._peers)

    async def start(self, listener: socket.socket | None = None) -> None:
        """Listen, and begin to connect to the others.

        Args:
            listener: a listening socket, when it is not to be made from our own host and port.
        Raises:
            OSError: the address is taken, or not ours.
        """
        if listener is None:
            listener = await _listen(self._own.host, self._own.port)
        listener.setblocking(False)
        self._listener = listener
        self._listen_to(listener)
        self._dialling = [
            asyncio.create_task(self._stay_connected(peer)) for peer in self._peers.values()
        ]

    def meet(self, peer: Member) -> None:
        """Connect to one more member; to be called between `start` and `close`.

        Raises:
            InputError: its name or certificate is that of another one, or is none.
        """
        known = {self._own.fingerprint(), *self._names}
        if peer.name in (self._own.name, *self._peers) or peer.fingerprint() in known:
            raise InputError([Problem(peer.name, "there is a member of this name or certificate")])
        for context in (self._as_server, self._as_client):
            pin(context, [peer])
        self._peers[peer.name] = peer
        self._names[peer.fingerprint()] = peer.name
        self._returned[peer.name] = asyncio.Event()
        self._dialling.append(asyncio.create_task(self._stay_connected(peer)))

    async def close(self) -> None:
        """Stop listening, send what is unsent as long as `Limits.close_s` allows, end all.

        Frames are received until it returns.
        """
        self._closing = True
        if self._again is not None:
            self._again.cancel()
        if self._listener is not None:
            asyncio.get_running_loop().remove_reader(self._listener)
            self._listener.close()
            self._listener = None
        leaving = list(self._outbound.values())
        self._outbound.clear()
        for connection in leaving:
            connection.close()
        if leaving:
            await asyncio.wait([c.ended for c in leaving], timeout=self._limits.close_s)
        tasks = [*self._dialling, *self._serving]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await asyncio.sleep(0)  # in which the sockets are closed

    def send(self, peer: str, channel: int, data: bytes) -> bool:
        """Send a frame; return False when the peer is not connected, or does not keep up.

        Args:
            channel: 1 to 255.
            data: one byte less than `Limits.frame_bytes_max` at most.
        """
        invariant(GREETING < channel <= CHANNEL_MAX, f"channel {channel}; 1 to 255")
        size = len(data) + 1
        invariant(size <= self._limits.frame_bytes_max, f"a frame of {size} bytes is too large")
        connection = self._outbound.get(peer)
        if connection is None:
            self.counts.away += 1
            return False
        if not connection.send(frame_on(channel, data)):
            self.counts.behind += 1
            return False
        self.counts.frames_out += 1
        self.counts.bytes_out += HEAD_BYTES + len(data)
        return True

    # Connections that peers make

    def _accept(self, listener: socket.socket) -> None:
        """Accept one connection; called again while there are more.

        A task that awaits the next one would lose it when it is cancelled at that moment.
        """
        loop = asyncio.get_running_loop()
        try:
            found, _ = listener.accept()
        except (BlockingIOError, InterruptedError, ConnectionAbortedError):
            return
        except OSError as error:
            text = f"no more sockets: {error.strerror}"
            self._refuse(UNKNOWN, LinkError(Reason.CROWDED, text))
            loop.remove_reader(listener)
            self._again = loop.call_later(_ACCEPT_AGAIN_S, self._listen_to, listener)
            return
        found.setblocking(False)
        self._make_room()
        task = asyncio.create_task(self._serve(found))
        self._unknown[found] = task
        self._fresh.add(found)
        self._serving.add(task)
        task.add_done_callback(partial(self._served, found))

    def _listen_to(self, listener: socket.socket) -> None:
        asyncio.get_running_loop().add_reader(listener, self._accept, listener)

    def _served(self, found: socket.socket, task: asyncio.Task[None]) -> None:
        self._serving.discard(task)
        if found in self._fresh:  # cancelled before it began
            self._fresh.discard(found)
            self._unknown.pop(found, None)
            found.close()

    def _make_room(self) -> None:
        """Drop the oldest, not the newest: a member needs milliseconds, a flood keeps its place."""
        limit = self._limits.unknown_max
        while len(self._unknown) >= limit:
            self._unknown.pop(next(iter(self._unknown))).cancel()
            self._refuse(UNKNOWN, LinkError(Reason.CROWDED, f"more than {limit} at once"))

    async def _serve(self, found: socket.socket) -> None:
        """Serve a connection that somebody made until it ends."""
        self._fresh.discard(found)
        connection = Connection(self._limits, self._hello)
        peer = UNKNOWN
        try:
            await self._shake_hands(connection, found)
            peer = self._name_of(connection)
            await self._greet(connection, peer)
            self._unknown.pop(found, None)
            self._take_from(peer, connection)
            error = await connection.ended
            if isinstance(error, LinkError):
                raise error
        except LinkError as error:
            self._refuse(peer, error)
        except OSError:
            pass  # who left before a greeting is no member, or comes again
        finally:
            self._unknown.pop(found, None)
            if self._inbound.get(peer) is connection:
                del self._inbound[peer]
            connection.abort()
            with contextlib.suppress(OSError):  # when cancelled before there was a transport
                found.shutdown(socket.SHUT_RDWR)

    async def _shake_hands(self, connection: Connection, found: socket.socket) -> None:
        with _handshake(self._limits):
            await asyncio.get_running_loop().connect_accepted_socket(
                lambda: connection,
                found,
                ssl=self._as_server,
                ssl_handshake_timeout=self._limits.greeting_s,
                ssl_shutdown_timeout=self._limits.close_s,
            )

    def _take_from(self, peer: str, connection: Connection) -> None:
        """Take frames of a peer from this connection, and end the one that it made before."""
        before = self._inbound.get(peer)
        self._inbound[peer] = connection
        if before is not None:
            before.abort()
        connection.begin(partial(self._take, peer))
        self._returned[peer].set()

    def _take(self, peer: str, channel: int, data: bytes) -> None:
        if channel == GREETING:
            raise LinkError(Reason.MALFORMED, "a second greeting")
        self.counts.frames_in += 1
        self.counts.bytes_in += HEAD_BYTES + len(data)
        self._received(peer, channel, data)

    # Connections that we make

    async def _stay_connected(self, peer: Member) -> None:
        limits, returned = self._limits, self._returned[peer.name]
        wait_s = limits.retry_first_s
        while not self._closing:
            returned.clear()
            if await self._dial(peer) > limits.retry_most_s or returned.is_set():
                wait_s = limits.retry_first_s
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(wait_s * self._chance.uniform(0.5, 1.5)):
                    await returned.wait()
            wait_s = min(2 * wait_s, limits.retry_most_s)
            if wait_s == limits.retry_most_s:  # sooner it may be a peer that starts with us
                self._name_missing(peer.name)

    async def _dial(self, peer: Member) -> float:
        """Connect to a peer until that ends; return for how many seconds it could be sent to."""
        connection = Connection(self._limits, self._hello)
        loop = asyncio.get_running_loop()
        try:
            await self._reach(connection, peer)
            if (shown := self._name_of(connection)) != peer.name:
                raise LinkError(Reason.CERTIFICATE, f"the certificate there is that of {shown}")
            await self._greet(connection, peer.name)
            connection.begin(_nothing_comes)
            self._outbound[peer.name] = connection
            self._found(peer.name)
            self.counts.connected += 1
            up_at_s = loop.time()
            error = await connection.ended
            if isinstance(error, LinkError):
                raise error
            return loop.time() - up_at_s
        except LinkError as error:
            self._refuse(peer.name, error)
            self._miss(peer, error.detail)
        except (OSError, UnicodeError) as error:  # the latter for names that no resolver takes
            self.counts.unreached += 1
            self._miss(peer, _reason(error))
        finally:
            connection.abort()
            self._outbound.pop(peer.name, None)
        return 0.0

    def _miss(self, peer: Member, reason: str) -> None:
        self.counts.missing[peer.name] = f"{peer.host}:{peer.port}: {reason}"

    def _found(self, peer: str) -> None:
        self.counts.missing.pop(peer, None)
        if peer in self._named:
            self._named.remove(peer)
            _log.info("peer is reached again", peer=peer)

    def _name_missing(self, peer: str) -> None:
        """Log a missing peer once, until it is found."""
        if peer in self.counts.missing and peer not in self._named:
            self._named.add(peer)
            _log.warning("peer is not reached", peer=peer, reason=self.counts.missing[peer])

    async def _reach(self, connection: Connection, peer: Member) -> None:
        limits = self._limits
        with _handshake(limits):
            async with asyncio.timeout(limits.greeting_s):
                await asyncio.get_running_loop().create_connection(
                    lambda: connection,
                    peer.host,
                    peer.port,
                    ssl=self._as_client,
                    server_hostname="",
                    ssl_handshake_timeout=limits.greeting_s,
                    ssl_shutdown_timeout=limits.close_s,
                )

    # Both

    def _name_of(self, connection: Connection) -> str:
        name = self._names.get(connection.certificate())
        if name is None:
            raise LinkError(Reason.CERTIFICATE, "a certificate that is not pinned")
        return name

    async def _greet(self, connection: Connection, peer: str) -> None:
        """Wait for the peer's greeting and check it."""
        try:
            with _handshake(self._limits):
                async with asyncio.timeout(self._limits.greeting_s):
                    hello = await connection.greeting
        except TimeoutError:
            limit = self._limits.greeting_s
            raise LinkError(Reason.SLOW, f"no greeting within {limit:g} s") from None
        ours = self._hello
        if hello.version != ours.version:
            raise LinkError(Reason.VERSION, protocol_problem(hello.version, ours.version))
        if hello.chain != ours.chain:
            text = f"chain {hello.chain.hex()[:16]}; ours is {ours.chain.hex()[:16]}"
            raise LinkError(Reason.CHAIN, text)
        if hello.name != peer:
            raise LinkError(Reason.NAME, f"greets as {hello.name}")

    def _refuse(self, peer: str, error: LinkError) -> None:
        """Count a refusal, and log the first of its kind: a peer that repeats it fills no log."""
        self.counts.refusals[peer, error.reason] += 1
        if self.counts.refusals[peer, error.reason] == 1:
            _log.warning("link refused", peer=peer, reason=error.reason.value, detail=error.detail)


def _nothing_comes(channel: int, data: bytes) -> None:
    """Refuse frames from a peer that we connected to: it sends on the connection that it made."""
    raise LinkError(Reason.MALFORMED, f"a frame on channel {channel} the wrong way")


def _reason(error: OSError | UnicodeError) -> str:
    """Say why a peer was not reached, in the operating system's words where it has some."""
    if isinstance(error, TimeoutError) and not error.errno:
        return "no answer"
    if isinstance(error, OSError) and not isinstance(error, socket.gaierror) and error.errno:
        return os.strerror(error.errno)  # asyncio's own text repeats the address
    return str(getattr(error, "strerror", None) or error) or "it hung up"


@contextlib.contextmanager
def _handshake(limits: Limits) -> Iterator[None]:
    """Turn errors of TLS into refusals."""
    try:
        yield
    except ssl.SSLError as error:
        fault = error.reason in _CERTIFICATE_FAULTS
        reason = Reason.CERTIFICATE if fault else Reason.TLS
        raise LinkError(reason, f"no handshake: {error.reason}") from error
    except ConnectionAbortedError as error:  # how asyncio says that it took too long
        limit = limits.greeting_s
        raise LinkError(Reason.SLOW, f"no handshake within {limit:g} s") from error


async def _listen(host: str, port: int) -> socket.socket:
    found = await asyncio.get_running_loop().getaddrinfo(
        host, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE
    )
    family, *_, address = found[0]
    return socket.create_server(address, family=family, backlog=_BACKLOG)
