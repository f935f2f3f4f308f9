"""The file from which the next audit continues, in a ledger's cache.

It holds the audited state, which is personal data. A running audit writes it as a draft that
exists from the audit's start. Deleting the draft stops that audit, and keeps it from publishing a
state that is older than an erasure.
"""

import os
import struct
from collections.abc import Iterator
from itertools import batched
from pathlib import Path
from tempfile import mkstemp
from typing import BinaryIO, cast

import msgspec

from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.blocks import Record
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.row_streams import stream_state
from gridpact.node.storage.rows import Base, EncodedEntry
from gridpact.node.storage.store import CACHE
from gridpact.node.storage.tables import LedgerTables

CHECKPOINT = "audit-checkpoint"
FRAME_ROWS = 1_000
_LENGTH = struct.Struct(">I")


class Checkpoint(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The first frame of the file, which describes a ledger that passed its audit."""

    day: int
    """Day of the audit, counted from 1970."""
    record: Record
    base: Base | None
    counts: dict[str, int]
    """Number of rows, by table."""
    block_hashes: list[bytes]
    """Hash of the rows of all blocks in each slice."""
    fixed_hash: bytes
    """Hash of the data that only a closure or an erasure changes."""


def create_draft(ledger: Path) -> Path | None:
    """Create an empty draft in place of earlier ones; return None on a full or read-only disk."""
    try:
        (ledger / CACHE).mkdir(exist_ok=True)
        for path in (ledger / CACHE).glob(f"{CHECKPOINT}.*"):
            path.unlink(missing_ok=True)
        descriptor, name = mkstemp(prefix=f"{CHECKPOINT}.", dir=ledger / CACHE)
    except OSError:
        return None
    os.close(descriptor)
    return Path(name)


def discard_audit(ledger: Path) -> None:
    """Stop the server's audit, whose reads would delay an erasure; delete its checkpoint."""
    with store_errors(ledger):
        # The drafts go first, because one of them may become the checkpoint at any moment.
        for path in (*(ledger / CACHE).glob(f"{CHECKPOINT}.*"), ledger / CACHE / CHECKPOINT):
            path.unlink(missing_ok=True)


def write_draft(draft: Path, checkpoint: Checkpoint, store: LedgerTables) -> None:
    """Write a checkpoint with the store's state; raise OSError if the draft was deleted."""
    with draft.open("r+b") as file:
        _write_frame(file, checkpoint)
        rows = (row[:3] for row in stream_state(store, "state"))
        for frame in batched(rows, FRAME_ROWS):
            _write_frame(file, frame)
        file.flush()
        os.fsync(file.fileno())


def read_checkpoint(file: BinaryIO, ledger: Path) -> tuple[Checkpoint, Iterator[tuple[str, Entry]]]:
    """Return a checkpoint with its entries, which the caller must check against the root."""
    frames = _read_frames(file)
    checkpoint = msgspec.msgpack.decode(next(frames, b""), type=Checkpoint)
    entries = (
        (key, EncodedEntry(ledger, LEAVES[key.partition("/")[0]].wire_type, salt, value))
        for frame in frames
        for key, salt, value in msgspec.msgpack.decode(frame, type=list[tuple[str, bytes, bytes]])
    )
    return checkpoint, cast("Iterator[tuple[str, Entry]]", entries)


def _write_frame(file: BinaryIO, value: object) -> None:
    data = msgspec.msgpack.encode(value)
    file.write(_LENGTH.pack(len(data)) + data)


def _read_frames(file: BinaryIO) -> Iterator[bytes]:
    while header := file.read(_LENGTH.size):
        yield file.read(_LENGTH.unpack(header)[0])
