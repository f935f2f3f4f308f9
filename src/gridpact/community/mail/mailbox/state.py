"""The record of how far the mailbox has been read, and of what went wrong there."""

from datetime import datetime
from typing import TYPE_CHECKING, Literal

import msgspec

from gridpact.community.findings import Finding, Level
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.mail.login import explain_rejected_password
from gridpact.core.codec import sha256
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.community.settings import Mailbox

STATE = "mailbox.json"
MESSAGE_MAX_MB = 50
ATTACHMENTS_MAX = 2000

FailureCode = Literal[
    "mailbox_unreachable",
    "mailbox_untrusted",
    "mailbox_login_failed",
    "mailbox_no_password",
    "mailbox_folder_missing",
]
SkipReason = Literal["too_large", "encrypted", "damaged", "no_statement"]


class Failure(msgspec.Struct, frozen=True):
    """The reason why a fetch ended early."""

    code: FailureCode
    detail: str
    """The answer of the server or the operating system."""


class SkippedMessage(msgspec.Struct, frozen=True):
    """A listed sender's message whose attachments cannot be fetched."""

    uid: int
    sender: str
    sent: datetime
    reason: SkipReason


class IgnoredParts(msgspec.Struct, frozen=True):
    """A listed sender's message with attachments that are not fetched, or without any."""

    uid: int
    sender: str
    sent: datetime
    file_types: list[str]
    """The endings or media types of those attachments."""


class MailboxState(msgspec.Struct):
    """The position in the mailbox, with the result of the latest fetch."""

    source: str
    """A hash of the settings. With other settings, the mailbox is read from its beginning."""
    uid_validity: int = 0
    last_uid: int = 0
    """All messages up to this one have been dealt with."""
    fetched: datetime | None = None
    """The time of the latest fetch that reached the end of the mailbox."""
    failure: Failure | None = None
    skipped: list[SkippedMessage] = []
    ignored: list[IgnoredParts] = []
    unlisted: list[int] = []
    """The UIDs of the messages whose sender is not listed."""


def read_state(folder: Path, mailbox: Mailbox) -> MailboxState:
    """Return the state of the mailbox that the settings name."""
    values = msgspec.structs.asdict(mailbox)
    if not mailbox.statement_senders:  # so that an upgrade keeps the position
        del values["statement_senders"]
    source = sha256(msgspec.json.encode(values)).hex()
    stored = (state for state in read_list(folder / STATE, MailboxState) if state.source == source)
    return next(stored, MailboxState(source))


def write_state(folder: Path, state: MailboxState) -> None:
    """Replace the stored state."""
    write_list(folder / STATE, [state])


def check_mailbox(folder: Path, mailbox: Mailbox) -> list[Finding]:
    """Return the failure of the latest fetch and the skipped messages, without connecting."""
    state = read_state(folder, mailbox)
    findings = [
        Finding("mail_skipped", Level.WARNING, _describe_skipped(item)) for item in state.skipped
    ]
    if state.failure:
        text = _describe_failure(state.failure, mailbox)
        findings.insert(0, Finding(state.failure.code, Level.WARNING, text))
    return findings


def describe_ignored(ignored: Sequence[IgnoredParts], unlisted: int) -> list[Finding]:
    """Return a note for each reason why e-mails or their parts were left in the mailbox."""
    findings = []
    if with_files := [item for item in ignored if item.file_types]:
        file_types = sorted({name for item in with_files for name in item.file_types})
        text = Message(
            "{count} e-mail has attachments that were not fetched, because they are empty or of "
            "another kind than expected ({types}). It came from {sender} on {time}.",
            "{count} e-mails have attachments that were not fetched, because they are empty or of "
            "another kind than expected ({types}). The latest came from {sender} on {time}.",
            count=len(with_files),
            types=", ".join(file_types[:20]),
            sender=with_files[-1].sender,
            time=with_files[-1].sent,
        )
        findings.append(Finding("attachments_ignored", Level.NOTE, text))
    if texts := [item for item in ignored if not item.file_types]:
        text = Message(
            "{count} e-mail has only a text, which is not read. It came from {sender} on {time}.",
            "{count} e-mails have only a text, which is not read. The latest came from {sender} "
            "on {time}.",
            count=len(texts),
            sender=texts[-1].sender,
            time=texts[-1].sent,
        )
        findings.append(Finding("mail_without_files", Level.NOTE, text))
    if unlisted:
        text = Message(
            "{count} e-mail was ignored, because its sender is not listed.",
            "{count} e-mails were ignored, because their senders are not listed.",
            count=unlisted,
        )
        findings.append(Finding("sender_not_listed", Level.NOTE, text))
    return findings


def _describe_failure(failure: Failure, mailbox: Mailbox) -> Message:
    server, detail = f"{mailbox.server}:{mailbox.port}", failure.detail
    advice = explain_rejected_password(mailbox.server, detail)
    if advice and failure.code == "mailbox_login_failed":
        return join_messages(": ", server, advice)
    return {
        "mailbox_unreachable": Message(
            "The connection to the mailbox at {server} failed ({detail}). The next fetch "
            "continues where this one stopped.",
            server=server,
            detail=detail,
        ),
        "mailbox_untrusted": Message(
            "No verified TLS connection to {server} was possible ({detail}), so the password was "
            "not sent. Check the server's name and port, and that its certificate is current. If "
            "your own authority has issued it, add that authority to the system's certificates.",
            server=server,
            detail=detail,
        ),
        "mailbox_login_failed": Message(
            "{server} rejects the user name {user} or its password ({detail}). Correct them in "
            "the mailbox's settings.",
            server=server,
            user=mailbox.user,
            detail=detail,
        ),
        "mailbox_no_password": Message(
            "The mailbox has no password. Enter it in the web app's settings, or set "
            "GRIDPACT_MAILBOX_PASSWORD."
        ),
        "mailbox_folder_missing": Message(
            "The mailbox's folder {folder} cannot be opened ({detail}). Correct its name in the "
            "mailbox's settings.",
            folder=mailbox.folder,
            detail=detail,
        ),
    }[failure.code]


def _describe_skipped(item: SkippedMessage) -> Message:
    reason = {
        "too_large": Message(
            "It has more than {size} MB or {number} attachments.",
            size=MESSAGE_MAX_MB,
            number=ATTACHMENTS_MAX,
        ),
        "encrypted": Message("It is encrypted."),
        "damaged": Message("It is damaged or cut off."),
        "no_statement": Message("None of its files was recognised as a bank statement."),
    }[item.reason]
    return join_messages(
        " ",
        Message(
            "The e-mail from {sender} of {time} was not fetched.",
            sender=item.sender,
            time=item.sent,
        ),
        reason,
        Message("Save its files with an e-mail program, and then move it to another folder."),
    )
