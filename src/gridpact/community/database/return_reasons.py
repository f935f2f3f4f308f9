"""Table of the return reasons that a person has entered because the statement gave none."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sqlite3 import Connection


def select_return_reasons(db: Connection) -> dict[int, str]:
    """Return the entered reason codes by the id of the bank entry."""
    return dict(db.execute("SELECT * FROM return_reasons").fetchall())


def save_return_reason(db: Connection, entry_id: int, reason: str) -> None:
    """Store or correct the reason code of a bank entry."""
    db.execute("INSERT OR REPLACE INTO return_reasons VALUES (?, ?)", (entry_id, reason))
