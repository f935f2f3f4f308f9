"""Online backup of a ledger or another SQLite database."""

import sqlite3
from contextlib import closing
from typing import TYPE_CHECKING

from gridpact.core.files import OWNER_ONLY, write_durably
from gridpact.ledger.kernel.statemap import compute_map_root
from gridpact.node.engine.local import PACKED_NAMESPACES
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.integrity import check_root, check_soundness
from gridpact.node.storage.store import DATABASE, GENESIS, LedgerStore

if TYPE_CHECKING:
    from pathlib import Path


def copy_database(database: Path, target: Path) -> None:
    """Make a consistent copy of an SQLite database while other threads or processes use it.

    A plain copy would not do even for a database that is only being read: closing any descriptor
    of a file cancels all locks that the process holds on it, and so lets a second writer in.

    Args:
        target: a file that does not exist yet.

    Raises:
        StoreError: the write failed, or the database is corrupt.
    """
    with store_errors(target.parent):
        write_durably(target, b"", OWNER_ONLY)
        with closing(sqlite3.connect(target)) as copy, store_errors(database.parent):
            # Only a writer can roll back the journal of a killed program.
            has_journal = database.with_name(f"{database.name}-journal").exists()
            address = f"{database.resolve().as_uri()}?mode={'rw' if has_journal else 'ro'}"
            with closing(sqlite3.connect(address, uri=True)) as original:
                original.backup(copy)


def copy_ledger(ledger: Path, target: Path) -> int:
    """Make a consistent copy of a ledger, check its pages and its state, and return its height.

    Args:
        target: a folder that does not exist yet.

    Raises:
        StoreError: the write failed, or the ledger is corrupt.
    """
    with store_errors(target):
        target.mkdir()
        write_durably(target / GENESIS, (ledger / GENESIS).read_bytes())
    copy_database(ledger / DATABASE, target / DATABASE)
    return check_ledger(target)


def check_ledger(copy: Path) -> int:
    """Check the pages and the state of a ledger that nobody else uses, and return its height.

    Raises:
        StoreError: the ledger is corrupt.
    """
    with closing(LedgerStore.open(copy)) as store:
        check_soundness(store, all_pages=True)
        # A server makes its backups beside a running engine, so no second state is loaded here.
        entries = store.entries(encoded=PACKED_NAMESPACES)
        contents = ((key.encode(), entry.content()) for key, entry in entries)
        check_root(store, compute_map_root(contents))
        return store.height()
