"""Writes a ledger's snapshot row by row, so that memory does not grow with the ledger.

The bytes equal the canonical encoding of a `Snapshot`: every struct and list is a MessagePack
array, whose items follow its length.
"""

from __future__ import annotations

import hashlib
import sqlite3
from collections import defaultdict
from collections.abc import Iterable
from contextlib import closing
from typing import TYPE_CHECKING, BinaryIO

import msgspec

from gridpact.core.codec import CodecError, decode, encode, sha256
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.ledger.app.genesis_files import genesis_to_bytes
from gridpact.ledger.kernel.archive import ARCHIVE, Archive, ArchivedEntry, archive_key
from gridpact.ledger.kernel.snapshots import ARCHIVE_VERSION, SNAPSHOT_VERSION, make_header
from gridpact.ledger.kernel.statemap import compute_sorted_root, key_hash
from gridpact.ledger.kernel.trees import Frontier
from gridpact.node.storage.archive_table import TABLE
from gridpact.node.storage.errors import store_errors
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


def write_snapshot(folder: Path, file: BinaryIO, *, signed: bool = False) -> Record:
    """Write a ledger's snapshot, with its private state, to an empty file; return its record.

    Args:
        signed: if the last block is empty, use the record before it, which has the same state. A
            record is signed only by the next block, so an idle chain's last one is not.

    Raises:
        InputError: the ledger is missing or has no block.
        StoreError: the stored state does not match the record's root, or the disk is full.
    """
    with closing(LedgerStore.open(folder, writable=False)) as store, store.one_moment():
        if not (height := store.height()):
            text = "has no block yet, so there is no state for a snapshot"
            raise InputError([Problem(str(folder), text)])
        record = store.record(height)
        if signed and not record.transactions and store.record_bytes(height - 1):
            record = store.record(height - 1)
        try:
            with store_errors(folder):
                if _compute_root(store) != record.market_root:
                    raise _make_error(store, "the stored state is damaged")
                _Writer(store, file).write_file(record)
        except (CodecError, TypeError, AttributeError) as error:  # SQLite does not enforce types.
            raise _make_error(store, "a stored row is damaged") from error
    return record


def _make_error(store: LedgerStore, text: str) -> StoreError:
    return StoreError(f"{store.folder}: {text}; run `gridpact ledger audit {store.folder}`")


def _compute_root(store: LedgerStore) -> bytes:
    """Return the root of the stored state, sorting its hashes in a temporary database."""
    rows = store.stream_rows(
        "SELECT key, x'', value FROM state UNION ALL SELECT key, salt, value FROM private_state"
    )
    leaves = ((key_hash(key.encode()), sha256(salt + value)) for key, salt, value in rows)
    with closing(sqlite3.connect("")) as db:
        db.execute("CREATE TABLE leaves (path BLOB PRIMARY KEY, content BLOB) WITHOUT ROWID")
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
        documents = f"private_documents WHERE {condition}"
        self._write_rows("owner, series, idx, salt, data", documents, "series, idx")
        self._write_archive(archived)
        self._file.seek(0)
        self._file.write(make_header(self._length, self._digest.digest()))
        self._file.flush()

    def _write_archive(self, count: int) -> None:
        """Write the archived entries, and check them against their roots in the state."""
        store = self._store
        frontiers: dict[str, Frontier] = defaultdict(Frontier)
        if count:
            self._begin_array(count)
            for (key,) in store.stream_rows(_ARCHIVED_KEYS):
                (row,) = store.stream_rows("SELECT * FROM private_archive WHERE key = ?", key)
                entry = ArchivedEntry(*row)
                name = archive_key(entry.period)
                if entry.index != frontiers[name].count:
                    raise _make_error(store, f"an entry of {name} is missing")
                frontiers[name] = frontiers[name].append(entry.compute_leaf())
                self._write(encode(entry))
        roots = dict(store.public_rows(f"{ARCHIVE}/", f"{ARCHIVE}/\x7f"))
        for name in sorted(roots.keys() | frontiers.keys()):
            found = Archive(frontiers[name].count, list(frontiers[name].hashes))
            if name not in roots or decode(Archive, roots[name]) != found:
                raise _make_error(store, f"the entries of {name} do not match its root")

    def _count(self, source: str) -> int:
        ((count,),) = self._store.stream_rows(f"SELECT count(*) FROM {source}")  # noqa: S608
        return int(count)

    def _write_rows(self, columns: str, source: str, order: str) -> None:
        self._begin_array(self._count(source))
        query = f"SELECT {columns} FROM {source} ORDER BY {order}"  # noqa: S608
        self._write_items(self._store.stream_rows(query))

    def _begin_array(self, count: int) -> None:
        """Write the shortest MessagePack header of an array."""
        if count < 2**4:
            self._write(bytes([0x90 + count]))
        elif count < 2**16:
            self._write(b"\xdc" + count.to_bytes(2, "big"))
        else:
            self._write(b"\xdd" + count.to_bytes(4, "big"))

    def _write_items(self, items: Iterable[object]) -> None:
        for item in items:
            self._write(msgspec.msgpack.encode(item))

    def _write(self, data: bytes) -> None:
        self._file.write(data)
        self._digest.update(data)
        self._length += len(data)
