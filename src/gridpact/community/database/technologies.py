"""Table of the renewable technologies that the office has stated for members' plants."""

from typing import TYPE_CHECKING

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from collections.abc import Mapping
    from sqlite3 import Connection


@cache_query
def read_technologies(db: Connection) -> dict[str, str]:
    """Return the technologies by member id."""
    return dict(db.execute("SELECT member_id, technology FROM technologies").fetchall())


def save_technologies(db: Connection, changes: Mapping[str, str]) -> None:
    """Replace some members' technologies. An empty one leaves no row."""
    for member, technology in changes.items():
        db.execute("DELETE FROM technologies WHERE member_id = ?", (member,))
        if technology:
            db.execute("INSERT INTO technologies VALUES (?, ?)", (member, technology))
