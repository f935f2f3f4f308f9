"""Tables of the office's decisions on ledger entries that its records lacked."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.database.cache import cache_query
from gridpact.community.database.versions import has_table
from gridpact.ledger.kernel.key_parts import BillKey

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from sqlite3 import Connection

_REVERSED = """
CREATE TABLE IF NOT EXISTS reversed_entries (
    member_id TEXT NOT NULL,        -- need not be among the members
    name TEXT NOT NULL,             -- of the bill on the ledger; empty for the member itself
    PRIMARY KEY (member_id, name)
) STRICT
"""
_UNPROVED = """
CREATE TABLE IF NOT EXISTS unproved_documents (
    number TEXT PRIMARY KEY REFERENCES invoices,
    unexplained_cents INTEGER NOT NULL  -- the part of the total whose rows and VAT are unknown
) STRICT
"""
_BOOKED = """
CREATE TABLE IF NOT EXISTS booked_payments (
    member_id TEXT PRIMARY KEY,
    nano INTEGER NOT NULL           -- the office's deposits on the ledger, less its payouts
) STRICT
"""


@cache_query
def read_reversed(db: Connection) -> frozenset[BillKey]:
    """Return the ledger's entries that the office has reversed."""
    if not has_table(db, "reversed_entries"):
        return frozenset()
    return frozenset(BillKey(*row) for row in db.execute("SELECT * FROM reversed_entries"))


def insert_reversed(db: Connection, keys: Iterable[BillKey]) -> None:
    """Record that entries of the ledger are not the office's."""
    db.execute(_REVERSED)
    db.executemany("INSERT OR IGNORE INTO reversed_entries VALUES (?, ?)", keys)


@cache_query
def read_unproved(db: Connection) -> dict[str, int]:
    """Return the unexplained cents of each document that was accepted without a matching hash."""
    if not has_table(db, "unproved_documents"):
        return {}
    return dict(db.execute("SELECT * FROM unproved_documents ORDER BY number").fetchall())


def save_unproved(db: Connection, number: str, unexplained_cents: int | None) -> None:
    """Mark a document as unproved, or as proved if the amount is None."""
    db.execute(_UNPROVED)
    db.execute("DELETE FROM unproved_documents WHERE number = ?", (number,))
    if unexplained_cents is not None:
        db.execute("INSERT INTO unproved_documents VALUES (?, ?)", (number, unexplained_cents))


@cache_query
def read_booked_payments(db: Connection) -> dict[str, int] | None:
    """Return the sum of the office's own bookings by member; None if it was never recorded."""
    if not has_table(db, "booked_payments"):
        return None
    return dict(db.execute("SELECT * FROM booked_payments").fetchall())


def save_booked_payments(db: Connection, nano: Mapping[str, int]) -> None:
    """Record the sum of the office's own bookings for some members."""
    db.execute(_BOOKED)
    db.executemany("INSERT OR REPLACE INTO booked_payments VALUES (?, ?)", nano.items())
