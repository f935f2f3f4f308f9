"""Length-prefixed framing, used on every socket and pipe of a node.

An oversized frame is rejected on its length prefix, before its body is buffered. Deadlines are the
caller's job: a socket timeout, `asyncio.timeout`, or a timer while `FrameReader.begun` is true.
"""

import asyncio
import sys
from collections.abc import Callable, Iterable, Iterator

from gridpact.core.errors import GridpactError

LENGTH_BYTES = 4
READ_BYTES = 1 << 16


class FrameError(GridpactError):
    """A frame that is longer than its receiver allows."""


def frame(message: bytes, bytes_max: int) -> bytes:
    """Prefix a message with its length as 4 big-endian bytes.

    Raises:
        FrameError: the message is longer than `bytes_max`.
    """
    return _check_length(len(message), bytes_max).to_bytes(LENGTH_BYTES, "big") + message


async def read_frame(stream: asyncio.StreamReader, bytes_max: int) -> bytes:
    """Wait for the next message of a stream.

    Raises:
        FrameError: it is too long.
        asyncio.IncompleteReadError: the stream ended.
    """
    length = int.from_bytes(await stream.readexactly(LENGTH_BYTES), "big")
    return await stream.readexactly(_check_length(length, bytes_max))


def read_length(data: bytearray, at: int) -> tuple[int, int] | None:
    """Return the length at an offset and the offset after it, or None if it is incomplete."""
    end = at + LENGTH_BYTES
    return (int.from_bytes(data[at:end], "big"), end) if len(data) >= end else None


def in_parts[Part](
    items: Iterable[Part], size_of: Callable[[Part], int], bytes_max: int, most: int = sys.maxsize
) -> Iterator[list[Part]]:
    """Split items into batches that each fit one message.

    Args:
        size_of: returns the size of an item in bytes.
        bytes_max: the size limit of a batch; a single item may exceed it.
        most: the maximum number of items in a batch.
    """
    part: list[Part] = []
    size = 0
    for item in items:
        item_size = size_of(item)
        if part and (len(part) >= most or size + item_size > bytes_max):
            yield part
            part, size = [], 0
        part.append(item)
        size += item_size
    if part:
        yield part


def item_bytes(item: tuple[bytes, bytes]) -> int:
    """Return the bytes of an envelope and its payload."""
    return len(item[0]) + len(item[1])


class FrameReader:
    """Reassembles messages from arbitrarily split bytes.

    Args:
        bytes_max: the maximum message length, which may be changed between messages.
        length_at: decodes a length prefix; CometBFT uses varints instead.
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
        """Whether the buffer holds bytes that `next` has not returned."""
        return len(self._buffer) > self._at

    def feed(self, data: bytes) -> None:
        """Append received bytes to the buffer."""
        if self._at:
            del self._buffer[: self._at]
            self._at = 0
        self._buffer += data

    def next(self) -> bytes | None:
        """Return the next message; None when more bytes are needed.

        Raises:
            FrameError: it is too long.
        """
        prefix = self._length_at(self._buffer, self._at)
        if prefix is None:
            return None
        length, start = prefix
        end = start + _check_length(length, self.bytes_max)
        if len(self._buffer) < end:
            return None
        with memoryview(self._buffer) as view:
            message = bytes(view[start:end])
        self._at = end
        return message

    def wait(self, read: Callable[[int], bytes]) -> bytes:
        """Read until a message is complete, and return it.

        Args:
            read: returns up to the given number of bytes, or none at the end of the stream.

        Raises:
            FrameError: the message is too long.
            ConnectionResetError: the stream ended first.
        """
        while (message := self.next()) is None:
            data = read(READ_BYTES)
            if not data:
                raise ConnectionResetError("the other end has closed the connection")
            self.feed(data)
        return message


def _check_length(length: int, bytes_max: int) -> int:
    if length > bytes_max:
        raise FrameError(f"a frame of {length} bytes exceeds the limit of {bytes_max}")
    return length
