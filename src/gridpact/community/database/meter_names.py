"""Table of the names that members give their metering points."""

from typing import TYPE_CHECKING

from gridpact.community.database.cache import cache_query

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path
    from sqlite3 import Connection


@cache_query
def _read_rows(db: Connection) -> list[tuple[str, str, str]]:
    return list(db.execute("SELECT * FROM meter_names"))


def read_meter_names(folder: Path) -> dict[str, dict[str, str]]:
    """Return the names by member id, and then by the metering point's plain id."""
    names: dict[str, dict[str, str]] = {}
    for member, point, name in _read_rows(folder):
        names.setdefault(member, {})[point] = name
    return names


def save_meter_names(db: Connection, member: str, names: Mapping[str, str]) -> None:
    """Replace a member's names. An empty name leaves no row."""
    db.execute("DELETE FROM meter_names WHERE member_id = ?", (member,))
    rows = [(member, point, name) for point, name in names.items() if name]
    db.executemany("INSERT INTO meter_names VALUES (?, ?, ?)", rows)
