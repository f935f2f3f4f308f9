"""The copy of the office's records: its state, and the files that it does not cover yet.

Files wait for the partners if there are any, and otherwise for the community's target.
"""

import re
from collections.abc import Iterable
from pathlib import Path

from gridpact.community.backups.restore import MARK
from gridpact.community.backups.targets.local_state import (
    open_local_store,
    read_choice,
    read_failure,
    read_target_status,
    read_undeleted,
)
from gridpact.community.billing.issue_log import DOCUMENTS
from gridpact.community.database.batches import select_all_batches
from gridpact.community.database.connection import read_database
from gridpact.community.findings import Finding, Level, build_stop
from gridpact.community.governance.policy_texts import describe_former_deputy
from gridpact.community.office import LEDGER, Office, command_line
from gridpact.community.payments.balances import FOLDER as PAYMENTS
from gridpact.community.payments.held_files import HELD, list_bank_files, locate_file
from gridpact.core.errors import GridpactError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.node.client.submission import runs_by_itself
from gridpact.node.office_copy.heads import Head
from gridpact.node.office_copy.status import (
    CopyStatus,
    keeps_copies,
    read_copy_status,
    read_revision,
)
from gridpact.node.office_copy.store import FOLDER, HEAD, CopyStore, read_today
from gridpact.operations.view import read_ledger

UNCONFIRMED = "copy_unconfirmed"
REMINDERS = "reminders/[!.]*.pdf"
RELEASED = "released.json"
"""File of the store with the files that a person has let go without a copy."""
RETIRED = "retired-records-"
"""Prefix of the folders with the records that a takeover has replaced."""
_OUTGOING = re.compile(
    rf"({DOCUMENTS}/[^/]+|reminders)/[^/]+\.pdf|{PAYMENTS}/[^/]+\.xml({re.escape(HELD)})?"
)


def open_store(folder: Path) -> CopyStore:
    """Return the store of a validator's folder."""
    with read_ledger(folder / LEDGER) as view:
        return CopyStore(folder, genesis_hash(view.genesis))


def open_awaited_store(folder: Path, status: CopyStatus) -> CopyStore:
    """Return the local store of the copy that has this status."""
    choice = read_choice(folder) if status.target else None
    return open_store(folder) if choice is None else open_local_store(folder, choice)


def read_status(folder: Path) -> CopyStatus | None:
    """Return the state of the copy for which files wait, or None if there is no second place."""
    return read_partner_status(folder) or read_target_status(folder)


def list_statuses(folder: Path) -> list[CopyStatus]:
    """Return the states of the partners' copy and the target's, as far as they exist."""
    return list(filter(None, (read_partner_status(folder), read_target_status(folder))))


def read_partner_status(folder: Path) -> CopyStatus | None:
    """Return the state of the partners' copy, or None if there are no partners to hold one."""
    if not runs_by_itself(folder / LEDGER):
        return None
    with read_ledger(folder / LEDGER) as view:
        return read_copy_status(folder, view.genesis, view)


def list_unerased_folders(office: Office) -> list[Path]:
    """Return the records that a takeover has set aside, and a copy that is no longer renewed."""
    folders, copy = sorted(office.folder.glob(f"{RETIRED}*")), office.folder / FOLDER
    is_left_over = (copy / HEAD).exists() and not keeps_copies(
        office.folder, office.genesis, office.view
    )
    return [*folders, copy] if is_left_over else folders


def list_outgoing(folder: Path) -> list[Path]:
    """Return all invoices, reminders and SEPA files."""
    patterns = f"{DOCUMENTS}/[!.]*/[!.]*.pdf", REMINDERS
    letters = [path for pattern in patterns for path in folder.glob(pattern)]
    return letters + list_bank_files(folder / PAYMENTS)


def is_outgoing(name: str) -> bool:
    """Return whether a relative path is that of an invoice, a reminder or a SEPA file."""
    return bool(_OUTGOING.fullmatch(name))


def identify_file(folder: Path, path: Path) -> str:
    """Return a text that differs for a later file of the same name."""
    try:
        status = (path if path.suffix == ".pdf" else locate_file(path)).stat()
    except FileNotFoundError:  # An action has just given the file its final name.
        status = path.stat()
    name = "/".join(path.parts[len(folder.parts) :])  # `relative_to` is slow for 12,000 files.
    return f"{name} {status.st_size} {status.st_mtime_ns}"


def list_held_back(folder: Path, paths: Iterable[Path] | None = None) -> list[Path]:
    """Return the invoices and SEPA files that are not copied and that no person has released.

    Args:
        paths: the files to examine; by default all but the withdrawn SEPA files.
    """
    if (status := read_status(folder)) is None:
        return []
    store = open_awaited_store(folder, status)
    sealing, released = store.read_sealing(), store.read_state(RELEASED, set[str]) or set()
    serials = {} if sealing is None or status.state == "diverged" else sealing.first_serials
    held = sorted(
        path
        for path in (list_outgoing(folder) if paths is None else paths)
        if (name := identify_file(folder, path)) not in released
        and not status.has_confirmed(serials.get(name, 0))
    )
    withdrawn = _list_withdrawn(folder) if held and paths is None else set()
    return [path for path in held if path.name not in withdrawn]


