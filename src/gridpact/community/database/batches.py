"""Tables of the SEPA batches that were prepared for the bank."""

from __future__ import annotations

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING, Literal

from gridpact.community.banking.items import Batch, BatchItem, Creditor
from gridpact.community.database.mandates import MandateVersion, ensure_mandate
from gridpact.community.database.versions import has_table
from gridpact.community.invoicing.types import Mandate

if TYPE_CHECKING:
    from collections.abc import Iterable
    from sqlite3 import Connection

BatchState = Literal["pending", "written", "withdrawn"]
"""A batch is pending until its file is known to exist. A withdrawn batch, which the bank should
not execute, is kept so that its ids are not used again, and are recognised if the bank does."""
SCHEMA = """
CREATE TABLE sepa_batches (
    id TEXT PRIMARY KEY,
    day TEXT NOT NULL,              -- requested date of execution
    file TEXT NOT NULL,
    state TEXT NOT NULL CHECK (state IN ('pending', 'written', 'withdrawn'))
) STRICT;

CREATE TABLE sepa_items (
    batch_id TEXT NOT NULL REFERENCES sepa_batches ON DELETE CASCADE,
    reference TEXT NOT NULL REFERENCES payment_references,
    cents INTEGER NOT NULL CHECK (cents != 0),  -- positive: collected from the member
    route TEXT NOT NULL,            -- the mandate's reference, or the IBAN of a payout
    mandate_id INTEGER REFERENCES mandates ON DELETE SET NULL,
    end_to_end_id TEXT UNIQUE,      -- unknown for batches of format 1
    UNIQUE (batch_id, reference),
    CHECK (cents > 0 OR mandate_id IS NULL)
) STRICT;
CREATE INDEX sepa_items_by_mandate ON sepa_items (mandate_id);
"""
_CREDITORS = """
CREATE TABLE IF NOT EXISTS sepa_creditors (
    batch_id TEXT PRIMARY KEY REFERENCES sepa_batches ON DELETE CASCADE,
    identifier TEXT NOT NULL,
    name TEXT NOT NULL
) STRICT
"""
"""Schema of the direct debits' creditors. It is created on first use, as version 0.2 lacks it."""
_UNEXECUTED = """
CREATE TABLE IF NOT EXISTS sepa_unexecuted (
    batch_id TEXT NOT NULL REFERENCES sepa_batches ON DELETE CASCADE,
    reference TEXT NOT NULL,
    PRIMARY KEY (batch_id, reference)
) STRICT
"""
"""Schema of the items that a person has marked as not executed. It is created on first use too."""


def select_batches(db: Connection) -> list[Batch]:
    """Return the batches that are not withdrawn, in the order in which they were prepared."""
    return [batch for batch in select_all_batches(db) if not batch.is_withdrawn]


def select_all_batches(db: Connection) -> list[Batch]:
    """Return the batches, also the withdrawn ones, in the order in which they were prepared."""
    items = defaultdict(list)
    for row in db.execute(
        "SELECT sepa_items.*, signed, iif(cents < 0, route, coalesce(iban, '')) AS account"
        " FROM sepa_items LEFT JOIN mandates ON mandates.id = mandate_id ORDER BY sepa_items.rowid"
    ):
        signed = date.fromisoformat(row["signed"]) if row["signed"] else None
        details = row["route"], row["account"], signed, row["end_to_end_id"] or ""
        items[row["batch_id"]].append(BatchItem(row["reference"], row["cents"], *details))
    rows = db.execute("SELECT * FROM sepa_creditors") if has_table(db, "sepa_creditors") else ()
    creditors = {key: Creditor(identifier, name) for key, identifier, name in rows}
    marks: dict[str, tuple[str, ...]] = defaultdict(tuple)
    if has_table(db, "sepa_unexecuted"):
        for key, reference in db.execute("SELECT * FROM sepa_unexecuted"):
            marks[key] += (reference,)
    batches = []
    for key, day, file, state in db.execute("SELECT * FROM sepa_batches ORDER BY rowid"):
        own, is_withdrawn = tuple(items[key]), state == "withdrawn"
        unexecuted = tuple(item.reference for item in own) if is_withdrawn else marks[key]
        facts = file, creditors.get(key), unexecuted, is_withdrawn, _parse_creation_day(file)
        batches.append(Batch(key, date.fromisoformat(day), own, *facts))
    return batches


def _parse_creation_day(file: str) -> date | None:
    """Return the date with which a file's name begins. Early versions stored no name."""
    try:
        return date.fromisoformat(file[:10])
    except ValueError:
        return None


def select_batch_ids(db: Connection, state: BatchState) -> set[str]:
    """Return the ids of the batches in a state."""
    return {row[0] for row in db.execute("SELECT id FROM sepa_batches WHERE state = ?", (state,))}


def insert_batch(db: Connection, batch: Batch, state: BatchState = "written") -> None:
    """Store a batch, and link each direct debit to the version of the mandate that it uses."""
    db.execute(
        "INSERT INTO sepa_batches VALUES (?, ?, ?, ?)",
        (batch.id, str(batch.day), batch.file, state),
    )
    if creditor := batch.creditor:
        db.execute(_CREDITORS)
        values = batch.id, creditor.identifier, creditor.name
        db.execute("INSERT INTO sepa_creditors VALUES (?, ?, ?)", values)
    for item in batch.items:
        mandate_id = None
        query = "SELECT member_id FROM payment_references WHERE reference = ?"
        if item.signed and (owner := db.execute(query, (item.reference,)).fetchone()):
            version = MandateVersion(Mandate(item.route, item.signed), item.iban)
            mandate_id = ensure_mandate(db, owner[0], version)
        db.execute(
            "INSERT INTO sepa_items VALUES (?, ?, ?, ?, ?, nullif(?, ''))",
            (batch.id, item.reference, item.cents, item.route, mandate_id, item.end_to_end_id),
        )


def insert_unexecuted(db: Connection, batch_id: str, reference: str) -> None:
    """Record that the bank did not execute one item of a batch."""
    db.execute(_UNEXECUTED)
    db.execute("INSERT OR IGNORE INTO sepa_unexecuted VALUES (?, ?)", (batch_id, reference))


def set_batch_state(db: Connection, batches: Iterable[Batch], state: BatchState) -> None:
    """Record that the batches' file was written or withdrawn."""
    rows = [(state, batch.id) for batch in batches]
    db.executemany("UPDATE sepa_batches SET state = ? WHERE id = ?", rows)


def delete_batches(db: Connection, batches: Iterable[Batch]) -> None:
    """Remove pending batches whose file was never written, which frees their ids."""
    rows = [(batch.id,) for batch in batches]
    db.executemany("DELETE FROM sepa_batches WHERE id = ? AND state = 'pending'", rows)
