"""Writes a ledger's snapshot row by row, so that memory does not grow with the ledger.

The bytes equal the canonical encoding of a `Snapshot`: every struct and list is a MessagePack
array, whose items follow its length.
"""

import hashlib
import os
import shutil
import sqlite3
import tempfile
from collections.abc import Callable, Iterable
from contextlib import closing
from itertools import batched
from typing import TYPE_CHECKING, BinaryIO

import msgspec

from gridpact.core.codec import CodecError, encode, sha256
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import OWNER_ONLY, sync_folder, temporary_folder
from gridpact.ledger.app.genesis_files import genesis_to_bytes
from gridpact.ledger.kernel.archive import ARCHIVE, ArchivedEntry
from gridpact.ledger.kernel.snapshots import (
    ARCHIVE_VERSION,
    SNAPSHOT_VERSION,
    SnapshotError,
    make_header,
)
from gridpact.ledger.kernel.statemap import compute_sorted_root, key_hash
from gridpact.node.storage.archive_table import TABLE
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.snapshot_check import ArchiveTrees
from gridpact.node.storage.snapshot_stream import encode_array_header
from gridpact.node.storage.store import LedgerStore

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.ledger.kernel.blocks import Record

# The lines of closed accounts are retained, but no entry commits to them any more.
_HAS_ENTRY = (
    "EXISTS (SELECT 1 FROM private_state WHERE key = series) "
    "OR EXISTS (SELECT 1 FROM state WHERE key = series)"
)
_IS_ARCHIVED = "EXISTS (SELECT 1 FROM private_archive WHERE key = series AND erased = x'')"
# Sorting only the keys keeps personal values out of SQLite's temporary files.
_ARCHIVED_KEYS = "SELECT key FROM private_archive ORDER BY period, idx"
_BATCH_ROWS = 256


def write_snapshot(
    folder: Path, file: BinaryIO, *, signed: bool = False, begun: Callable[[], None] = lambda: None
) -> Record:
    """Write a ledger's snapshot, with its private state, to an empty file; return its record.

    Args:
        signed: if the last block is empty, use the record before it, which has the same state. A
            record is signed only by the next block, so an idle chain's last one is not.
        begun: called as soon as later blocks can no longer change the snapshot.

    Raises:
        InputError: the ledger is missing or has no block.
        StoreError: the stored state does not match the record's root.
        OSError: the file cannot be written.
    """
    with closing(LedgerStore.open(folder, writable=False)) as store, store.one_moment():
        if not (height := store.height()):
            text = "has no block yet, so there is no state for a snapshot"
            raise InputError([Problem(str(folder), text)])
        begun()
        record = store.record(height)
        if signed and not record.transactions and store.record_bytes(height - 1):
            record = store.record(height - 1)
        try:
            with store_errors(folder):
                if _compute_root(store) != record.market_root:
                    raise _make_error(store, "the stored state is damaged")
            _Writer(store, file).write_file(record)
        except SnapshotError as error:
            raise _make_error(store, str(error)) from error
        except (CodecError, TypeError, AttributeError, ValueError) as error:
            # SQLite enforces neither types, nor that a key is in only one table.
            raise _make_error(store, "a stored row is damaged") from error
    return record


def save_snapshot(folder: Path, path: Path) -> tuple[Record, int]:
    """Replace a file atomically by a ledger's snapshot; return its record and its size in bytes."""
    with store_errors(path):
        if path.exists() and not path.is_file():
            # A device or pipe must not be replaced, and cannot seek back to the header.
            with path.open("wb") as pipe, tempfile.TemporaryFile() as spool:
                record = write_snapshot(folder, spool)
                spool.seek(0)
                shutil.copyfileobj(spool, pipe)
                return record, spool.tell()
        if not path.parent.is_dir():
            raise StoreError(f"{path}: cannot be written; choose an existing, writable folder")
        with temporary_folder(path, path) as aside:
            partial = aside / path.name
            partial.touch(OWNER_ONLY)
            with partial.open("wb") as file:
                record = write_snapshot(folder, file)
                os.fsync(file.fileno())
            partial.replace(path)
        sync_folder(path.parent)
        return record, path.stat().st_size


