"""Rows that the office adds to members' documents by hand."""

from datetime import date
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from collections.abc import Sequence
    from sqlite3 import Connection, Row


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
    days: tuple[date, date] | None = None
    """The first and last of the ended days whose energy it corrects; None for any other row."""
    is_entered: bool = True
    """Whether a person has added it, possibly in place of a correction of ended days."""

    @property
    def content(self) -> ManualRow:
        """The row without its id, which a restored office can give to another row."""
        # A document's line tells neither the days nor who has added it.
        return self._replace(id=0, days=None, is_entered=True)


@cache_query
def read_manual_rows(db: Connection) -> list[ManualRow]:
    """Return all rows, invoiced or not, in the order in which they were added."""
    return list(map(_read_row, db.execute("SELECT * FROM manual_rows ORDER BY id")))


def insert_manual_row(db: Connection, row: ManualRow) -> int:
    """Store a row under a new id, and return that."""
    return _store_row(db, None, row)


def save_row_text(
    db: Connection, rows: Sequence[ManualRow], text: str, *, is_entered: bool
) -> None:
    """Give stored corrections the text of a person's row, or their own again."""
    query = "UPDATE manual_rows SET text = ?, is_entered = ? WHERE id = ?"
    db.executemany(query, ((text, is_entered, row.id) for row in rows))


def restore_manual_rows(db: Connection, rows: Sequence[ManualRow]) -> None:
    """Add rows that recovered documents have billed, under the ids that those name."""
    displaced = []
    for row in rows:
        # Another row may have got this id since the restore.
        if stored := db.execute("SELECT * FROM manual_rows WHERE id = ?", (row.id,)).fetchone():
            displaced.append(_read_row(stored))
        _store_row(db, row.id, row)
    for row in displaced:
        insert_manual_row(db, row)


def delete_manual_rows(db: Connection, member: str, row_id: int | None = None) -> None:
    """Delete one of a member's rows, or all of them."""
    query = "DELETE FROM manual_rows WHERE member_id = ? AND id = coalesce(?, id)"
    db.execute(query, (member, row_id))


def _read_row(row: Row) -> ManualRow:
    *values, has_vat, first_day, last_day, is_entered = row
    days = (date.fromisoformat(first_day), date.fromisoformat(last_day)) if first_day else None
    return ManualRow._make([*values, bool(has_vat), days, bool(is_entered)])


def _store_row(db: Connection, row_id: int | None, row: ManualRow) -> int:
    days = map(str, row.days) if row.days else (None, None)
    values = row_id, *row[1:-2], *days, row.is_entered
    query = "INSERT OR REPLACE INTO manual_rows VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
    return db.execute(query, values).lastrowid or 0
