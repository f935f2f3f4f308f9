"""Transactions on a community's `office.sqlite`.

A folder of an earlier format is migrated in memory. Readers use that copy, so checking a backup
never changes it. The first writer stores the copy.
"""

import os
import sqlite3
from contextlib import ExitStack, closing, contextmanager
from datetime import date
from itertools import count
from threading import Lock
from typing import TYPE_CHECKING

from gridpact.community.database.accounts import agrees_with_journal
from gridpact.community.database.allocations import settle_accounts
from gridpact.community.database.filters import apply_filter, get_hidden
from gridpact.community.database.idle_reader import IdleReader
from gridpact.community.database.journal import select_locked_year
from gridpact.community.database.json_files import archive_json_files, import_json_files
from gridpact.community.database.migrations import (
    FIRST_FORMAT,
    FORMAT,
    apply_migrations,
    select_format,
)
from gridpact.community.database.past_set_offs import ALLOCATIONS_FORMAT, restore_past_set_offs
from gridpact.community.database.versions import (
    DATABASE,
    REVISION,
    read_version,
    record_commit,
    watch_tables,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.core.text.translation import Message
from gridpact.node.storage.errors import store_errors

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

_WRITES = (sqlite3.SQLITE_INSERT, sqlite3.SQLITE_UPDATE, sqlite3.SQLITE_DELETE)
_DAMAGED = Message("The file is damaged. Restore the folder from a backup.")


class _MigratedCopy:
    """The latest database that was migrated for readers, since a page reads it many times."""

    def __init__(self) -> None:
        self._lock, self._numbers = Lock(), count()
        self._source: object = None
        self._address = ""
        self._db: sqlite3.Connection | None = None
        """SQLite frees the copy when its last connection is closed."""

    def connect(self, folder: Path, old: sqlite3.Connection) -> sqlite3.Connection:
        """Connect to the migrated form of a database, on which `old` has a transaction."""
        status = (folder / DATABASE).stat()
        source = folder, _select_revision(old), status.st_ino, status.st_ctime_ns
        with self._lock:
            if source != self._source:
                address = f"file:/office-{next(self._numbers)}?vfs=memdb"
                self._db = _migrate(folder, old, address)
                self._source, self._address = source, address
            return _connect(self._address)

    def discard(self) -> None:
        """Free the copy, so that it keeps no data that is erased later."""
        with self._lock:
            self._source = self._db = None


_migrated = _MigratedCopy()
_idle = IdleReader()


@contextmanager
def read_database(folder: Path) -> Iterator[sqlite3.Connection]:
    """Open a consistent, read-only view of the office's records.

    Raises:
        InputError: the database is missing, outdated or of a newer format.
        StoreError: the disk failed, or the database is damaged.
    """
    hidden = get_hidden(folder)
    version = None if hidden else read_version(folder)  # A filter changes its connection.
    with _explain_errors(folder), ExitStack() as cleanup:
        if db := _idle.take(version):
            cleanup.callback(db.close)
            db.execute("BEGIN")
            _select_revision(db)  # The first query fixes the transaction's view.
        else:
            db = _open_for_reading(folder)
            cleanup.callback(db.close)
            if hidden:
                apply_filter(db, hidden)
            db.execute("PRAGMA query_only = ON")
        yield db
        if version and db.in_transaction:  # A migrated copy has none, and must not be kept.
            _idle.keep(version, db)
            cleanup.pop_all()


@contextmanager
def write_database(folder: Path) -> Iterator[sqlite3.Connection]:
    """Open a transaction that is durable when the block ends, and rolled back if it raises.

    The caller holds the folder's lock. Transactions must not be nested.

    Raises:
        InputError: as `read_database`, or a change violates a constraint.
        StoreError: the disk failed, or the database is damaged.
    """
    with _explain_errors(folder):
        with closing(_open_for_writing(folder)) as db:
            before, written = read_version(folder), watch_tables(db, *_WRITES)
            yield db
            settle_accounts(db, date(select_locked_year(db) + 1, 1, 1))
            db.execute("UPDATE office SET revision = revision + 1")
            revision = _select_revision(db)
            db.execute("COMMIT")
        # After a crash at this point the file lags behind the database, which is harmless.
        write_atomically(folder / REVISION, b"%d\n" % revision, OWNER_ONLY)
        record_commit(before, read_version(folder), frozenset(written))
        archive_json_files(folder)


def migrate_database(folder: Path) -> None:
    """Store the current format in one transaction. The caller holds the folder's lock."""
    with _explain_errors(folder):
        _open_for_writing(folder).close()


def compact_database(folder: Path) -> None:
    """Rewrite the database, since SQLite can leave copies of moved rows in a page's free space."""
    with _explain_errors(folder), closing(_open(folder, "BEGIN")) as db:
        db.execute("COMMIT")
        db.execute("VACUUM")


def _open_for_reading(folder: Path) -> sqlite3.Connection:
    if not _has_database(folder):
        return _migrate(folder, None)
    db = _open(folder, "BEGIN")
    if select_format(db) == FORMAT:
        return db
    with closing(db):
        return _migrated.connect(folder, db)


def _open_for_writing(folder: Path) -> sqlite3.Connection:
    if not _has_database(folder):
        # The rename of the finished file is the commit of the migration.
        with closing(_migrate(folder, None)) as copy:
            write_atomically(folder / DATABASE, copy.serialize(), OWNER_ONLY)
    db = _open(folder, "BEGIN IMMEDIATE")
    if select_format(db) == FORMAT:
        return db
    with closing(db):
        db.execute("COMMIT")
        # SQLite replaces all pages in one transaction. After a rename, a reader of the former file
        # could take the new file's journal for its own, and delete it.
        with closing(_migrate(folder, db)) as copy:
            copy.backup(db)
    _migrated.discard()
    return _open(folder, "BEGIN IMMEDIATE")


def _has_database(folder: Path) -> bool:
    has_revision = (folder / REVISION).exists()  # read first, as a migration writes it last
    if (folder / DATABASE).exists():
        return True
    if has_revision:
        text = Message("The office's database is missing. Restore the folder from a backup.")
        raise InputError([Problem(str(folder / DATABASE), text)])
    return False


def _connect(address: str) -> sqlite3.Connection:
    db = sqlite3.connect(
        address, uri=True, isolation_level=None, timeout=60, check_same_thread=False
    )
    db.row_factory = sqlite3.Row
    db.execute("PRAGMA foreign_keys = ON")
    db.execute("PRAGMA secure_delete = ON")
    return db


def _migrate(
    folder: Path, old: sqlite3.Connection | None, address: str = ":memory:"
) -> sqlite3.Connection:
    """Return a checked copy in the current format; without `old`, of the folder's JSON files."""
    db = _connect(address)
    try:
        if old:
            old.backup(db)
        lacks_allocations = select_format(db) < ALLOCATIONS_FORMAT
        apply_migrations(db)
        if not old:
            import_json_files(db, folder)
        db.execute("BEGIN")
        settle_accounts(db)
        if lacks_allocations:
            restore_past_set_offs(db)
        db.execute("COMMIT")
        if db.execute("PRAGMA foreign_key_check").fetchone() or not agrees_with_journal(db):
            raise InputError([Problem(str(folder / DATABASE), _DAMAGED)])
    except BaseException:
        db.close()
        raise
    return db


def _open(folder: Path, begin: str) -> sqlite3.Connection:
    path = folder / DATABASE
    expected_revision = _read_revision(folder)  # before the database, which may move on meanwhile
    # Readers also ask for write access, which SQLite needs to roll back after a crash.
    db = _connect(f"{path.resolve().as_uri()}?mode={'rw' if os.access(path, os.W_OK) else 'ro'}")
    try:
        # With a rollback journal instead of a WAL, one file is a complete copy and erased
        # personal data is left in no other file. EXTRA makes its commits durable.
        db.execute("PRAGMA synchronous = EXTRA")
        db.execute(begin)
        _check_version(db, path, expected_revision)
    except BaseException:
        db.close()
        raise
    return db


def _read_revision(folder: Path) -> int:
    path = folder / REVISION
    try:
        return int(path.read_bytes())
    except FileNotFoundError:
        return 0
    except ValueError as error:
        raise InputError([Problem(str(path), _DAMAGED)]) from error


def _select_revision(db: sqlite3.Connection) -> int:
    return int(db.execute("SELECT revision FROM office").fetchone()[0])


def _check_version(db: sqlite3.Connection, path: Path, expected_revision: int) -> None:
    version = select_format(db)
    if version > FORMAT:
        text = Message(
            "The database has format {found}, but this gridpact reads up to format {known}. "
            "Upgrade gridpact.",
            found=version,
            known=FORMAT,
        )
    elif version < FIRST_FORMAT:  # an empty file has version 0
        text = _DAMAGED
    elif (revision := _select_revision(db)) < expected_revision:
        text = Message(
            "The database is an outdated copy: it has revision {found}, but the folder has reached "
            "{expected}. Put the latest copy back, or restore the whole folder from a backup.",
            found=revision,
            expected=expected_revision,
        )
    else:
        return
    raise InputError([Problem(str(path), text)])


@contextmanager
def _explain_errors(folder: Path) -> Iterator[None]:
    with store_errors(folder):
        try:
            yield
        except sqlite3.IntegrityError as error:
            text = Message(
                "The office's database would contradict itself ({reason}). Nothing was changed.",
                reason=str(error),
            )
            raise InputError([Problem(str(folder), text)]) from error
