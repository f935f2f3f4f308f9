"""Shortcuts for the office's database, whose schema costs SQLite more time than most queries."""

import os
import sqlite3
from collections import OrderedDict
from contextlib import closing, contextmanager, suppress
from functools import cache
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch
from urllib.parse import urlsplit
from urllib.request import url2pathname
from weakref import WeakSet

from gridpact.community.database import connection
from gridpact.community.database.migrations import apply_migrations

IDLE_MAX = 4
_idle = OrderedDict()
"""Connections that readers have closed, by the state of their file, with the oldest first."""


class _ReusableConnection(sqlite3.Connection):
    """Keeps its parsed schema when a reader closes it, but no lock, cursor or page."""

    key: tuple
    cursors: WeakSet | None
    """None while the connection is idle."""

    def execute(self, *arguments):
        if self.cursors is None:
            raise sqlite3.ProgrammingError("Cannot operate on a closed database.")
        cursor = super().execute(*arguments)
        self.cursors.add(cursor)
        return cursor

    def close(self):
        if not self.execute("PRAGMA query_only").fetchone()[0]:
            super().close()
            return
        for cursor in self.cursors:
            cursor.close()
        self.set_authorizer(None)
        self.rollback()
        self.executescript("PRAGMA query_only = OFF; PRAGMA shrink_memory")
        self.cursors = None
        if _idle.setdefault(self.key, self) is not self:
            super().close()
        if len(_idle) > IDLE_MAX:
            with suppress(KeyError):  # Other threads have taken them meanwhile.
                sqlite3.Connection.close(_idle.popitem(last=False)[1])


def _connect(address, **options):
    try:
        status = Path(url2pathname(urlsplit(address).path)).stat()
    except OSError:  # The database is in memory, or SQLite reports the error.
        return sqlite3.connect(address, **options)
    # A file that was written, damaged or replaced gets a new connection, and so does a fork.
    key = os.getpid(), address, status.st_ino, status.st_size, status.st_ctime_ns
    db = _idle.pop(key, None) or sqlite3.connect(address, factory=_ReusableConnection, **options)
    db.key, db.cursors = key, WeakSet()
    return db


@cache
def _build_empty_database():
    with closing(connection._connect(":memory:")) as db:
        apply_migrations(db)
        return db.serialize()


def _apply_migrations(db):
    if not db.execute("PRAGMA page_count").fetchone()[0]:
        db.deserialize(_build_empty_database())
    apply_migrations(db)


@contextmanager
def reuse_databases():
    """Reuse readers' connections to unchanged files, and build the empty database only once."""
    module = SimpleNamespace(**vars(sqlite3) | {"connect": _connect})
    with patch.multiple(connection, sqlite3=module, apply_migrations=_apply_migrations):
        yield
