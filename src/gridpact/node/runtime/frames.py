"""Frames: the length of a message, then the message. Every socket and pipe of a node has them.

A frame that is too long is refused by its first bytes, before any of it is kept. Who waits for one
sets the deadline: the timeout of its socket, `asyncio.timeout`, or a timer while one has `begun`.
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable, Iterable, Iterator
from typing import TypeVar

from gridpact.core.errors import GridpactError

LENGTH_BYTES = 4
READ_BYTES = 1 << 16

Part = TypeVar("Part")


class FrameError(GridpactError):
    """A frame that is longer than its receiver allows."""


def frame(message: bytes, bytes_max: int) -> bytes:
    """Put the length before a message, 4 bytes, big-endian.

    Raises:
        FrameError: the other end would refuse it.
    """
    return _allowed(len(message), bytes_max).to_bytes(LENGTH_BYTES, "big") + message


async def read_frame(stream: asyncio.StreamReader, bytes_max: int) -> bytes:
    """Wait for the next message of a stream.

    Raises:
        FrameError: it is too long.
        asyncio.IncompleteReadError: the stream ended.
    """
    length = int.from_bytes(await stream.readexactly(LENGTH_BYTES), "big")
    return await stream.readexactly(_allowed(length, bytes_max))


def read_length(data: bytearray, at: int) -> tuple[int, int] | None:
    """Return the length that stands at a place and where it ends; None when it is cut off."""
    end = at + LENGTH_BYTES
    return (int.from_bytes(data[at:end], "big"), end) if len(data) >= end else None


def in_parts(
    items: Iterable[Part], size_of: Callable[[Part], int], bytes_max: int, most: int = sys.maxsize
) -> Iterator[list[Part]]:
    """Split items into messages of a size that is taken.

    Args:
        size_of: returns the bytes of an item.
        bytes_max: of all items in a message, unless the first alone has more.
        most: items in a message.
    """
    part: list[Part] = []
    size = 0
    for item in items:
        own = size_of(item)
        if part and (len(part) >= most or size + own > bytes_max):
            yield part
            part, size = [], 0
        part.append(item)
        size += own
    if part:
        yield part


def item_bytes(item: tuple[bytes, bytes]) -> int:
    """Return the bytes of an envelope and its payload."""
    return len(item[0]) + len(item[1])


class FrameReader:
    """Cuts bytes into messages, however they were split on their way.

    Args:
        bytes_max: length of the longest message; may be changed between two.
        length_at: reads the length of a message; CometBFT writes it in another way.
    """

    __slots__ = ("_at", "_buffer", "_length_at", "bytes_max")

    def __init__(
        self,
        bytes_max: int,
        length_at: Callable[[bytearray, int], tuple[int, int] | None] = read_length,
    ) -> None:
        self.bytes_max = bytes_max
        self._length_at = length_at
        self._buffer = bytearray()
        self._at = 0

    @property
    def begun(self) -> bool:
        """Whether bytes are here that `next` has not returned."""
        return len(self._buffer) > self._at

    def feed(self, data: bytes) -> None:
        """Take bytes as they came."""
        if self._at:
            del self._buffer[: self._at]
            self._at = 0
        self._buffer += data

    def next(self) -> bytes | None:
        """Return the next message; None when more bytes are needed.

        Raises:
            FrameError: it is too long.
        """
        found = self._length_at(self._buffer, self._at)
        if found is None:
            return None
        length, start = found
        end = start + _allowed(length, self.bytes_max)
        if len(self._buffer) < end:
            return None
        with memoryview(self._buffer) as view:
            message = bytes(view[start:end])
        self._at = end
        return message

    def wait(self, read: Callable[[int], bytes]) -> bytes:
        """Read until a message is whole, and return it.

        Args:
            read: returns some bytes, at most as many as it is told; none at the end.
        Raises:
            FrameError: the message is too long.
            ConnectionResetError: the end came first.
        """
        while (message := self.next()) is None:
            data = read(READ_BYTES)
            if not data:
                raise ConnectionResetError("the other end has closed the connection")
            self.feed(data)
        return message


def _allowed(length: int, bytes_max: int) -> int:
    if length > bytes_max:
        raise FrameError(f"a frame of {length} bytes; at most {bytes_max} are taken")
    return length
