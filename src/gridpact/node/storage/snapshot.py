"""Taking a snapshot of a ledger, and beginning a new ledger folder with one."""

from __future__ import annotations

from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from gridpact.core.codec import CodecError
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.ledger.app.genesis_files import (
    genesis_from_bytes,
    genesis_from_json,
    genesis_hash,
    genesis_to_bytes,
    genesis_to_json,
)
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Document, Entry
from gridpact.ledger.kernel.blocks import Record, record_hash
from gridpact.ledger.kernel.snapshots import (
    Snapshot,
    SnapshotError,
    opened_entries,
    read_snapshot,
    root_of,
    snapshot_bytes,
    snapshot_of,
)
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import RULES
from gridpact.ledger.rules.upgrades import rules_problem
from gridpact.node.storage.base_state import check_lines, line_count
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.history import first_state_of


def snapshot_ledger(folder: Path) -> tuple[bytes, Record]:
    """Take a snapshot of a ledger, private part included; return its bytes and the last record.

    Raises:
        InputError: no ledger there, or one without a block.
        StoreError: the stored state does not have the record's root.
    """
    with closing(LedgerStore.open(folder, writable=False)) as store, store.one_moment():
        tip = store.tip()
        if tip is None:
            raise InputError([Problem(str(folder), "has no block yet; nothing to take")])
        record = store.record(tip[0])
        entries = dict(store.entries())
        data = snapshot_at(store, record, entries)
    if root_of(entries) != record.market_root:
        raise StoreError(f"{folder}: the stored state is damaged; run `gridpact audit {folder}`")
    return data, record


def snapshot_at(store: LedgerStore, record: Record, entries: dict[str, Entry]) -> bytes:
    """Return the file of a snapshot.

    Args:
        store: has the lines that the state commits to.
        record: of the last block.
        entries: the state after it.
    """
    documents = [
        document
        for key, entry in entries.items()
        if line_count(entry.value)
        for document in store.documents(key)
    ]
    snapshot = snapshot_of(
        genesis=genesis_to_bytes(store.genesis),
        record=record,
        entries=entries,
        documents=documents,
        namespaces=LEAVES,
    )
    return snapshot_bytes(snapshot)


@dataclass(frozen=True, slots=True)
class Opened:
    """A snapshot in which everything fits together."""

    genesis: Genesis
    record: Record
    entries: dict[str, Entry]
    documents: list[Document]


def open_snapshot(data: bytes, where: str) -> Opened:
    """Read a snapshot and check it in itself: state, root, lines.

    Raises:
        InputError: it is damaged, cut off, or of a version that this release does not speak.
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
        Document(kept.owner, kept.series, kept.index, kept.salt, kept.data)
        for kept in snapshot.private.documents
    ]
    if wrong := _wrong_lines(entries, documents):
        raise InputError([Problem(where, text) for text in wrong])
    return Opened(genesis, snapshot.public.record, entries, documents)


def restore_ledger(
    data: bytes, folder: Path, *, where: str, genesis: Genesis | None = None, root: str = ""
) -> Record:
    """Begin a ledger folder with a snapshot, after everything in it has been checked.

    Args:
        folder: empty or absent; there as a whole or not at all.
        where: name of the file, for people.
        genesis: what the chain must have started from; any when None.
        root: hash of the block's record in hexadecimal, from a source that the reader trusts; any
            when empty.
    Returns:
        The record of the block that the ledger goes on from.
    Raises:
        InputError: the snapshot is damaged, cut off, of another chain or block, or the folder is
            not empty.
        StoreError: the folder cannot be written.
    """
    opened = open_snapshot(data, where)
    record, entries = opened.record, opened.entries
    problems = []
    if genesis is not None and genesis_hash(genesis) != record.genesis:
        text = f"is of the chain {record.genesis.hex()}, not of {genesis_hash(genesis).hex()}"
        problems.append(Problem(where, text))
    if root and record_hash(record).hex() != root.lower():
        text = f"is of the record {record_hash(record).hex()}, not of {root.lower()}"
        problems.append(Problem(where, text))
    if problems:
        raise InputError(problems)
    store = LedgerStore.restored(
        folder, opened.genesis, record, entries, opened.documents, first_state_of(entries)
    )
    store.close()
    return record


def _genesis_of(snapshot: Snapshot, where: str) -> Genesis:
    """Read the genesis inside a snapshot.

    Raises:
        SnapshotError: it is none, or not the one that the chain is named after.
        InputError: it is of a version that this release does not speak.
    """
    try:
        genesis = genesis_from_bytes(snapshot.genesis)
    except CodecError as error:
        raise SnapshotError(f"its genesis cannot be read: {error}") from error
    if genesis_hash(genesis) != snapshot.public.genesis:
        raise SnapshotError("its genesis is not the one that its chain is named after")
    return genesis_from_json(genesis_to_json(genesis), where)


def _wrong_lines(entries: dict[str, Entry], documents: list[Document]) -> list[str]:
    """Say what is wrong with the lines of bills and credit notes."""
    by_series: dict[str, list[Document]] = {}
    for document in documents:
        by_series.setdefault(document.series, []).append(document)
    found = [
        f"lines of {series!r}, which is not in the state"
        for series in sorted(by_series.keys() - entries.keys())
    ]
    for key, entry in entries.items():
        if line_count(entry.value) or key in by_series:
            found += check_lines(key, entry.value, by_series.get(key, []))
    return found
