"""The versions of gridpact that wrote a ledger, for reports and error messages.

No hash covers this table. An older ledger gains it when it is first opened for writing, and its
earlier writers remain unknown.
"""

import sqlite3

import msgspec

from gridpact.ledger.kernel.versions import is_version

TABLE = "written_by"
CREATE = """\
CREATE TABLE IF NOT EXISTS written_by (first_height INTEGER PRIMARY KEY, version TEXT NOT NULL);
"""


class Writer(msgspec.Struct, frozen=True):
    """A version of gridpact that opened the ledger for writing."""

    first_height: int
    """First block that it could write."""
    version: str


def writers(db: sqlite3.Connection) -> list[Writer]:
    """Return all writers in order; none when the table is missing."""
    query = "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = ?"
    if db.execute(query, (TABLE,)).fetchone() is None:
        return []
    rows = db.execute("SELECT first_height, version FROM written_by ORDER BY first_height")
    return [Writer(*row) for row in rows]


def last_writer(db: sqlite3.Connection) -> str:
    """Return the version that wrote last, or an empty string if it is unknown or invalid."""
    try:
        history = writers(db)
    except sqlite3.DatabaseError:
        return ""
    return history[-1].version if history and is_version(history[-1].version) else ""


def note_writer(db: sqlite3.Connection, height: int, version: str) -> None:
    """Record the version that writes from now on, inside the caller's transaction."""
    db.execute(CREATE)
    # A version that opened the ledger at this height and wrote no block leaves no row.
    db.execute("DELETE FROM written_by WHERE first_height > ?", (height,))
    if last_writer(db) != version:
        db.execute("INSERT INTO written_by VALUES (?, ?)", (height + 1, version))


def wrong_writers(db: sqlite3.Connection) -> int:
    """Count the rows with an invalid version or a height beyond the next block."""
    height = db.execute("SELECT coalesce(max(height), 0) FROM blocks").fetchone()[0]
    return sum(
        not (1 <= writer.first_height <= height + 1 and is_version(writer.version))
        for writer in writers(db)
    )
