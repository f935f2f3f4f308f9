"""Table of the return reasons that a person has entered because the statement gave none."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.database.versions import has_table

if TYPE_CHECKING:
    from sqlite3 import Connection

_SCHEMA = """
CREATE TABLE IF NOT EXISTS return_reasons (
    entry_id INTEGER PRIMARY KEY REFERENCES bank_entries,
    reason TEXT NOT NULL
) STRICT
"""


def select_return_reasons(db: Connection) -> dict[int, str]:
    """Return the entered reason codes by the id of the bank entry."""
    exists = has_table(db, "return_reasons")
    return dict(db.execute("SELECT * FROM return_reasons").fetchall()) if exists else {}


def save_return_reason(db: Connection, entry_id: int, reason: str) -> None:
    """Store or correct the reason code of a bank entry."""
    db.execute(_SCHEMA)
    db.execute("INSERT OR REPLACE INTO return_reasons VALUES (?, ?)", (entry_id, reason))
