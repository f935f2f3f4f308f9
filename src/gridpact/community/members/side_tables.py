"""Tables in databases beside `office.sqlite`, for what members and applicants enter themselves."""

import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from gridpact.core.files import OWNER_ONLY
from gridpact.node.storage.errors import store_errors

SELF_SERVICE_FILE = "self-service.sqlite"


@dataclass(frozen=True)
class SideTable:
    """A table that is created by the first write, so that older folders need no migration."""

    file: str
    name: str
    schema: str
    """Statements that create the table if it does not exist."""

    def select(self, folder: Path, query: str, *values: object) -> list[sqlite3.Row]:
        """Return the rows of a query, without creating anything."""
        if not (folder / self.file).exists():
            return []
        with self._connect(folder) as db:
            # The file may hold other tables only, or none after a crash while it was created.
            exists = db.execute("SELECT 1 FROM sqlite_schema WHERE name = ?", (self.name,))
            return db.execute(query, values).fetchall() if exists.fetchone() else []

    @contextmanager
    def write(self, folder: Path) -> Iterator[sqlite3.Connection]:
        """Run one durable transaction."""
        with store_errors(folder):
            (folder / self.file).touch(OWNER_ONLY)
        with self._connect(folder) as db:
            db.execute("PRAGMA synchronous = EXTRA")
            db.execute("PRAGMA secure_delete = ON")
            db.executescript(f"BEGIN IMMEDIATE; {self.schema}")
            yield db
            db.execute("COMMIT")

    def erase(self, folder: Path, condition: str, *values: object) -> None:
        """Delete rows without leaving their data in the file."""
        if not (folder / self.file).exists():
            return
        with self.write(folder) as db:
            db.execute(f"DELETE FROM {self.name} WHERE {condition}", values)  # noqa: S608 - our own
            db.execute("COMMIT")
            db.execute("VACUUM")  # SQLite can leave copies of moved rows in a page's free space
            db.execute("BEGIN")

    @contextmanager
    def _connect(self, folder: Path) -> Iterator[sqlite3.Connection]:
        with (
            store_errors(folder),
            closing(sqlite3.connect(folder / self.file, isolation_level=None, timeout=60)) as db,
        ):
            db.row_factory = sqlite3.Row
            yield db
