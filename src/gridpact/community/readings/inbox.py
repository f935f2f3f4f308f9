"""The inbox: a watched folder whose meter files are imported unattended if nothing is unusual.

A file goes through three steps: its readings are written to the ledger, its digest is added to the
import log, and it is moved to the archive. Repeating a step changes nothing, and the file stays in
the inbox until the last one, so the next pass completes an interrupted one.
"""

from __future__ import annotations

from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community import clock
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.office import command_line
from gridpact.community.readings.import_log import hash_file, read_imported
from gridpact.core.errors import InputError, StoreError
from gridpact.core.files import make_folder
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.community.readings.importer import Import
    from gridpact.node.signer.keyfile import SigningKey

INBOX, HELD = "inbox", "inbox-held.json"
IMPORTED, REJECTED = "imported", "rejected"
"""Folders in the inbox for the files that need no more attention."""
DETAILS_SHOWN = 3
MIN_AGE_S = 60
"""A file that changed more recently may still be being written."""
UNFINISHED = (".part", ".partial", ".tmp", ".crdownload", ".download", ".filepart")
"""Suffixes that browsers and transfer programs give a file until it is complete."""


class Reason(StrEnum):
    """The reason why a file is held for a person."""

    UNREADABLE = "unreadable"
    FORMAT = "format"
    OUTLIER = "outlier"
    DOUBT = "doubt"
    GAPS = "gaps"
    INVOICED = "invoiced"
    OVERTAKEN = "overtaken"

    def describe(self) -> Message:
        """Return the reason as a sentence."""
        return {
            Reason.UNREADABLE: Message("It cannot be imported as it is."),
            Reason.FORMAT: Message("Its format has not been confirmed yet."),
            Reason.OUTLIER: Message("Some amounts are far from the usual ones."),
            Reason.DOUBT: Message("It does not match the member table or the open days."),
            Reason.GAPS: Message("Some days are incomplete; the file may be cut off."),
            Reason.INVOICED: Message("It corrects days that are already invoiced."),
            Reason.OVERTAKEN: Message("It would replace readings that may be newer."),
        }[self]


class HeldFile(msgspec.Struct, frozen=True):
    """A file in the inbox that waits for a person."""

    name: str
    sha256: str
    reason: Reason
    details: list[str]
    """The errors or warnings behind the reason, in English."""


class InboxReport(NamedTuple):
    """The result of one pass over the inbox."""

    imported: dict[str, Import]
    """Imports by file name."""
    repeated: list[str]
    """Names of files that had been imported before."""
    held: list[HeldFile]
    arriving: list[str]
    """Names of files that may still be being written."""


class FileState(NamedTuple):
    """The metadata by which a change of a file is detected."""

    changed_ns: int
    """Time of the last change of content or name. Copying can preserve only `modified_ns`."""
    modified_ns: int
    size: int


def scan_inbox(folder: Path) -> dict[Path, FileState]:
    """Return the inbox's files, oldest first, so that a correction follows its original."""
    files = {
        path: state
        for path in (folder / INBOX).glob("[!.~]*")
        if path.is_file() and not path.name.lower().endswith(UNFINISHED) and (state := _stat(path))
    }
    return dict(sorted(files.items(), key=lambda item: (item[1].modified_ns, item[0])))


def _stat(path: Path) -> FileState | None:
    try:
        stat = path.stat()
    except FileNotFoundError:  # its sender has just renamed it
        return None
    return FileState(stat.st_ctime_ns, stat.st_mtime_ns, stat.st_size)


def is_complete(state: FileState, now_s: float, min_age_s: int = MIN_AGE_S) -> bool:
    """Tell whether a file has been unchanged for long enough to be read."""
    return not min_age_s or now_s - state.changed_ns / 1e9 >= min_age_s


def list_held(folder: Path) -> list[HeldFile]:
    """Return the held files that are still in the inbox and that nobody has imported since."""
    imported = read_imported(folder)
    return [
        held
        for held in read_list(folder / HELD, HeldFile)
        if held.sha256 not in imported and (folder / INBOX / held.name).is_file()
    ]


def describe_held(folder: Path, files: Sequence[HeldFile]) -> Iterator[str]:
    """Yield the lines that tell a terminal user why files are held and what to do."""
    for held in files:
        path = folder / INBOX / held.name
        yield f"! {path} waits for you. {held.reason.describe()}"
        yield from (f"    {detail}" for detail in held.details[:DETAILS_SHOWN])
        if held.details[DETAILS_SHOWN:]:
            yield f"    and {len(held.details) - DETAILS_SHOWN} more"
        yield f"    run `{command_line('import', folder, path)}`, or delete the file"


