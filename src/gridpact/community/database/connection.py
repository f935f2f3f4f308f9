"""Transactions on a community's `office.sqlite`.

A folder of format 1 has JSON files instead. Readers get a database in memory that is filled from
them, and the first writer migrates the folder.
"""

from __future__ import annotations

import os
import sqlite3
from contextlib import closing, contextmanager
from typing import TYPE_CHECKING

from gridpact.community.database import (
    bank,
    batches,
    invoices,
    journal,
    mandates,
    members,
    other_entries,
    reminders,
    sales,
)
from gridpact.community.database.migration import archive_json_files, import_json_files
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

FORMAT = 2
"""Format of the community folder, stored as SQLite's `user_version`."""
_WRITES = (sqlite3.SQLITE_INSERT, sqlite3.SQLITE_UPDATE, sqlite3.SQLITE_DELETE)
_SCHEMA = f"""
PRAGMA user_version = {FORMAT};
CREATE TABLE office (
    revision INTEGER NOT NULL,      -- number of commits
    ledger_height INTEGER NOT NULL, -- a block that the ledger had reached, and its hash
    record_hash BLOB NOT NULL
) STRICT;
INSERT INTO office VALUES (0, 0, x'');
"""  # noqa: S608 - no input in it


@contextmanager
def read_database(folder: Path) -> Iterator[sqlite3.Connection]:
    """Open a consistent, read-only view of the office's records.

    Raises:
        InputError: the database is missing, outdated or of a newer format.
        StoreError: the disk failed, or the database is damaged.
    """
    with _explain_errors(folder):
        db = _open(folder, "BEGIN") if _is_migrated(folder) else _build_in_memory(folder)
        with closing(db):
            db.execute("PRAGMA query_only = ON")
            yield db


@contextmanager
def write_database(folder: Path) -> Iterator[sqlite3.Connection]:
    """Open a transaction that is durable when the block ends, and rolled back if it raises.

    The caller holds the folder's lock. Transactions must not be nested.

    Raises:
        InputError: as `read_database`, or a change violates a constraint.
        StoreError: the disk failed, or the database is damaged.
    """
    with _explain_errors(folder):
        if not _is_migrated(folder):
            # The rename of the finished file is the commit of the migration.
            with closing(_build_in_memory(folder)) as db:
                write_atomically(folder / DATABASE, db.serialize(), OWNER_ONLY)
        with closing(_open(folder, "BEGIN IMMEDIATE")) as db:
            before, written = read_version(folder), watch_tables(db, *_WRITES)
            yield db
            db.execute("UPDATE office SET revision = revision + 1")
            (revision,) = db.execute("SELECT revision FROM office").fetchone()
            db.execute("COMMIT")
        # After a crash at this point the file lags behind the database, which is harmless.
        write_atomically(folder / REVISION, b"%d\n" % revision, OWNER_ONLY)
        record_commit(before, read_version(folder), frozenset(written))
        archive_json_files(folder)


def compact_database(folder: Path) -> None:
    """Rewrite the database, since SQLite can leave copies of moved rows in a page's free space."""
    with _explain_errors(folder), closing(_open(folder, "BEGIN")) as db:
        db.execute("COMMIT")
        db.execute("VACUUM")


def _is_migrated(folder: Path) -> bool:
    has_revision = (folder / REVISION).exists()  # read first, as a migration writes it last
    if (folder / DATABASE).exists():
        return True
    if has_revision:
        text = Message("The office's database is missing. Restore the folder from a backup.")
        raise InputError([Problem(str(folder / DATABASE), text)])
    return False


def _connect(address: str) -> sqlite3.Connection:
    db = sqlite3.connect(address, uri=True, isolation_level=None, timeout=60)
    db.row_factory = sqlite3.Row
    db.execute("PRAGMA foreign_keys = ON")
    return db


def _build_in_memory(folder: Path) -> sqlite3.Connection:
    db = _connect(":memory:")
    try:
        tables = (members, mandates, invoices, batches, bank, journal, other_entries, reminders)
        db.executescript(_SCHEMA + "".join(module.SCHEMA for module in (*tables, sales)))
        import_json_files(db, folder)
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
        db.execute("PRAGMA secure_delete = ON")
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
        text = Message("The file is damaged. Restore the folder from a backup.")
        raise InputError([Problem(str(path), text)]) from error


def _check_version(db: sqlite3.Connection, path: Path, expected_revision: int) -> None:
    (version,) = db.execute("PRAGMA user_version").fetchone()
    if version > FORMAT:
        text = Message(
            "The database has format {found}, but this gridpact reads up to format {known}. "
            "Upgrade gridpact.",
            found=version,
            known=FORMAT,
        )
    elif version < FORMAT:  # an empty file has version 0
        text = Message("The file is damaged. Restore the folder from a backup.")
    elif (revision := db.execute("SELECT revision FROM office").fetchone()[0]) < expected_revision:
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
                "The office's records would contradict each other ({reason}). Nothing was changed.",
                reason=str(error),
            )
            raise InputError([Problem(str(folder), text)]) from error
