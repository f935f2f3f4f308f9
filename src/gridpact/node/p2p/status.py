"""Status reports between validators: clock, height, software version and ability to vote.

A validator sends its status when a connection opens, when its clock was set, when it falls silent
or votes again, and once a minute. This is the only traffic of an idle network. A frozen process
keeps its connections open, so a validator can also request its peers' statuses. The encoding is
JSON, which ignores unknown fields, because the report must be readable between different releases.
"""

import asyncio
import time
from collections.abc import Callable
from typing import Annotated, NamedTuple

import msgspec

from gridpact.core.version import __version__
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.node.engine import clock
from gridpact.node.p2p.rejections import LinkError, Reason

STATUS_CHANNEL = 255
INTERVAL_S = 60.0
REPLY_S = 5.0
"""Time after which a peer that has not sent a requested status counts as unresponsive."""
JUMP_S = 1.0
"""A change of the wall clock against the monotonic clock that is reported at once."""
DRIFT_RATE, DRIFT_MAX_S = 0.1, 5.0
"""How far a peer's clock can fall back between two reports without being set: a share of the time
between them, and at most these seconds. NTP daemons slew a clock by up to a twelfth."""

_Count = Annotated[int, msgspec.Meta(ge=0, le=2**62)]


class Status(msgspec.Struct, frozen=True):
    """A validator's report about itself."""

    wall_ms: _Count
    """Its clock, in Unix milliseconds."""
    height: _Count
    software: Annotated[str, msgspec.Meta(pattern=r"^[0-9][0-9A-Za-z.+!_-]{0,39}\Z")]
    """Its version of gridpact."""
    rules: _Count
    """The newest rules version that it can execute."""
    dial_error: str = ""
    """Why it cannot connect to the recipient; empty if it can."""
    is_silent: bool = False
    """Whether it cannot vote. Only monitoring may use this, because it is an unverified claim."""
    origin_ms: Annotated[int, msgspec.Meta(ge=-(2**62), le=2**62)] | None = None
    """Its wall clock minus its monotonic clock, which changes when the clock is set."""
    office_key: Annotated[str, msgspec.Meta(max_length=64)] = ""
    """The office's public key on its ledger, in hexadecimal; empty if it reports none."""
    wants_reply: bool = False
    """Whether it requests the recipient's status."""
    ending: bytes = b""
    """See `StatusExchange.ending`; only in the response to a probe from another chain."""


class ReceivedStatus(NamedTuple):
    """A peer's status with the time of its arrival."""

    status: Status
    monotonic_s: float
    delay_s: float = 0.0
    """Time for which the status is known to have been held up on its way."""

    def read_clock_s(self) -> float:
        """Return the peer's present clock, which no correction of the local clock affects."""
        return self.status.wall_ms / 1000 + time.monotonic() - self.monotonic_s + self.delay_s


def decode_status(data: bytes) -> ReceivedStatus:
    """Decode a status that has just arrived; raise LinkError if it is malformed."""
    try:
        return ReceivedStatus(msgspec.json.decode(data, type=Status), time.monotonic())
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise LinkError(Reason.MALFORMED, "an unreadable status") from error


def _estimate_delay_s(received: ReceivedStatus, previous: ReceivedStatus) -> float:
    """Return by how much a status is late, judging by the peer's previous one.

    TCP delivers a status that was sent during a partition when the partition ends. The peer's clock
    then seems to have gone back, although the peer reports that nobody has set it.
    """
    origin_ms, previous_ms = received.status.origin_ms, previous.status.origin_ms
    if origin_ms is None or previous_ms is None or abs(origin_ms - previous_ms) > 1000 * JUMP_S:
        return 0.0
    drift_s = min(DRIFT_MAX_S, DRIFT_RATE * (received.monotonic_s - previous.monotonic_s))
    return max(0.0, previous.read_clock_s() - drift_s - received.read_clock_s())


