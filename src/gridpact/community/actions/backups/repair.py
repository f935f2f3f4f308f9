"""Getting damaged files back from the copy."""

import shutil
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from gridpact.community.actions.backups.copier import update_copy
from gridpact.community.actions.backups.extraction import write_files
from gridpact.community.actions.backups.records import is_database, is_kept
from gridpact.community.actions.backups.snapshots import COUPLED
from gridpact.community.actions.backups.target_copier import COPY_KEY, update_target
from gridpact.community.backups.targets.local_state import read_choice
from gridpact.community.backups.targets.store import TargetStore, connect, name_folder
from gridpact.community.findings import build_stop
from gridpact.community.office import command_line
from gridpact.community.views.backups.office_copy import (
    list_statuses,
    open_awaited_store,
    require_current_office,
)
from gridpact.core.errors import Problem
from gridpact.core.files import sync_folder, temporary_folder
from gridpact.core.text.translation import Message
from gridpact.node.office_copy.encryption import PartStore, read_copy
from gridpact.node.office_copy.status import CopyStatus
from gridpact.node.office_copy.store import CopyStore
from gridpact.node.signer.keyfile import SigningKey, unlock


def repair_files(folder: Path, unlock_office: Callable[[], SigningKey]) -> Message:
    """Replace the damaged files by the copy's versions, and return a summary.

    This is no action, because the folder may not open. The caller holds its lock.

    Args:
        unlock_office: returns the office's key, which only the partners' copy needs.
    Raises:
        InputError: the office's database or the ledger is damaged.
        StoreError: the copy cannot be read.
    """
    require_current_office(folder)
    update_target(folder)  # Somebody may have corrected a file meanwhile.
    repaired: set[str] = set()
    for status in list_statuses(folder):
        if not COUPLED.isdisjoint(status.damaged):
            text = Message(
                "The office's database or the ledger is damaged, and cannot be replaced alone. "
                "Restore the copy into a new folder; see `gridpact manual backups`."
            )
            if not status.target:
                text = Message(
                    "The office's database is damaged, and cannot be replaced alone. Continue "
                    "with the partners' copy: `{command}`.",
                    command=command_line("takeover", folder),
                )
            raise build_stop("records_damaged", [Problem(str(folder), text)])
        if (names := set(status.damaged) - repaired) and status.head is not None:
            store = open_awaited_store(folder, status)
            key = unlock(store.folder / COPY_KEY) if status.target else unlock_office()
            if not status.target:
                update_copy(folder, key)
                names &= set(store.read_damage())
            repaired |= _install_versions(folder, store, status, key, names)
            if not status.target:
                update_copy(folder, key)
    update_target(folder)
    return Message(
        "{count} file was replaced by its earlier version.",
        "{count} files were replaced by their earlier versions.",
        count=len(repaired),
    )


def _install_versions(
    folder: Path, store: CopyStore, status: CopyStatus, key: SigningKey, names: set[str]
) -> set[str]:
    with temporary_folder(folder / "repair", folder) as staging:
        with store.lock(), _open_parts(folder, store, status) as parts:
            if (signed := store.read_head()) is not None:
                write_files(
                    read_copy(parts, signed.head, key, names.__contains__), staging, is_kept
                )
        names = {name for name in names if (staging / name).is_file()}
        for name in names:
            path = folder / name
            if path.suffix == ".toml" and path.is_file():  # It may have an edit with one typo.
                shutil.copy(path, f"{path}.damaged")
            if is_database(name):
                Path(f"{path}-journal").unlink(missing_ok=True)
            path.parent.mkdir(parents=True, exist_ok=True)
            shutil.move(staging / name, path)
            sync_folder(path.parent)
    return names


@contextmanager
def _open_parts(folder: Path, store: CopyStore, status: CopyStatus) -> Iterator[PartStore]:
    if not status.target or (choice := read_choice(folder)) is None:
        yield store
        return
    name = name_folder(choice.identity)
    with connect(choice.target) as storage, closing(TargetStore(storage, name, store)) as remote:
        yield remote
