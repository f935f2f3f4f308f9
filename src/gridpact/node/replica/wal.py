"""The write-ahead log of a replica: one file of appends, each with offset, length and checksum.

Records are durable when `append` returns. A crash can tear only the last append, which was never
acknowledged, and the next start truncates it. Corruption anywhere else cannot come from a crash, so
such a file is rejected, as is the log of another replica or chain.
"""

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
"""Growth after which the file is rewritten without the records that snapshots cover."""
_TAG = b"gridpact/wal/v1"
_HEADER_BYTES = 32
_HEAD = struct.Struct("<QII")
"""Header of an append: its own file offset, and the length and CRC-32 of its body."""
_encoder = msgspec.msgpack.Encoder()
_decoder = msgspec.msgpack.Decoder(list[bytes])


class WriteAheadLog:
    """The durable records of one replica."""

    def __init__(self, path: Path, header: bytes, descriptor: int, size: int) -> None:
        self.path = path
        self._header, self._file, self.size = header, descriptor, size
        """`size` is the length of the file in bytes."""
        self._rewritten = 0
        """Size after the last compaction; 0 at first, so that restarts never postpone one."""

    @classmethod
    def open(cls, path: Path, chain: bytes, name: str) -> tuple[WriteAheadLog, list[bytes]]:
        """Open or create a log and return it with all its records in order.

        Args:
            chain: the genesis hash.
            name: the replica's name.

        Raises:
            StoreError: the file belongs to another replica, is corrupt or cannot be written.
        """
        header = tagged_hash(_TAG, chain + name.encode())
        try:
            if not path.exists():
                # Created by rename, so a crash never leaves a log with a partial header.
                aside = path.with_suffix(".new")
                aside.unlink(missing_ok=True)
                write_durably(aside, header, OWNER_ONLY)
                aside.rename(path)
                sync_folder(path.parent)
            data = path.read_bytes()
            records, size = _read(path, data, header)
            descriptor = os.open(path, os.O_WRONLY)
            # Remove a torn tail durably, so that its remains cannot follow a later append.
            if size < len(data):
                os.ftruncate(descriptor, size)
                os.fsync(descriptor)
        except OSError as error:
            raise _write_error(path, error) from error
        return cls(path, header, descriptor, size), records

    def append(self, records: tuple[bytes, ...]) -> None:
        """Append records and sync them to disk.

        Raises:
            StoreError: the write failed; no effect that depends on the records may run.
        """
        data = _encode_append(self.size, records)
        try:
            written = os.pwrite(self._file, data, self.size)
            while written < len(data):
                written += os.pwrite(self._file, data[written:], self.size + written)
            os.fdatasync(self._file)
        except OSError as error:
            raise _write_error(self.path, error) from error
        # Invariant: `size` is the end of the durable data, so it advances only after the sync.
        self.size += len(data)

    def shorten(self, shortened: Callable[[Sequence[bytes]], list[bytes]]) -> None:
        """Compact the file if it has grown by `REWRITE_BYTES` since it was empty or compacted.

        Args:
            shortened: see `ConsensusProtocol.shortened`.

        Raises:
            StoreError: the write failed, or the file is corrupt.
        """
        if self.size >= self._rewritten + REWRITE_BYTES:
            self.rewrite(shortened)

    def rewrite(self, shortened: Callable[[Sequence[bytes]], list[bytes]]) -> None:
        """Compact the file now; see `shorten`."""
        aside = self.path.with_suffix(".new")
        try:
            records, _ = _read(self.path, self.path.read_bytes(), self._header)
            data = self._header + _encode_append(_HEADER_BYTES, shortened(records))
            aside.unlink(missing_ok=True)
            # Sync, rename, sync the folder: a crash leaves the old or the new log, both complete.
            write_durably(aside, data, OWNER_ONLY)
            aside.rename(self.path)
            sync_folder(self.path.parent)
            descriptor = os.open(self.path, os.O_WRONLY)
        except OSError as error:
            raise _write_error(self.path, error) from error
        os.close(self._file)
        self._file, self.size, self._rewritten = descriptor, len(data), len(data)

    def close(self) -> None:
        """Close the file."""
        os.close(self._file)


def _encode_append(offset: int, records: Iterable[bytes]) -> bytes:
    """Encode one append for the given file offset."""
    body = _encoder.encode(list(records))
    return _HEAD.pack(offset, len(body), zlib.crc32(body)) + body


def _read_append(data: bytes, offset: int) -> bytes | None:
    """Return the body of the append at an offset, or None if it is torn or corrupt."""
    if offset + _HEAD.size > len(data):
        return None
    stored_offset, size, checksum = _HEAD.unpack_from(data, offset)
    # Checked before copying, because recovery probes every byte after a damaged append.
    if stored_offset != offset:
        return None
    body = data[offset + _HEAD.size : offset + _HEAD.size + size]
    return body if len(body) == size and zlib.crc32(body) == checksum else None


def _read(path: Path, data: bytes, header: bytes) -> tuple[list[bytes], int]:
    """Return the records of all intact appends and the offset at which they end."""
    if data[:_HEADER_BYTES] != header:
        raise StoreError(
            f"{path}: is the log of another replica or chain, or its first bytes are damaged; name "
            f"the right folder, or {_recovery_advice(path)}"
        )
    records: list[bytes] = []
    offset = _HEADER_BYTES
    while (body := _read_append(data, offset)) is not None:
        records.extend(_decoder.decode(body))
        offset += _HEAD.size + len(body)
    # Invariant: an append starts only after its predecessor is durable. An intact append after a
    # damaged one therefore proves corruption of acknowledged data, not a torn write.
    if any(_read_append(data, later) is not None for later in range(offset + 1, len(data))):
        raise StoreError(
            f"{path}: damaged at byte {offset}, but later records are intact, so a crash is not "
            f"the cause; {_recovery_advice(path)}"
        )
    return records, offset


def _recovery_advice(path: Path) -> str:
    """Return the instructions for restarting without the log while keeping the signing key."""
    return (
        f"move {path} away, and nothing else: the signer beside it has the only key. At the next "
        f"start the validator waits for `gridpact validator signer allow {path.parent}`, then it "
        "gets from the others what it lacks"
    )


def _write_error(path: Path, error: OSError) -> StoreError:
    return StoreError(
        f"{path}: the log cannot be written: {error.strerror}; free disk space or grant write "
        "permission, then start the validator again"
    )
