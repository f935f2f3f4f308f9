"""Messages between a node and its signer over a Unix socket.

Each message is a frame with a MessagePack array; every request has one answer.
"""

from __future__ import annotations

import socket
from typing import Any, Generic, TypeVar

import msgspec

from gridpact.consensus.frames import FRAME_MAX
from gridpact.node.runtime.frames import FrameReader, frame
from gridpact.node.signer.replica_signer import Begun

VERSION = 2
MESSAGE_MAX = FRAME_MAX + 4096
"""Bytes; what is signed is no longer than a frame."""


class Hello(msgspec.Struct, frozen=True, array_like=True, tag=1):
    """First of all: who asks."""

    version: int
    chain: bytes
    name: str


class Begin(msgspec.Struct, frozen=True, array_like=True, tag=2):
    """See `ReplicaSigner.begin`."""

    log: msgspec.Raw
    """A position of the protocol."""


class Advance(msgspec.Struct, frozen=True, array_like=True, tag=3):
    """See `ReplicaSigner.advance`."""

    log: msgspec.Raw


class Sign(msgspec.Struct, frozen=True, array_like=True, tag=4):
    """See `ReplicaSigner.sign`."""

    data: bytes


Request = Hello | Begin | Advance | Sign


class Known(msgspec.Struct, frozen=True, array_like=True, tag=1):
    """The answer to `Hello`: the key in use."""

    public: bytes


class Compared(msgspec.Struct, frozen=True, array_like=True, tag=2):
    """The answer to `Begin`."""

    begun: Begun


class Advanced(msgspec.Struct, frozen=True, array_like=True, tag=3):
    """It is durable."""


class Signed(msgspec.Struct, frozen=True, array_like=True, tag=4):
    """A signature."""

    signature: bytes


class No(msgspec.Struct, frozen=True, array_like=True, tag=5):
    """Refused; nothing has changed."""

    reason: str


Answer = Known | Compared | Advanced | Signed | No
Incoming = TypeVar("Incoming")


class Channel(Generic[Incoming]):
    """One end of a connection.

    Args:
        connection: a stream socket; its timeout is how long the other end may take.
        grammar: type of the messages that come in.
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
        """Whether a part of the next message is here."""
        return self._frames.begun

    def send(self, message: msgspec.Struct) -> None:
        """Send a message; OSError when the other end has gone."""
        self.connection.sendall(frame(msgspec.msgpack.encode(message), MESSAGE_MAX))

    def receive(self) -> Incoming:
        """Wait for a message.

        Raises:
            OSError: the other end has gone or takes too long.
            FrameError: what came is too long.
            msgspec.MsgspecError: what came is no message.
        """
        message: Incoming = self._decode(self._frames.wait(self.connection.recv))
        return message
