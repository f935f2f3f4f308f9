"""Rehearsals of a move. A real community never gets a rehearsal clock; only a copy of it does."""

import shutil
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.community.actions.backups.records import JOURNALS, is_database
from gridpact.community.backups.targets.local_state import FOLDER as TARGET_COPY
from gridpact.community.creation import require_empty
from gridpact.community.office import LEDGER
from gridpact.community.views.governance.anchoring import ANCHORING
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import write_durably, written_aside
from gridpact.node.verification.backup import copy_database, copy_ledger

if TYPE_CHECKING:
    from gridpact.community.office import Office

COPY = ".rehearsal-copy"
"""Marker file in a folder that was copied for a rehearsal. Backups skip it, as it is hidden."""


def is_copy(folder: Path) -> bool:
    """Return whether a folder was copied for a rehearsal, and has not moved yet."""
    return (folder / COPY).exists()


def require_copy(office: Office) -> None:
    """Raise InputError unless a community may move onto a rehearsal clock."""
    if not (office.is_rehearsal or is_copy(office.folder)):
        text = "would permanently end real billing in this folder; add --copy with a new folder"
        raise InputError([Problem("--rehearsal", text)])


def make_copy(folder: Path, copy: Path) -> None:
    """Copy an idle community for a rehearsal; raise InputError if `copy` is not a new folder."""
    if copy.resolve().is_relative_to(folder.resolve()):
        raise InputError(
            [Problem(str(copy), "is inside the community's folder; choose a location outside it")]
        )
    require_empty(copy)

    def list_skipped(parent: str, names: list[str]) -> list[str]:
        # A rehearsal must not anchor in the real community's name, or replace its copy.
        own = (LEDGER, ANCHORING, TARGET_COPY) if parent == str(folder) else ()
        endings = (".sock", *JOURNALS)
        return [n for n in names if n.startswith(".") or n.endswith(endings) or n in own]

    def copy_file(source: str, target: str) -> None:
        if is_database(Path(source).relative_to(folder).as_posix()):
            copy_database(Path(source), Path(target))
        else:
            shutil.copy2(source, target)

    with written_aside(copy) as aside:
        shutil.copytree(
            folder, aside, ignore=list_skipped, copy_function=copy_file, dirs_exist_ok=True
        )
        copy_ledger(folder / LEDGER, aside / LEDGER)
        write_durably(aside / COPY, b"")
