"""Incremental parser of a snapshot file, which arrives in pieces of any size.

Its readers are generators that yield when they need the next piece. So the same code serves a file,
a peer's responses and CometBFT's calls, and holds one piece at a time.
"""

import hashlib
from collections.abc import Callable, Generator
from typing import Any

from gridpact.core.codec import CodecError, decode
from gridpact.ledger.kernel.snapshots import HEADER_BYTES, SnapshotError, read_header

ITEM_BYTES_MAX = 2**26
"""Limit on one row or the genesis, so that a forged length cannot fill the memory."""
BATCH_ROWS = 2_000

type Reader[Item] = Generator[None, None, Item]

# MessagePack's type bytes, as far as snapshots use them.
_FIXARRAY, _FIXSTR, _ARRAY16, _ARRAY32 = 0x90, 0xA0, 0xDC, 0xDD
_FIXED_SIZES = (
    dict.fromkeys(range(0x80), 1)
    | {_FIXSTR + length: 1 + length for length in range(32)}
    | {0xCC: 2, 0xCD: 3, 0xCE: 5, 0xCF: 9}
)
"""Total bytes of an unsigned integer or a short string."""
_LENGTH_SIZES = {0xC4: 1, 0xC5: 2, 0xC6: 4, 0xD9: 1, 0xDA: 2, 0xDB: 4}
"""Bytes of the length that precedes binary data or a longer string."""


def encode_array_header(count: int) -> bytes:
    """Return the shortest MessagePack header of an array."""
    if count < 2**4:
        return bytes([_FIXARRAY + count])
    if count < 2**16:
        return bytes([_ARRAY16]) + count.to_bytes(2, "big")
    return bytes([_ARRAY32]) + count.to_bytes(4, "big")


class SnapshotStream:
    """The unread bytes of a snapshot. Every method raises SnapshotError on bad input."""

    def __init__(self) -> None:
        self._header = b""
        self._unread = bytearray()
        self._digest = hashlib.sha256()
        self._length = 0
        self._has_ended = False

    def append(self, piece: bytes) -> None:
        """Add the next piece of the file."""
        missing = HEADER_BYTES - len(self._header)
        self._header += piece[:missing]
        body = piece[missing:]
        self._unread += body
        self._digest.update(body)
        self._length += len(body)
        if self._length and self._length > (length := read_header(self._header)[0]):
            raise SnapshotError(f"damaged: found more than the expected {length} bytes")

    def skip(self, piece: bytes) -> None:
        """Count a piece towards the checksum only."""
        self.append(piece)
        self._unread.clear()

    def end(self) -> None:
        """Check the length and checksum after the last piece."""
        length, digest = read_header(self._header)
        if self._length != length:
            text = f"truncated or damaged: found {self._length} bytes, expected {length}"
            raise SnapshotError(text)
        if self._digest.digest() != digest:
            raise SnapshotError("damaged: the content does not match its checksum")
        self._has_ended = True

    def read_length(self) -> Reader[int]:
        """Read the header of a struct or list; return its number of items."""
        yield from self._wait_for(1)
        size = {_ARRAY16: 3, _ARRAY32: 5}.get(self._unread[0], 1)
        yield from self._wait_for(size)
        header = self._take(size)
        count = int.from_bytes(header[1:], "big") if size > 1 else header[0] % 2**4
        if header != encode_array_header(count):
            raise SnapshotError(f"malformed: expected an array, found 0x{header.hex()}")
        return count

    def read_item[Item](self, item_type: type[Item]) -> Reader[Item]:
        """Read one scalar, or one struct of scalars."""
        return (yield from self._read_batch(item_type, 1))[0]

    def read_list[Item](
        self, row_type: type[Item], add: Callable[[list[Item]], None]
    ) -> Reader[None]:
        """Read a list, and pass its rows to `add` in batches."""
        left = yield from self.read_length()
        while left:
            rows = yield from self._read_batch(row_type, min(left, BATCH_ROWS))
            left -= len(rows)
            add(rows)

    def read_end(self) -> Reader[None]:
        """Wait until `end` has accepted the file."""
        while not (self._has_ended or self._unread):
            yield
        if self._unread:
            raise SnapshotError("malformed: bytes follow its last row")

    def _read_batch[Item](self, item_type: type[Item], count_max: int) -> Reader[list[Item]]:
        count, size = _measure_items(self._unread, count_max)
        while not count:
            yield from self._wait_for(len(self._unread) + 1)
            count, size = _measure_items(self._unread, count_max)
        list_type: Any = list[item_type]  # type: ignore[valid-type]
        try:
            items: Any = decode(list_type, encode_array_header(count) + self._take(size))
        except CodecError as error:
            raise SnapshotError(f"malformed: {error}") from error
        return list(items)

    def _wait_for(self, size: int) -> Reader[None]:
        while len(self._unread) < size:
            if self._has_ended or size > ITEM_BYTES_MAX:
                raise SnapshotError("malformed: a row is incomplete or too large")
            yield

    def _take(self, size: int) -> bytes:
        data = bytes(self._unread[:size])
        del self._unread[:size]
        return data


def _measure_items(data: bytearray, count_max: int) -> tuple[int, int]:
    """Return the number and total size of the complete items at the start of `data`.

    msgspec decodes only whole documents, so the end of each item is found here.
    """
    count = size = at = 0
    try:
        while count < count_max:
            fields = 1
            if _FIXARRAY <= data[at] < _FIXSTR:
                fields = data[at] - _FIXARRAY
                at += 1
            for _ in range(fields):
                tag = data[at]
                if tag in _FIXED_SIZES:
                    at += _FIXED_SIZES[tag]
                elif (width := _LENGTH_SIZES[tag]) == 1:
                    at += 2 + data[at + 1]
                else:
                    at += 1 + width + int.from_bytes(data[at + 1 : at + 1 + width], "big")
            if at > len(data):
                break
            count += 1
            size = at
    except IndexError:
        pass  # the item continues in the next piece
    except KeyError:
        raise SnapshotError(f"malformed: a row has a value of type 0x{data[at]:02x}") from None
    return count, size
