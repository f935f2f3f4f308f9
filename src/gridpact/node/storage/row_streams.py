"""Queries that read a large table one row at a time, for audits and exports."""

from collections.abc import Collection, Iterator

from gridpact.ledger.kernel.archive import ArchivedEntry
from gridpact.node.storage.archive_table import TABLE
from gridpact.node.storage.tables import LedgerTables


def stream_state(store: LedgerTables, table: str) -> Iterator[tuple[str, bytes, bytes, bool]]:
    """Yield key, salt and value of `state` or `base_state`, and whether the row is a public one."""
    query = (
        f"SELECT key, x'', value, true FROM {table} UNION ALL "  # noqa: S608
        f"SELECT key, salt, value, false FROM private_{table}"
    )
    return store.stream_rows(query)


def stream_archive(store: LedgerTables, skipped: Collection[str] = ()) -> Iterator[ArchivedEntry]:
    """Yield the archived entries by period and index, except for those of some periods."""
    if not _has_archive(store):
        return
    # Only the keys are sorted, or SQLite would copy all values into a temporary file.
    marks = ", ".join("?" * len(skipped))
    query = f"SELECT key FROM {TABLE} WHERE period NOT IN ({marks}) ORDER BY period, idx"  # noqa: S608
    for (key,) in store.stream_rows(query, *skipped):
        for row in store.stream_rows("SELECT * FROM private_archive WHERE key = ?", key):
            yield ArchivedEntry(*row)


def stream_archive_by_owner(store: LedgerTables) -> Iterator[ArchivedEntry]:
    """Yield the archived entries so that those of one owner follow each other."""
    if not _has_archive(store):
        return
    order = "salt = x'', substr(key, instr(key, '/')) DESC, key"
    for (key,) in store.stream_rows(f"SELECT key FROM {TABLE} ORDER BY {order}"):  # noqa: S608
        for row in store.stream_rows("SELECT * FROM private_archive WHERE key = ?", key):
            yield ArchivedEntry(*row)


def stream_owned(store: LedgerTables, owner: str) -> Iterator[tuple[str, bytes, bytes]]:
    """Yield key, salt and value of an owner's live and archived entries, unless they are erased."""
    rows = "SELECT key, x'', value FROM state UNION ALL SELECT * FROM private_state"
    if _has_archive(store):
        rows += " UNION ALL SELECT key, salt, value FROM private_archive WHERE erased = x''"
    is_owned = "substr(key || '/', instr(key, '/'), length(?1)) = ?1"
    return store.stream_rows(f"SELECT * FROM ({rows}) WHERE {is_owned}", f"/{owner}/")  # noqa: S608


def _has_archive(store: LedgerTables) -> bool:
    return bool(list(store.stream_rows("SELECT 1 FROM sqlite_master WHERE name = ?", TABLE)))


class EventCursor:
    """Reads the events of ascending blocks in one pass, because their height has no index."""

    def __init__(self, store: LedgerTables, first_height: int) -> None:
        query = "SELECT height, subject, verdict FROM events WHERE height >= ? ORDER BY height, seq"
        self._rows = store.stream_rows(query, first_height)
        self._next = next(self._rows, None)

    def read(self, height: int) -> list[tuple[str, int]]:
        """Return subject and verdict of a block's events, and skip those of earlier blocks."""
        events = []
        while self._next is not None and self._next[0] <= height:
            if self._next[0] == height:
                events.append(self._next[1:])
            self._next = next(self._rows, None)
        return events
