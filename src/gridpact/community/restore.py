"""The guard against issuing an invoice number or a debit twice after a backup was restored.

People restore a backup by copying it, so gridpact cannot observe that moment. Every backup
therefore carries a mark, which the original folder never has.
"""

from __future__ import annotations

import re
from datetime import datetime
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.database.batches import select_batches
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.invoices import reserve_serial, select_last_number
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.office import command_line
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import sync_folder
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.office import Office

MARK = "this-is-a-backup.json"


class _Mark(msgspec.Struct, frozen=True):
    made: datetime


def mark_as_backup(copy: Path, now: datetime) -> None:
    """Mark a copy. That of an unconfirmed restore keeps its time, since it knows nothing later."""
    if not (copy / MARK).exists():
        write_list(copy / MARK, [_Mark(now)])


def require_confirmed_restore(office: Office) -> None:
    """Stop if the folder is a restored backup that nobody has confirmed.

    Raises:
        InputError: with the state of the backup and what to check.
    """
    marks = read_list(office.folder / MARK, _Mark)
    if not marks:
        return
    with read_database(office.folder) as db:
        number, batches = select_last_number(db), select_batches(db)
    none = Message("none", context="no such document or file")
    texts = (
        Message(
            "This folder is a backup from {time}. Last document: {number}. Last file for the "
            "bank: {file}. Anything issued after that could be issued twice.",
            time=marks[0].made.astimezone(office.settings.zone),
            number=number or none,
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
    )
    raise InputError([Problem(str(office.folder), text) for text in texts])


def confirm_restore(office: Office, last_number: str | None = None) -> None:
    """Let a restored folder issue documents and SEPA files again.

    Args:
        last_number: the highest number that was really issued; numbering continues after it.
    Raises:
        InputError: it is not a document number, or the records have a higher one.
    """
    if last_number is not None:
        match = re.fullmatch(r"\d{4}-(\d{4,7})", last_number, re.ASCII)
        with read_database(office.folder) as db:
            known = select_last_number(db)
        if match is None or (known and int(match[1]) < int(known.partition("-")[2])):
            text = Message(
                "{number} is not a document number from {lowest} on.",
                number=repr(last_number),
                lowest=known or "2026-0001",
            )
            raise InputError([Problem("--last-number", text)])
        with write_database(office.folder) as db:
            reserve_serial(db, int(match[1]))
    (office.folder / MARK).unlink(missing_ok=True)
    sync_folder(office.folder)
