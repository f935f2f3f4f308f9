"""The inbox: a watched folder whose ordinary meter files and bank statements are imported.

A file goes through three steps: its readings or bookings are written, its digest is added to the
import log, and it is moved to the archive. Repeating a step changes nothing, and the file stays in
the inbox until the last one, so the next pass completes an interrupted one.
"""

from datetime import date
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.json_lists import read_list
from gridpact.community.office import command_line
from gridpact.community.readings.import_log import hash_file, read_imported
from gridpact.core.errors import StoreError
from gridpact.core.files import make_folder
from gridpact.core.text.translation import DayRange, Message
from gridpact.energy.metering.messages.files import is_message_file

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path


INBOX, HELD = "inbox", "inbox-held.json"
IMPORTED, REJECTED, STATEMENTS = "imported", "rejected", "statements"
"""Folders in the inbox for the files that need no more attention."""
SET_ASIDE, UNKNOWN = "set-aside", "unknown"
"""Folders in the inbox for messages without readings to bill, and for those of unknown kinds."""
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
    FAULTY = "faulty"
    TEST = "test"
    CANCELLATION = "cancellation"
    FOREIGN = "foreign"
    EDA = "eda"
    STATEMENT_SENDER = "statement_sender"
    STATEMENT_UNLINKED = "statement_unlinked"
    STATEMENT_GAP = "statement_gap"
    STATEMENT_BALANCE = "statement_balance"
    STATEMENT_ACCOUNT = "statement_account"
    STATEMENT_LAYOUT = "statement_layout"
    STATEMENT_QUESTION = "statement_question"
    STATEMENT_RESTORE = "statement_restore"

    @property
    def is_statement(self) -> bool:
        """Whether the file is a bank statement, and so has no readings."""
        return self.startswith("statement_")

    def describe(self) -> Message:
        """Return the reason as a sentence."""
        return {
            Reason.UNREADABLE: Message("It cannot be imported as it is."),
            Reason.FORMAT: Message("Its format has not been confirmed yet."),
            Reason.OUTLIER: Message("Some amounts are far from the usual ones."),
            Reason.DOUBT: Message(
                "Its readings are doubtful, or do not match the member table or the open days."
            ),
            Reason.GAPS: Message("Some days are incomplete; the file may be cut off."),
            Reason.INVOICED: Message("It corrects days that are already invoiced."),
            Reason.OVERTAKEN: Message("It would replace readings that may be newer."),
            Reason.FAULTY: Message("It has a message that cannot be imported."),
            Reason.TEST: Message("It is a test message."),
            Reason.CANCELLATION: Message("It cancels earlier readings."),
            Reason.FOREIGN: Message("It belongs to another energy community."),
            Reason.EDA: Message("It is an EDA message without readings, and was not used."),
            Reason.STATEMENT_SENDER: Message(
                "Its e-mail's sender is not listed for bank statements, and may be forged. "
                "Compare it with the bank account before you book it."
            ),
            Reason.STATEMENT_UNLINKED: Message(
                "It came by e-mail and does not begin with the balance of an earlier statement. "
                "Compare it with the bank account before you book it."
            ),
            Reason.STATEMENT_GAP: Message(
                "A statement between this one and those in the books is missing. Import that "
                "one, and this one follows by itself."
            ),
            Reason.STATEMENT_BALANCE: Message("The books would differ from the bank's balance."),
            Reason.STATEMENT_ACCOUNT: Message("It is a statement of another account."),
            Reason.STATEMENT_LAYOUT: Message(
                "It may be a bank statement, but its layout is unknown."
            ),
            Reason.STATEMENT_QUESTION: Message("It has an error, or leaves a question open."),
            Reason.STATEMENT_RESTORE: Message(
                "This folder is a backup whose restore has not been confirmed."
            ),
        }[self]


_ADVICE = {
    Reason.FAULTY: "delete the file when you have its readings from another one",
    Reason.TEST: "delete the file",
    Reason.CANCELLATION: "delete the file; `close` asks about the readings until they are replaced",
    Reason.FOREIGN: "delete the file, unless that id is yours",
    Reason.EDA: "look at the message in the EDA portal, and delete the file",
}
"""The remedies for files that `import` does not help with."""


class HeldFile(msgspec.Struct, frozen=True):
    """A file in the inbox that waits for a person."""

    name: str
    sha256: str
    reason: Reason
    details: list[str]
    """The errors or warnings behind the reason, in English."""
    days: tuple[date, date] | None = None
    """The first and the last day of its readings; None if they are unknown."""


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
        if path.is_file()
        and not path.name.lower().endswith(UNFINISHED)
        and (state := read_file_state(path))
    }
    return dict(sorted(files.items(), key=lambda item: (item[1].modified_ns, item[0])))


def read_file_state(path: Path) -> FileState | None:
    """Return the metadata of a file; None if it does not exist."""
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
    groups: dict[tuple[Reason, tuple[str, ...], Path | None], list[HeldFile]] = {}
    for held in files:
        path = folder / INBOX / held.name
        # Only messages are examined together, and they then have the same details.
        is_shared = held.reason not in _ADVICE and is_message_file(path)
        # A corrected allocation is balanced only with all metering points, so one command has all.
        is_correction = is_shared and held.reason is Reason.INVOICED
        key = held.reason, () if is_correction else tuple(held.details), None if is_shared else path
        groups.setdefault(key, []).append(held)
    for (reason, _, single), group in groups.items():
        paths = [folder / INBOX / held.name for held in group]
        details = list(dict.fromkeys(detail for held in group for detail in held.details))
        if paths[1:]:
            names = f"{paths[0]} and {len(paths) - 1} more"
            yield f"! {names} wait for you, because of at least one of them. {reason.describe()}"
        else:
            yield f"! {paths[0]} waits for you. {reason.describe()}"
        yield from (f"    {detail}" for detail in details[:DETAILS_SHOWN])
        if details[DETAILS_SHOWN:]:
            yield f"    and {len(details) - DETAILS_SHOWN} more"
        if reason is Reason.UNREADABLE and not single:  # No option of `import` helps a message.
            remedy = "remove the cause and let the inbox try again"
        elif reason.is_statement:
            remedy = f"check it and run `{command_line('bank import', folder, *paths)}`"
        else:
            remedy = f"run `{command_line('import', folder, *paths)}`"
        advice = f"{remedy}, or delete the {'wrong files' if paths[1:] else 'file'}"
        yield f"    {_ADVICE.get(reason, advice)}"


def describe_held_days(folder: Path, period: DayRange) -> Iterator[Message]:
    """Name the held files that have, or may have, readings of a period."""
    first_day, last_day = period
    if names := [
        held.name
        for held in list_held(folder)
        if held.reason not in {Reason.TEST, Reason.FOREIGN, Reason.EDA}
        and not held.reason.is_statement
        and (held.days is None or (held.days[0] <= last_day and first_day <= held.days[1]))
    ]:
        yield Message(
            "{period}: {count} file that waits in the inbox may change the readings: {files}. "
            "Import or delete it first.",
            "{period}: {count} files that wait in the inbox may change the readings: {files}. "
            "Import or delete them first.",
            count=len(names),
            period=period,
            files=", ".join(names[:DETAILS_SHOWN]) + (", …" if names[DETAILS_SHOWN:] else ""),
        )


def reject_file(folder: Path, name: str) -> None:
    """Move a file out of the inbox without importing it."""
    move_file(folder / INBOX / name, folder / INBOX / REJECTED)


def move_file(path: Path, archive: Path) -> None:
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
