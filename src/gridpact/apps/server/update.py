"""The update of one folder to the installed version, as the folder's user.

The folder is copied once. All checks and a first migration in memory run on that copy, because even
reading an SQLite database can change its files, and the copy then becomes the backup. The only
write to the folder is the last step, which is one transaction.
No file is ever put back, so a validator's record of its signatures cannot become older.
"""

import shutil
import sqlite3
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from datetime import datetime
from pathlib import Path

from gridpact.apps.server.inspection import describe_error, is_partner, is_set_up
from gridpact.apps.server.update_marks import mark_failed, mark_passed, mark_started
from gridpact.community.actions.backups.before_update import locate_update_backup
from gridpact.community.actions.backups.folders import check_copy, copy_file, name_backup
from gridpact.community.actions.backups.records import is_kept
from gridpact.community.backups.restore import mark_as_backup
from gridpact.community.billing.run_log import stop_runs
from gridpact.community.database.connection import migrate_database
from gridpact.community.database.migrations import FORMAT, select_format
from gridpact.community.database.versions import DATABASE
from gridpact.community.demo_guard import require_real
from gridpact.community.office import KEY, LEDGER, Office, is_moving
from gridpact.community.payments.balances import dues
from gridpact.core.errors import GridpactError, StoreError
from gridpact.core.files import LOCK, sync_folder, take_lock, temporary_folder
from gridpact.core.version import __version__
from gridpact.node import signer
from gridpact.node.membership.layout import SIGNER
from gridpact.node.membership.settings import NODE
from gridpact.node.signer.keyfile import public_key
from gridpact.node.storage.store import LOCK as LEDGER_LOCK
from gridpact.node.verification.backup import check_ledger
from gridpact.operations.doctor.facts import read_validator_facts


def update_folder(folder: Path) -> str:
    """Back up, migrate and check a folder whose services are stopped. That needs no passphrase.

    A folder that is not set up yet passes. After a failure or a kill, the file
    `FOLDER.update-failed` exists until a later call passes.

    Returns:
        The reason why the services must stay stopped, or an empty text if they may start.
    """
    try:
        mark_started(folder)
        if is_set_up(folder):
            with _exclude_writers(folder):
                _update(folder.resolve())
        mark_passed(folder)
    except Exception as error:  # noqa: BLE001 - damaged files can cause any error
        reason = describe_error(error)
        mark_failed(folder, reason)
        return reason
    return ""


@contextmanager
def _exclude_writers(folder: Path) -> Iterator[None]:
    """Hold the folder's locks, without creating a file or keeping the package manager waiting."""
    with ExitStack() as stack:
        for path in filter(Path.exists, (folder / LOCK, folder / LEDGER / LEDGER_LOCK)):
            if not take_lock(stack.enter_context(path.open("rb")).fileno()):
                raise StoreError(f"Another program is using {folder}. Stop it, or wait for it.")
        yield


def _update(folder: Path) -> None:
    if is_moving(folder):
        Office.open(folder)  # raises the error that says how to finish the move
    place = locate_update_backup(folder)
    place.mkdir(mode=0o700, exist_ok=True)
    now = datetime.now().astimezone()
    with temporary_folder(place / "trial", folder) as scratch:
        copy = scratch / "backup" / name_backup(folder, now)
        try:
            if (folder / NODE).exists():
                read_validator_facts(folder)
                signer.show(folder / SIGNER)
                if not (folder / LEDGER).exists():  # The node creates it, or asks its peers.
                    return
            if is_partner(folder):
                # A partner has nothing to migrate, and its peers hold the ledger. A backup would
                # only keep readings that the validator later confirms to have erased.
                _copy_files(folder, list(_list_files(folder / LEDGER, f"{LEDGER}/")), copy)
                check_ledger(copy / LEDGER)
                return
            _back_up(folder, copy, now)
        except GridpactError as error:
            raise GridpactError(str(error).replace(str(copy), str(folder))) from error
        # A repeated update must not replace the backup that the former version can open.
        if not (place / __version__).exists() or _needs_migration(copy):
            _keep_backup(copy.parent, place / __version__, scratch)
    migrate_database(folder)


def _back_up(folder: Path, copy: Path, now: datetime) -> None:
    """Copy and check an office. The copy keeps its format, so that the former version opens it."""
    _copy_files(folder, list(_list_files(folder, "")), copy)
    # This rolls back interrupted transactions, migrates the records in memory, and decodes all
    # documents, as the web app does when it starts.
    dues(check_copy(copy))
    require_real(copy)
    public_key(copy / KEY)
    check_ledger(copy / LEDGER)
    mark_as_backup(copy, now)
    stop_runs(copy)


def _copy_files(folder: Path, names: list[str], copy: Path) -> None:
    """Copy files without opening their databases, with the journals that a crash has left."""
    sizes = {name: (folder / name).stat().st_size for name in names}
    # The update must not fill a disk that others share. Beside the copy, the migration needs its
    # journal and room to grow, and a database grows by at most its write-ahead log.
    needed = sum(sizes.values()) + 2 * sizes.get(DATABASE, 0)
    needed += sum(size for name, size in sizes.items() if name.endswith("-wal"))
    if (free := shutil.disk_usage(folder.parent).free) < needed:
        raise StoreError(
            f"The update needs {needed / 1e6:.1f} MB in {folder.parent}, but only "
            f"{free / 1e6:.1f} MB are free. Free some space."
        )
    for name in names:
        copy_file(folder, Path(name), copy)


def _list_files(folder: Path, prefix: str) -> Iterator[str]:
    for path in folder.iterdir():
        name = prefix + path.name
        if path.is_dir() and is_kept(f"{name}/file"):
            yield from _list_files(path, f"{name}/")
        elif path.is_file() and is_kept(name.removesuffix("-wal").removesuffix("-journal")):
            yield name


def _needs_migration(copy: Path) -> bool:
    if not (copy / DATABASE).exists():  # Version 0.1 had no database.
        return True
    with closing(sqlite3.connect(copy / DATABASE)) as db:
        return select_format(db) != FORMAT


def _keep_backup(backup: Path, target: Path, scratch: Path) -> None:
    """Make a backup the only one. The others go into `scratch`, so none stays half deleted."""
    for former in list(target.parent.glob("[!.]*")):
        former.rename(scratch / f"former-{former.name}")
    backup.rename(target)
    for parent, _, _ in target.walk():
        sync_folder(parent)
    sync_folder(target.parent)
