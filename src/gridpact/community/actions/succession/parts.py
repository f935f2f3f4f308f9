"""The import transactions that carry a ledger's state to its successor."""

import shutil
from itertools import groupby, islice
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.creation import LIMITS
from gridpact.core.codec import Wire, decode, encode
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import OWNER_ONLY, sync_folder, write_durably
from gridpact.core.model import Verdict
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.kernel.key_parts import parse_namespace
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.succession.carry_over import PARTIES, commit_to, compute_root
from gridpact.ledger.succession.types import (
    IMPORT,
    NOTHING,
    CarriedEntries,
    CarriedEntry,
    CarriedRow,
    ImportState,
    PendingImport,
)
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.storage.row_streams import stream_archive_by_owner
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
    from pathlib import Path

    from gridpact.ledger.kernel import Entry
    from gridpact.node.storage.store import LedgerStore

_HEADROOM_BYTES = 1024
"""Space for the rest of an envelope, or for a payload's salt."""
_IMPORT_S = 120
_PARTS_AT_ONCE = 8
"""Import transactions per block, which keeps a block below 2 MB."""
_IMPORT_ATTEMPTS = 3


class Part(Wire, frozen=True):
    """One import transaction."""

    body: ImportState
    payload: CarriedEntries


class Parts(Wire, frozen=True):
    """All import transactions in order, as version 0.4 stored them for an unfinished move."""

    root: bytes
    archived: bytes
    parts: list[Part]


class Roots(NamedTuple):
    """The roots of the carried entries."""

    root: bytes
    archived: bytes
    """Root hash over the archived entries only, which are imported after the live ones."""


def divide_entries(
    store: LedgerStore, entries: Mapping[str, Entry], keys: Sequence[str], folder: Path | None
) -> Roots:
    """Pack live and archived ledger entries into import transactions that never mix members.

    Args:
        folder: is replaced by one file for each transaction; with None, nothing is written.

    Raises:
        InputError: a single entry with its lines exceeds a transaction.
    """
    if folder is not None:
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(mode=0o700)
    # Each part names the root of those after it, so they are built from the last.
    live = (_add_lines(store, k, entries[k].salt, entries[k].encoded) for k in reversed(keys))
    rows = (
        CarriedRow(
            _add_lines(store, row.key, row.salt, row.value), row.period, row.index, row.erased
        )
        for row in stream_archive_by_owner(store)
    )
    root = NOTHING
    for owner, chunk in _fill(rows, lambda row: (_get_owner(row.entry), False)):
        root = save_part(
            folder, Part(ImportState(owner, [], root), CarriedEntries([], chunk[::-1]))
        )
    archived = root
    for owner, items in _fill(live, lambda item: (_get_owner(item), _is_party(item))):
        parties, others = (items[::-1], []) if _is_party(items[0]) else ([], items[::-1])
        root = save_part(
            folder, Part(ImportState(owner, parties, root), CarriedEntries(others, []))
        )
    if folder is not None:
        sync_folder(folder)
    return Roots(root, archived)


def save_part(folder: Path | None, part: Part) -> bytes:
    """Store a part under the root that a successor has when it is due, and return that root."""
    payload = part.payload
    items: list[CarriedEntry | CarriedRow] = [
        *part.body.parties,
        *payload.entries,
        *payload.archived,
    ]
    root = compute_root([*map(commit_to, items)], part.body.rest)
    if folder is not None:
        write_durably(folder / root.hex(), encode(part), OWNER_ONLY)
    return root


def read_parts(folder: Path, root: bytes) -> Iterator[Part]:
    """Yield the stored parts in order, from the one with this root on."""
    while root != NOTHING:
        part = decode(Part, (folder / root.hex()).read_bytes())
        yield part
        root = part.body.rest


def import_parts(ledger: Path, folder: Path, author: Author) -> None:
    """Send the stored parts that a successor still lacks."""
    failures = 0
    while True:
        with read_ledger(ledger) as view:
            pending = view.get(IMPORT, PendingImport)
        if pending is None:
            return
        written = [
            TransactionRequest(author, Kind.IMPORT_STATE, part.body, part.payload)
            for part in islice(read_parts(folder, pending.root), _PARTS_AT_ONCE)
        ]
        # Validators may still commit the transactions of a killed run, in place of these.
        if rejections := set(send(ledger, written, _IMPORT_S)) - {Verdict.ACCEPTED}:
            failures += 1
            if failures == _IMPORT_ATTEMPTS:
                raise StoreError(f"{ledger}: rejected the import: {min(rejections).name}")


def _add_lines(store: LedgerStore, key: str, salt: bytes, value: bytes) -> CarriedEntry:
    lines = store.documents(key) if salt else []  # only personal entries have any
    return CarriedEntry(key, salt, value, [(line.salt, line.data) for line in lines])


def _get_owner(item: CarriedEntry) -> str:
    return owner_of(item.key) if item.salt else ""


def _is_party(item: CarriedEntry) -> bool:
    return parse_namespace(item.key) in PARTIES


def _fill[Item: (CarriedEntry, CarriedRow)](
    items: Iterable[Item], classify: Callable[[Item], tuple[str, bool]]
) -> Iterator[tuple[str, list[Item]]]:
    """Split carried entries into chunks that fit a transaction; yield each with its owner.

    Args:
        classify: returns an item's owner, and whether it goes into the body, not the payload.
    """
    for (owner, is_body), group in groupby(items, classify):
        max_bytes = (LIMITS.envelope_bytes if is_body else LIMITS.payload_bytes) - _HEADROOM_BYTES
        chunk: list[Item] = []
        free_bytes = max_bytes
        for item in group:
            if (size := len(encode(item))) > max_bytes:
                text = (
                    f"has {size} bytes, but a transaction carries at most {max_bytes}, so it "
                    "cannot be moved"
                )
                raise InputError([Problem(commit_to(item)[0], text)])
            if size > free_bytes:
                yield owner, chunk
                chunk, free_bytes = [], max_bytes
            chunk.append(item)
            free_bytes -= size
        yield owner, chunk
