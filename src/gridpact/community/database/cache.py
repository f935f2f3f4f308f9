"""Reuse of results that depend on nothing but the office's database."""

from __future__ import annotations

from collections.abc import Callable
from copy import copy
from functools import wraps
from typing import TYPE_CHECKING, TypeVar

from gridpact.community.database.connection import DATABASE, REVISION

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.office import Office

Result = TypeVar("Result")


def read_version(folder: Path) -> tuple[object, ...] | None:
    """Return a value that changes with every commit and restore; None without a database."""
    try:
        revision, status = (folder / REVISION).read_bytes(), (folder / DATABASE).stat()
    except OSError:  # Reading the database explains the error, if it is one.
        return None
    return folder, revision, status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


def cache_by_version(read: Callable[[Office], Result]) -> Callable[[Office], Result]:
    """Keep a function's last result, which must be a list or dictionary of immutable values."""
    latest: tuple[object, Result] | None = None

    @wraps(read)
    def read_cached(office: Office) -> Result:
        nonlocal latest
        # The version is read first, so that no result is older than its version.
        version, cached = read_version(office.folder), latest
        if version is None or cached is None or cached[0] != version:
            cached = latest = version, read(office)
        return copy(cached[1])

    return read_cached
