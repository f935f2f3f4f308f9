"""Reuse of results that depend on nothing but the office's database."""

import sqlite3
from collections.abc import Callable
from copy import copy
from functools import wraps
from pathlib import Path
from typing import Protocol

from gridpact.community.database.connection import read_database
from gridpact.community.database.versions import (
    Version,
    list_written_tables,
    read_version,
    watch_tables,
)


class FolderOwner(Protocol):
    """Anything that has a community's folder, such as an `Office`."""

    folder: Path


_NO_ACCOUNTS = frozenset(
    ("office", "members", "metering_points", "mandates", "sellers", "supplier_prices")
)
"""The tables that a change of members or a write to the ledger changes."""


def cache_query[Result](select: Callable[[sqlite3.Connection], Result]) -> Callable[[Path], Result]:
    """Return a function that runs a query on a folder, unless its tables have not changed.

    The query's result must be a list or dictionary of immutable values.
    """
    latest: tuple[Version, frozenset[str], Result] | None = None

    def read(folder: Path) -> Result:
        nonlocal latest
        # The version is read first, so that no result is older than its version.
        version, cached = read_version(folder), latest
        written = list_written_tables(cached[0], version) if version and cached else None
        if cached and written is not None and written.isdisjoint(cached[1]):
            _, tables, result = cached
        else:
            with read_database(folder) as db:
                read_tables = watch_tables(db, sqlite3.SQLITE_READ)
                result = select(db)
            tables = frozenset(read_tables)
        latest = (version, tables, result) if version else None
        return copy(result)

    return read


@cache_query
def read_member_numbers(db: sqlite3.Connection) -> dict[str, str]:
    """Return the members' numbers by id."""
    return dict(db.execute("SELECT id, number FROM members").fetchall())


def cache_accounts[Owner: FolderOwner, Result](
    read: Callable[[Owner], Result],
) -> Callable[[Owner], Result]:
    """Keep the last result of a function that reads nothing of the members but their numbers.

    The result must be a list or dictionary of immutable values.
    """
    latest: tuple[Version, dict[str, str], Result] | None = None

    @wraps(read)
    def read_cached(office: Owner) -> Result:
        nonlocal latest
        version, cached = read_version(office.folder), latest
        numbers = read_member_numbers(office.folder) if version else {}
        written = list_written_tables(cached[0], version) if version and cached else None
        if cached and written is not None and written <= _NO_ACCOUNTS and numbers == cached[1]:
            result = cached[2]
        else:
            result = read(office)
        latest = (version, numbers, result) if version else None
        return copy(result)

    return read_cached
