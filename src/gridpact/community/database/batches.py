"""Tables of the SEPA batches that were prepared for the bank."""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING, Literal

from gridpact.community.banking.items import Batch, BatchItem, Creditor
from gridpact.community.database.mandates import MandateVersion, ensure_mandate
from gridpact.community.invoicing.types import Mandate

if TYPE_CHECKING:
    from collections.abc import Iterable
    from sqlite3 import Connection

BatchState = Literal["pending", "written", "withdrawn"]
"""A batch is pending until its file is known to exist. A withdrawn batch, which the bank should
not execute, is kept so that its ids are not used again, and are recognised if the bank does."""


def select_batches(db: Connection) -> list[Batch]:
    """Return the batches that are not withdrawn, in the order in which they were prepared."""
    return [batch for batch in select_all_batches(db) if not batch.is_withdrawn]


def select_all_batches(
    db: Connection, condition: str = "1", *, with_empty: bool = False
) -> list[Batch]:
    """Return the batches, also the withdrawn ones, in the order in which they were prepared.

    Args:
        condition: SQL that selects the items by their `reference`.
        with_empty: whether to include the batches that have none of these items.
    """
    items = defaultdict(list)
    for row in db.execute(
        "SELECT sepa_items.*, signed, iif(cents < 0, route, coalesce(iban, '')) AS account"  # noqa: S608
        f" FROM (SELECT rowid AS position, * FROM sepa_items WHERE {condition}) AS sepa_items"
        " LEFT JOIN mandates ON mandates.id = mandate_id ORDER BY position"
    ):
        signed = date.fromisoformat(row["signed"]) if row["signed"] else None
        details = row["route"], row["account"], signed, row["end_to_end_id"] or ""
        items[row["batch_id"]].append(BatchItem(row["reference"], row["cents"], *details))
    rows = db.execute("SELECT * FROM sepa_creditors")
    creditors = {key: Creditor(identifier, name) for key, identifier, name in rows}
    marks: dict[str, tuple[str, ...]] = defaultdict(tuple)
    # A mark outlives a later booking, since that may be undone.
    for key, reference in db.execute(
        "SELECT DISTINCT batch_id, reference FROM order_states WHERE state = 'not_executed'"
    ):
        marks[key] += (reference,)
    batches = []
    for key, day, file, state in db.execute("SELECT * FROM sepa_batches ORDER BY rowid"):
        own, is_withdrawn = tuple(items[key]), state == "withdrawn"
        unexecuted = tuple(item.reference for item in own) if is_withdrawn else marks[key]
        facts = file, creditors.get(key), unexecuted, is_withdrawn, _parse_creation_day(file)
        batches.append(Batch(key, date.fromisoformat(day), own, *facts))
    return [batch for batch in batches if batch.items or with_empty]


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


def set_batch_state(db: Connection, batches: Iterable[Batch], state: BatchState) -> None:
    """Record that the batches' file was written or withdrawn."""
    rows = [(state, batch.id) for batch in batches]
    db.executemany("UPDATE sepa_batches SET state = ? WHERE id = ?", rows)


def delete_batches(db: Connection, batches: Iterable[Batch]) -> None:
    """Remove pending batches whose file was never written, which frees their ids."""
    rows = [(batch.id,) for batch in batches]
    db.executemany("DELETE FROM sepa_batches WHERE id = ? AND state = 'pending'", rows)
