"""The connection of the latest read of the office's database, which the next read can use again.

SQLite parses the schema for each new connection, and that takes longer than most queries.
"""

import os
import sqlite3
from threading import Lock

from gridpact.community.database.versions import Version


class IdleReader:
    """At most one connection, which has no transaction, and the version of the file that it read.

    Any change to the file retires the connection, because SQLite might not notice that another
    program has copied a backup over it.
    """

    def __init__(self) -> None:
        self._lock = Lock()
        self._idle: tuple[Version, sqlite3.Connection] | None = None
        # A connection must not cross a fork, and neither may a lock that another thread holds.
        os.register_at_fork(
            before=self._prepare_fork,
            after_in_parent=self._lock.release,
            after_in_child=self._lock.release,
        )

    def take(self, version: Version | None) -> sqlite3.Connection | None:
        """Return the connection if it belongs to this version of the file, and else close it."""
        with self._lock:
            if self._idle is None or self._idle[0] != version:
                self._close()
                return None
            _, db = self._idle
            self._idle = None
            return db

    def keep(self, version: Version, db: sqlite3.Connection) -> None:
        """End a connection's transaction, and store it in place of the former one."""
        db.set_authorizer(None)
        db.rollback()
        db.execute("PRAGMA shrink_memory")  # Cached pages would keep data that is erased later.
        with self._lock:
            self._close()
            self._idle = version, db

    def _prepare_fork(self) -> None:
        self._lock.acquire()
        self._close()

    def _close(self) -> None:
        if self._idle is not None:
            self._idle[1].close()
            self._idle = None
