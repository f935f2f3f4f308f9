"""The transfer of attachments from the mailbox into the inbox.

A file is on the disk before its fingerprint is logged, and that is logged before the position moves
past its message. After a crash a message is therefore read again, and never missed. Reading it
again is harmless: a file that is logged or waiting is not saved a second time, nor is an imported
table, and the inbox recognises an imported message.
"""

import os
from dataclasses import dataclass, field
from itertools import batched
from typing import TYPE_CHECKING

from gridpact.community.banking.recognition import recognize_statement
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.mail.mailbox.attachments import (
    Attachment,
    UnreadableMailError,
    find_listed_sender,
    is_listed,
    name_file_type,
    read_contents,
    read_sending_time,
)
from gridpact.community.mail.mailbox.imap import Envelope, MailboxError, RemoteFolder, open_mailbox
from gridpact.community.mail.mailbox.state import (
    MESSAGE_MAX_MB,
    IgnoredParts,
    MailboxState,
    SkippedMessage,
    read_state,
    write_state,
)
from gridpact.community.mail.mailbox.statements import record_sender
from gridpact.community.readings.import_log import hash_file, read_imported
from gridpact.community.readings.inbox import IMPORTED, INBOX, REJECTED, STATEMENTS
from gridpact.community.readings.message_log import DIGEST_LENGTH, read_logged_files
from gridpact.core.codec import sha256
from gridpact.core.errors import StoreError
from gridpact.core.files import OWNER_ONLY, make_folder, sync_folder, take_lock, write_durably

if TYPE_CHECKING:
    from datetime import datetime
    from pathlib import Path

    from gridpact.community.settings import Mailbox

FETCHED, LOCK, PARTIAL = "fetched-files.json", ".mailbox.lock", ".mail.partial"
BATCH = 100
"""The number of messages after which the position is stored."""


@dataclass
class FetchReport:
    """The result of one fetch."""

    files: list[str] = field(default_factory=list)
    """Names of the files that were saved in the inbox."""
    unlisted: int = 0
    """The number of new messages whose sender is not listed."""
    ignored: list[IgnoredParts] = field(default_factory=list)
    """The new messages of listed senders that were not fetched in full."""


def fetch_mail(folder: Path, mailbox: Mailbox, password: str, now: datetime) -> FetchReport:
    """Save the new attachments of listed senders, and record a failure in the mailbox's state.

    It has a lock of its own, so that a slow mail server need not hold up the community. While
    another program fetches, it does nothing.

    Raises:
        StoreError: the disk failed.
    """
    make_folder(folder / INBOX)
    with (folder / LOCK).open("ab") as lock:
        if not take_lock(lock.fileno()):
            return FetchReport()
        fetch = _Fetch(folder, mailbox, now)
        try:
            if not password:
                raise MailboxError("mailbox_no_password")
            with open_mailbox(mailbox, password) as remote:
                fetch.read_folder(remote)
            fetch.state.fetched, fetch.state.failure = now, None
        except MailboxError as error:
            fetch.state.failure = error.failure
        fetch.store_position()
        return fetch.report


