"""Verification of archived entries against the roots in the state, for audits and snapshots."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from itertools import groupby
from typing import cast

from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.archive.types import ARCHIVED_NAMESPACES
from gridpact.ledger.kernel import Entry, Privacy, owner_of
from gridpact.ledger.kernel.archive import ARCHIVE, Archive, ArchivedEntry, archive_key
from gridpact.ledger.kernel.snapshots import SnapshotError, entry_of
from gridpact.ledger.kernel.trees import EMPTY_TREE, Frontier
from gridpact.ledger.rules.keys import closure_key


def verify_archive(
    state: Mapping[str, Entry],
    rows: Iterable[ArchivedEntry],
    report: Callable[[str], None],
    skipped: Collection[str] = (),
) -> Iterator[tuple[ArchivedEntry, Entry | None]]:
    """Yield each valid row with its entry, or None if it is erased, and check the periods' roots.

    Args:
        rows: sorted by period and index.
        report: called with each problem, after the last row of its period.
        skipped: periods whose rows are left out.
    """
    keys = {key for key in state if key.startswith(f"{ARCHIVE}/")} - set(map(archive_key, skipped))
    roots = {key: cast(Archive, state[key].value) for key in sorted(keys)}
    for key, archived in groupby(rows, lambda row: archive_key(row.period)):
        yield from _verify_period(state, key, roots.pop(key, Archive(0, [])), archived, report)
    for key, archive in roots.items():
        yield from _verify_period(state, key, archive, (), report)


def _verify_period(
    state: Mapping[str, Entry],
    key: str,
    archive: Archive,
    rows: Iterable[ArchivedEntry],
    report: Callable[[str], None],
) -> Iterator[tuple[ArchivedEntry, Entry | None]]:
    tree = Frontier()
    is_numbered = True
    problems = []
    for row in rows:
        is_numbered &= row.index == tree.count
        tree = tree.append(row.compute_leaf())
        try:
            yield row, open_archived_row(state, row)
        except SnapshotError as error:
            problems.append(f"{key}: {error}")
    if tree.count != archive.entries:
        problems = [f"{key} has {tree.count} entries, but the state commits to {archive.entries}"]
    elif not is_numbered or tree.root() != archive.compute_root():
        problems = [f"the entries of {key} do not match its root: one of them was changed"]
    for text in problems:
        report(text)


def open_archived_row(state: Mapping[str, Entry], row: ArchivedEntry) -> Entry | None:
    """Decode an archived entry; return None if its account is closed."""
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
