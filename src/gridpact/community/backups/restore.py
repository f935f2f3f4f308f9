"""The guards against issuing a number or a debit twice, or reviving a permission, after a restore.

People restore a backup by copying it, so gridpact cannot observe that moment. Every backup
therefore carries a mark, which the original folder never has.
"""

from collections import defaultdict
from datetime import date, datetime
from typing import TYPE_CHECKING

import msgspec
from msgspec.structs import replace

from gridpact.community.backups.origin import ORIGIN, find_newer_original, is_put_back
from gridpact.community.backups.targets.local_state import read_choice
from gridpact.community.database.bank import PENDING, select_entries
from gridpact.community.database.batches import select_batches
from gridpact.community.database.cache import cache_query
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.consistency import list_unknown_members
from gridpact.community.database.invoices import (
    ClosedBill,
    reserve_serial,
    select_documents,
    select_last_numbers,
)
from gridpact.community.database.ledger_bills import LedgerBills
from gridpact.community.database.members import select_members
from gridpact.community.findings import Finding, Level, build_stop
from gridpact.community.invoicing.references import NUMBER, parse_issuer, parse_serial
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.office import command_line
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import sync_folder
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.keys import closure_key
from gridpact.node.office_copy.store import CopyStore

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from gridpact.community.office import Office

MARK = "this-is-a-backup.json"
RESTORED = "restored.json"
"""Marker file of a confirmed restore, which stays until the next SEPA file is written."""
LOST_DOCUMENTS = "lost-documents.json"
"""Marker file of a restore that skipped numbers, which stays until cancellations are confirmed."""
LAST_RESTORE = "last-restore.json"
"""Record of the latest confirmed restore, which stays."""
PUT_BACK = "folder_put_back"
ENDED_ACCESS = Message(
    "All sign-ins, invitations, links for a new password, backup codes and read-only tokens from "
    "before have ended, and consents to the totals count only once they are given again. "
    "Tell the members and auditors."
)
LOST_DECISIONS = (
    Message(
        "Mandates that were ended, bank accounts that were changed, and notices of termination. "
        "Enter them again before the next direct debit or payout, or it will be wrong."
    ),
    Message("Bank files that were withdrawn. Withdraw them again before you book statements."),
    Message(
        "Members' change requests and applications. Later ones are missing, and those that were "
        "decided or withdrawn are open again."
    ),
    Message(
        "Logins that were removed or got another role. If they were restored, change them again."
    ),
    Message(
        "Passwords, passkeys, authenticator apps and connected devices that were changed or "
        "removed. If the earlier ones were restored, their owners must change them again."
    ),
    Message(
        "Write-offs and locked years. Repeat them. A write-off gets a new date, so tell the "
        "accountant, or its VAT may be reclaimed twice."
    ),
    Message("Members who were erased, and members' choices about e-mails."),
)
"""The decisions since a backup that a restored folder cannot know, the most urgent first."""
REPEAT_CHANGES = Message(
    "Before you close a period, repeat all that was done since the backup: changes of settings and "
    "members, imports, corrections, manual rows, opening balances and write-offs. Then compare "
    "each new document's total and amount due with the one that was sent. Leave out the manual "
    "rows of documents that you recover from the ledger."
)
_read_members = cache_query(select_members)


class _Mark(msgspec.Struct, frozen=True):
    made: datetime
    last_entry: int = 0
    """Id of the backup's last bank entry."""
    restores: int = 1
    """Number of unconfirmed restores that this copy stands for; see `mark_as_backup`."""
    retired_key: bytes = b""
    """The office's key in this copy, if it is known to have been replaced since."""


class Restore(msgspec.Struct, frozen=True):
    """The latest restore of a folder."""

    number: int = 0
    """Number of restores so far. It exceeds any that the backup's own databases have recorded."""
    made: datetime | None = None
    """Time of the backup; None for a copy without a mark."""
    is_confirmed: bool = True
    is_reviewed: bool = True
    """Whether the office has stated that it has gone through `LOST_DECISIONS`."""
    is_takeover: bool = False
    """Whether the records came from the partners' copy instead of a backup."""

    @property
    def title(self) -> Message:
        """A heading that says where the records came from."""
        if self.is_takeover:
            return Message("The office was taken over with the partners' copy")
        return Message("The data was restored from a backup")