def _make_error(store: LedgerStore, text: str) -> StoreError:
    return StoreError(f"{store.folder}: {text}; run `gridpact ledger audit {store.folder}`")


def _compute_root(store: LedgerStore) -> bytes:
    """Return the root of the stored state, sorting its hashes in a temporary database."""
    rows = store.stream_rows(
        "SELECT key, x'', value FROM state UNION ALL SELECT key, salt, value FROM private_state"
    )
    leaves = ((key_hash(key.encode()), sha256(salt + value)) for key, salt, value in rows)
    with closing(sqlite3.connect("")) as db:
        db.execute("CREATE TABLE leaves (path BLOB, content BLOB)")
        db.executemany("INSERT INTO leaves VALUES (?, ?)", leaves)
        return compute_sorted_root(db.execute("SELECT * FROM leaves ORDER BY path"))


class _Writer:
    """Encodes the tables of one ledger into one file."""

    def __init__(self, store: LedgerStore, file: BinaryIO) -> None:
        self._store, self._file = store, file
        self._digest, self._length = hashlib.sha256(), 0

    def write_file(self, record: Record) -> None:
        has_table = self._count(f"sqlite_master WHERE name = '{TABLE}'")
        archived = self._count(TABLE) if has_table else 0
        self._file.write(make_header(0, self._digest.digest()))  # replaced at the end
        self._begin_array(4 if archived else 3)
        self._write_items([genesis_to_bytes(self._store.genesis)])
        self._begin_array(6)
        version = ARCHIVE_VERSION if archived else SNAPSHOT_VERSION
        self._write_items([version, record.genesis, record.height])
        self._write(encode(record))
        self._write_rows("key, value", "state", "key")
        self._begin_array(self._count("private_state"))
        personal = self._store.stream_rows("SELECT * FROM private_state ORDER BY key")
        self._write_items((key, sha256(salt + value)) for key, salt, value in personal)
        self._begin_array(2)
        self._write_rows("key, salt, value", "private_state", "key")
        condition = f"{_HAS_ENTRY} OR {_IS_ARCHIVED}" if archived else _HAS_ENTRY
        self._begin_array(self._store.count_lines(condition))
        lines = self._store.stream_lines(condition)
        self._write_items((d.owner, d.series, d.index, d.salt, d.data) for d in lines)
        self._write_archive(archived)
        self._file.seek(0)
        self._file.write(make_header(self._length, self._digest.digest()))
        self._file.flush()

    def _write_archive(self, count: int) -> None:
        """Write the archived entries, and check them against their roots in the state."""
        store = self._store
        roots = store.read_entries(only=ARCHIVE)
        trees = ArchiveTrees({key: entry.value for key, entry in roots})
        if count:
            self._begin_array(count)
            for (key,) in store.stream_rows(_ARCHIVED_KEYS):
                (row,) = store.stream_rows("SELECT * FROM private_archive WHERE key = ?", key)
                entry = ArchivedEntry(*row)
                trees.add(entry)
                self._write(encode(entry))
        trees.finish()

    def _count(self, source: str) -> int:
        ((count,),) = self._store.stream_rows(f"SELECT count(*) FROM {source}")  # noqa: S608
        return int(count)

    def _write_rows(self, columns: str, source: str, order: str) -> None:
        self._begin_array(self._count(source))
        query = f"SELECT {columns} FROM {source} ORDER BY {order}"  # noqa: S608
        self._write_items(self._store.stream_rows(query))

    def _begin_array(self, count: int) -> None:
        self._write(encode_array_header(count))

    def _write_items(self, items: Iterable[object]) -> None:
        encoded = map(msgspec.msgpack.encode, items)
        for batch in batched(encoded, _BATCH_ROWS):
            self._write(b"".join(batch))

    def _write(self, data: bytes) -> None:
        self._file.write(data)
        self._digest.update(data)
        self._length += len(data)
