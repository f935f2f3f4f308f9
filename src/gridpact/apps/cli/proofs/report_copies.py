"""Copies of personal data that a run wrote beside its ledger."""

from __future__ import annotations

from pathlib import Path

from gridpact.core.errors import StoreError
from gridpact.core.files import sync_folder


def copies_of(folder: Path, participant: str) -> list[Path]:
    """Files beside a ledger, in the folder of its run, that still name a participant.

    Only a folder with a run's manifest is looked through: in any other the files are not ours.

    Args:
        folder: the ledger.
        participant: its id.
    Raises:
        StoreError: a file cannot be read.
    """
    from gridpact.apps.api.run_folder import MANIFEST
    from gridpact.simulation.reports.erasure import file_names

    home = folder.resolve().parent
    if not (home / MANIFEST).is_file():
        return []
    found = []
    for path in sorted(home.rglob("*")):
        if path.is_file() and not path.is_relative_to(folder.resolve()):
            try:
                if file_names(path, participant):
                    found.append(path)
            except OSError as error:
                raise StoreError(f"{path}: cannot be read: {error.strerror}") from error
    return found


def remove_from(path: Path, participant: str) -> str:
    """Write a file again without a participant, or delete it where that cannot be done.

    Returns:
        What was done.
    Raises:
        StoreError: the disk refused; the file is as it was.
    """
    from gridpact.simulation.reports.erasure import write_without

    if write_without(path, participant):
        return "written again without it:"
    try:
        path.unlink()
        sync_folder(path.parent)
    except OSError as error:
        raise StoreError(f"{path}: cannot be deleted: {error.strerror}") from error
    return "deleted:"
