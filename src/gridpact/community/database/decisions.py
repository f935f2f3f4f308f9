"""Tables of the office's decisions on ledger entries that its records lacked."""

from typing import TYPE_CHECKING

from gridpact.community.database.cache import cache_query
from gridpact.ledger.kernel.key_parts import BillKey

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from sqlite3 import Connection


@cache_query
def read_reversed(db: Connection) -> frozenset[BillKey]:
    """Return the ledger's entries that the office has reversed."""
    return frozenset(BillKey(*row) for row in db.execute("SELECT * FROM reversed_entries"))


def insert_reversed(db: Connection, keys: Iterable[BillKey]) -> None:
    """Record that entries of the ledger are not the office's."""
    db.executemany("INSERT OR IGNORE INTO reversed_entries VALUES (?, ?)", keys)


@cache_query
def read_unproved(db: Connection) -> dict[str, int]:
    """Return the unexplained cents of each document that was accepted without a matching hash."""
    return dict(db.execute("SELECT * FROM unproved_documents ORDER BY number").fetchall())


def save_unproved(db: Connection, number: str, unexplained_cents: int | None) -> None:
    """Mark a document as unproved, or as proved if the amount is None."""
    db.execute("DELETE FROM unproved_documents WHERE number = ?", (number,))
    if unexplained_cents is not None:
        db.execute("INSERT INTO unproved_documents VALUES (?, ?)", (number, unexplained_cents))


@cache_query
def read_booked_payments(db: Connection) -> dict[str, int] | None:
    """Return the sum of the office's own bookings by member; None if it was never recorded."""
    if not db.execute("SELECT tracks_payments FROM office").fetchone()[0]:
        return None
    return dict(db.execute("SELECT * FROM booked_payments").fetchall())


def save_booked_payments(db: Connection, nano: Mapping[str, int]) -> None:
    """Record the sum of the office's own bookings for some members."""
    db.execute("UPDATE office SET tracks_payments = 1")
    db.executemany("INSERT OR REPLACE INTO booked_payments VALUES (?, ?)", nano.items())
