"""A person's decisions about the partners' copy."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.community.actions.backups.takeover import replace_copy
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.findings import Finding, Level, build_stop
from gridpact.community.restore import require_confirmed_restore
from gridpact.community.views.office_copy import (
    RELEASED,
    identify_file,
    list_held_back,
    open_store,
    read_status,
    require_current_office,
)
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message
from gridpact.operations.doctor.removal import detect_removal

if TYPE_CHECKING:
    from gridpact.community.office import Office


@dataclass(frozen=True)
class ReleaseFiles(Action[list[Path], int]):
    """Let the invoices and SEPA files that no partner holds yet leave the office."""

    name = "release-files"
    title = Message("Releasing files without a copy")

    def plan(self, office: Office, today: date) -> Plan[list[Path]]:
        """List the files that are held back, unless the partners have removed this office."""
        paths, findings = list_held_back(office.folder), []
        if paths:
            detect_removal(office.folder)
            require_current_office(office.folder)
            warning = Message(
                "Members can be debited twice if a partner has taken over the office, or does so "
                "later. This folder may not know of a takeover, so ask the partners before you "
                "upload or send a released file."
            )
            findings.append(Finding("double_debit_risk", Level.CONFIRM, warning))
        return Plan(paths, findings, digest=hash_files(paths), needs_key=False)

    def apply(self, session: Session, preview: list[Path]) -> ActionOutcome[int]:
        """Record the files, and return their number."""
        if preview:
            folder = session.office.folder
            store, names = open_store(folder), {identify_file(folder, path) for path in preview}
            store.write_state(RELEASED, names.union(store.read_state(RELEASED, set[str]) or ()))
        summary = Message(
            "{count} file was released without a copy.",
            "{count} files were released without a copy.",
            count=len(preview),
        )
        return ActionOutcome(len(preview), summary, is_idle=not preview)


def hash_files(paths: list[Path]) -> str:
    """Return the digest of a plan that releases these files."""
    return compute_digest([path.name for path in paths])


@dataclass(frozen=True)
class ReplaceCopy(Action[None, None]):
    """Discard the partners' copy for one of this folder's records, from which it has diverged."""

    name = "replace-copy"
    title = Message("Replacing the partners' copy")
    waits_for_copy = True

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Warn of the loss."""
        require_confirmed_restore(office)
        if read_status(office.folder) is None:
            text = "has no partners that hold a copy of its records"
            raise build_stop("copy_missing", [Problem(str(office.folder), text)])
        warning = Message("Whatever only the partners' copy has will be lost for good.")
        return Plan(None, [Finding("copy_discarded", Level.CONFIRM, warning)])

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Make a copy that replaces any other."""
        replace_copy(session.office, session.key)
        return ActionOutcome(None, Message("The partners get this folder's records."))
