"""The sign state file, which holds either the old or the new position after a crash.

It has two slots, far enough apart that no write touches both, each with a checksum and a sequence
number. A write replaces the older slot and takes effect only once it is synced. Opening the file
locks it, so that two signers cannot share a key.
"""

import hashlib
import os
import struct
import time
from pathlib import Path

import msgspec

from gridpact.core.errors import StoreError, invariant
from gridpact.core.files import OWNER_ONLY, take_lock, write_atomically
from gridpact.core.log import get_logger

SLOT_BYTES = 4096
SLOTS = 2
PAYLOAD_MAX = 400
"""Maximum payload in bytes, so that a slot with its header fits one sector of any disk."""
LOCK_POLL_S = 0.02
_TAG = b"gridpact/position/v1"
_HEAD = struct.Struct(">32sQH")
_BODY = struct.Struct(">QH")

_log = get_logger(__name__)


def create_position(path: Path, first: msgspec.Struct) -> None:
    """Create the sign state file of a new signer.

    Raises:
        StoreError: the file exists, or the write failed.
    """
    if path.exists():
        raise StoreError(f"{path}: already exists, and a sign state is never overwritten")
    payload = msgspec.msgpack.encode(first)
    slots = (_slot(number, payload).ljust(SLOT_BYTES, b"\x00") for number in range(SLOTS))
    write_atomically(path, b"".join(slots), OWNER_ONLY)


def read_position[Position: msgspec.Struct](path: Path, position_type: type[Position]) -> Position:
    """Read the sign state without locking the file.

    Raises:
        StoreError: the file is missing, or both slots are corrupt.
    """
    try:
        data = path.read_bytes()
    except OSError as error:
        raise StoreError(f"{path}: cannot be read: {error.strerror}; {_NO_GUESS}") from error
    return _newest(path, data, position_type)[1]


class PositionFile[Position: msgspec.Struct]:
    """An open and locked sign state file.

    Args:
        path: a file created by `create_position`.
        wait_s: how long to wait for another process to release the lock.

    Raises:
        StoreError: the file is missing, corrupt or locked by another signer.
    """

    def __init__(self, path: Path, position_type: type[Position], *, wait_s: float = 0.0) -> None:
        self._path = path
        try:
            self._descriptor = os.open(path, os.O_RDWR)
        except OSError as error:
            raise StoreError(f"{path}: cannot be opened: {error.strerror}; {_NO_GUESS}") from error
        try:
            self._lock(wait_s)
            data = os.pread(self._descriptor, SLOTS * SLOT_BYTES, 0)
            self._number, self.position = _newest(path, data, position_type)
            """`position` is always the durable sign state."""
        except BaseException:
            os.close(self._descriptor)
            raise
        self._is_open = True

    def write(self, position: Position) -> None:
        """Write a position and sync it to disk.

        Raises:
            StoreError: the write failed. The file's contents are now unknown, so it is closed.
        """
        if not self._is_open:
            raise StoreError(
                f"{self._path}: is closed, so nothing more can be signed; restart the signer"
            )
        payload = msgspec.msgpack.encode(position)
        # Invariant: only the older slot is overwritten. A torn write thus falls back to the
        # previous position, and no signature that depends on the new one has been sent yet.
        number = self._number + 1
        try:
            os.pwrite(self._descriptor, _slot(number, payload), number % SLOTS * SLOT_BYTES)
            os.fdatasync(self._descriptor)
        except OSError as error:
            self.close()
            raise StoreError(f"{self._path}: cannot be written: {error.strerror}") from error
        self._number, self.position = number, position

    def close(self) -> None:
        """Close the file and release its lock."""
        if self._is_open:
            self._is_open = False
            os.close(self._descriptor)

    def _lock(self, wait_s: float) -> None:
        until_s = time.monotonic() + wait_s
        while not take_lock(self._descriptor):
            if time.monotonic() >= until_s:
                raise StoreError(
                    f"{self._path}: is locked by another signer; a second one could double-sign"
                )
            time.sleep(LOCK_POLL_S)


_NO_GUESS = "nothing is signed without it; put back the signer's current file, not an older copy"


def _slot(number: int, payload: bytes) -> bytes:
    invariant(len(payload) <= PAYLOAD_MAX, "the sign state is too large for its slot")
    body = _BODY.pack(number, len(payload)) + payload
    return hashlib.sha256(_TAG + body).digest() + body


def _newest[Position: msgspec.Struct](
    path: Path, data: bytes, position_type: type[Position]
) -> tuple[int, Position]:
    """Return the sequence number and position of the newest intact slot."""
    intact: list[tuple[int, bytes]] = []
    for offset in range(0, SLOTS * SLOT_BYTES, SLOT_BYTES):
        slot = data[offset : offset + _HEAD.size + PAYLOAD_MAX]
        if len(slot) < _HEAD.size:
            continue
        digest, number, length = _HEAD.unpack_from(slot)
        body = slot[len(digest) : _HEAD.size + length]
        if (
            hashlib.sha256(_TAG + body).digest() == digest
            and number % SLOTS == offset // SLOT_BYTES
        ):
            intact.append((number, body[_BODY.size :]))
    if not intact:
        raise StoreError(f"{path}: both slots are damaged; {_NO_GUESS}")
    if len(intact) < SLOTS:
        _log.warning("one slot is damaged, the other is taken", file=str(path))
    number, payload = max(intact)
    try:
        return number, msgspec.msgpack.decode(payload, type=position_type)
    except msgspec.MsgspecError as error:
        raise StoreError(f"{path}: is not a sign state of this kind of signer: {error}") from error
