"""The write-ahead log of a replica: one file of appends, each with place, length, checksum.

What `append` has returned from is on the disk. A crash may tear the last append, which nobody has
been told of; it is cut off at the next start. Damage anywhere else is no crash: such a file is
refused, and so is that of another replica or chain.
"""

from __future__ import annotations

import os
import struct
import zlib
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

import msgspec

from gridpact.core.codec import tagged_hash
from gridpact.core.errors import StoreError
from gridpact.core.files import OWNER_ONLY, sync_folder, write_durably

REWRITE_BYTES = 32 * 2**20
"""A longer file is written anew without what snapshots have made superfluous."""
_TAG = b"gridpact/wal/v1"
_HEADER_BYTES = 32
_HEAD = struct.Struct("<QII")
"""Where in the file it stands, length, checksum of what follows."""
_encoder = msgspec.msgpack.Encoder()
_decoder = msgspec.msgpack.Decoder(list[bytes])


class WriteAheadLog:
    """The records of one replica."""

    def __init__(self, path: Path, header: bytes, descriptor: int, size: int) -> None:
        self.path = path
        self._header, self._file, self.size = header, descriptor, size
        """`size` in bytes."""
        self._rewritten = size

    @classmethod
    def open(cls, path: Path, chain: bytes, name: str) -> tuple[WriteAheadLog, list[bytes]]:
        """Open a log or begin one; return it with all its records in order.

        Args:
            chain: genesis hash.
            name: of the replica.
        Raises:
            StoreError: the file is of another replica, or damaged, or cannot be written.
        """
        header = tagged_hash(_TAG, chain + name.encode())
        try:
            if not path.exists():
                aside = path.with_suffix(".new")
                aside.unlink(missing_ok=True)
                write_durably(aside, header, OWNER_ONLY)
                aside.rename(path)
                sync_folder(path.parent)
            data = path.read_bytes()
            records, size = _read(path, data, header)
            descriptor = os.open(path, os.O_WRONLY)
            if size < len(data):
                os.ftruncate(descriptor, size)
                os.fsync(descriptor)
        except OSError as error:
            raise _refused(path, error) from error
        return cls(path, header, descriptor, size), records

    def append(self, records: tuple[bytes, ...]) -> None:
        """Make records durable.

        Raises:
            StoreError: the disk refused; nothing that depends on the records may happen.
        """
        data = _append(self.size, records)
        try:
            written = os.pwrite(self._file, data, self.size)
            while written < len(data):
                written += os.pwrite(self._file, data[written:], self.size + written)
            os.fdatasync(self._file)
        except OSError as error:
            raise _refused(self.path, error) from error
        self.size += len(data)

    def shorten(self, shortened: Callable[[Sequence[bytes]], list[bytes]]) -> None:
        """Write the file anew when it has grown long since the last time.

        Args:
            shortened: see `ConsensusProtocol.shortened`.
        Raises:
            StoreError: the disk refused, or the file is damaged.
        """
        if self.size < self._rewritten + REWRITE_BYTES:
            return
        aside = self.path.with_suffix(".new")
        try:
            held, _ = _read(self.path, self.path.read_bytes(), self._header)
            data = self._header + _append(_HEADER_BYTES, shortened(held))
            aside.unlink(missing_ok=True)
            write_durably(aside, data, OWNER_ONLY)
            aside.rename(self.path)
            sync_folder(self.path.parent)
            descriptor = os.open(self.path, os.O_WRONLY)
        except OSError as error:
            raise _refused(self.path, error) from error
        os.close(self._file)
        self._file, self.size, self._rewritten = descriptor, len(data), len(data)

    def close(self) -> None:
        """Close the file."""
        os.close(self._file)


def _append(place: int, records: Iterable[bytes]) -> bytes:
    """Return the bytes of one append at a place of the file."""
    body = _encoder.encode(list(records))
    return _HEAD.pack(place, len(body), zlib.crc32(body)) + body


def _body(data: bytes, place: int) -> bytes | None:
    """Return what was appended at a place, if it is whole."""
    if place + _HEAD.size > len(data):
        return None
    named, size, checksum = _HEAD.unpack_from(data, place)
    if named != place:  # nearly always, where it is looked for at every byte: copy nothing
        return None
    body = data[place + _HEAD.size : place + _HEAD.size + size]
    return body if len(body) == size and zlib.crc32(body) == checksum else None


def _read(path: Path, data: bytes, header: bytes) -> tuple[list[bytes], int]:
    """Return all whole records, and where they end.

    Each append began after the one before was durable: where one follows a damaged one, the damage
    came later than the write.
    """
    if data[:_HEADER_BYTES] != header:
        raise StoreError(
            f"{path}: is the log of another replica or chain, or its first bytes are damaged; name "
            f"the right folder, or {_anew(path)}"
        )
    records: list[bytes] = []
    place = _HEADER_BYTES
    while (body := _body(data, place)) is not None:
        records.extend(_decoder.decode(body))
        place += _HEAD.size + len(body)
    if any(_body(data, later) is not None for later in range(place + 1, len(data))):
        raise StoreError(
            f"{path}: damaged at byte {place}, and what follows is not, so this is no crash; "
            f"{_anew(path)}"
        )
    return records, place


def _anew(path: Path) -> str:
    """Say how a validator begins without its log, and keeps the key that only its folder has."""
    return (
        f"move {path} away, and nothing else: the signer beside it has the only key. At the next "
        f"start the validator waits for `gridpact signer allow {path.parent}`, then it gets from "
        "the others what it lacks"
    )


def _refused(path: Path, error: OSError) -> StoreError:
    return StoreError(
        f"{path}: the log cannot be written: {error.strerror}; make room or give permission, "
        "then start the validator again"
    )
