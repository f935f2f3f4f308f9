"""The record of the bank statements that came by e-mail, whose senders can be forged."""

from typing import TYPE_CHECKING

import msgspec

from gridpact.community.json_lists import read_list, write_list

if TYPE_CHECKING:
    from pathlib import Path

MAILED = "mailed-statements.json"


class _MailedStatement(msgspec.Struct, frozen=True):
    sha256: str
    sender: str
    """The From address; empty if it is unknown."""


def list_senders(folder: Path, digest: str) -> list[str]:
    """Return the senders of a statement; none if it did not come by e-mail."""
    records = read_list(folder / MAILED, _MailedStatement)
    return [record.sender for record in records if record.sha256 == digest]


def record_sender(folder: Path, digest: str, sender: str) -> None:
    """Record the sender of a statement. This must happen before its file is in the inbox."""
    records, new = read_list(folder / MAILED, _MailedStatement), _MailedStatement(digest, sender)
    if new not in records:
        write_list(folder / MAILED, [*records, new])
