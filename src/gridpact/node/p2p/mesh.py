"""The peer connections of one validator: a listener, and a connection to every other member.

Frames are sent on outbound connections and received on inbound ones, so each direction is up or
down independently. Frames may be lost when a peer is down or slow, or a connection ends. They are
never reordered within a connection, and their sender is identified by the certificate, never by
their content.
"""

import asyncio
import contextlib
import random
import socket
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

from gridpact.core.codec import Hash
from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.log import get_logger
from gridpact.node.p2p.connection import (
    DISMISSAL,
    FRAME_BYTES_MOST,
    GREETING,
    HEAD_BYTES,
    PROBE_VERSION,
    REPLACEMENT,
    Connection,
    Hello,
    Limits,
    check_greeting,
    frame_on,
    reject_frame,
)
from gridpact.node.p2p.counts import Counts
from gridpact.node.p2p.identity import Member, client_context, pin, server_context
from gridpact.node.p2p.rejections import LinkError, Reason
from gridpact.node.p2p.replacements import Replacements
from gridpact.node.p2p.sockets import describe_failure, listen, tls_errors
from gridpact.node.p2p.status import STATUS_CHANNEL, StatusExchange

UNKNOWN = "unknown"
"""Name under which unauthenticated peers are counted."""
CHANNEL_MAX = 255
_ACCEPT_AGAIN_S = 0.5
"""Delay before accepting again when the operating system is out of sockets."""

_log = get_logger(__name__)


