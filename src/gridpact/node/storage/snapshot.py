"""Taking a snapshot of a ledger, and restoring a new ledger folder from one.

A restore verifies and stores each piece as it arrives, in a hidden folder. That folder gets its
name only after every root and the file's checksum have matched.
"""

import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from functools import partial
from io import BytesIO
from pathlib import Path
from typing import cast

from gridpact.core.codec import CodecError, Wire, sha256
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.app.genesis_files import (
    genesis_from_bytes,
    genesis_from_json,
    genesis_hash,
    genesis_to_json,
)
from gridpact.ledger.kernel import Document, Entry
from gridpact.ledger.kernel.archive import ArchivedEntry
from gridpact.ledger.kernel.blocks import FORMAT_VERSION, Record, record_hash
from gridpact.ledger.kernel.snapshots import (
    ARCHIVE_VERSION,
    SNAPSHOT_VERSION,
    ArchiveSnapshot,
    KeptDocument,
    Opening,
    PrivatePart,
    PublicPart,
    Snapshot,
    SnapshotError,
)
from gridpact.ledger.kernel.versions import version_problem
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.storage.archive_table import save_archived
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.first_state import first_state_of
from gridpact.node.storage.line_tables import save_lines
from gridpact.node.storage.rows import EncodedEntry
from gridpact.node.storage.snapshot_check import SnapshotCheck
from gridpact.node.storage.snapshot_stream import Reader, SnapshotStream
from gridpact.node.storage.snapshot_writer import write_snapshot
from gridpact.node.storage.store import build_restored, save_entries, save_first_state

PIECE_BYTES = 2**18
"""Size of the pieces in which a file is read."""


def snapshot_ledger(folder: Path, *, signed: bool = False) -> tuple[bytes, Record]:
    """Return a ledger's snapshot in memory, with its last block's record; see `write_snapshot`."""
    file = BytesIO()
    record = write_snapshot(folder, file, signed=signed)
    return file.getvalue(), record


@dataclass(frozen=True, slots=True)
class VerifiedSnapshot:
    """The state of a snapshot that is internally consistent."""

    genesis: Genesis
    record: Record
    entries: dict[str, Entry]


def open_snapshot(data: bytes | Path, where: str) -> VerifiedSnapshot:
    """Verify a snapshot or its file, and return its live state with the values still encoded.

    Raises:
        InputError: it is unreadable, corrupt, truncated or of an unsupported version.
    """
    path = Path(where)
    entries: dict[str, Entry] = {}

    def keep(batch: dict[str, Entry]) -> None:
        for key, entry in batch.items():
            encoded = EncodedEntry(path, type(entry.value), entry.salt, entry.encoded)
            entries[key] = cast("Entry", encoded)

    def read(stream: SnapshotStream) -> Reader[_Head]:
        head = yield from _read_head(stream, where)
        with store_errors(path):
            yield from _read_rows(stream, head, keep, lambda _: None, lambda _: None)
        return head

    head = SnapshotReceiver(read, where).read_whole(data)
    return VerifiedSnapshot(head.genesis, head.record, entries)


def restore_ledger(
    data: bytes | Path, folder: Path, *, where: str, genesis: Genesis | None = None, root: str = ""
) -> Record:
    """Verify a snapshot and create a ledger folder from it.

    Args:
        data: the snapshot, or the path of its file, which is read in pieces.
        folder: an empty or absent folder, which is created atomically.
        where: the snapshot's name, for error messages.
        genesis: the expected genesis; None accepts any.
        root: the expected block hash in hexadecimal, from a trusted source; empty accepts any.

    Returns:
        The record of the block from which the ledger continues.

    Raises:
        InputError: the snapshot is corrupt, truncated or of another chain or block, or the folder
            is not empty.
        StoreError: the folder cannot be written.
    """
    return begin_restore(folder, where=where, genesis=genesis, root=root).read_whole(data).record


def begin_restore(
    folder: Path, *, where: str, genesis: Genesis | None, root: str
) -> SnapshotReceiver:
    """Begin a `restore_ledger` whose pieces the caller supplies."""

    def read(stream: SnapshotStream) -> Reader[_Head]:
        head = yield from _read_head(stream, where)
        _require_block(head.record, where, genesis, root)
        with build_restored(folder, head.genesis, head.record) as db:
            savers = partial(_save_state, db), partial(_save_lines, db), partial(save_archived, db)
            try:
                yield from _read_rows(stream, head, *savers)
            except sqlite3.IntegrityError as error:  # the sender's fault, and not the disk's
                raise SnapshotError(f"a row appears twice: {error}") from error
        return head

    return SnapshotReceiver(read, where)


@dataclass(frozen=True, slots=True)
class _Head:
    """The fields that precede a snapshot's rows."""

    genesis: Genesis
    record: Record
    has_archive: bool


