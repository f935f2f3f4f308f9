"""The backup that a server makes before an update. It lies beside the community's folder."""

import shutil
from contextlib import suppress
from pathlib import Path

from gridpact.node.storage.errors import store_errors

KEPT_S = 30 * 86_400
"""Lifetime of the backup, which is that of a copy's generations."""


def locate_update_backup(folder: Path) -> Path:
    """Return the folder that has the backup, and all temporary files of an update."""
    return Path(f"{folder.resolve()}.before-update")


def delete_update_backup(folder: Path) -> None:
    """Delete the backup if there is one; raise StoreError if that fails."""
    if (place := locate_update_backup(folder)).exists():
        with store_errors(place):
            shutil.rmtree(place)


def expire_update_backup(folder: Path, now_s: float) -> None:
    """Delete an old backup, since it has data that the community keeps only for a while."""
    for backup in locate_update_backup(folder).glob("[!.]*"):
        with suppress(OSError):  # The next call tries again.
            if now_s - backup.stat().st_mtime > KEPT_S:
                shutil.rmtree(backup)
