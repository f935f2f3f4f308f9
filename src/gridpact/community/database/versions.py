"""Versions of the office's database, and the tables that this program's commits have changed."""

import sqlite3
from collections import deque
from pathlib import Path

from gridpact.community.database.filters import get_hidden

DATABASE = "office.sqlite"
REVISION = "office.revision"
"""File with the number of the last commit, which exposes a lost or outdated database."""


Version = tuple[object, ...]
_commits: deque[tuple[Version, Version, frozenset[str]]] = deque(maxlen=64)
"""The latest commits, the oldest first: the versions around each, and the tables that it wrote."""


def read_version(folder: Path) -> Version | None:
    """Return a value that changes with every commit and restore; None without a database."""
    try:
        revision, status = (folder / REVISION).read_bytes(), (folder / DATABASE).stat()
    except OSError:  # Reading the database explains the error, if it is one.
        return None
    stamp = status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns
    return folder, revision, *stamp, get_hidden(folder)


def record_commit(before: Version | None, after: Version | None, tables: frozenset[str]) -> None:
    """Remember that a commit of this program changed only these tables."""
    if before is not None and after is not None:
        _commits.append((before, after, tables))


def list_written_tables(old: Version, new: Version) -> set[str] | None:
    """Return the tables that changed between two versions; None if another program has written."""
    tables: set[str] = set()
    for before, after, written in tuple(_commits):
        if old == new:
            break
        if before == old:
            old = after
            tables |= written
    return tables if old == new else None


def watch_tables(db: sqlite3.Connection, *actions: int) -> set[str]:
    """Return a set that receives each table on which later statements perform one of `actions`."""
    tables: set[str] = set()

    def note(action: int, table: str | None, *_: object) -> int:
        if table and action in actions:
            tables.add(table)
        return sqlite3.SQLITE_OK

    db.set_authorizer(note)
    return tables