class _LostDocuments(msgspec.Struct, frozen=True):
    last_day: date
    """Last day that the backup had invoiced. A document up to it may have been replaced since."""


def mark_as_backup(copy: Path, now: datetime, retired_key: bytes = b"") -> None:
    """Write the marker file that identifies a copied folder as a backup.

    A copy of an unconfirmed restore keeps that marker's time, since it has no newer documents. It
    may have newer sessions and consents, so restoring it counts as a further restore.
    """
    if marks := read_list(copy / MARK, _Mark):
        write_list(copy / MARK, [replace(marks[0], restores=marks[0].restores + 1)])
    else:
        with read_database(copy) as db:
            last_entry = max(select_entries(db), default=0)
        write_list(copy / MARK, [_Mark(now, last_entry, retired_key=retired_key)])


def is_restored(folder: Path) -> bool:
    """Return whether a folder is a restored backup, confirmed or not."""
    return (folder / MARK).exists() or (folder / RESTORED).exists()


def read_restore(folder: Path) -> Restore:
    """Return the latest restore, confirmed or not; its number is 0 if there was none."""
    last = next(iter(read_list(folder / LAST_RESTORE, Restore)), Restore())
    for mark in read_list(folder / MARK, _Mark):
        number = last.number + mark.restores
        return Restore(number, mark.made, is_confirmed=False, is_reviewed=False)
    return last


def mark_as_reviewed(folder: Path) -> None:
    """Record that the office has repeated the decisions that a confirmed restore has lost."""
    write_list(folder / LAST_RESTORE, [replace(read_restore(folder), is_reviewed=True)])


def require_confirmed_restore(office: Office) -> None:
    """Stop if the folder is an unconfirmed backup, or lacks something that its ledger has.

    Raises:
        InputError: with the state of the backup and what to check.
    """
    marks = read_list(office.folder / MARK, _Mark)
    if not marks:
        _require_newest_folder(office.folder)
        require_complete_records(office)
        return
    with read_database(office.folder) as db:
        numbers, batches = select_last_numbers(db), select_batches(db)
    none = Message("none", context="no such document or file")
    texts = [
        Message(
            "This folder is a backup from {time}. Last document: {number}. Last file for the "
            "bank: {file}. Anything issued after that could be issued twice.",
            time=marks[0].made.astimezone(office.settings.zone),
            number=", ".join(numbers.values()) or none,
            file=(batches[-1].file or batches[-1].id) if batches else none,
        ),
        Message(
            "Check the sent e-mails for later documents, and the bank for later direct debits and "
            "payouts. Book the bank's statements before you write new files for it."
        ),
        Message(
            "Then run `{command}`. If later documents exist, add --last-number with the highest "
            "number.",
            command=command_line("confirm-restore", office.folder),
        ),
    ]
    texts.append(REPEAT_CHANGES)
    if office.settings.has_contracts:
        texts.append(
            Message("Each seller has its own numbers. Give the highest of each, with commas.")
        )
        texts.append(
            Message(
                "Later offers, contracts and notices of termination are missing too. Ask the "
                "members for their PDFs and e-mails, and record those steps again after "
                "confirming."
            )
        )
    raise build_stop("restore_unconfirmed", [Problem(str(office.folder), text) for text in texts])


def _require_newest_folder(folder: Path) -> None:
    if original := find_newer_original(folder):
        text = Message(
            "This folder is an older copy of {original}, so it could issue invoices or bank files "
            "twice. Work in that folder. To continue here instead, follow "
            "`gridpact manual old-backups` and run `{command}`.",
            original=str(original),
            command=command_line("confirm-restore", folder),
        )
        raise build_stop("restore_unconfirmed", [Problem(str(folder), text)])


