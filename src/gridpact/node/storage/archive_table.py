"""The table of archived entries. It is created with the first, so other ledgers stay unchanged."""

import sqlite3
from collections.abc import Iterable, Sequence

import msgspec

from gridpact.ledger.kernel.archive import ArchivedEntry

TABLE = "private_archive"
CREATE = """CREATE TABLE private_archive (
  key TEXT PRIMARY KEY, period TEXT NOT NULL, idx INTEGER NOT NULL, salt BLOB NOT NULL,
  value BLOB NOT NULL, erased BLOB NOT NULL) WITHOUT ROWID"""


def has_archive(db: sqlite3.Connection) -> bool:
    """Return whether the table exists."""
    query = "SELECT count(*) FROM sqlite_master WHERE type = 'table' AND name = ?"
    return bool(db.execute(query, (TABLE,)).fetchone()[0])


def save_archived(db: sqlite3.Connection, rows: Sequence[ArchivedEntry]) -> None:
    """Store entries inside the caller's database transaction."""
    if rows:
        if not has_archive(db):
            db.execute(CREATE)
        query = "INSERT INTO private_archive VALUES (?, ?, ?, ?, ?, ?)"
        db.executemany(query, map(msgspec.structs.astuple, rows))


def erase_archived(db: sqlite3.Connection, owners: Iterable[str]) -> None:
    """Replace the archived values and salts of closed accounts by their commitments."""
    # Only personal entries have a salt, and their owner is the second segment of the key.
    query = (
        "SELECT * FROM private_archive WHERE salt != x'' "
        "AND substr(key, instr(key, '/'), length(?1)) = ?1"
    )
    for owner in owners:
        rows = db.execute(query, (f"/{owner}/",)).fetchall() if has_archive(db) else []
        for row in rows:
            entry = ArchivedEntry(*row)
            db.execute(
                "UPDATE private_archive SET salt = x'', value = x'', erased = ? WHERE key = ?",
                (entry.compute_commitment(), entry.key),
            )
