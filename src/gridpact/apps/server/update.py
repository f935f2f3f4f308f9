"""The update of one folder to the installed version, as the folder's user.

All checks and a first migration run on a temporary copy, because even reading an SQLite database
can change its files. The only write to the folder is the last step, which is one transaction.
No file is ever put back, so a validator's record of its signatures cannot become older.
"""

from __future__ import annotations

import filecmp
import os
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from datetime import datetime
from pathlib import Path

from gridpact.apps.server.inspection import describe_error, is_partner, is_set_up
from gridpact.apps.server.update_marks import mark_failed, mark_passed, mark_started
from gridpact.community.actions.backups.before_update import locate_update_backup
from gridpact.community.actions.backups.folders import back_up, check_records
from gridpact.community.actions.backups.records import is_kept
from gridpact.community.database.connection import migrate_database
from gridpact.community.database.versions import DATABASE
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
from gridpact.node.verification.backup import copy_ledger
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
    with temporary_folder(place / "trial", folder) as scratch:
        trial = scratch / "copy" / folder.name
        try:
            _copy_files(folder, trial)
            backup = _rehearse(folder, trial, scratch / "backup")
        except GridpactError as error:
            raise GridpactError(str(error).replace(str(trial), str(folder))) from error
        if backup is None:
            return
        # A repeated update must not replace the backup that the former version can open.
        if not (place / __version__).exists() or _has_changed(folder, trial):
            _keep_backup(backup, place / __version__, scratch)
    # Deleting the copy has freed more space than SQLite's journal takes.
    migrate_database(folder)


def _copy_files(folder: Path, trial: Path) -> None:
    """Copy the files of a backup as they are, with the journals that a crash has left."""
    names = list(_list_files(folder, ""))
    # The copy, its backup and the migration's journal must not fill a disk that others share.
    needed = 3 * sum((folder / name).stat().st_size for name in names)
    if (free := shutil.disk_usage(folder.parent).free) < needed:
        raise StoreError(
            f"The update needs {needed / 1e6:.1f} MB in {folder.parent}, but only "
            f"{free / 1e6:.1f} MB are free. Free some space."
        )
    for name in names:
        (trial / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(folder / name, trial / name)


def _list_files(folder: Path, prefix: str) -> Iterator[str]:
    for path in folder.iterdir():
        name = prefix + path.name
        if path.is_dir() and is_kept(f"{name}/file"):
            yield from _list_files(path, f"{name}/")
        elif path.is_file() and is_kept(name.removesuffix("-wal").removesuffix("-journal")):
            yield name


def _rehearse(folder: Path, trial: Path, target: Path) -> Path | None:
    """Check and migrate the copy; return `target` if it now has a backup of an office."""
    if (trial / NODE).exists():
        read_validator_facts(trial)
        signer.show(folder / SIGNER)
        if not (trial / LEDGER).exists():  # The node creates it, or gets it from its peers.
            return None
        if is_partner(trial):
            # A partner has nothing to migrate, and its peers hold the ledger. A backup would only
            # keep readings that the validator later confirms to have erased.
            copy_ledger(trial / LEDGER, target)
            return None
    check_records(trial)  # also rolls back interrupted transactions, which `back_up` cannot
    public_key(trial / KEY)
    back_up(trial, target, datetime.now().astimezone())
    migrate_database(trial)
    dues(Office.open(trial))  # decodes all documents, as the web app does when it starts
    return target


def _has_changed(folder: Path, trial: Path) -> bool:
    """Return whether the migration has changed the copy's database."""
    with suppress(FileNotFoundError):  # Version 0.1 had no database.
        return not filecmp.cmp(folder / DATABASE, trial / DATABASE, shallow=False)
    return True


def _keep_backup(backup: Path, target: Path, scratch: Path) -> None:
    """Make a backup the only one. The others go into `scratch`, so none stays half deleted."""
    for former in list(target.parent.glob("[!.]*")):
        former.rename(scratch / f"former-{former.name}")
    backup.rename(target)
    for parent, _, _ in os.walk(target):
        sync_folder(Path(parent))
    sync_folder(target.parent)