def _list_withdrawn(folder: Path) -> set[str]:
    try:
        with read_database(folder) as db:
            # The name of a deleted file can be used again, so the latest batch decides.
            latest = {batch.file: batch for batch in select_all_batches(db)}
    except GridpactError:  # The state of the copy matters most when the database is lost.
        return set()
    return {name for name, batch in latest.items() if batch.is_withdrawn}


def check_copied(folder: Path, paths: Iterable[Path] | None = None) -> list[Finding]:
    """Ask for a person's confirmation if files are held back; see `list_held_back`."""
    if not (count := len(list_held_back(folder, paths))):
        return []
    remedy = Message("`{command}` shows the reason.", command=command_line("copy", folder))
    text = Message(
        "The copy lacks {count} invoice, reminder or bank file. It would be lost with this "
        "computer, so it is held back. {remedy}",
        "The copy lacks {count} invoices, reminders or bank files. They would be lost with this "
        "computer, so they are held back. {remedy}",
        count=count,
        remedy=remedy.in_browser(Message("The office sees the reason under Settings, Backups.")),
    )
    return [Finding(UNCONFIRMED, Level.CONFIRM, text)]


def check_target(folder: Path) -> list[Finding]:
    """Warn if the community has a target that lacks its latest changes."""
    status = read_target_status(folder)
    if status is None or status.state == "current":
        return []
    return [Finding("copy_behind", Level.WARNING, describe_state(folder, status))]


def check_deletions(folder: Path) -> list[Finding]:
    """Warn of files that the target has not deleted within the time that members are promised."""
    paths = [path for path, deadline in read_undeleted(folder).items() if deadline <= read_today()]
    if not paths:
        return []
    text = Message(
        "The copy destination has failed to delete {count} old file, so erased data may stay "
        "there for more than 30 days. Unlock it or allow deleting there, and copy again. The file "
        "is {path}.",
        "The copy destination has failed to delete {count} old files, so erased data may stay "
        "there for more than 30 days. Unlock them or allow deleting there, and copy again. One is "
        "{path}.",
        count=len(paths),
        path=min(paths),
    )
    return [Finding("deletion_overdue", Level.WARNING, text)]


def check_damage(folder: Path) -> list[Finding]:
    """Ask what is to become of the files that have failed the copier's check."""
    names = sorted({name for status in list_statuses(folder) for name in status.damaged})
    if not names:
        return []
    remedy = Message(
        "To get the earlier versions back, run `{repair}`. If you have changed or deleted issued "
        "files on purpose, run `{replace}`.",
        repair=command_line("copy", folder, "--repair"),
        replace=command_line("copy", folder, "--replace"),
    ).in_browser(Message("Decide under Settings, Backups whether to get them back."))
    text = Message(
        "These files are damaged, changed or missing, so the copy keeps their earlier versions: "
        "{files}. {remedy}",
        files=", ".join(names[:5]) + (", …" if names[5:] else ""),
        remedy=remedy,
    )
    return [Finding("files_damaged", Level.WARNING, text)]


def identify_records(folder: Path) -> str:
    """Return the entry of `RELEASED` that lets exports of the present records go."""
    return f"revision {read_revision(folder).strip()}"


def holds_back_exports(folder: Path) -> bool:
    """Return whether the target lacks the present records, and no person has released them."""
    if (status := read_status(folder)) is None or not status.target:
        return False
    store = open_awaited_store(folder, status)
    note = store.read_sealing()
    if note and note.heads[0] == status.confirmed and note.revision == read_revision(folder):
        return False
    return identify_records(folder) not in (store.read_state(RELEASED, set[str]) or ())


def require_copied_records(folder: Path) -> None:
    """Raise InputError while `holds_back_exports`."""
    if holds_back_exports(folder):
        remedy = Message(
            "`{command}` shows the reason, and --release lets the export go.",
            command=command_line("copy", folder),
        ).in_browser(Message("The office sees the reason under Settings, Backups."))
        text = Message(
            "The copy lacks the latest data, so the export is held back. {remedy}", remedy=remedy
        )
        raise build_stop(UNCONFIRMED, [Problem("", text)])


def is_copy_required(folder: Path) -> bool:
    """Return whether held-back files also stop a script, as they do from rules 7 on."""
    return (status := read_status(folder)) is not None and status.is_required


def require_copied(folder: Path, paths: Iterable[Path]) -> None:
    """Raise InputError unless these invoices or SEPA files may leave the office."""
    require_current_office(folder)
    if findings := check_copied(folder, paths):
        raise build_stop(UNCONFIRMED, [Problem("", findings[0].message)])


