"""Verification of archived entries against the roots in the state, for audits and snapshots."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping

from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.archive.types import ARCHIVED_NAMESPACES
from gridpact.ledger.kernel import Entry, Privacy, owner_of
from gridpact.ledger.kernel.archive import Archive, ArchivedEntry, archive_key
from gridpact.ledger.kernel.snapshots import SnapshotError, entry_of
from gridpact.ledger.kernel.trees import EMPTY_TREE, merkle_root
from gridpact.ledger.rules.keys import closure_key


def open_archive(
    state: Mapping[str, Entry], rows: Iterable[ArchivedEntry], report: Callable[[str], None]
) -> dict[str, Entry]:
    """Return the archived entries that are not erased, after checking all against the state.

    Args:
        report: called with each problem; the entries are complete only if there was none.
    """
    by_archive: dict[str, list[ArchivedEntry]] = defaultdict(list)
    for row in rows:
        by_archive[archive_key(row.period)].append(row)
    roots = {key: entry.value for key, entry in state.items() if isinstance(entry.value, Archive)}
    entries: dict[str, Entry] = {}
    for key in sorted(by_archive.keys() | roots.keys()):
        archive, archived = roots.get(key, Archive(0, [])), by_archive[key]
        archived.sort(key=lambda row: row.index)
        if len(archived) != archive.entries:
            report(f"{key} has {len(archived)} entries, but the state commits to {archive.entries}")
        elif [row.index for row in archived] != list(range(len(archived))) or (
            merkle_root([row.compute_leaf() for row in archived]) != archive.compute_root()
        ):
            report(f"the entries of {key} do not match its root: one of them was changed")
        else:
            for row in archived:
                try:
                    if (entry := _open_row(state, row)) is not None:
                        entries[row.key] = entry
                except SnapshotError as error:
                    report(f"{key}: {error}")
    return entries


def _open_row(state: Mapping[str, Entry], row: ArchivedEntry) -> Entry | None:
    """Decode an archived entry after its Merkle check; return None if its account is closed."""
    namespace, slash, _ = row.key.partition("/")
    if not slash or namespace not in ARCHIVED_NAMESPACES:
        raise SnapshotError(f"{row.key!r} is of a type that is never archived")
    if LEAVES[namespace].privacy is Privacy.OWNED and closure_key(owner_of(row.key)) in state:
        if row.salt or row.value or len(row.erased) != len(EMPTY_TREE):
            raise SnapshotError(f"{row.key!r} is not erased, although its account is closed")
        return None
    if row.erased:
        raise SnapshotError(f"{row.key!r} is erased, although no account was closed for it")
    return entry_of(LEAVES, row.key, row.salt, row.value)
