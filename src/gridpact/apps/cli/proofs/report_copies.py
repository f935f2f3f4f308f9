"""Copies of personal data that a run wrote beside its ledger."""

import json
from pathlib import Path

from gridpact.core.errors import StoreError
from gridpact.core.files import sync_folder


def find_copies(folder: Path, participant: str) -> tuple[list[Path], list[Path]]:
    """Return the files in a ledger's run folder that still mention a participant.

    Only a folder with a run manifest is searched, because other folders hold unrelated files.

    Args:
        folder: the ledger folder.
        participant: the participant's id.

    Returns:
        The run's outputs with the participant's exports, and the files that the user has added or
        changed. Those may exist nowhere else, and count too if they cannot be read.

    Raises:
        StoreError: an output cannot be read.
    """
    from gridpact.apps.api.run_folder import MANIFEST, list_outputs
    from gridpact.simulation.reports.erasure import file_names, may_name

    home = folder.resolve().parent
    if not (home / MANIFEST).is_file():
        return [], []
    outputs = {home / path for path in list_outputs(home, participant)}
    copies, own = [], []
    for path in sorted(home.rglob("*")):
        if not path.is_file() or path.is_relative_to(folder.resolve()):
            continue
        if outputs & {path, *path.parents} or _is_export(path, participant):
            try:
                copies += [path] if file_names(path, participant) else []
            except OSError as error:
                raise StoreError(f"{path}: cannot be read: {error.strerror}") from error
        elif may_name(path, participant):
            own.append(path)
    return copies, own


def _is_export(path: Path, participant: str) -> bool:
    try:
        content = json.loads(path.read_bytes())
    except OSError, ValueError:
        return False
    is_export = isinstance(content, dict) and "account" in content
    return is_export and content.get("participant") == participant


def remove_from(folder: Path, path: Path, participant: str) -> str:
    """Rewrite a file without a participant's data, or delete it if it cannot be rewritten.

    Args:
        folder: the ledger folder.
        path: one of the copies that `find_copies` has returned.
        participant: the participant's id.

    Returns:
        A description of the action taken.

    Raises:
        StoreError: writing failed.
    """
    from gridpact.apps.api.run_folder import COMMAND
    from gridpact.core.output_files import read_file_list, record_outputs
    from gridpact.simulation.reports.erasure import write_without

    if not (is_rewritten := write_without(path, participant)):
        try:
            path.unlink()
            sync_folder(path.parent)
        except OSError as error:
            raise StoreError(f"{path}: cannot be deleted: {error.strerror}") from error
    # The next erasure would otherwise take this change for the user's.
    home = folder.resolve().parent
    if outputs := {home / name for name in read_file_list(home)} & {path, *path.parents}:
        record_outputs(home, COMMAND, outputs)
    return "rewritten without the participant:" if is_rewritten else "deleted:"