def require_current_office(folder: Path) -> None:
    """Raise InputError if the office has moved to another folder, or has lost its validator."""
    if (status := read_status(folder)) is not None and status.is_retired:
        raise build_stop(f"office_{status.state}", [Problem("", describe_state(folder, status))])


def require_latest_records(folder: Path) -> None:
    """Raise InputError while a person has to choose between the folder's records and the copy."""
    if (status := read_status(folder)) is not None and status.state == "diverged":
        raise build_stop("copy_diverged", [Problem("", describe_state(folder, status))])


def describe_state(folder: Path, status: CopyStatus) -> Message:
    """Return the state of the copy in a sentence, with the remedy if it is not current."""
    if status.target:
        return _describe_target(folder, status)
    if status.state == "replaced":
        return Message(
            "The ledger has another key for the office, so this folder changes and sends nothing "
            "any more. If the office was handed over, delete the old data here."
        )
    if status.state == "removed" and not status.is_office:
        return Message("This folder's validator was removed from the network.")
    if status.state == "removed":
        return Message(
            "This folder's validator was removed from the network, so the folder changes and sends "
            "nothing any more. Ask the partners whether the office was handed over. If it was not, "
            "replace the validator with `gridpact community candidate --replace`."
        )
    if status.state == "diverged":
        return Message(
            "The partners hold other data than this folder, probably newer data. Continue with "
            "theirs: `{takeover}`. Or discard theirs: `{replace}`.",
            takeover=command_line("takeover", folder),
            replace=command_line("copy", folder, "--replace"),
        )
    if status.state == "current":
        if not status.is_office:
            return Message("This validator holds a current copy of the office's database.")
        return Message("The partners' copy is current at {names}.", names=", ".join(status.holders))
    if not status.is_office:
        return Message(
            "This validator has no current copy of the office's database. Check that its node and "
            "the office's node run."
        )
    return Message(
        "No partner has confirmed the latest data. Check that the office's node runs with the "
        "current passphrase, and that it reaches the partners."
    )


def _describe_target(folder: Path, status: CopyStatus) -> Message:
    if status.state == "current":
        return Message("The copy at {target} is current.", target=status.target)
    if (folder / MARK).exists():
        return Message(
            "Nothing is copied to {target} until the restore is confirmed.", target=status.target
        )
    if status.state == "diverged":
        remedy = Message(
            "Restore it into a new folder with `gridpact community restore`, or discard it with "
            "`{command}`.",
            command=command_line("copy", folder, "--replace"),
        ).in_browser(Message("Restore it into a new folder, or replace it."))
        return Message(
            "The copy at {target} has other data than this folder, probably newer data. The "
            "community may have been restored elsewhere. {remedy}",
            target=status.target,
            remedy=remedy,
        )
    failure = read_failure(folder)
    return Message(
        "The copy at {target} lacks the latest changes. {reason}",
        target=status.target,
        reason=failure.reason
        if failure
        else Message("`{command}` copies them.", command=command_line("copy", folder)).in_browser(
            Message("They are copied within a minute.")
        ),
    )


def describe_deputy(status: CopyStatus) -> Message:
    """Return who can open the copy."""
    if not status.deputy:
        return Message("No deputy is named, so only the office's recovery code opens the copy.")
    if status.has_deputy_taken_over:
        return Message("{reason}.", reason=describe_former_deputy(status.deputy))
    if status.is_open_to_deputy:
        return Message("The deputy {name} can read the copy.", name=status.deputy)
    return Message("The deputy {name} cannot read the copy yet.", name=status.deputy)


def describe_copy(folder: Path) -> list[str]:
    """Return the lines that commands print about the copies; none without a second place."""
    lines, statuses = [], list_statuses(folder)
    for status in statuses:
        lines.append(f"{'' if status.state == 'current' else '! '}{describe_state(folder, status)}")
        if status.state == "removed":  # All else that the folder knows is outdated.
            return lines
        if status.head is not None:
            lines.append(f"Copy {status.head.head.serial} is from {format_time(status.head.head)}.")
        has_stand_in = status.is_open_to_deputy and not status.has_deputy_taken_over
        # Only a copy shows who can read it.
        if not status.target and (status.head is not None or not status.deputy):
            lines.append(f"{'' if has_stand_in else '! '}{describe_deputy(status)}")
    if statuses and statuses[0].is_office and not statuses[0].is_retired:
        held = list_held_back(folder)
        lines += [f"! {finding}" for finding in check_damage(folder) + check_deletions(folder)]
        lines += [f"! held back: {path}" for path in held[:10]]
        lines += [f"! held back: {len(held) - 10} more"] if held[10:] else []
    return lines


def format_time(head: Head) -> str:
    """Return the time at which a copy was made, in this computer's time zone."""
    return f"{head.made.astimezone():%Y-%m-%d %H:%M %Z}"
