"""Kill a migration after each of its writes: `python -m tests.released.killed_migration OLD OUT`.

OUT gets a copy of the community OLD for each kill, as the kill has left it.
"""

import os
import signal
import sqlite3
import sys
from functools import partial
from itertools import count
from pathlib import Path

from tests.released.accounts import migrate
from tests.released.recordings import copy_private

PAGES_PER_WRITE = 16


def migrate_until(folder: Path, last_write: int) -> None:
    """Migrate a folder, and send this process SIGKILL after a number of writes."""
    writes = count(1)

    def count_write(*_: object) -> None:
        if next(writes) == last_write:
            os.kill(os.getpid(), signal.SIGKILL)

    class Connection(sqlite3.Connection):
        def backup(self, target: sqlite3.Connection) -> None:
            # Without a cache, pages reach the file before the commit, as those of a large one do.
            target.execute("PRAGMA cache_size = 0")
            super().backup(target, pages=PAGES_PER_WRITE, progress=count_write)

    def call_and_count(function, *arguments, **options) -> None:
        function(*arguments, **options)
        count_write()

    sqlite3.connect = partial(sqlite3.connect, factory=Connection)
    for name in ("fsync", "rename", "replace"):
        setattr(os, name, partial(call_and_count, getattr(os, name)))
    migrate(folder)


def main(old: Path, out: Path) -> None:
    for last_write in count(1):
        folder = copy_private(old, out / str(last_write))
        if not (child := os.fork()):
            migrate_until(folder, last_write)
            os._exit(0)
        if (code := os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])) != -signal.SIGKILL:
            sys.exit(code)


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
