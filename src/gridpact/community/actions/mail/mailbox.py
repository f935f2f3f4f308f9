"""The action that fetches meter files and bank statements from the community's mailbox."""

import os
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from gridpact.community.actions.types import ActionOutcome, DirectAction, Session
from gridpact.community.demo_guard import require_real
from gridpact.community.mail.mailbox.download import FetchReport, fetch_mail
from gridpact.community.mail.mailbox.state import check_mailbox, describe_ignored
from gridpact.community.mail.password import has_mail_password, read_mail_password
from gridpact.community.readings.inbox import is_complete, scan_inbox
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

PASSWORD_VARIABLE = "GRIDPACT_MAILBOX_PASSWORD"  # noqa: S105 (the name of a variable)


@dataclass(frozen=True)
class FetchMail(DirectAction[FetchReport]):
    """Save the attachments of listed senders in the inbox. A mail server's failure is a warning.

    It changes no record of the community, so it may run without the community's lock.
    """

    password: str = field(default="", repr=False)
    """The mailbox's password. Default: the stored one, or else `GRIDPACT_MAILBOX_PASSWORD`."""
    name = "fetch-mail"
    needs_key = False
    title = Message("Fetching e-mail")

    def apply(self, session: Session, preview: None) -> ActionOutcome[FetchReport]:
        """Fetch the messages that have arrived since the last time."""
        folder, mailbox = session.office.folder, session.office.settings.mailbox
        require_real(folder)
        if not mailbox.server:
            text = Message("No mailbox is set up. Enter its server in the settings.")
            raise InputError([Problem("", text)])
        report = fetch_mail(folder, mailbox, find_password(session, self.password), session.now)
        findings = check_mailbox(folder, mailbox)
        findings += describe_ignored(report.ignored, report.unlisted)
        summary = Message(
            "{count} file was fetched from the mailbox.",
            "{count} files were fetched from the mailbox.",
            count=len(report.files),
        )
        return ActionOutcome(report, summary, findings, is_idle=not report.files)


def find_password(session: Session, password: str) -> str:
    """Return the mailbox's password: the given one, the stored one, or the environment's."""
    folder, mailbox = session.office.folder, session.office.settings.mailbox
    if not password and has_mail_password(folder, mailbox):
        password = read_mail_password(folder, mailbox, session.key)
    return password or os.environ.get(PASSWORD_VARIABLE, "")


def skip_waiting_time(folder: Path, fetched: Iterable[str], now_s: float, min_age_s: int) -> float:
    """Return the time for `ProcessInbox` at which the files that were just fetched are complete.

    They are whole from the start. If another program may still be writing a file, all files wait.
    """
    files = scan_inbox(folder).items()
    recent = {path.name for path, state in files if not is_complete(state, now_s, min_age_s)}
    return now_s + min_age_s if recent and recent <= set(fetched) else now_s
