"""The state of a community's copies, for their page, the to-do list and the checklist."""

import time
from datetime import datetime, tzinfo
from pathlib import Path
from typing import NamedTuple

from gridpact.community.actions.backups.office_copy import check_release, hash_files
from gridpact.community.actions.types import compute_digest
from gridpact.community.backups.restore import read_restore
from gridpact.community.backups.targets.local_state import read_failure
from gridpact.community.findings import Finding
from gridpact.community.views.backups import office_copy
from gridpact.core.text.translation import Message
from gridpact.node.office_copy.status import CopyStatus


class Copy(NamedTuple):
    """The partners' copy or the target's, as the page shows it."""

    status: CopyStatus
    text: Message
    tone: str
    made: datetime | None
    generations: int
    deputy: Message | None
    """The sentence about the deputy; None for a target."""


class Copies(NamedTuple):
    """A community's copies, and the decisions that they need."""

    partners: Copy | None
    target: Copy | None
    held_files: list[str]
    held_digest: str
    release_findings: list[Finding]
    holds_exports: bool
    damaged: list[str]
    may_be_intended: bool
    """Whether issued files are among the damaged ones, which a person may have changed."""
    conflict_digest: str


def is_on_time(folder: Path, status: CopyStatus) -> bool:
    """Return whether a target's copy is current, or only waits for the server's next look."""
    return status.state == "current" or (
        status.state == "behind"
        and not status.is_stale(time.time())
        and read_failure(folder) is None
        and read_restore(folder).is_confirmed
    )


def is_holding_back(folder: Path, status: CopyStatus) -> bool:
    """Return whether files may be waiting for a copy in this state."""
    if status.target:
        return not is_on_time(folder, status)
    return status.state != "current" and not status.is_retired


def hash_conflicts(statuses: list[CopyStatus]) -> str:
    """Return a digest of everything that `ReplaceCopy` would overrule."""
    return compute_digest(
        [
            (status.target, status.damaged, status.state == "diverged" and status.confirmed)
            for status in statuses
        ]
    )


def read_copies(folder: Path, zone: tzinfo) -> Copies:
    """Read the state from the folder, without contacting a target."""
    statuses = office_copy.list_statuses(folder)
    copies = [_describe(folder, status, zone) for status in statuses]
    is_active = bool(statuses) and not statuses[0].is_retired
    held = office_copy.list_held_back(folder) if is_active else []
    damaged = sorted({name for status in statuses for name in status.damaged if is_active})
    has_intact_files = any(path.relative_to(folder).as_posix() not in damaged for path in held)
    return Copies(
        partners=next((copy for copy in copies if not copy.status.target), None),
        target=next((copy for copy in copies if copy.status.target), None),
        # A damaged file is held back too, but needs a repair rather than a release.
        held_files=[path.name for path in held] if has_intact_files else [],
        held_digest=hash_files(held),
        release_findings=check_release(folder),
        # An export copies the latest changes itself, so it waits only if that cannot succeed.
        holds_exports=office_copy.holds_back_exports(folder)
        and is_holding_back(folder, statuses[0]),
        damaged=damaged,
        may_be_intended=any(map(office_copy.is_outgoing, damaged)),
        conflict_digest=hash_conflicts(statuses),
    )


def _describe(folder: Path, status: CopyStatus, zone: tzinfo) -> Copy:
    is_waiting = is_on_time(folder, status) if status.target else status.state == "behind"
    return Copy(
        status=status,
        text=office_copy.describe_state(folder, status),
        tone="ok" if status.state == "current" else "wait" if is_waiting else "bad",
        made=None if status.head is None else status.head.head.made.astimezone(zone),
        generations=len(office_copy.open_awaited_store(folder, status).list_heads()),
        deputy=None if status.target else office_copy.describe_deputy(status),
    )