class Mesh:
    """The peer connections of one validator.

    Args:
        own: this validator; it listens on this host and port unless `start` is given a socket.
        key: the file with the private key of its certificate.
        peers: the other members, which are the only accepted peers.
        chain: the genesis hash, 32 bytes.
        version: the version of the protocol carried by the frames; peers must use the same.
        received: called in order with the peer, channel and data of each frame; it must not block.
            Raising `LinkError` ends the connection, and any other exception is a bug.
        chance: the random generator for reconnect jitter.

    Raises:
        InputError: a member is duplicated, or a certificate or the key is invalid.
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
        self.statuses: StatusExchange | None = None
        """If set before `start`, it gets the frames of `STATUS_CHANNEL` and answers probes."""
        self.dismissed: Callable[[str], None] = lambda _peer: None
        """Called with each peer that reports that this validator was removed."""
        self.connected: Callable[[str], None] = lambda _peer: None
        """Called with the peer of each new outbound connection."""
        self._own = own
        self._limits = limits or Limits()
        invariant(self._limits.frame_bytes_max <= FRAME_BYTES_MOST, "frame limit above 16 MiB")
        self._peers = {peer.name: peer for peer in peers}
        self._names = {peer.fingerprint(): peer.name for peer in peers}
        if len({own.name, *self._peers}) <= len(peers):
            raise InputError([Problem(own.name, "two members have the same name")])
        if len({own.fingerprint(), *self._names}) <= len(peers):
            raise InputError([Problem(own.name, "two members have the same certificate")])
        self._as_server = server_context(own, key, peers)
        self._as_client = client_context(own, key, peers)
        self._hello = Hello(version, chain, own.name)
        self._received = received
        self.replacements = Replacements(own.name, self.counts)
        self._rng = chance
        self._outbound: dict[str, Connection] = {}
        """Established outbound connections, by peer."""
        self._inbound: dict[str, Connection] = {}
        self._returned = {name: asyncio.Event() for name in self._peers}
        """Set when a peer connects to us, which cuts our reconnect backoff short."""
        self._logged_unreachable: set[str] = set()
        """Unreachable peers that have been logged."""
        self._unknown: dict[socket.socket, asyncio.Task[None]] = {}
        """Unauthenticated connections, in order of arrival."""
        self._serving: set[asyncio.Task[None]] = set()
        self._dialling: dict[str, asyncio.Task[None]] = {}
        self._fresh: set[socket.socket] = set()
        """Accepted sockets whose serving task has not started yet."""
        self._again: asyncio.TimerHandle | None = None
        """Timer that resumes accepting after sockets ran out."""
        self._listener: socket.socket | None = None
        self._closing = False

    @property
    def peers(self) -> Sequence[str]:
        """Names of the other members, connected or not."""
        return tuple(self._peers)

    async def start(self, listener: socket.socket | None = None) -> None:
        """Start listening and dialling the peers.

        Args:
            listener: a listening socket to use instead of our own host and port.

        Raises:
            OSError: the address is in use or does not belong to this machine.
        """
        if listener is None:
            listener = await listen(self._own.host, self._own.port)
        listener.setblocking(False)
        self._listener = listener
        self._listen_to(listener)
        if self.statuses is not None:
            self.statuses.start(self.send)
        for peer in self._peers.values():
            self._dialling[peer.name] = asyncio.create_task(self._stay_connected(peer))

    def meet(self, peer: Member) -> None:
        """Add a peer and dial it; must be called between `start` and `close`.

        Raises:
            InputError: its name or certificate is a duplicate or invalid.
        """
        self._pin(peer)
        self._peers[peer.name] = peer
        self._returned[peer.name] = asyncio.Event()
        self._dialling[peer.name] = asyncio.create_task(self._stay_connected(peer))

    def dismiss(self, peer: Member) -> None:
        """Like `drop`, but also for a validator that was removed before this process started.

        Raises:
            InputError: its name or certificate belongs to another member or is invalid.
        """
        if peer.name not in self._names.values():
            self._pin(peer)
        self.drop(peer.name)

    def drop(self, name: str) -> None:
        """Disconnect a peer, and notify it of its removal whenever it connects again."""
        self._peers.pop(name, None)
        self.counts.missing.pop(name, None)
        self._outbound.pop(name, None)
        if dialling := self._dialling.get(name):
            dialling.cancel()
        if inbound := self._inbound.get(name):
            inbound.abort()

    def _pin(self, peer: Member) -> None:
        # A follower that was dropped may return under its name, with the keys of a seat.
        names = {pinned: name for pinned, name in self._names.items() if name != peer.name}
        is_known = peer.fingerprint() in (self._own.fingerprint(), *names)
        if is_known or peer.name in (self._own.name, *self._peers):
            raise InputError([Problem(peer.name, "another member has this name or certificate")])
        for context in (self._as_server, self._as_client):
            pin(context, [peer])
        self._names = names | {peer.fingerprint(): peer.name}

    async def close(self) -> None:
        """Stop listening, flush for at most `Limits.close_s` and close all connections.

        Frames are still received until this returns.
        """
        self._closing = True
        if self.statuses is not None:
            self.statuses.stop()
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
        tasks = [*self._dialling.values(), *self._serving]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await asyncio.sleep(0)  # lets the loop close the sockets

    def send(self, peer: str, channel: int, data: bytes) -> bool:
        """Send a frame; return False if the peer is not connected or its send buffer is full.

        Args:
            channel: 1 to 255.
            data: at most `Limits.frame_bytes_max` - 1 bytes.
        """
        invariant(GREETING < channel <= CHANNEL_MAX, f"channel {channel} is not in 1..255")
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

    # Inbound connections

    def _accept(self, listener: socket.socket) -> None:
        """Accept one connection; the loop calls this again while more are pending.

        This is a callback because a task awaiting `accept` could lose a connection on cancellation.
        """
        loop = asyncio.get_running_loop()
        try:
            sock, _ = listener.accept()
        except BlockingIOError, InterruptedError, ConnectionAbortedError:
            return
        except OSError as error:
            text = f"no more sockets: {error.strerror}"
            self._refuse(UNKNOWN, LinkError(Reason.CROWDED, text))
            loop.remove_reader(listener)
            self._again = loop.call_later(_ACCEPT_AGAIN_S, self._listen_to, listener)
            return
        sock.setblocking(False)
        self._evict_unauthenticated()
        task = asyncio.create_task(self._serve(sock))
        self._unknown[sock] = task
        self._fresh.add(sock)
        self._serving.add(task)
        task.add_done_callback(partial(self._on_serve_done, sock))

    def _listen_to(self, listener: socket.socket) -> None:
        asyncio.get_running_loop().add_reader(listener, self._accept, listener)

    def _on_serve_done(self, sock: socket.socket, task: asyncio.Task[None]) -> None:
        self._serving.discard(task)
        if sock in self._fresh:  # cancelled before it began
            self._fresh.discard(sock)
            self._unknown.pop(sock, None)
            sock.close()

    def _evict_unauthenticated(self) -> None:
        """Evict the oldest unauthenticated connections, since real members authenticate quickly."""
        limit = self._limits.unknown_max
        while len(self._unknown) >= limit:
            self._unknown.pop(next(iter(self._unknown))).cancel()
            self._refuse(UNKNOWN, LinkError(Reason.CROWDED, f"over {limit} concurrent handshakes"))

    async def _serve(self, sock: socket.socket) -> None:
        """Serve an inbound connection until it ends."""
        self._fresh.discard(sock)
        connection = Connection(self._limits, self._hello)
        peer = UNKNOWN
        try:
            await self._shake_hands(connection, sock)
            peer = self._name_of(connection)
            await self._wait_for_greeting(connection)
            # Nothing suspends between this check and the registration, so `drop` misses nothing.
            if peer not in self._peers:
                await self._send_last(connection, frame_on(GREETING, DISMISSAL))
                raise LinkError(Reason.REMOVED, "it was removed from the network")
            if await self._answer_probe(connection, peer):
                return
            await self._greet(connection, peer)
            self._unknown.pop(sock, None)
            self._register_inbound(peer, connection)
            error = await connection.ended
            if isinstance(error, LinkError):
                raise error
        except LinkError as error:
            self._refuse(peer, error)
        except OSError:
            pass  # the peer left before its greeting; a real member will reconnect
        finally:
            self._unknown.pop(sock, None)
            if self._inbound.get(peer) is connection:
                del self._inbound[peer]
            connection.abort()
            with contextlib.suppress(OSError):  # when cancelled before there was a transport
                sock.shutdown(socket.SHUT_RDWR)

    async def _shake_hands(self, connection: Connection, sock: socket.socket) -> None:
        with tls_errors(self._limits):
            await asyncio.get_running_loop().connect_accepted_socket(
                lambda: connection,
                sock,
                ssl=self._as_server,
                ssl_handshake_timeout=self._limits.greeting_s,
                ssl_shutdown_timeout=self._limits.close_s,
            )

    async def _answer_probe(self, connection: Connection, peer: str) -> bool:
        """Send the status if the peer greets as a probe; return whether it did."""
        hello = await self._wait_for_greeting(connection)
        if hello.version != PROBE_VERSION or self.statuses is None:
            return False
        ending = b"" if hello.chain == self._hello.chain else self.statuses.ending
        status = self.statuses.encode(self.counts.missing.get(peer, ""), ending=ending)
        await self._send_last(connection, frame_on(STATUS_CHANNEL, status))
        return True

    async def _send_last(self, connection: Connection, frame: bytes) -> None:
        connection.send(frame)
        connection.close()
        await asyncio.wait([connection.ended], timeout=self._limits.close_s)

    def _register_inbound(self, peer: str, connection: Connection) -> None:
        """Receive a peer's frames on this connection and abort its previous one."""
        before = self._inbound.get(peer)
        self._inbound[peer] = connection
        if before is not None:
            before.send(frame_on(GREETING, REPLACEMENT))
            before.abort()
        self.replacements.note_inbound(peer)
        connection.begin(partial(self._on_frame, peer))
        self._returned[peer].set()

    def _on_frame(self, peer: str, channel: int, data: bytes) -> None:
        if channel == GREETING:
            raise LinkError(Reason.MALFORMED, "a second greeting")
        self.counts.frames_in += 1
        self.counts.bytes_in += HEAD_BYTES + len(data)
        if channel == STATUS_CHANNEL and self.statuses is not None:
            self.statuses.receive(peer, data)
        else:
            self._received(peer, channel, data)

    # Outbound connections

    async def _stay_connected(self, peer: Member) -> None:
        limits, returned = self._limits, self._returned[peer.name]
        wait_s = limits.retry_first_s
        while not self._closing:
            returned.clear()
            if await self._dial(peer) > limits.retry_most_s or returned.is_set():
                wait_s = limits.retry_first_s
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(wait_s * self._rng.uniform(0.5, 1.5)):
                    await returned.wait()
            wait_s = min(2 * wait_s, limits.retry_most_s)
            # Log only at the maximum backoff, since until then the peer may still be starting.
            if wait_s == limits.retry_most_s:
                self._log_unreachable(peer.name)

    async def _dial(self, peer: Member) -> float:
        """Hold a connection to a peer until it ends; return how many seconds it was usable."""
        connection = Connection(self._limits, self._hello)
        loop = asyncio.get_running_loop()
        try:
            await self._reach(connection, peer)
            if (presented := self._name_of(connection)) != peer.name:
                raise LinkError(Reason.CERTIFICATE, f"it has the certificate of {presented}")
            await self._greet(connection, peer.name)
            connection.begin(reject_frame)
            self._outbound[peer.name] = connection
            self._mark_reachable(peer.name)
            self.counts.connected += 1
            if self.statuses is not None:
                self.statuses.on_connected(peer.name)
            self.connected(peer.name)
            up_at_s = loop.time()
            error = await connection.ended
            if isinstance(error, LinkError) and error.reason is Reason.REPLACED:
                # The peer is reachable, and the original validator gets this notice too.
                if peer.name not in self._inbound:
                    self.replacements.note_replacement(peer.name, len(self._peers))
            elif isinstance(error, LinkError):
                raise error
            return loop.time() - up_at_s
        except LinkError as error:
            self._refuse(peer.name, error)
            self._mark_unreachable(peer, error.detail)
            if error.reason is Reason.REMOVED:
                self.dismissed(peer.name)
        except (OSError, UnicodeError) as error:  # UnicodeError is raised for malformed host names
            self.counts.unreached += 1
            self._mark_unreachable(peer, describe_failure(error))
        finally:
            connection.abort()
            self._outbound.pop(peer.name, None)
            self.counts.reached -= {peer.name}
            if self.statuses is not None:
                self.statuses.on_disconnected(peer.name)
        return 0.0

    def _mark_unreachable(self, peer: Member, reason: str) -> None:
        self.counts.missing[peer.name] = f"{peer.host}:{peer.port}: {reason}"

    def _mark_reachable(self, peer: str) -> None:
        self.counts.missing.pop(peer, None)
        self.counts.reached |= {peer}
        if peer in self._logged_unreachable:
            self._logged_unreachable.remove(peer)
            _log.info("peer is reached again", peer=peer)

    def _log_unreachable(self, peer: str) -> None:
        """Log an unreachable peer once per outage."""
        if peer in self.counts.missing and peer not in self._logged_unreachable:
            self._logged_unreachable.add(peer)
            _log.warning("peer is not reached", peer=peer, reason=self.counts.missing[peer])

    async def _reach(self, connection: Connection, peer: Member) -> None:
        limits = self._limits
        with tls_errors(limits):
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

    # Both directions

    def _name_of(self, connection: Connection) -> str:
        name = self._names.get(connection.certificate())
        if name is None:
            raise LinkError(Reason.CERTIFICATE, "a certificate that is not pinned")
        return name

    async def _wait_for_greeting(self, connection: Connection) -> Hello:
        try:
            with tls_errors(self._limits):
                async with asyncio.timeout(self._limits.greeting_s):
                    return await connection.greeting
        except TimeoutError:
            limit = self._limits.greeting_s
            raise LinkError(Reason.SLOW, f"no greeting within {limit:g} s") from None

    async def _greet(self, connection: Connection, peer: str) -> None:
        """Wait for the peer's greeting and check it."""
        check_greeting(await self._wait_for_greeting(connection), self._hello, peer)

    def _refuse(self, peer: str, error: LinkError) -> None:
        """Count a rejection and log only the first per peer and reason, to prevent log flooding."""
        self.counts.refusals[peer, error.reason] += 1
        if self.counts.refusals[peer, error.reason] == 1:
            _log.warning("link refused", peer=peer, reason=error.reason.value, detail=error.detail)
