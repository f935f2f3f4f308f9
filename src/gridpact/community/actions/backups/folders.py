"""Verified copies of a community's folder, made while its commands may run."""

import shutil
import sqlite3
from contextlib import closing, suppress
from datetime import datetime
from time import sleep
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.actions.backups.records import is_database, is_kept
from gridpact.community.backups.origin import list_genesis_files
from gridpact.community.backups.restore import MARK, mark_as_backup
from gridpact.community.billing.issue_log import DOCUMENTS
from gridpact.community.billing.mail import SENT, DeliveryRecord
from gridpact.community.billing.run_log import stop_runs
from gridpact.community.database.versions import DATABASE as OFFICE_DATABASE
from gridpact.community.demo_guard import require_real
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.members.directory import seal_for_office
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import OWNER_ONLY, copy_durably, write_durably, written_aside
from gridpact.core.text.translation import Message
from gridpact.node.duty_key import DUTY_KEYS, SEALED
from gridpact.node.signer.keyfile import public_key
from gridpact.node.storage.predecessors import locate_predecessor
from gridpact.node.storage.store import GENESIS, LedgerStore
from gridpact.node.verification.backup import copy_database, copy_ledger
from gridpact.node.verification.succession import check_link

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

NAME = "%Y-%m-%dT%H%M%S"
KEPT = (("%Y-%m-%d", 7), ("%G-%V", 4), ("%Y-%m", 12))
"""Retention policy: how many recent days, weeks and months each keep their last backup."""
LAST = "last-backup.json"
TRIES, PAUSE_S = 60, 10.0
DATABASE = ".sqlite"
"""Suffix of the databases in the folder, such as the accounts of `gridpact serve`."""


class Backup(msgspec.Struct, frozen=True):
    """Time and path of the latest backup."""

    made: datetime
    place: str


class _ChangedError(Exception):
    """A command changed the folder while it was copied."""


def back_up(folder: Path, target: Path, now: datetime) -> tuple[Path, int]:
    """Copy a community into a new folder in `target`; return that folder and the ledger's height.

    The copy is repeated if a command changes the folder meanwhile. The databases of
    `gridpact serve` and a market's ledger change at any time, so each is copied as a snapshot.

    Raises:
        InputError: `folder` is no community or is damaged, or `target` is inside it.
        StoreError: the disk failed, a database is damaged, or the folder never stopped changing.
    """
    if not (folder / SETTINGS).is_file():
        raise InputError([Problem(str(folder), f"has no {SETTINGS}; name a community's folder")])
    require_real(folder)
    if target.resolve().is_relative_to(folder.resolve()):
        raise InputError(
            [Problem(str(target), "is inside the community's folder; choose a location outside it")]
        )
    place = target / name_backup(folder, now)
    for _ in range(TRIES):
        try:
            with written_aside(place) as aside:
                before = _stat_files(folder)
                height = _copy(folder, aside)
                if _stat_files(folder) != before:
                    raise _ChangedError
                _verify(aside, folder)
                mark_as_backup(aside, now)
                stop_runs(aside)
            with suppress(StoreError):  # the backup is complete even if this disk is full
                write_list(folder / LAST, [Backup(now, str(place))])
            return place, height
        except _ChangedError, FileNotFoundError:
            sleep(PAUSE_S)
        except OSError as error:
            text = (
                f"{target}: {error.strerror}; choose a folder that is writable and has free space"
            )
            raise StoreError(text) from error
    raise StoreError(
        f"{folder}: another command keeps changing this folder; try again when it has finished"
    )


def name_backup(folder: Path, now: datetime) -> str:
    """Return the name of a community's backup."""
    return f"{folder.resolve().name}-{now.strftime(NAME)}"


def copy_file(folder: Path, name: Path, copy: Path) -> None:
    """Copy a file of any size into a backup. A database in use needs `copy_database`."""
    place = copy / name
    place.parent.mkdir(parents=True, exist_ok=True)
    # A duty key has no passphrase, and its holder can run the market.
    if len(name.parts) == 1 and name.match(f"{DUTY_KEYS}.json"):
        sealed = seal_for_office((folder / name).read_bytes(), public_key(folder / KEY))
        write_durably(place.with_suffix(SEALED), sealed.encode(), OWNER_ONLY)
    else:
        copy_durably(folder / name, place, OWNER_ONLY)


def thin_out(folder: Path, target: Path) -> list[Path]:
    """Delete the backups that the retention policy does not keep, and return their paths."""
    # The backup of a restored, older state must not displace that day's newer one.
    if (folder / MARK).exists():
        return []
    backups = list_backups(folder, target)
    expired = [backups[time] for time in list_surplus_backups(backups)]
    for path in expired:
        shutil.rmtree(path)
    return expired


