"""One peer connection: a greeting, then frames until it closes or the peer violates the protocol.

A connection knows nothing about members or certificates. Its owner validates the greeting and then
enables frame delivery.
"""

import asyncio
import socket
import ssl
from collections.abc import Callable
from dataclasses import dataclass

from gridpact.core.codec import CodecError, Hash, Name, Natural, Wire, decode, encode
from gridpact.core.errors import InvariantError
from gridpact.ledger.kernel.versions import protocol_problem
from gridpact.node.p2p.rejections import LinkError, Reason
from gridpact.node.runtime.frames import LENGTH_BYTES, FrameError, FrameReader, frame

GREETING = 0
"""Channel of the first frame; all other channels belong to the application."""
DISMISSAL = b"removed"
"""Frame sent after the greeting to tell a removed validator why its connection is refused."""
REPLACEMENT = b"replaced"
"""Last frame on a connection whose validator has connected again. Only a second process can get
it, because a process closes its own connection before it dials again."""
PROBE_VERSION = 0
"""A peer that greets with this version only asks for a status, and replaces no connection."""
HELLO_BYTES_MAX = 256
FRAME_BYTES_MOST = 16 * 2**20
"""Upper bound of `Limits.frame_bytes_max`."""
HEAD_BYTES = LENGTH_BYTES + 1
"""Size of a frame header: the length prefix and the channel."""
DEAD_AFTER_S = 30
"""Approximate time after which the operating system detects a dead peer machine."""
_KEEPALIVE = {
    "TCP_KEEPIDLE": DEAD_AFTER_S // 2,
    "TCP_KEEPINTVL": DEAD_AFTER_S // 6,
    "TCP_KEEPCNT": 3,
    "TCP_USER_TIMEOUT": DEAD_AFTER_S * 1000,
}
"""Keep-alive options, set where available; in seconds, seconds, probes and milliseconds."""


class Hello(Wire, frozen=True):
    """First frame in both directions."""

    version: Natural
    """Version of the protocol carried by the frames."""
    chain: Hash
    """Hash of the genesis."""
    name: Name
    """Name of the sender, which must match its certificate."""


def check_greeting(hello: Hello, ours: Hello, peer: str) -> None:
    """Raise LinkError unless a greeting has our version and chain, and the peer's name."""
    if hello.version != ours.version:
        raise LinkError(Reason.VERSION, protocol_problem(hello.version, ours.version))
    if hello.chain != ours.chain:
        text = f"chain {hello.chain.hex()[:16]}; ours is {ours.chain.hex()[:16]}"
        raise LinkError(Reason.CHAIN, text)
    if hello.name != peer:
        raise LinkError(Reason.NAME, f"its greeting has the name {hello.name}")


def reject_frame(channel: int, data: bytes) -> None:
    """Reject a frame on an outbound connection; peers send only on connections that they dial."""
    if (channel, data) == (GREETING, DISMISSAL):
        raise LinkError(Reason.REMOVED, "it reports that this validator was removed")
    if (channel, data) == (GREETING, REPLACEMENT):
        raise LinkError(Reason.REPLACED, "another process has connected to it as this validator")
    raise LinkError(
        Reason.MALFORMED, f"the peer sent a frame on channel {channel} of an outbound connection"
    )


def frame_on(channel: int, data: bytes) -> bytes:
    """Return the bytes of a frame on a channel."""
    return frame(b"%c%b" % (channel, data), FRAME_BYTES_MOST)


@dataclass(frozen=True, slots=True, kw_only=True)
class Limits:
    """Limits on the memory and time that a peer can consume."""

    frame_bytes_max: int = 2**20 + 2**16
    """Maximum size of a sent or received frame, at most 16 MiB."""
    unsent_bytes_max: int = 8 * 2**20
    """Frames to a peer are dropped while its send buffer exceeds this size.

    The kernel's socket buffer, which holds a few megabytes, is not counted.
    """
    greeting_s: float = 5.0
    """Timeout for the TLS handshake, and again for the greeting."""
    frame_s: float = 10.0
    """Timeout for the remainder of a partly received frame."""
    unknown_max: int = 32
    """Maximum unauthenticated connections; the oldest is evicted for a new one."""
    retry_first_s: float = 0.1
    """Initial reconnect backoff, which doubles with each failure."""
    retry_most_s: float = 5.0
    """Maximum reconnect backoff."""
    close_s: float = 2.0
    """Time allowed for flushing send buffers when the mesh closes."""


