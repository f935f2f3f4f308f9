"""Table of the names that members give their metering points."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.database.cache import cache_query
from gridpact.community.database.versions import has_table

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path
    from sqlite3 import Connection

_SCHEMA = """
CREATE TABLE IF NOT EXISTS meter_names (
    member_id TEXT NOT NULL REFERENCES members,
    point_id TEXT NOT NULL,
    name TEXT NOT NULL,
    PRIMARY KEY (member_id, point_id)
) STRICT
"""


@cache_query
def _read_rows(db: Connection) -> list[tuple[str, str, str]]:
    return list(db.execute("SELECT * FROM meter_names")) if has_table(db, "meter_names") else []


def read_meter_names(folder: Path) -> dict[str, dict[str, str]]:
    """Return the names by member id, and then by the metering point's plain id."""
    names: dict[str, dict[str, str]] = {}
    for member, point, name in _read_rows(folder):
        names.setdefault(member, {})[point] = name
    return names


def save_meter_names(db: Connection, member: str, names: Mapping[str, str]) -> None:
    """Replace a member's names. An empty name leaves no row."""
    db.execute(_SCHEMA)
    db.execute("DELETE FROM meter_names WHERE member_id = ?", (member,))
    rows = [(member, point, name) for point, name in names.items() if name]
    db.executemany("INSERT INTO meter_names VALUES (?, ?, ?)", rows)
