"""Table of the grid operator's totals and register readings."""

from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from collections.abc import Iterable
    from sqlite3 import Connection


class StoredTotal(NamedTuple):
    """A `Total` of the grid operator's messages, in whole local days."""

    kind: str
    subject: str
    quantity: str
    first_day: date
    end_day: date
    """The day after the last one. A register is read at the midnight that begins both days."""
    meter: str
    document: str
    member: str | None
    """The id of the member who has the metering point; None if the row names no point."""
    created_s: float
    sent_s: float
    wh: int
    rounding_wh: int


@cache_query
def read_operator_totals(db: Connection) -> list[StoredTotal]:
    """Return all totals, with the newest version last."""
    rows = db.execute("SELECT * FROM operator_totals ORDER BY created_s, sent_s, rowid")
    return [
        StoredTotal._make((*row[:3], *map(date.fromisoformat, row[3:5]), *row[5:])) for row in rows
    ]


def save_operator_totals(db: Connection, totals: Iterable[StoredTotal]) -> None:
    """Store totals, except those of which the table has a newer version."""
    db.executemany(
        "INSERT INTO operator_totals VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
        " ON CONFLICT DO UPDATE SET (created_s, sent_s, wh, rounding_wh)"
        " = (excluded.created_s, excluded.sent_s, excluded.wh, excluded.rounding_wh)"
        " WHERE (excluded.created_s, excluded.sent_s) >= (created_s, sent_s)",
        ((*item[:3], str(item.first_day), str(item.end_day), *item[5:]) for item in totals),
    )
