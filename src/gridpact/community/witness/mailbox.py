"""The witness's own mailbox, from which the grid operator's files come into its inbox."""

import os
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.mail.mailbox.download import fetch_mail
from gridpact.community.mail.mailbox.state import check_mailbox, read_state
from gridpact.community.settings import Mailbox
from gridpact.core.errors import InputError, Problem
from gridpact.core.log import get_logger
from gridpact.energy.tables.toml_file import read_toml

if TYPE_CHECKING:
    from pathlib import Path

MAILBOX = "mailbox.toml"
PASSWORD_VARIABLE = "GRIDPACT_MAILBOX_PASSWORD"  # noqa: S105 (the name of a variable)
FETCH_S, LOGIN_RETRY_S = 300, 3600
"""The pause after a fetch, and after a rejected password, for which providers lock an account."""

_log = get_logger(__name__)


def fetch_files(folder: Path) -> int:
    """Save the new attachments in the inbox; return the seconds until the next fetch."""
    try:
        mailbox = _read_mailbox(folder)
    except InputError:  # `list_mailbox_problems` reports it.
        return FETCH_S
    report = fetch_mail(folder, mailbox, os.environ.get(PASSWORD_VARIABLE, ""), datetime.now(UTC))
    if report.unlisted:
        _log.warning("e-mails of unlisted senders ignored", count=report.unlisted)
    for item in report.ignored:
        _log.warning("e-mail not fetched in full", sent=str(item.sent), types=item.file_types)
    failure = read_state(folder, mailbox).failure
    return LOGIN_RETRY_S if failure and failure.code == "mailbox_login_failed" else FETCH_S


def list_mailbox_problems(folder: Path) -> list[str]:
    """Describe faulty settings, the failure of the latest fetch, and the skipped e-mails."""
    if not (folder / MAILBOX).is_file():
        return []
    try:
        findings = check_mailbox(folder, _read_mailbox(folder))
    except InputError as error:
        return [str(error)]
    no_password = f"The mailbox has no password. Start the node with {PASSWORD_VARIABLE} set."
    return [no_password if item.code == "mailbox_no_password" else str(item) for item in findings]


def _read_mailbox(folder: Path) -> Mailbox:
    try:
        mailbox = msgspec.convert(read_toml(folder / MAILBOX), Mailbox)
    except msgspec.ValidationError as error:
        raise InputError([Problem(MAILBOX, f"{error}; correct it")]) from error
    if not (mailbox.server and mailbox.user and mailbox.senders):
        raise InputError([Problem(MAILBOX, "needs the keys server, user and senders; add them")])
    return mailbox
