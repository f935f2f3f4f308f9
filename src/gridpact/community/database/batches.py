"""Tables of the SEPA batches that were written for the bank."""

from __future__ import annotations

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.banking.items import Batch, BatchItem

if TYPE_CHECKING:
    from sqlite3 import Connection

SCHEMA = """
CREATE TABLE sepa_batches (
    id TEXT PRIMARY KEY,
    day TEXT NOT NULL,              -- requested date of execution
    file TEXT NOT NULL
) STRICT;

CREATE TABLE sepa_items (
    batch_id TEXT NOT NULL REFERENCES sepa_batches ON DELETE CASCADE,
    reference TEXT NOT NULL REFERENCES payment_references,
    cents INTEGER NOT NULL CHECK (cents != 0),  -- positive: collected from the member
    route TEXT NOT NULL,            -- the mandate's reference, or the IBAN of a payout
    UNIQUE (batch_id, reference)
) STRICT;
"""


def select_batches(db: Connection) -> list[Batch]:
    """Return all batches in the order in which they were written."""
    items = defaultdict(list)
    for batch_id, *item in db.execute("SELECT * FROM sepa_items ORDER BY rowid"):
        items[batch_id].append(BatchItem(*item))
    return [
        Batch(row["id"], date.fromisoformat(row["day"]), tuple(items[row["id"]]), row["file"])
        for row in db.execute("SELECT * FROM sepa_batches ORDER BY rowid")
    ]


def insert_batch(db: Connection, batch: Batch) -> None:
    """Store a batch with its items."""
    db.execute("INSERT INTO sepa_batches VALUES (?, ?, ?)", (batch.id, str(batch.day), batch.file))
    db.executemany(
        "INSERT INTO sepa_items VALUES (?, ?, ?, ?)",
        [(batch.id, item.reference, item.cents, item.route) for item in batch.items],
    )


def delete_batch(db: Connection, batch_id: str) -> None:
    """Remove a batch that the bank did not execute."""
    db.execute("DELETE FROM sepa_batches WHERE id = ?", (batch_id,))
