"""Taking a snapshot of a ledger, and restoring a new ledger folder from one."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from io import BytesIO
from pathlib import Path

from gridpact.core.codec import CodecError
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.app.genesis_files import (
    genesis_from_bytes,
    genesis_from_json,
    genesis_hash,
    genesis_to_json,
)
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Document, Entry
from gridpact.ledger.kernel.archive import ArchivedEntry
from gridpact.ledger.kernel.blocks import Record, record_hash
from gridpact.ledger.kernel.snapshots import (
    ArchiveSnapshot,
    Snapshot,
    SnapshotError,
    opened_entries,
    read_snapshot,
)
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import RULES
from gridpact.ledger.rules.statements import check_lines, line_count
from gridpact.ledger.rules.upgrades import rules_problem
from gridpact.node.storage.archive_check import open_archive
from gridpact.node.storage.first_state import first_state_of
from gridpact.node.storage.snapshot_writer import write_snapshot
from gridpact.node.storage.store import LedgerStore


def snapshot_ledger(folder: Path, *, signed: bool = False) -> tuple[bytes, Record]:
    """Return a ledger's snapshot in memory, with its last block's record; see `write_snapshot`."""
    file = BytesIO()
    record = write_snapshot(folder, file, signed=signed)
    return file.getvalue(), record


@dataclass(frozen=True, slots=True)
class VerifiedSnapshot:
    """A decoded snapshot that is internally consistent."""

    genesis: Genesis
    record: Record
    entries: dict[str, Entry]
    documents: list[Document]
    archive: Sequence[ArchivedEntry] = ()


def open_snapshot(data: bytes, where: str) -> VerifiedSnapshot:
    """Decode a snapshot and verify its state, root and lines against each other.

    Raises:
        InputError: it is corrupt, truncated or of an unsupported version.
    """
    try:
        snapshot = read_snapshot(data)
        genesis = _genesis_of(snapshot, where)
        if problem := rules_problem(dict(snapshot.public.values).get(RULES)):
            raise SnapshotError(problem)
        entries = opened_entries(snapshot, LEAVES)
    except SnapshotError as error:
        raise InputError([Problem(where, str(error))]) from error
    documents = [
        Document(document.owner, document.series, document.index, document.salt, document.data)
        for document in snapshot.private.documents
    ]
    archive = snapshot.archive if isinstance(snapshot, ArchiveSnapshot) else []
    problems: list[str] = []
    archived = open_archive(entries, archive, problems.append)
    if problems := problems or _wrong_lines(archived | entries, documents):
        raise InputError([Problem(where, text) for text in problems])
    return VerifiedSnapshot(genesis, snapshot.public.record, entries, documents, archive)


def restore_ledger(
    data: bytes, folder: Path, *, where: str, genesis: Genesis | None = None, root: str = ""
) -> Record:
    """Verify a snapshot and create a ledger folder from it.

    Args:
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
    snapshot = open_snapshot(data, where)
    record, entries = snapshot.record, snapshot.entries
    problems = []
    if genesis is not None and genesis_hash(genesis) != record.genesis:
        text = f"belongs to the chain {record.genesis.hex()}, not to {genesis_hash(genesis).hex()}"
        problems.append(Problem(where, text))
    if root and record_hash(record).hex() != root.lower():
        text = f"has the block hash {record_hash(record).hex()}, not {root.lower()}"
        problems.append(Problem(where, text))
    if problems:
        raise InputError(problems)
    store = LedgerStore.restored(
        folder,
        snapshot.genesis,
        record,
        entries,
        snapshot.documents,
        first_state_of(entries),
        snapshot.archive,
    )
    store.close()
    return record


def _genesis_of(snapshot: Snapshot, where: str) -> Genesis:
    """Read the genesis inside a snapshot.

    Raises:
        SnapshotError: it is malformed or does not match the snapshot's genesis hash.
        InputError: its version is not supported.
    """
    try:
        genesis = genesis_from_bytes(snapshot.genesis)
    except CodecError as error:
        raise SnapshotError(f"its genesis cannot be read: {error}") from error
    if genesis_hash(genesis) != snapshot.public.genesis:
        raise SnapshotError("its genesis does not match its chain's genesis hash")
    return genesis_from_json(genesis_to_json(genesis), where)


def _wrong_lines(entries: dict[str, Entry], documents: list[Document]) -> list[str]:
    """Return the problems in the lines of bills and credit notes."""
    by_series: dict[str, list[Document]] = {}
    for document in documents:
        by_series.setdefault(document.series, []).append(document)
    problems = [
        f"lines of {series!r}, which is not in the state"
        for series in sorted(by_series.keys() - entries.keys())
    ]
    for key, entry in entries.items():
        if line_count(entry.value) or key in by_series:
            problems += check_lines(key, entry.value, by_series.get(key, []))
    return problems
