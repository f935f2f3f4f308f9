"""The unused columns of imported member tables on which money may depend."""

from typing import TYPE_CHECKING

import msgspec

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from sqlite3 import Connection


@cache_query
def read_doubtful_columns(db: Connection) -> dict[str, str]:
    """Return the field that each column looks like, by the column's name."""
    return dict(db.execute("SELECT name, field FROM doubtful_columns ORDER BY name").fetchall())


def save_doubtful_columns(db: Connection, header: Sequence[str], fields: Mapping[str, str]) -> None:
    """Store a table's doubtful columns in place of those of its earlier versions."""
    for name, earlier in db.execute("SELECT name, header FROM doubtful_columns").fetchall():
        # A table with all the other columns is the same one, with this column renamed or deleted.
        # Any other table, such as an export, tells nothing about the column.
        if name in header or set(msgspec.json.decode(earlier)) <= {name, *header}:
            db.execute("DELETE FROM doubtful_columns WHERE name = ?", (name,))
    names = msgspec.json.encode(header).decode()
    rows = ((name, field, names) for name, field in fields.items())
    db.executemany("INSERT INTO doubtful_columns VALUES (?, ?, ?)", rows)
