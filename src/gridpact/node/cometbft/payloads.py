"""Storage beside CometBFT's blocks: uncommitted payloads and the mapping of heights.

Payloads arrive before their envelopes are committed and wait in a bounded in-memory pool. A block's
payloads are made durable here before this node votes for it, and are deleted once the ledger has
them.

CometBFT counts empty blocks and the ledger does not. CometBFT's height is therefore
written here before the ledger advances. A crash in between leaves an unused row, because rows are
looked up by the ledger's own last height.
"""

import sqlite3
from collections.abc import Iterable
from pathlib import Path

from gridpact.core.errors import StoreError, invariant
from gridpact.node.storage.errors import store_errors

WAITING_MAX = 100_000
WAITING_BYTES_MAX = 256 * 2**20
"""Limits of the in-memory pool; a payload that does not fit is fetched when a block needs it."""
Item = tuple[bytes, bytes]
"""(envelope, payload)"""
_SCHEMA = """
CREATE TABLE IF NOT EXISTS payloads (
  id BLOB PRIMARY KEY, envelope BLOB NOT NULL, sealed BLOB NOT NULL
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS heights (ledger INTEGER PRIMARY KEY, cometbft INTEGER NOT NULL);
"""


class Payloads:
    """Payloads by transaction id, and CometBFT heights by ledger height."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._waiting: dict[bytes, Item] = {}
        self._waiting_bytes = 0
        self._durable: set[bytes] = set()
        self._done: list[bytes] = []
        """Ids whose rows are deleted with the next write."""
        with store_errors(path):
            self._db = sqlite3.connect(path, isolation_level="IMMEDIATE", timeout=10)
            self._db.execute("PRAGMA journal_mode = WAL")
            self._db.execute("PRAGMA synchronous = FULL")
            self._db.executescript(_SCHEMA)
            for transaction_id, *item in self._db.execute("SELECT * FROM payloads"):
                self.take(transaction_id, *item)
                self._durable.add(transaction_id)

    def close(self) -> None:
        """Close the database."""
        self._db.close()

    def has_room(self, size: int) -> bool:
        """Return whether the pool can hold one more payload of this size."""
        waiting = self._waiting_bytes + size
        return len(self._waiting) < WAITING_MAX and waiting <= WAITING_BYTES_MAX

    def take(self, transaction_id: bytes, envelope: bytes, sealed: bytes) -> None:
        """Add a payload to the in-memory pool."""
        if transaction_id in self._waiting:
            return
        self._waiting[transaction_id] = (envelope, sealed)
        self._waiting_bytes += len(sealed)

    def get(self, transaction_id: bytes) -> Item | None:
        """Return the (envelope, payload) of a pending transaction, if it is here."""
        return self._waiting.get(transaction_id)

    def list_envelopes(self) -> list[tuple[bytes, bytes]]:
        """Return the id and envelope of each pending transaction."""
        return [(key, envelope) for key, (envelope, _) in self._waiting.items()]

    def keep(self, ids: Iterable[bytes], ledger: int, cometbft: int) -> None:
        """Atomically persist pending payloads and the CometBFT height for a ledger height.

        Raises:
            StoreError: the disk is full or the database corrupt; nothing was changed.
        """
        new = [
            (key, *self._waiting[key])
            for key in ids
            if key in self._waiting and key not in self._durable
        ]
        if not new and self.cometbft_height(ledger) == cometbft:
            return
        done = [(key,) for key in self._done]
        with store_errors(self._path), self._db:  # in one transaction
            self._db.executemany("DELETE FROM payloads WHERE id = ?", done)
            self._db.executemany("REPLACE INTO payloads VALUES (?, ?, ?)", new)
            # `ledger` may be that of a proposal, and the tip's height is found by its parent's row.
            self._db.execute("DELETE FROM heights WHERE ledger < ?", (ledger - 2,))
            self._db.execute("REPLACE INTO heights VALUES (?, ?)", (ledger, cometbft))
        self._done.clear()
        self._durable.update(row[0] for row in new)

    def wipe(self) -> None:
        """Delete the rows of dropped payloads, and rewrite the files without their bytes.

        Raises:
            StoreError: the disk is full, or another program is reading the database.
        """
        with store_errors(self._path):
            with self._db:
                done = [(key,) for key in self._done if key not in self._durable]
                self._db.executemany("DELETE FROM payloads WHERE id = ?", done)
            self._done.clear()
            self._db.execute("VACUUM")
            is_busy, _, _ = self._db.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchone()
        if is_busy:
            raise StoreError(f"{self._path}: another program is reading this file; close it")

    def cometbft_height(self, ledger: int) -> int | None:
        """Return the last height of CometBFT at which the ledger had this height."""
        with store_errors(self._path):
            query = "SELECT cometbft FROM heights WHERE ledger = ?"
            row = self._db.execute(query, (ledger,)).fetchone()
        return None if row is None else int(row[0])

    def drop(self, ids: Iterable[bytes]) -> None:
        """Remove the payloads of committed or rejected transactions."""
        for transaction_id in ids:
            _, sealed = self._waiting.pop(transaction_id, (b"", b""))
            self._waiting_bytes -= len(sealed)
            if transaction_id in self._durable:
                self._durable.remove(transaction_id)
                self._done.append(transaction_id)
        invariant(self._waiting_bytes >= 0, "the size of the pending payloads is negative")
