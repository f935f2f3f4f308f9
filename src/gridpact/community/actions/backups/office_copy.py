"""A person's decisions about the copy of the office's records."""

import os
from dataclasses import dataclass
from datetime import date
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.community.actions.backups.records import RECOVERY
from gridpact.community.actions.backups.takeover import replace_copy
from gridpact.community.actions.backups.target_copier import (
    attach_target,
    create_folders,
    detach_target,
    update_target,
)
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.backups.restore import require_confirmed_restore
from gridpact.community.backups.targets.local_state import Choice, read_choice
from gridpact.community.backups.targets.store import name_folder, probe_target
from gridpact.community.backups.targets.types import Target, TargetError
from gridpact.community.demo_guard import require_real
from gridpact.community.findings import Finding, Level, build_stop, list_findings
from gridpact.community.office import command_line
from gridpact.community.views.backups.office_copy import (
    RELEASED,
    check_damage,
    check_target,
    holds_back_exports,
    identify_file,
    identify_records,
    list_held_back,
    open_awaited_store,
    read_partner_status,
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
    """Let the invoices, SEPA files and exports that are not copied yet leave the office."""

    name = "release-files"
    confirmation = "double_debit_risk"
    title = Message("Sending files without a copy")

    def plan(self, office: Office, today: date) -> Plan[list[Path]]:
        """List the files that are held back, unless the partners have removed this office."""
        paths = list_held_back(office.folder)
        if paths and read_partner_status(office.folder) is not None:
            detect_removal(office.folder)
            require_current_office(office.folder)
        findings = check_release(office.folder) if paths else []
        return Plan(paths, findings, digest=hash_files(paths), needs_key=False)

    def apply(self, session: Session, preview: list[Path]) -> ActionOutcome[int]:
        """Record the files, and return their number."""
        folder = session.office.folder
        names = {identify_file(folder, path) for path in preview}
        names |= {identify_records(folder)} if holds_back_exports(folder) else set()
        if names and (status := read_status(folder)):
            store = open_awaited_store(folder, status)
            store.write_state(RELEASED, names.union(store.read_state(RELEASED, set[str]) or ()))
        if names and not preview:
            return ActionOutcome(0, Message("Exports were sent without a copy."))
        summary = Message(
            "{count} file was sent without a copy.",
            "{count} files were sent without a copy.",
            count=len(preview),
        )
        return ActionOutcome(len(preview), summary, is_idle=not preview)


def check_release(folder: Path) -> list[Finding]:
    """Name the risk of releasing files, without contacting anybody."""
    if (status := read_status(folder)) is None:
        return []
    if not status.target:
        warning = Message(
            "Members can be debited twice if a partner has taken over the office, or does so "
            "later. This folder may not know of a takeover, so ask the partners before you upload "
            "or send any of these files."
        )
    elif status.state == "diverged":
        warning = Message(
            "If the community continues in another folder, a file sent without a copy can use a "
            "number or debit a member twice."
        )
    else:
        warning = Message(
            "If this computer is lost before the next copy, the restored office will not know "
            "these files, and could use a number or debit a member twice."
        )
    return [Finding("double_debit_risk", Level.CONFIRM, warning)]


def hash_files(paths: list[Path]) -> str:
    """Return the digest of a plan that releases these files."""
    return compute_digest([path.name for path in paths])


@dataclass(frozen=True)
class ReplaceCopy(Action[None, None]):
    """Copy this folder's records, although the copy has diverged or issued files have changed."""

    name = "replace-copy"
    confirmation = "copy_discarded"
    title = Message("Replacing the copy")
    waits_for_copy = True

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Warn of the loss."""
        require_confirmed_restore(office)
        if read_status(office.folder) is None:
            text = "has neither partners nor a copy destination to hold its database"
            raise build_stop("copy_missing", [Problem(str(office.folder), text)])
        warning = Message("Whatever only the copy has will be lost for good.")
        findings = [Finding("copy_discarded", Level.CONFIRM, warning)]
        return Plan(None, findings, needs_key=read_partner_status(office.folder) is not None)

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Make a copy that replaces any other."""
        folder = session.office.folder
        if read_partner_status(folder) is not None:
            replace_copy(session.office, session.key)
        update_target(folder, is_decided=True)
        return ActionOutcome(None, Message("The copy gets this folder's data."))


@dataclass(frozen=True)
class ChooseTarget(Action[None, None]):
    """Copy the community to a folder or a WebDAV server from now on; with None, to neither."""

    target: Target | None
    name = "choose-target"
    title = Message("Choosing the copy destination")

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Check the choice, without contacting the target."""
        folder, target = office.folder, self.target
        require_real(folder)
        findings = [] if target is None else check_choice(folder, target)
        if target is not None and not (folder / RECOVERY).is_file():
            text = Message(
                "Only a recovery code opens the copy, and this community has none. Get one with "
                "`{command}`.",
                command=command_line("key", folder),
            )
            raise build_stop("recovery_code_missing", [Problem("", text)])
        last = read_choice(folder)
        if last is not None and (target is None or target.address != last.target.address):
            text = Message(
                "Erasure no longer reaches the copy at {target}. Delete its folder {name} there.",
                target=last.target.address,
                name=name_folder(last.identity),
            )
            findings.append(Finding("earlier_records_remain", Level.WARNING, text))
        return Plan(None, findings, needs_key=False)

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Test the target, and make its first copy."""
        office, folder = session.office, session.office.folder
        if self.target is None:
            detach_target(folder)
            return ActionOutcome(None, Message("The community has no copy destination now."))
        require_working(self.target)
        last = read_choice(folder)
        choice = Choice(self.target, last.identity if last else office.genesis_hash)
        create_folders(choice)
        attach_target(folder, choice)
        update_target(folder, checks=True)
        summary = Message("The community is now copied to {target}.", target=self.target.address)
        text = Message(
            "Only the latest recovery code opens the copy. Keep it away from this computer, "
            "together with the copy destination's address and login."
        )
        findings = [*check_target(folder), *check_damage(folder)]
        return ActionOutcome(
            None, summary, [*findings, Finding("keep_recovery_code", Level.NOTE, text)]
        )


def check_choice(folder: Path, target: Target) -> list[Finding]:
    """Warn of a weak target; raise InputError if it is inside the folder, which need not exist."""
    if target.is_server:
        text = Message(
            "The copy is encrypted, but with http:// the password is not. Use https:// outside "
            "your own network."
        )
        is_exposed = bool(target.password) and target.address.startswith("http://")
        return list_findings("target_unencrypted", Level.WARNING, [text] if is_exposed else [])
    path = Path(target.address).resolve()
    if path.is_relative_to(folder.resolve()):
        text = Message("Choose a folder outside the community's own folder.")
        raise build_stop("target_invalid", [Problem("target", text)])
    return check_disk(folder, path)


def check_disk(folder: Path, target: Path) -> list[Finding]:
    """Warn if the place for a copy or for backups is on the community's own file system."""
    text = Message(
        "The copy destination is on the same disk as the community, and would be lost with it."
    )
    is_same_disk = _find_disk(target.resolve()) == _find_disk(folder.resolve())
    return list_findings("target_on_same_disk", Level.WARNING, [text] if is_same_disk else [])


def _find_disk(path: Path) -> int:
    return next(place for place in (path, *path.parents) if os.path.exists(place)).stat().st_dev  # noqa: PTH110 - also False without permission


def require_working(target: Target) -> None:
    """Raise InputError unless a file can be written to a target, read back and deleted."""
    try:
        probe_target(target)
    except TargetError as error:
        raise build_stop("target_unusable", [Problem("target", error.args[0])]) from error
