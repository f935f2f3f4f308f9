"""Errors of SQLite and of the operating system, as messages with a remedy."""

import contextlib
import os
import sqlite3
from collections.abc import Iterator
from pathlib import Path

from gridpact.core.errors import StoreError


def _lacks_permission(folder: Path) -> bool:
    try:
        return not all(os.access(path, os.R_OK) for path in (folder, *folder.iterdir()))
    except OSError as error:  # A move may be replacing the folder just now.
        return isinstance(error, PermissionError)


@contextlib.contextmanager
def store_errors(folder: Path) -> Iterator[None]:
    """Convert operating system and SQLite errors into a StoreError with a remedy."""
    try:
        yield
    except sqlite3.OperationalError as error:
        text = str(error)
        remedy = (
            "the disk failed, is gone or is a network disk; keep the folder on a working local "
            "disk, then start again and run `gridpact ledger audit`"
        )
        if "full" in text:
            remedy = "free some space and start again"
        elif "readonly" in text or "read-only" in text:
            remedy = "make the folder writable; nothing was changed"
        elif "no such" in text:
            remedy = "the database is damaged; restore a copy"
        elif "unable to open" in text and _lacks_permission(folder):
            remedy = "it belongs to another user: run this as its owner, or give it read permission"
        elif "locked" in text:
            remedy = "another program holds the database; close it"
        raise StoreError(f"{folder}: {text}; {remedy}") from error
    except sqlite3.DatabaseError as error:
        raise StoreError(f"{folder}: the database is damaged ({error}); restore a copy") from error
    except OSError as error:
        raise StoreError(f"{folder}: {error.strerror or error}; nothing was changed") from error
