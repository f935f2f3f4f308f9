"""Rows that the office adds to members' documents by hand."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from sqlite3 import Connection

_SCHEMA = """
CREATE TABLE IF NOT EXISTS manual_rows (
    id INTEGER PRIMARY KEY AUTOINCREMENT,  -- documents name it, so it is never used again
    member_id TEXT NOT NULL REFERENCES members,
    kind TEXT NOT NULL,
    text TEXT NOT NULL,
    cents INTEGER NOT NULL CHECK (cents != 0),
    period TEXT NOT NULL,
    has_vat INTEGER NOT NULL
) STRICT
"""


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


def _has_table(db: Connection) -> bool:
    return bool(db.execute("SELECT 1 FROM sqlite_schema WHERE name = 'manual_rows'").fetchone())


@cache_query
def read_manual_rows(db: Connection) -> list[ManualRow]:
    """Return all rows, invoiced or not, in the order in which they were added."""
    rows = db.execute("SELECT * FROM manual_rows ORDER BY id") if _has_table(db) else ()
    return [ManualRow(*row)._replace(has_vat=bool(row["has_vat"])) for row in rows]


def insert_manual_row(db: Connection, row: ManualRow) -> int:
    """Store a row under a new id, and return that."""
    db.execute(_SCHEMA)
    return (
        db.execute("INSERT INTO manual_rows VALUES (NULL, ?, ?, ?, ?, ?, ?)", row[1:]).lastrowid
        or 0
    )


def reserve_row_id(db: Connection, row_id: int) -> None:
    """Keep new rows from getting an id up to this, which a recovered document has billed."""
    if row_id:
        db.execute(_SCHEMA)
        (last,) = db.execute(
            "SELECT max(seq) FROM sqlite_sequence WHERE name = 'manual_rows'"
        ).fetchone()
        db.execute("DELETE FROM sqlite_sequence WHERE name = 'manual_rows'")
        db.execute(
            "INSERT INTO sqlite_sequence VALUES ('manual_rows', ?)", (max(last or 0, row_id),)
        )


def delete_manual_rows(db: Connection, member: str, row_id: int | None = None) -> None:
    """Delete one of a member's rows, or all of them."""
    if _has_table(db):
        query = "DELETE FROM manual_rows WHERE member_id = ? AND id = coalesce(?, id)"
        db.execute(query, (member, row_id))
