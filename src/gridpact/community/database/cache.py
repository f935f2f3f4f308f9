"""Reuse of results that depend on nothing but the office's database."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable
from copy import copy
from functools import wraps
from pathlib import Path
from typing import Protocol, TypeVar

from gridpact.community.database.connection import read_database
from gridpact.community.database.versions import Version, is_unchanged, read_version, watch_tables


class FolderOwner(Protocol):
    """Anything that has a community's folder, such as an `Office`."""

    folder: Path


Owner = TypeVar("Owner", bound=FolderOwner)
Result = TypeVar("Result")


def cache_by_version(read: Callable[[Owner], Result]) -> Callable[[Owner], Result]:
    """Keep a function's last result, which must be a list or dictionary of immutable values."""
    latest: tuple[object, Result] | None = None

    @wraps(read)
    def read_cached(office: Owner) -> Result:
        nonlocal latest
        # The version is read first, so that no result is older than its version.
        version, cached = read_version(office.folder), latest
        if version is None or cached is None or cached[0] != version:
            cached = latest = version, read(office)
        return copy(cached[1])

    return read_cached


def cache_query(select: Callable[[sqlite3.Connection], Result]) -> Callable[[Path], Result]:
    """Return a function that runs a query on a folder, unless its tables have not changed.

    The query's result must be a list or dictionary of immutable values.
    """
    latest: tuple[Version, frozenset[str], Result] | None = None

    def read(folder: Path) -> Result:
        nonlocal latest
        version, cached = read_version(folder), latest
        if version and cached and is_unchanged(cached[1], cached[0], version):
            _, tables, result = cached
        else:
            with read_database(folder) as db:
                read_tables = watch_tables(db, sqlite3.SQLITE_READ)
                result = select(db)
            tables = frozenset(read_tables)
        latest = (version, tables, result) if version else None
        return copy(result)

    return read