class Connection(asyncio.Protocol):
    """One TLS connection, inbound or outbound."""

    def __init__(self, limits: Limits, hello: Hello) -> None:
        loop = asyncio.get_running_loop()
        self.greeting: asyncio.Future[Hello] = loop.create_future()
        """The peer's greeting, or the error that prevented it."""
        self.ended: asyncio.Future[Exception | None] = loop.create_future()
        """Why the connection ended: `LinkError`, a socket error, or None if the peer closed it."""
        self._limits = limits
        self._hello = hello
        self._loop = loop
        self._transport: asyncio.Transport | None = None
        self._reader = FrameReader(HELLO_BYTES_MAX)
        self._deliver: Callable[[int, bytes], None] | None = None
        self._paused = False
        """Whether delivery is suspended: until the greeting is validated, and while paused."""
        self._deadline: asyncio.TimerHandle | None = None
        self.greeting.add_done_callback(lambda done: done.cancelled() or done.exception())

    # asyncio callbacks

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Send the greeting once the TLS handshake is complete."""
        if not isinstance(transport, asyncio.Transport):
            raise InvariantError(f"{transport!r} is not a stream transport")
        self._transport = transport
        _tune(transport.get_extra_info("socket"))
        transport.write(frame_on(GREETING, encode(self._hello)))

    def data_received(self, data: bytes) -> None:
        """Split the received bytes into frames and deliver them."""
        if self.ended.done():
            return
        self._reader.feed(data)
        self._deliver_frames()

    def connection_lost(self, exc: Exception | None) -> None:
        """Record that either side has ended the connection."""
        self._end(exc, is_lost=True)

    # Interface for the mesh

    def certificate(self) -> bytes:
        """Return the peer's certificate in DER form.

        Raises:
            ConnectionResetError: the peer left before it showed one.
        """
        if self._transport is None:
            raise ConnectionResetError("the peer left during the handshake")
        tls: ssl.SSLObject = self._transport.get_extra_info("ssl_object")
        return tls.getpeercert(binary_form=True) or b""

    def begin(self, deliver: Callable[[int, bytes], None]) -> None:
        """Start delivering frames after a valid greeting.

        Args:
            deliver: receives the channel and data of each frame; may raise `LinkError`.
        """
        self._reader.bytes_max = self._limits.frame_bytes_max
        self._deliver = deliver
        self.resume()

    def pause(self) -> None:
        """Suspend reading and delivery, keeping the buffered data."""
        self._paused = True
        self._cancel_deadline()
        if self._transport is not None:
            self._transport.pause_reading()

    def resume(self) -> None:
        """Schedule reading and delivery to resume."""
        if self._paused and self._deliver is not None:
            self._paused = False
            self._loop.call_soon(self._resume_delivery)

    def send(self, data: bytes) -> bool:
        """Send an encoded frame; return False without sending if the send buffer is full."""
        transport = self._transport
        if transport is None or transport.get_write_buffer_size() > self._limits.unsent_bytes_max:
            return False
        transport.write(data)
        return True

    def close(self) -> None:
        """Close the connection after flushing the send buffer."""
        # Closing a closed TLS transport detaches it in asyncio, and `abort` would then raise.
        if self._transport is not None and not self._transport.is_closing():
            self._transport.close()

    def abort(self) -> None:
        """Close the connection immediately."""
        self._end(None)
        if self._transport is not None:
            self._transport.abort()

    # Internals

    def _resume_delivery(self) -> None:
        if self._is_delivering():
            self._deliver_frames()
        if self._is_delivering() and self._transport is not None:
            self._transport.resume_reading()

    def _is_delivering(self) -> bool:
        return not self._paused and not self.ended.done()

    def _deliver_frames(self) -> None:
        """Deliver the complete frames in the buffer, stopping early on `pause`."""
        completed_frame = False
        try:
            while not self._paused and (body := self._reader.next()) is not None:
                completed_frame = True
                if not body:
                    raise LinkError(Reason.MALFORMED, "the peer sent an empty frame")
                handler = self._on_greeting if self._deliver is None else self._deliver
                handler(body[0], body[1:])
        except FrameError as error:
            self._end(LinkError(Reason.OVERSIZED, str(error)))
            return
        except LinkError as error:
            self._end(error)
            return
        except Exception as error:  # a bug in the frame handler, which the loop reports
            self._end(error)
            raise
        if self._deliver is not None and not self._paused:
            self._update_deadline(completed_frame)

    def _on_greeting(self, channel: int, data: bytes) -> None:
        if channel != GREETING:
            raise LinkError(
                Reason.MALFORMED,
                f"the first frame is on channel {channel} instead of being a greeting",
            )
        try:
            hello = decode(Hello, data)
        except CodecError as error:
            raise LinkError(Reason.MALFORMED, str(error)) from error
        self.pause()
        if not self.greeting.done():
            self.greeting.set_result(hello)

    def _update_deadline(self, completed_frame: bool) -> None:
        """Start the deadline of a partly received frame; each frame has its own."""
        begun = self._reader.begun
        if self._deadline is not None and (completed_frame or not begun):
            self._cancel_deadline()
        if begun and self._deadline is None:
            self._deadline = self._loop.call_later(self._limits.frame_s, self._too_slow)

    def _too_slow(self) -> None:
        limit = self._limits.frame_s
        self._end(LinkError(Reason.SLOW, f"a frame took more than {limit:g} s"))

    def _cancel_deadline(self) -> None:
        if self._deadline is not None:
            self._deadline.cancel()
            self._deadline = None

    def _end(self, error: Exception | None, *, is_lost: bool = False) -> None:
        """Stop reading and report the reason to the waiters, which close the socket."""
        self._cancel_deadline()
        if self.ended.done():
            return
        self.ended.set_result(error)
        if not self.greeting.done():
            self.greeting.set_exception(error or ConnectionResetError("the peer left"))
        if self._transport is not None and not is_lost:
            self._transport.pause_reading()


def _tune(sock: socket.socket) -> None:
    """Disable Nagle's algorithm and enable TCP keep-alive."""
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for name, value in _KEEPALIVE.items():
        if (option := getattr(socket, name, None)) is not None:
            sock.setsockopt(socket.IPPROTO_TCP, option, value)
