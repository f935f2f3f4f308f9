"""Queries for parts of the live state and of the archive, for readers that need no more."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING

from gridpact.node.storage.archive_table import TABLE

if TYPE_CHECKING:
    from gridpact.ledger.kernel import Entry
    from gridpact.node.storage.tables import LedgerTables

Row = tuple[str, bytes, bytes]
"""Key, salt and canonical value of an entry."""
_END = "\x7f"
"""Sorts after every character of a key."""
_LIVE = (
    "SELECT key, x'', value FROM state WHERE key >= ?1 AND key < ?2 UNION ALL "
    "SELECT key, salt, value FROM private_state WHERE key >= ?1 AND key < ?2"
)
_ARCHIVED = "SELECT key, salt, value FROM private_archive WHERE erased = x'' AND "


def stream_live(store: LedgerTables, prefix: str) -> Iterator[Row]:
    """Yield the live entries whose keys start with a prefix."""
    return store.stream_rows(_LIVE, prefix, prefix + _END)


def stream_live_except(store: LedgerTables, namespaces: Iterable[str]) -> Iterator[Row]:
    """Yield the live entries outside some namespaces, without visiting the rows of those."""
    first = ""
    for prefix in sorted(f"{name}/" for name in namespaces):
        yield from store.stream_rows(_LIVE, first, prefix)
        first = prefix + _END
    yield from store.stream_rows(_LIVE, first, _END)


def stream_archived(store: LedgerTables, prefix: str) -> Iterator[Row]:
    """Yield the archived entries whose keys start with a prefix, unless they are erased."""
    return _query_archive(store, "key >= ? AND key < ?", prefix, prefix + _END)


def stream_archived_period_bills(store: LedgerTables) -> Iterator[Row]:
    """Yield the archived bills of periods, without visiting a market's daily bills among them."""
    # A period is archived only if each of its bills has an `issued` entry of the same name.
    condition = (
        "key IN (SELECT 'bill' || substr(key, 7) FROM private_archive "
        "WHERE key > 'issued/' AND key < 'issued0')"
    )
    return _query_archive(store, condition)


def decode_rows(
    store: LedgerTables,
    rows: Iterable[Row],
    known: Mapping[str, Entry],
    encoded: Collection[str] = (),
) -> Iterator[tuple[str, Entry]]:
    """Turn rows into entries, as `LedgerTables.entries` does."""
    return store._decode_rows(rows, known, encoded)  # noqa: SLF001 - this module extends the tables


def _query_archive(store: LedgerTables, condition: str, *values: str) -> Iterator[Row]:
    if list(store.stream_rows("SELECT 1 FROM sqlite_master WHERE name = ?", TABLE)):
        yield from store.stream_rows(_ARCHIVED + condition, *values)