class StatusExchange:
    """Sends this validator's status reports and stores its peers', on the mesh's event loop."""

    def __init__(self, read_height: Callable[[], int]) -> None:
        self.peers: dict[str, ReceivedStatus] = {}
        """The latest status by peer. It is replaced whole, because other threads read it."""
        self.is_silent = False
        """Whether this validator reports that it cannot vote."""
        self.office_key = b""
        """The office's public key, from which a former office learns that it was replaced."""
        self.ending = b""
        """The last blocks of the predecessor chain, for a peer that still waits for them."""
        self.on_news: Callable[[], None] = lambda: None
        """Called when a connection opens or closes, and when a peer reports a greater height."""
        self._read_height = read_height
        self._send: Callable[[str, int, bytes], object] = lambda _peer, _channel, _data: None
        self._connected: set[str] = set()
        self._requested_s: dict[str, float] = {}
        """When each peer was asked for a status that has not arrived; also replaced whole."""
        self._origin_s = _read_origin_s()
        """The wall clock minus the monotonic clock, at the last broadcast."""
        self._loop: asyncio.AbstractEventLoop | None = None
        self._timer: asyncio.TimerHandle | None = None

    def start(self, send: Callable[[str, int, bytes], object]) -> None:
        """Start the periodic broadcast."""
        self._send, self._loop = send, asyncio.get_running_loop()
        self._broadcast()

    def stop(self) -> None:
        """End the periodic broadcast."""
        self._loop = None
        if self._timer is not None:
            self._timer.cancel()

    def encode(
        self, dial_error: str = "", *, wants_reply: bool = False, ending: bytes = b""
    ) -> bytes:
        """Return this validator's present status."""
        wall_ms = int(clock.read_wall_s() * 1000)
        height, origin_ms = self._read_height(), int(_read_origin_s() * 1000)
        status = Status(
            wall_ms,
            height,
            __version__,
            RULES_VERSION,
            dial_error,
            self.is_silent,
            origin_ms,
            self.office_key.hex(),
            wants_reply,
            ending,
        )
        return msgspec.json.encode(status)

    def on_connected(self, peer: str) -> None:
        """Send the status on a new outbound connection."""
        self._connected.add(peer)
        self._send(peer, STATUS_CHANNEL, self.encode())
        self.on_news()

    def on_disconnected(self, peer: str) -> None:
        """Note the end of an outbound connection, or a failed attempt to open one."""
        if peer in self._connected:
            self._connected.remove(peer)
            self._end_request(peer)  # It may be lost with the connection.
            self.on_news()

    def receive(self, peer: str, data: bytes) -> None:
        """Store a peer's status; raise LinkError if it is malformed."""
        received = decode_status(data)
        if (previous := self.peers.get(peer)) is not None:
            received = received._replace(delay_s=_estimate_delay_s(received, previous))
        self.peers = self.peers | {peer: received}
        self._end_request(peer)
        if received.status.wants_reply:
            self._send(peer, STATUS_CHANNEL, self.encode())
        # All clocks jump together when the host of several virtual machines resumes.
        self.report_clock_jump()
        if received.status.height > self._read_height():
            self.on_news()

    def request_statuses(self) -> None:
        """Ask the connected peers for a sign of life. Any thread may call it."""
        if (loop := self._loop) is not None:
            loop.call_soon_threadsafe(self._request)

    def list_unresponsive(self) -> list[str]:
        """Return the peers that have left a request unanswered. Any thread may call it."""
        now_s = time.monotonic()
        return sorted(peer for peer, at_s in self._requested_s.items() if now_s - at_s >= REPLY_S)

    def report_clock_jump(self) -> None:
        """Broadcast early if the clock was set since the last broadcast. Any thread may call it."""
        origin_s, loop = _read_origin_s(), self._loop
        if loop is not None and abs(origin_s - self._origin_s) > JUMP_S:
            self._origin_s = origin_s
            loop.call_soon_threadsafe(self._broadcast)

    def report_silence(self, *, is_silent: bool) -> None:
        """Broadcast early if the ability to vote has changed. Any thread may call it."""
        has_changed, self.is_silent = is_silent != self.is_silent, is_silent
        if has_changed and (loop := self._loop) is not None:
            loop.call_soon_threadsafe(self._broadcast)

    def _request(self) -> None:
        now_s = time.monotonic()
        for peer in sorted((self._connected & self.peers.keys()) - self._requested_s.keys()):
            # However many programs poll this validator, a peer is asked only now and then.
            if now_s - self.peers[peer].monotonic_s >= REPLY_S / 2:
                self._requested_s = self._requested_s | {peer: now_s}
                self._send(peer, STATUS_CHANNEL, self.encode(wants_reply=True))

    def _end_request(self, peer: str) -> None:
        self._requested_s = {name: at_s for name, at_s in self._requested_s.items() if name != peer}

    def _broadcast(self) -> None:
        if self._loop is None:
            return
        if self._timer is not None:
            self._timer.cancel()
        self._timer = self._loop.call_later(INTERVAL_S, self._broadcast)
        self._origin_s, data = _read_origin_s(), self.encode()
        for peer in sorted(self._connected):
            self._send(peer, STATUS_CHANNEL, data)


def _read_origin_s() -> float:
    return clock.read_wall_s() - time.monotonic()
