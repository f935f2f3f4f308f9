"""Copy a ledger, or another database, while another process may write it."""

from __future__ import annotations

import sqlite3
from contextlib import closing
from typing import TYPE_CHECKING

from gridpact.core.files import OWNER_ONLY, write_durably
from gridpact.node.engine.identity import stored_engine
from gridpact.node.engine.local import LiveLedger
from gridpact.node.storage.store import DATABASE, GENESIS, LedgerStore
from gridpact.node.storage.tables import translated

if TYPE_CHECKING:
    from pathlib import Path


def copy_database(database: Path, target: Path) -> None:
    """Copy an SQLite database as it is at one moment, while others read and write it.

    Args:
        target: a file that is not there.
    Raises:
        StoreError: the disk refused, or has damaged the database.
    """
    with translated(target.parent):
        write_durably(target, b"", OWNER_ONLY)
        with closing(sqlite3.connect(target)) as copy, translated(database.parent):
            address = f"{database.resolve().as_uri()}?mode=ro"
            with closing(sqlite3.connect(address, uri=True)) as original:
                original.backup(copy)


def copy_ledger(ledger: Path, target: Path) -> int:
    """Copy a ledger as it is at one moment, and open the copy as a node does; return its height.

    Args:
        target: a folder that is not there.
    Raises:
        StoreError: the disk refused, or has damaged the ledger.
    """
    with translated(target):
        target.mkdir()
        write_durably(target / GENESIS, (ledger / GENESIS).read_bytes())
    copy_database(ledger / DATABASE, target / DATABASE)
    with closing(LedgerStore.open(target)) as store:
        return LiveLedger(store, stored_engine(store)).application.height