class _Fetch:
    def __init__(self, folder: Path, mailbox: Mailbox, now: datetime) -> None:
        self._folder, self._mailbox, self._now = folder, mailbox, now
        self.state, self.report = read_state(folder, mailbox), FetchReport()
        self._fingerprints = set(read_list(folder / FETCHED, str))
        self._logged_count = len(self._fingerprints)
        # The inbox decides on a repeated message, which a member who was added since may need.
        messages = {item.digest for item in read_logged_files(folder)}
        self._imported = {
            digest for digest in read_imported(folder) if digest[:DIGEST_LENGTH] not in messages
        }

    def read_folder(self, remote: RemoteFolder) -> None:
        if remote.uid_validity != self.state.uid_validity:
            self.state = MailboxState(self.state.source, remote.uid_validity)
        state = self.state
        reported = [item.uid for item in state.skipped] + [item.uid for item in state.ignored]
        if reported := reported + state.unlisted:
            present = set(remote.list_uids(min(reported)))
            state.skipped = [item for item in state.skipped if item.uid in present]
            state.ignored = [item for item in state.ignored if item.uid in present]
            state.unlisted = [uid for uid in state.unlisted if uid in present]
        uids = remote.list_uids(state.last_uid + 1)
        for batch in batched(uids, BATCH):
            for envelope in remote.read_envelopes(batch):
                self._read_message(remote, envelope)
                state.last_uid = envelope.uid
            self.store_position()

    def store_position(self) -> None:
        if len(self._fingerprints) > self._logged_count:
            write_list(self._folder / FETCHED, sorted(self._fingerprints))
            self._logged_count = len(self._fingerprints)
        write_state(self._folder, self.state)

    def _read_message(self, remote: RemoteFolder, envelope: Envelope) -> None:
        listed = [*self._mailbox.senders, *self._mailbox.statement_senders]
        if not (sender := find_listed_sender(envelope.header, listed)):
            self.report.unlisted += 1
            self.state.unlisted.append(envelope.uid)
            return
        sent = read_sending_time(envelope.header, self._now)
        if envelope.size > MESSAGE_MAX_MB * 1_000_000:
            self.state.skipped.append(SkippedMessage(envelope.uid, sender, sent, "too_large"))
            return
        try:
            attachments, ignored = read_contents(remote.read_message(envelope.uid))
        except UnreadableMailError as error:
            self.state.skipped.append(SkippedMessage(envelope.uid, sender, sent, error.reason))
            return
        statements = [item for item in attachments if recognize_statement(item.data)]
        if not is_listed(sender, self._mailbox.senders):  # A bank may not deliver readings.
            if attachments and not statements:
                skipped = SkippedMessage(envelope.uid, sender, sent, "no_statement")
                self.state.skipped.append(skipped)
                return
            ignored += [name_file_type(item.name) for item in attachments if item not in statements]
            attachments = statements
        if ignored or not attachments:  # Without attachments, the data may be in the text.
            parts = IgnoredParts(envelope.uid, sender, sent, sorted(set(ignored)))
            self.state.ignored.append(parts)
            self.report.ignored.append(parts)
        # The inbox imports the oldest file first. The UID orders the messages of one second.
        modified_ns = int(sent.timestamp()) * 10**9 + envelope.uid % 10**6 * 1000
        for attachment in attachments:
            digest = sha256(attachment.data).hex()
            # The log keeps out files that were rejected or erased, unless they are sent anew.
            fingerprint = sha256(ascii((attachment.message_id, digest)).encode()).hex()[:32]
            if fingerprint not in self._fingerprints and digest not in self._imported:
                if attachment in statements:
                    record_sender(self._folder, digest, sender)
                self._save(attachment, digest, modified_ns)
            self._fingerprints.add(fingerprint)

    def _save(self, attachment: Attachment, digest: str, modified_ns: int) -> None:
        inbox = self._folder / INBOX
        stem, dot, endings = attachment.name.partition(".")
        path, temporary = inbox / attachment.name, inbox / PARTIAL
        is_reserved = attachment.name.lower() in {IMPORTED, REJECTED, STATEMENTS}
        try:
            if is_reserved or (path.exists() and (path.is_dir() or hash_file(path) != digest)):
                path = inbox / f"{stem}-{digest[:12]}{dot}{endings}"
            if not path.exists():
                temporary.unlink(missing_ok=True)
                write_durably(temporary, attachment.data, OWNER_ONLY)
                os.utime(temporary, ns=(modified_ns, modified_ns))
                temporary.replace(path)
                self.report.files.append(path.name)
            sync_folder(inbox)
        except OSError as error:
            text = f"{path} cannot be written: {error.strerror}; check the space and permissions"
            raise StoreError(text) from error
