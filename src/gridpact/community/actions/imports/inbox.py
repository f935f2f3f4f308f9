"""The import of the files in a community's inbox, unless they need a person's decision."""

from __future__ import annotations

from collections.abc import Callable
from datetime import date
from pathlib import Path
from typing import NamedTuple

from gridpact.community import clock
from gridpact.community.actions.imports.checks import check_import
from gridpact.community.actions.imports.importer import Import
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.office import Office
from gridpact.community.readings.import_log import hash_file, read_imported
from gridpact.community.readings.inbox import (
    HELD,
    IMPORTED,
    INBOX,
    MIN_AGE_S,
    FileState,
    HeldFile,
    Reason,
    is_complete,
    move_file,
    read_file_state,
    scan_inbox,
)
from gridpact.core.errors import InputError
from gridpact.core.files import make_folder
from gridpact.node.signer.keyfile import SigningKey


class InboxReport(NamedTuple):
    """The result of one pass over the inbox."""

    imported: dict[str, Import]
    """Imports by file name."""
    repeated: list[str]
    """Names of files that had been imported before."""
    held: list[HeldFile]
    arriving: list[str]
    """Names of files that may still be being written."""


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
    from gridpact.community.actions.imports.importer import (
        keep_findings,  # `status` needs no reader
    )

    folder, today = office.folder, clock.today(office, now_s)
    make_folder(folder / INBOX)
    held_before = read_list(folder / HELD, HeldFile)
    report = InboxReport({}, [], [], [])
    for path, state in scan_inbox(folder).items():
        if not is_complete(state, now_s, min_age_s):
            report.arriving.append(path.name)
            continue
        outcome = _examine(office, path, today, held_before)
        if read_file_state(path) != state:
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
    from gridpact.community.actions.imports.importer import import_of, require_past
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
    findings = check_import(office, result)

    def describe(code: str) -> list[str]:
        return [str(finding) for finding in findings if finding.code == code]

    for reason, details in (
        (Reason.FORMAT, unconfirmed),
        (Reason.OUTLIER, describe("unusual_amount")),
        (Reason.DOUBT, describe("doubtful_readings")),
        (Reason.GAPS, describe("incomplete_days")),
        (Reason.INVOICED, describe("correction") or list(map(str, invoiced))),
    ):
        if details:
            return HeldFile(path.name, digest, reason, details)
    if result.replaces and any(held.sha256 == digest for held in held_before):
        return HeldFile(path.name, digest, Reason.OVERTAKEN, [])
    return result


def _archive(folder: Path, path: Path, state: FileState) -> None:
    """Move an imported file to the archive, unless its sender has changed it meanwhile."""
    if read_file_state(path) == state:
        move_file(path, folder / INBOX / IMPORTED)