def list_backups(folder: Path, target: Path) -> dict[datetime, Path]:
    """Return the backups of a community in `target`, by the local time in their names."""
    start = folder.resolve().name.replace("%", "%%")
    own = list_genesis_files(folder)
    backups = {}
    for path in target.glob(f"*/{LEDGER}/{GENESIS}"):
        copy = path.parent.parent
        with suppress(ValueError):  # made by hand, or of a community with another name
            time = datetime.strptime(copy.name, f"{start}-{NAME}")  # noqa: DTZ007
            if path.read_bytes() in own:
                backups[time] = copy
    return backups


def list_surplus_backups(times: Iterable[datetime]) -> list[datetime]:
    """Return the times of backups that may be deleted, the earliest first."""
    times, kept = sorted(times), set[datetime]()
    for form, number in KEPT:
        last = {time.strftime(form): time for time in times}
        kept.update(list(last.values())[-number:])
    return [time for time in times if time not in kept]


def _copy(folder: Path, copy: Path) -> int:
    """Copy all files; return the height of the ledger."""
    height = copy_ledger(folder / LEDGER, copy / LEDGER)
    for path in _list_files(folder):
        name = path.relative_to(folder)
        if is_database(name.as_posix()):
            (copy / name).parent.mkdir(parents=True, exist_ok=True)
            copy_database(path, copy / name)
        else:
            copy_file(folder, name, copy)
    for path in folder.glob(f"*{DATABASE}"):
        if path.name != OFFICE_DATABASE:
            copy_database(path, copy / path.name)
    return height


def check_copy(copy: Path) -> Office:
    """Run `check_records`, and check the frozen ledgers; raise InputError if that fails."""
    office = check_records(copy)
    _require_predecessors(office)
    return office


def check_records(copy: Path) -> Office:
    """Check a copy's databases and open it as a command would; raise InputError if that fails."""
    for path in sorted(copy.rglob(f"*{DATABASE}")):
        if is_database(path.relative_to(copy).as_posix()):
            _check_database(path)
    office = Office.open(copy)
    for path in copy.glob(f"{DOCUMENTS}/*/{SENT}"):
        read_list(path, DeliveryRecord)
    return office


def _require_predecessors(office: Office) -> None:
    genesis = office.genesis
    while folder := locate_predecessor(office.folder / LEDGER, genesis):
        with closing(LedgerStore.open(folder, writable=False)) as frozen:
            if problems := [Problem(str(folder), text) for text in check_link(genesis, frozen)]:
                raise InputError(problems)
            genesis = frozen.genesis


def _verify(copy: Path, folder: Path) -> None:
    """Check a new copy. Errors name the original."""
    try:
        check_copy(copy)
    except InputError as error:
        text = Message("The folder is damaged. No backup was made, and none was deleted.")
        problems = [
            Problem(problem.where.replace(str(copy), str(folder)), problem.message_source)
            for problem in error.problems
        ]
        raise InputError([Problem(str(folder), text), *problems]) from error


def _check_database(path: Path) -> None:
    try:
        with closing(sqlite3.connect(path)) as db:
            (result,) = db.execute("PRAGMA integrity_check(1)").fetchone()
            if result == "ok" and (row := db.execute("PRAGMA foreign_key_check").fetchone()):
                result = f"foreign key {row[0]} -> {row[2]}"
    except sqlite3.DatabaseError as error:
        result = str(error)
    if result != "ok":
        text = Message("SQLite's check failed: {reason}", reason=" ".join(result.split()))
        raise InputError([Problem(str(path), text)])


def _stat_files(folder: Path) -> dict[Path, tuple[int, int, int]]:
    """Return the inode, size and modification time of each file."""
    files = ((path, path.stat()) for path in _list_files(folder))
    return {
        path: (stat.st_ino, stat.st_size, stat.st_mtime_ns) for path, stat in files if stat.st_size
    }


def _list_files(folder: Path) -> Iterator[Path]:
    """List the files to copy, except hidden ones, which are locks or still being written.

    The ledger is not listed: a command that writes it also changes the office's database.
    """
    for path in folder.rglob("[!.]*"):
        name = path.relative_to(folder).as_posix()
        is_servers = path.parent == folder and path.suffix == DATABASE and name != OFFICE_DATABASE
        if is_kept(name) and not is_servers and path.parent != folder / LEDGER and path.is_file():
            yield path