class SnapshotReceiver:
    """Consumes the pieces of one snapshot. It raises like `restore_ledger`, and is then closed."""

    def __init__(self, read: Callable[[SnapshotStream], Reader[_Head]], where: str) -> None:
        self._stream = SnapshotStream()
        self._reader = read(self._stream)
        self._where = where

    def add(self, piece: bytes) -> None:
        """Process the next piece."""
        with self._input_errors():
            self._stream.append(piece)
            next(self._reader)

    def finish(self) -> _Head:
        """Complete the work after the last piece."""
        with self._input_errors():
            self._stream.end()
            try:
                while True:
                    next(self._reader)
            except StopIteration as result:
                return cast("_Head", result.value)

    def close(self) -> None:
        """Delete all that an unfinished restore has stored."""
        self._reader.close()

    def read_whole(self, data: bytes | Path) -> _Head:
        """Process all pieces of a snapshot or its file."""
        pieces = _read_pieces(data)
        with closing(self), self._input_errors():
            for piece in pieces:
                try:
                    self.add(piece)
                except InputError:
                    # A changed byte can look like any other fault, so the checksum decides first.
                    for rest in pieces:
                        self._stream.skip(rest)
                    self._stream.end()
                    raise
            return self.finish()

    @contextmanager
    def _input_errors(self) -> Iterator[None]:
        try:
            yield
        except SnapshotError as error:
            self.close()
            raise InputError([Problem(self._where, str(error))]) from error


def _read_pieces(data: bytes | Path) -> Iterator[bytes]:
    try:
        with data.open("rb") if isinstance(data, Path) else BytesIO(data) as file:
            while piece := file.read(PIECE_BYTES):
                yield piece
    except OSError as error:
        raise SnapshotError(f"cannot be read: {error.strerror}") from error


def _read_head(stream: SnapshotStream, where: str) -> Reader[_Head]:
    fields = yield from stream.read_length()
    genesis = yield from stream.read_item(bytes)
    public_fields = yield from stream.read_length()
    version = yield from stream.read_item(int)
    if problem := version_problem("snapshot version", version, [SNAPSHOT_VERSION, ARCHIVE_VERSION]):
        raise SnapshotError(problem)
    has_archive = version == ARCHIVE_VERSION
    _require_fields(ArchiveSnapshot if has_archive else Snapshot, fields)
    _require_fields(PublicPart, public_fields)
    chain = yield from stream.read_item(bytes)
    height = yield from stream.read_item(int)
    record = yield from stream.read_item(Record)
    if problem := version_problem("block version", record.version, [FORMAT_VERSION]):
        raise SnapshotError(problem)
    if (chain, height) != (record.genesis, record.height):
        raise SnapshotError("its header and its block record differ in chain or height")
    if record.state_root != sha256(record.market_root + record.engine_root):
        raise SnapshotError("the block's state root does not match its market and engine roots")
    return _Head(_read_genesis(genesis, chain, where), record, has_archive)


def _read_rows(
    stream: SnapshotStream,
    head: _Head,
    keep_entries: Callable[[dict[str, Entry]], None],
    keep_lines: Callable[[list[KeptDocument]], None],
    keep_archived: Callable[[list[ArchivedEntry]], None],
) -> Reader[None]:
    """Verify the rest of a snapshot, and pass each batch of rows on."""

    def add_lines(rows: list[KeptDocument]) -> None:
        check.add_lines(rows)
        keep_lines(rows)

    def add_archived(rows: list[ArchivedEntry]) -> None:
        check.add_archived(rows)
        keep_archived(rows)

    with closing(SnapshotCheck()) as check:
        pair: type[tuple[str, bytes]] = tuple[str, bytes]
        yield from stream.read_list(pair, lambda rows: keep_entries(check.open_values(rows)))
        check.finish_values()
        yield from stream.read_list(pair, check.add_commitments)
        _require_fields(PrivatePart, (yield from stream.read_length()))
        yield from stream.read_list(Opening, lambda rows: keep_entries(check.open_personal(rows)))
        check.finish_state(head.record)
        yield from stream.read_list(KeptDocument, add_lines)
        if head.has_archive:
            yield from stream.read_list(ArchivedEntry, add_archived)
        check.finish()
    yield from stream.read_end()


def _save_state(db: sqlite3.Connection, entries: dict[str, Entry]) -> None:
    save_entries(db, entries)
    save_first_state(db, first_state_of(entries))


def _save_lines(db: sqlite3.Connection, rows: list[KeptDocument]) -> None:
    save_lines(db, [Document(row.owner, row.series, row.index, row.salt, row.data) for row in rows])


def _require_fields(struct: type[Wire], count: int) -> None:
    if count != len(struct.__struct_fields__):
        raise SnapshotError(f"malformed: its {struct.__name__} has {count} fields")


def _require_block(record: Record, where: str, genesis: Genesis | None, root: str) -> None:
    """Reject a snapshot of another chain or block than the expected one."""
    problems = []
    if genesis is not None and genesis_hash(genesis) != record.genesis:
        text = f"belongs to the chain {record.genesis.hex()}, not to {genesis_hash(genesis).hex()}"
        problems.append(Problem(where, text))
    if root and record_hash(record).hex() != root.lower():
        text = f"has the block hash {record_hash(record).hex()}, not {root.lower()}"
        problems.append(Problem(where, text))
    if problems:
        raise InputError(problems)


def _read_genesis(data: bytes, chain: bytes, where: str) -> Genesis:
    """Read the genesis inside a snapshot.

    Raises:
        SnapshotError: it is malformed or does not match the snapshot's genesis hash.
        InputError: its version is not supported.
    """
    try:
        genesis = genesis_from_bytes(data)
    except CodecError as error:
        raise SnapshotError(f"its genesis cannot be read: {error}") from error
    if genesis_hash(genesis) != chain:
        raise SnapshotError("its genesis does not match its chain's genesis hash")
    return genesis_from_json(genesis_to_json(genesis), where)