def ask_about_latest_state(office: Office) -> list[Finding]:
    """Ask before a folder that was put back issues anything, unless a second place can tell."""
    folder = office.folder
    if not is_put_back(folder) or office.has_partners or read_choice(folder):
        return []
    text = Message(
        "Another program has copied or restored this folder. Continue only if no invoice, "
        "cancellation or bank file was issued after that copy was made. Otherwise follow "
        "`gridpact manual old-backups`, and run `{command}`.",
        command=command_line("confirm-restore", folder),
    )
    return [Finding(PUT_BACK, Level.CONFIRM, text)]


def describe_retired_key(folder: Path) -> Message:
    """Return the remedy for a restored folder whose key was replaced later."""
    return Message(
        "This version has a key of the office that was replaced later, and may have been stolen. "
        "Replace it again before you confirm the restore: `{command}`.",
        command=command_line("key", folder),
    )


def list_erased_members(office: Office) -> list[str]:
    """Return the members that the ledger has erased, but the office's records have not."""
    erased = set(office.view.list_names(closure_key("")))
    people = _read_members(office.folder) if erased else ()
    return [person.id for person in people if person.id in erased and not person.is_forgotten]


def require_complete_records(office: Office) -> None:
    """Stop if the ledger has documents, members or erasures on which the office has not decided.

    A lost invoice may have billed a correction or a fee, and a lost cancellation ends a debit.

    Raises:
        InputError: with the command that lists them.
    """
    folder, entries = office.folder, office.entries
    if office.has_only_own_bills and not office.has_partners:
        return
    if (
        LedgerBills(folder, entries).unrecorded
        or list_unknown_members(folder, entries)
        or list_erased_members(office)
    ):
        text = Message(
            "The ledger has entries that the office's database lacks. Recover or reverse them "
            "first; `{command}` lists them.",
            command=command_line("unrecorded", folder),
        ).in_browser(
            Message(
                "The ledger has entries that the office's database lacks. Recover or reverse them "
                "first; the to-do list leads to them."
            )
        )
        raise build_stop("entries_unrecorded", [Problem(str(folder), text)])


def require_matched_entries(office: Office) -> None:
    """Stop if bank entries that were read since a restore are unmatched.

    Raises:
        InputError: with the entries and what to do.
    """
    if not (office.folder / RESTORED).exists():
        return
    marks = read_list(office.folder / RESTORED, _Mark)
    last_entry = min((mark.last_entry for mark in marks), default=0)
    with read_database(office.folder) as db:
        entries = select_entries(db).values()
    if labels := [e.label for e in entries if e.id > last_entry and e.state in PENDING]:
        text = Message(
            "No file was written. This folder was restored or taken over, and these unmatched "
            "bank entries may be debits or payouts that it does not know: {entries}. {remedy}",
            entries=", ".join(labels[:10]) + (", …" if labels[10:] else ""),
            remedy=Message(
                "List them with `{command} --unmatched`, "
                "and decide each with `bank assign`, `bank ignore` or `bank duplicate`.",
                command=command_line("bank list", office.folder),
            ).in_browser(Message("Match them first, under Payments.")),
        )
        raise build_stop("entries_unmatched_after_restore", [Problem(str(office.folder), text)])


def finish_restore(office: Office) -> None:
    """Remove the restore marker, so that unmatched bank entries no longer block SEPA files."""
    (office.folder / RESTORED).unlink(missing_ok=True)


