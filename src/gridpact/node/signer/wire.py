"""Messages between a node and its signer over a Unix socket.

Each message is a frame with a MessagePack array; every request has one answer.
"""

import socket
from typing import Any

import msgspec

from gridpact.consensus.frames import FRAME_MAX
from gridpact.node.runtime.frames import FrameReader, frame
from gridpact.node.signer.replica_signer import Begun

VERSION = 2
MESSAGE_MAX = FRAME_MAX + 4096
"""Maximum message size in bytes; the data to sign is no longer than a frame."""


class Hello(msgspec.Struct, frozen=True, array_like=True, tag=1):
    """First request of a connection, which identifies the node."""

    version: int
    chain: bytes
    name: str


class Begin(msgspec.Struct, frozen=True, array_like=True, tag=2):
    """Request for `ReplicaSigner.begin`."""

    log: msgspec.Raw
    """Encoded position of the host's log."""


class Advance(msgspec.Struct, frozen=True, array_like=True, tag=3):
    """Request for `ReplicaSigner.advance`."""

    log: msgspec.Raw


class Sign(msgspec.Struct, frozen=True, array_like=True, tag=4):
    """Request for `ReplicaSigner.sign`."""

    data: bytes


Request = Hello | Begin | Advance | Sign


class HelloResponse(msgspec.Struct, frozen=True, array_like=True, tag=1):
    """Response to `Hello`, with the active public key."""

    public: bytes


class BeginResponse(msgspec.Struct, frozen=True, array_like=True, tag=2):
    """Response to `Begin`."""

    begun: Begun


class AdvanceResponse(msgspec.Struct, frozen=True, array_like=True, tag=3):
    """Response to `Advance`: the sign state is durable."""


class SignResponse(msgspec.Struct, frozen=True, array_like=True, tag=4):
    """Response to `Sign`."""

    signature: bytes


class ErrorResponse(msgspec.Struct, frozen=True, array_like=True, tag=5):
    """Rejection of a request, which changed nothing."""

    reason: str


Answer = HelloResponse | BeginResponse | AdvanceResponse | SignResponse | ErrorResponse


class Channel[Incoming]:
    """One end of a connection.

    Args:
        connection: a stream socket, whose timeout limits the wait for the other end.
        grammar: the type of incoming messages.
    """

    def __init__(self, connection: socket.socket, grammar: object) -> None:
        self.connection = connection
        self._decode = msgspec.msgpack.Decoder[Any](grammar).decode
        self._frames = FrameReader(MESSAGE_MAX)

    def fileno(self) -> int:
        """Return the descriptor of the connection."""
        return self.connection.fileno()

    @property
    def has_more(self) -> bool:
        """Whether part of the next message is already buffered."""
        return self._frames.begun

    def send(self, message: msgspec.Struct) -> None:
        """Send a message; raise OSError if the other end has disconnected."""
        self.connection.sendall(frame(msgspec.msgpack.encode(message), MESSAGE_MAX))

    def receive(self) -> Incoming:
        """Wait for a message.

        Raises:
            OSError: the other end disconnected or timed out.
            FrameError: the frame is too long.
            msgspec.MsgspecError: the frame is not a valid message.
        """
        message: Incoming = self._decode(self._frames.wait(self.connection.recv))
        return message
