"""The import transactions that carry a ledger's state to its successor."""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING, TypeVar

from gridpact.community.creation import LIMITS
from gridpact.core.codec import Wire, encode
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.kernel.key_parts import parse_namespace
from gridpact.ledger.succession.carry_over import PARTIES, commit_to, compute_root
from gridpact.ledger.succession.types import (
    NOTHING,
    CarriedEntries,
    CarriedEntry,
    CarriedRow,
    ImportState,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

    from gridpact.ledger.kernel import Entry
    from gridpact.node.storage.store import LedgerStore

_Item = TypeVar("_Item", CarriedEntry, CarriedRow)
_HEADROOM_BYTES = 1024
"""Space for the rest of an envelope, or for a payload's salt."""


class Part(Wire, frozen=True):
    """One import transaction."""

    body: ImportState
    payload: CarriedEntries


class Parts(Wire, frozen=True):
    """All import transactions of a move, in order."""

    root: bytes
    archived: bytes
    """Root hash over the archived entries only, which are imported after the live ones."""
    parts: list[Part]


def divide_entries(store: LedgerStore, entries: Mapping[str, Entry], keys: Sequence[str]) -> Parts:
    """Pack live and archived ledger entries into import transactions that never mix members.

    Raises:
        InputError: a single entry with its lines exceeds a transaction.
    """
    live = [_add_lines(store, key, entries[key].salt, entries[key].encoded) for key in keys]
    rows = [
        CarriedRow(
            _add_lines(store, row.key, row.salt, row.value), row.period, row.index, row.erased
        )
        for row in store.read_archive()
    ]
    rows.sort(key=lambda row: _get_owner(row.entry))
    root, parts = NOTHING, []
    # Each part names the root of those after it, so they are built from the last.
    for owner, chunk in reversed([*_fill(rows, lambda row: (_get_owner(row.entry), False))]):
        parts.append(Part(ImportState(owner, [], root), CarriedEntries([], chunk)))
        root = compute_root([*map(commit_to, chunk)], root)
    archived = root
    for owner, items in reversed([*_fill(live, lambda item: (_get_owner(item), _is_party(item)))]):
        parties, others = (items, []) if _is_party(items[0]) else ([], items)
        parts.append(Part(ImportState(owner, parties, root), CarriedEntries(others, [])))
        root = compute_root([*map(commit_to, items)], root)
    return Parts(root, archived, parts[::-1])


def _add_lines(store: LedgerStore, key: str, salt: bytes, value: bytes) -> CarriedEntry:
    lines = store.documents(key) if salt else []  # only personal entries have any
    return CarriedEntry(key, salt, value, [(line.salt, line.data) for line in lines])


def _get_owner(item: CarriedEntry) -> str:
    return owner_of(item.key) if item.salt else ""


def _is_party(item: CarriedEntry) -> bool:
    return parse_namespace(item.key) in PARTIES


def _fill(
    items: Iterable[_Item], classify: Callable[[_Item], tuple[str, bool]]
) -> Iterator[tuple[str, list[_Item]]]:
    """Split carried entries into chunks that fit a transaction; yield each with its owner.

    Args:
        classify: returns an item's owner, and whether it goes into the body, not the payload.
    """
    for (owner, is_body), group in groupby(items, classify):
        max_bytes = (LIMITS.envelope_bytes if is_body else LIMITS.payload_bytes) - _HEADROOM_BYTES
        chunk: list[_Item] = []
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
