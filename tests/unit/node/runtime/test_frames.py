"""Frames survive any split of the stream, and oversized ones are rejected early."""

import asyncio
import io

import pytest

from gridpact.node.protobuf.codec import read_varint, varint
from gridpact.node.runtime.frames import FrameError, FrameReader, frame, read_frame, read_length

MESSAGES = [b"", b"x", b"\x00" * 300, bytes(range(256))]
MOST = 300
READERS = {
    "four bytes": (read_length, b"".join(frame(message, MOST) for message in MESSAGES)),
    "varint": (read_varint, b"".join(varint(len(data)) + data for data in MESSAGES)),
}


def read_all(reader: FrameReader) -> list[bytes]:
    messages = []
    while (message := reader.next()) is not None:
        messages.append(message)
    return messages


@pytest.mark.parametrize("head", READERS)
@pytest.mark.parametrize("size", [1, 2, 3, 5, 7, 301, 1000])
def test_pieces_of_any_size(head: str, size: int) -> None:
    length_at, stream = READERS[head]
    reader, messages = FrameReader(MOST, length_at), []
    for at in range(0, len(stream), size):
        reader.feed(stream[at : at + size])
        messages += read_all(reader)
    assert messages == MESSAGES
    assert not reader.begun


@pytest.mark.parametrize("head", READERS)
def test_one_cut_at_every_byte(head: str) -> None:
    length_at, stream = READERS[head]
    for at in range(len(stream) + 1):
        reader = FrameReader(MOST, length_at)
        reader.feed(stream[:at])
        messages = read_all(reader)
        assert messages == MESSAGES[: len(messages)]
        assert reader.begun == (stream[:at] != whole(length_at, stream, len(messages)))
        reader.feed(stream[at:])
        assert messages + read_all(reader) == MESSAGES


def whole(length_at, stream: bytes, count: int) -> bytes:  # type: ignore[no-untyped-def]
    """Return the bytes of the first frames."""
    at = 0
    for _ in range(count):
        length, start = length_at(bytearray(stream), at)
        at = start + length
    return stream[:at]


def test_a_message_that_is_too_long_is_refused_at_both_ends_by_its_length() -> None:
    assert frame(bytes(10), 10) == b"\x00\x00\x00\x0a" + bytes(10)
    with pytest.raises(FrameError, match="a frame of 11 bytes exceeds the limit of 10"):
        frame(bytes(11), 10)
    head = frame(bytes(11), 11)[:4]
    reader = FrameReader(10)
    reader.feed(frame(b"before", 10) + head)
    assert reader.next() == b"before"
    with pytest.raises(FrameError, match="a frame of 11 bytes"):
        reader.next()

    async def read_from_stream() -> None:
        stream = asyncio.StreamReader()
        stream.feed_data(frame(b"before", 10) + head)
        assert await read_frame(stream, 10) == b"before"
        with pytest.raises(FrameError, match="a frame of 11 bytes"):
            await read_frame(stream, 10)

    asyncio.run(read_from_stream())


def test_waiting_ends_with_a_message_or_with_the_stream() -> None:
    read = io.BytesIO(frame(b"one", 9) + frame(b"two", 9)[:-1]).read
    reader = FrameReader(9)
    assert reader.wait(read) == b"one"
    with pytest.raises(ConnectionResetError):
        reader.wait(read)


def test_consumed_bytes_are_released() -> None:
    reader = FrameReader(2000)
    for _ in range(100):
        reader.feed(frame(bytes(1000), 2000) + b"\x00")
        assert reader.next() == bytes(1000)
        assert reader.begun
        reader.feed(frame(bytes(1000), 2000)[1:])
        assert reader.next() == bytes(1000)
        assert len(reader._buffer) < 3000
