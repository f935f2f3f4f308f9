"""The schema of the office's database, as numbered SQL files.

A file turns the previous format into the one with its number, which SQLite stores as
`user_version`. A new database runs through all files, so every folder has the same schema.
A released file never changes.
"""

from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sqlite3 import Connection

_FILES = {int(path.name[:4]): path for path in sorted(Path(__file__).parent.glob("*.sql"))}
FIRST_FORMAT, FORMAT = min(_FILES), max(_FILES)
"""The oldest format of a database, and the one that this version writes."""


def select_format(db: Connection) -> int:
    """Return a database's format, which is 0 for an empty one."""
    return int(db.execute("PRAGMA user_version").fetchone()[0])


def apply_migrations(db: Connection) -> None:
    """Bring a database in memory to the current format."""
    # SQLite changes a table by replacing it, which the references to it must survive.
    db.execute("PRAGMA foreign_keys = OFF")
    for number, path in _FILES.items():
        if number > select_format(db):
            db.executescript(f"{path.read_text('utf-8')}\nPRAGMA user_version = {number};")
    db.execute("PRAGMA foreign_keys = ON")
