"""Rows that the office adds to members' documents by hand."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from collections.abc import Sequence
    from sqlite3 import Connection


class ManualRow(NamedTuple):
    """An amount for a member's next invoice or credit note."""

    id: int
    member: str
    kind: Literal["invoice", "self_billed"]
    text: str
    cents: int
    """The net amount by which the document's total rises."""
    period: str
    """The invoiced period that the row concerns, if any."""
    has_vat: bool

    @property
    def content(self) -> ManualRow:
        """The row without its id, which a restored office can give to another row."""
        return self._replace(id=0)


@cache_query
def read_manual_rows(db: Connection) -> list[ManualRow]:
    """Return all rows, invoiced or not, in the order in which they were added."""
    rows = db.execute("SELECT * FROM manual_rows ORDER BY id")
    return [ManualRow(*row)._replace(has_vat=bool(row["has_vat"])) for row in rows]


def insert_manual_row(db: Connection, row: ManualRow) -> int:
    """Store a row under a new id, and return that."""
    return (
        db.execute("INSERT INTO manual_rows VALUES (NULL, ?, ?, ?, ?, ?, ?)", row[1:]).lastrowid
        or 0
    )


def restore_manual_rows(db: Connection, rows: Sequence[ManualRow]) -> None:
    """Add rows that recovered documents have billed, under the ids that those name."""
    displaced = []
    for row in rows:
        # Another row may have got this id since the restore.
        if stored := db.execute("SELECT * FROM manual_rows WHERE id = ?", (row.id,)).fetchone():
            displaced.append(ManualRow(*stored))
        db.execute("INSERT OR REPLACE INTO manual_rows VALUES (?, ?, ?, ?, ?, ?, ?)", row)
    for row in displaced:
        insert_manual_row(db, row)


def delete_manual_rows(db: Connection, member: str, row_id: int | None = None) -> None:
    """Delete one of a member's rows, or all of them."""
    query = "DELETE FROM manual_rows WHERE member_id = ? AND id = coalesce(?, id)"
    db.execute(query, (member, row_id))
