"""Copies of a community's folder, whole and checked, while its commands may run."""

from __future__ import annotations

import shutil
from contextlib import suppress
from datetime import datetime
from time import sleep
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.database.connection import DATABASE as OFFICE_DATABASE
from gridpact.community.json_lists import write_list
from gridpact.community.office import LEDGER, SETTINGS
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import OWNER_ONLY, write_durably, written_aside
from gridpact.node.storage.backup import copy_database, copy_ledger
from gridpact.node.storage.store import GENESIS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

NAME = "%Y-%m-%dT%H%M%S"
KEPT = (("%Y-%m-%d", 7), ("%G-%V", 4), ("%Y-%m", 12))
"""Of so many last days, weeks and months the last backup stays."""
LAST = "last-backup.json"
TRIES, PAUSE_S = 60, 10.0
DATABASE = ".sqlite"
"""Ending of what `gridpact serve` keeps beside the ledger: accounts, and readings of devices."""


class Backup(msgspec.Struct, frozen=True):
    """The latest backup, as the office sees it."""

    made: datetime
    place: str


class _ChangedError(Exception):
    """A command wrote something while it was copied."""


def back_up(folder: Path, target: Path, now: datetime) -> tuple[Path, int]:
    """Copy a community into a new folder in `target`; return it, and the ledger's last block.

    Commands write down what they do before it is in the ledger, and go on from there when they were
    interrupted. So a copy of any moment goes on as well. Where a command writes meanwhile, the copy
    is made again. What `gridpact serve` writes is copied as it is at one moment, as people use the
    pages at any time.

    Raises:
        InputError: no community there, or `target` is inside of it.
        StoreError: the disk refused, the ledger is damaged, or a command wrote all the time.
    """
    if not (folder / SETTINGS).is_file():
        raise InputError([Problem(str(folder), f"has no {SETTINGS}; name a community's folder")])
    if target.resolve().is_relative_to(folder.resolve()):
        raise InputError([Problem(str(target), "is in the community's folder; choose another")])
    place = target / f"{folder.resolve().name}-{now.strftime(NAME)}"
    for _ in range(TRIES):
        try:
            with written_aside(place) as aside:
                before = _marks(folder)
                height = _copy(folder, aside)
                if _marks(folder) != before:
                    raise _ChangedError
            with suppress(StoreError):  # a full disk; the copy is whole all the same
                write_list(folder / LAST, [Backup(now, str(place))])
            return place, height
        except (_ChangedError, FileNotFoundError):
            sleep(PAUSE_S)
        except OSError as error:
            text = f"{target}: {error.strerror}; choose a folder with room and permission"
            raise StoreError(text) from error
    raise StoreError(f"{folder}: a command writes all the time; run this one when it has ended")


def thin_out(folder: Path, target: Path) -> list[Path]:
    """Remove the backups of a community that are none of those to keep; return them."""
    start = folder.resolve().name.replace("%", "%%")
    genesis = (folder / LEDGER / GENESIS).read_bytes()
    found = {}
    for path in target.glob(f"*/{LEDGER}/{GENESIS}"):
        copy = path.parent.parent
        with suppress(ValueError):  # made by hand, or of a community with another name
            time = datetime.strptime(copy.name, f"{start}-{NAME}")  # noqa: DTZ007
            if path.read_bytes() == genesis:
                found[time] = copy
    gone = [found[each] for each in surplus(found)]
    for path in gone:
        shutil.rmtree(path)
    return gone


def surplus(times: Iterable[datetime]) -> list[datetime]:
    """Return the times of backups that may go, the earliest first."""
    times, kept = sorted(times), set[datetime]()
    for form, number in KEPT:
        last = {each.strftime(form): each for each in times}
        kept.update(list(last.values())[-number:])
    return [each for each in times if each not in kept]


def _copy(folder: Path, copy: Path) -> int:
    """Copy all files; return the height of the ledger."""
    height = copy_ledger(folder / LEDGER, copy / LEDGER)
    for path in _files(folder):
        if path.parent != folder / LEDGER:
            place = copy / path.relative_to(folder)
            place.parent.mkdir(parents=True, exist_ok=True)
            write_durably(place, path.read_bytes(), OWNER_ONLY)
    for path in folder.glob(f"*{DATABASE}"):
        if path.name != OFFICE_DATABASE:
            copy_database(path, copy / path.name)
    return height


def _marks(folder: Path) -> dict[Path, tuple[int, int, int]]:
    """Return what changes with each file's content."""
    files = ((path, path.stat()) for path in _files(folder))
    return {
        path: (one.st_ino, one.st_size, one.st_mtime_ns)
        for path, one in files
        if one.st_size and not path.name.endswith("-shm")  # readers make these
    }


def _files(folder: Path) -> Iterator[Path]:
    """List all finished files that commands write. Hidden ones are locks, or not yet finished."""
    for path in folder.rglob("[!.]*"):
        is_servers = path.parent == folder and path.suffix.startswith(DATABASE)  # or its journal
        if path.is_file() and (not is_servers or path.name.startswith(OFFICE_DATABASE)):
            yield path