def reject_file(folder: Path, name: str) -> None:
    """Move a file out of the inbox without importing it."""
    _move(folder / INBOX / name, folder / INBOX / REJECTED)


def process_inbox(
    office: Office, unlock: Callable[[], SigningKey], now_s: float, min_age_s: int = MIN_AGE_S
) -> InboxReport:
    """Import the unremarkable files of the inbox and hold the others. The caller holds the lock.

    Args:
        unlock: returns the office's key; it is called only if there is something to write.

    Raises:
        InputError: the key cannot be opened, or the ledger rejected a transaction.
        StoreError: the disk failed.
    """
    from gridpact.community.readings.importer import keep_findings  # `status` needs no reader

    folder, today = office.folder, clock.today(office, now_s)
    make_folder(folder / INBOX)
    held_before = read_list(folder / HELD, HeldFile)
    report = InboxReport({}, [], [], [])
    for path, state in scan_inbox(folder).items():
        if not is_complete(state, now_s, min_age_s):
            report.arriving.append(path.name)
            continue
        outcome = _examine(office, path, today, held_before)
        if _stat(path) != state:
            report.arriving.append(path.name)
        elif isinstance(outcome, HeldFile):
            report.held.append(outcome)
            if outcome not in held_before:
                # Recorded before a newer file is imported, so that a crash cannot hide the delay.
                held_before.append(outcome)
                write_list(folder / HELD, held_before)
        elif outcome is None:
            report.repeated.append(path.name)
            _archive(folder, path, state)
        else:
            if outcome.tasks:
                office.write(outcome.tasks, unlock())
            keep_findings(office, outcome)
            report.imported[path.name] = outcome
            _archive(folder, path, state)
    still_held = [*report.held, *(held for held in held_before if held.name in report.arriving)]
    if still_held != held_before:
        write_list(folder / HELD, still_held)
    return report


def _examine(
    office: Office, path: Path, today: date, held_before: list[HeldFile]
) -> Import | HeldFile | None:
    """Return a file's import, the reason to hold it, or None if it was imported before."""
    from gridpact.community.readings.importer import import_of, require_past
    from gridpact.energy.metering.types import AmbiguousFormatError

    digest = ""
    try:
        digest = hash_file(path)
        if digest in read_imported(office.folder):
            return None  # importing it again could undo a later correction
        result = import_of(office, [path], {}, estimates=False)
        require_past(result, today, [path])
    except InputError as error:
        reason = Reason.FORMAT if isinstance(error, AmbiguousFormatError) else Reason.UNREADABLE
        return HeldFile(path.name, digest, reason, str(error).splitlines())
    unconfirmed = [
        str(file_format.description)
        for file_format in result.formats
        if file_format.basis not in {"bundled", "confirmed"}
    ]
    issued = office.issued_periods()
    invoiced = [day for day in result.days if office.settings.period(day) in issued]
    for reason, details in (
        (Reason.FORMAT, unconfirmed),
        (Reason.OUTLIER, list(map(str, result.comparison.outliers))),
        (Reason.DOUBT, list(map(str, result.doubts))),
        (Reason.GAPS, result.left_out if result.gaps else []),
        (Reason.INVOICED, result.corrections or list(map(str, invoiced))),
    ):
        if details:
            return HeldFile(path.name, digest, reason, details)
    if result.replaces and any(held.sha256 == digest for held in held_before):
        return HeldFile(path.name, digest, Reason.OVERTAKEN, [])
    return result


def _archive(folder: Path, path: Path, state: FileState) -> None:
    """Move an imported file to the archive, unless its sender has changed it meanwhile."""
    if _stat(path) == state:
        _move(path, folder / INBOX / IMPORTED)


def _move(path: Path, archive: Path) -> None:
    """Move a file into a folder, without replacing a different file of the same name."""
    make_folder(archive)
    target, digest = archive / path.name, hash_file(path)
    if target.exists() and hash_file(target) != digest:
        target = target.with_stem(f"{path.stem[:100]}-{digest[:12]}")
    try:
        path.replace(target)
    except OSError as error:
        text = f"{path} cannot be moved: {error.strerror}; check the permissions"
        raise StoreError(text) from error
