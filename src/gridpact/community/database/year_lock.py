"""The lock on finished years, which keeps the journal from taking entries for them."""

from typing import TYPE_CHECKING

from gridpact.community.database.cache import cache_query
from gridpact.community.database.journal import describe_locked_year, select_locked_year

if TYPE_CHECKING:
    from datetime import date
    from pathlib import Path
    from sqlite3 import Connection

read_locked_year = cache_query(select_locked_year)
"""Returns a folder's last locked year, or 0. All earlier years are locked too."""


def save_locked_year(db: Connection, year: int) -> None:
    """Lock the years up to one, and unlock all later ones."""
    db.execute("DELETE FROM year_lock")
    db.execute("INSERT INTO year_lock VALUES (?)", (year,))


def require_open_year(folder: Path, day: date) -> None:
    """Raise InputError if a day is in a locked year."""
    if day.year <= read_locked_year(folder):
        raise describe_locked_year(day)