def confirm_restore(
    office: Office, last_number: str | None = None, *, is_takeover: bool = False
) -> None:
    """Let a restored folder issue documents and SEPA files again.

    Args:
        last_number: the highest number that was really issued; numbering continues after it.
            Commas separate the numbers of several sequences.
        is_takeover: whether the records came from the partners' copy.
    Raises:
        InputError: it is not a document number, the records have a higher one, or the office's
            key has to be replaced first.
    """
    for mark in read_list(office.folder / MARK, _Mark):
        if mark.retired_key and mark.retired_key == office.public_key:
            text = describe_retired_key(office.folder)
            raise build_stop("restore_unconfirmed", [Problem(str(office.folder), text)])
    if last_number is not None:
        serials = _read_last_numbers(office, last_number)
        if not office.has_partners:  # Otherwise the ledger tells which were cancelled.
            _mark_lost_documents(office, serials)
        with write_database(office.folder) as db:
            for issuer, serial in serials.items():
                reserve_serial(db, issuer, serial)
    if (office.folder / MARK).exists():  # A backup may have been copied over the newer folder.
        CopyStore(office.folder, office.genesis_hash).drop_sealing()
    # The list is empty for a copy without a mark, in which every bank entry may be new.
    marks = [mark for name in (RESTORED, MARK) for mark in read_list(office.folder / name, _Mark)]
    write_list(office.folder / RESTORED, marks)
    latest = read_restore(office.folder)
    if latest.is_confirmed:  # A copy without a mark cannot be told from a repeated confirmation.
        latest = Restore(latest.number + 1, is_reviewed=False)
    latest = replace(latest, is_confirmed=True, is_takeover=is_takeover)
    write_list(office.folder / LAST_RESTORE, [latest])
    (office.folder / ORIGIN).unlink(missing_ok=True)
    (office.folder / MARK).unlink(missing_ok=True)
    sync_folder(office.folder)


def _mark_lost_documents(office: Office, serials: Mapping[str, int]) -> None:
    with read_database(office.folder) as db:
        latest, documents = select_last_numbers(db), select_documents(db)
    skips = any(serial > parse_serial(latest.get(name, "")) for name, serial in serials.items())
    if skips and documents:
        last_day = max(document.last_day for _, _, document in documents)
        write_list(office.folder / LOST_DOCUMENTS, [_LostDocuments(last_day)])


def require_known_cancellations(office: Office, bills: Sequence[ClosedBill]) -> None:
    """Stop if new bills correct a document that may have been replaced after a restored backup.

    The lost replacement would have had the same correction, so the member would get it twice.

    Raises:
        InputError: with the documents to check.
    """
    marks = read_list(office.folder / LOST_DOCUMENTS, _LostDocuments)
    if not marks:
        return
    corrected: dict[str, set[date]] = defaultdict(set)
    for bill in bills:
        for document in bill.documents:
            days = {line.first_day for line in document.lines if not line.one_off_fee}
            corrected[bill.member] |= {day for day in days if day and day <= marks[0].last_day}
    with read_database(office.folder) as db:
        documents = select_documents(db)
    cancelled = {document.cancels for _, _, document in documents}
    numbers = [
        document.number
        for _, member, document in documents
        if not document.cancels
        and document.number not in cancelled
        and any(document.first_day <= day <= document.last_day for day in corrected[member])
    ]
    if numbers:
        text = Message(
            "No document was issued. This folder was restored from a backup, and the new documents "
            "would correct these earlier ones: {numbers}. If one of them was cancelled after the "
            "backup, cancel it again and close its period, or its member gets the correction "
            "twice. For the others, run `{command}`.",
            numbers=", ".join(numbers),
            command=command_line("confirm-restore", office.folder, "--no-lost-cancellations"),
        )
        raise build_stop("cancellations_unknown", [Problem(str(office.folder), text)])


def confirm_cancellations(office: Office) -> None:
    """Record that every cancellation made after the restored backup has been repeated."""
    (office.folder / LOST_DOCUMENTS).unlink(missing_ok=True)
    sync_folder(office.folder)


def _read_last_numbers(office: Office, numbers: str) -> dict[str, int]:
    """Return the highest of the stated numbers for each issuer, without its year."""
    with read_database(office.folder) as db:
        latest = select_last_numbers(db)
    serials: dict[str, int] = {}
    for number in map(str.strip, numbers.split(",")):
        issuer = parse_issuer(number)
        known = latest.get(issuer, "")
        # A seller may have joined after the backup, so its id need not be known yet.
        is_valid = NUMBER.fullmatch(number) and (office.settings.has_contracts or not issuer)
        if not is_valid or parse_serial(number) < parse_serial(known):
            text = Message(
                "{number} is not a document number from {lowest} on.",
                number=repr(number),
                lowest=known or "2026-0001",
            )
            raise InputError([Problem("--last-number", text)])
        serials[issuer] = max(parse_serial(number), serials.get(issuer, 0))
    return serials
