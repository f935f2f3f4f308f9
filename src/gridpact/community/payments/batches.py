"""Write the files with which the bank collects from members and pays them, and take them back."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING

from gridpact.community.banking import Batch, SepaFiles, batch_of, sepa_files, underway
from gridpact.community.database.batches import delete_batch, insert_batch
from gridpact.community.database.connection import write_database
from gridpact.community.membership.directory import read_people
from gridpact.community.payments.balances import (
    FOLDER,
    batches_of,
    dues,
    paid_and_sent,
    payments_of,
    to_replace,
)
from gridpact.community.periods.documents import community_of
from gridpact.community.periods.issue_log import issued_documents
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, free_name, write_atomically
from gridpact.core.text.amounts import counted

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence
    from pathlib import Path

    from gridpact.community.invoicing import Document
    from gridpact.community.membership.types import Member
    from gridpact.community.office import Office

TIME = "%Y-%m-%d-%H%M"
SIGNS = {"collection": 1, "payout": -1}
"""Names of files for the bank, and the signs of their amounts."""


def files_for_bank(office: Office, now: datetime) -> SepaFiles:
    """Return direct debits and payouts that are due and in no earlier file.

    Those of cancelled documents wait for the new ones.

    Raises:
        InputError: the community's own data are wrong.
    """
    members = {one.member.name: one.member for one in read_people(office.folder)}
    held = to_replace(office)
    documents = [
        _with_account(one.document, members)
        for one in issued_documents(office)
        if one.document.reference not in held
    ]
    batches, payments = batches_of(office), payments_of(office)
    files = sepa_files(community_of(office), documents, payments, batches, now)
    waiting = [
        Problem(
            f"{one.item.member.name}, {one.item.reference}",
            f"waits for a new document, as the old one was cancelled; close {one.waits_for} again",
        )
        for one in dues(office)
        if one.waits_for
    ]
    return replace(files, left_out=(*files.left_out, *waiting))


def prepare(office: Office, now: datetime) -> tuple[dict[Path, str], list[Problem]]:
    """Write files with which the bank collects and pays what is due; nothing goes twice.

    Returns:
        the files with what is in them, and members whose data the bank would refuse.
    Raises:
        InputError: the community's own data are wrong.
    """
    files, batches = files_for_bank(office, now), batches_of(office)
    folder = office.folder / FOLDER
    folder.mkdir(exist_ok=True)
    taken = {one.file for one in batches} | {path.name for path in folder.iterdir()}
    written, new_batches = {}, []
    for name, data, what in (
        ("collection", files.collection, "direct debit"),
        ("payout", files.payout, "payout"),
    ):
        if data:
            path = folder / free_name(f"{now:{TIME}}-{name}.xml", taken)
            own = [one for one in files.batches if SIGNS[name] * one.cents > 0]
            own = [replace(one, file=path.name) for one in own]
            write_atomically(path, data, OWNER_ONLY)
            written[path] = _together(own, what)
            new_batches += own
    if files.batches:
        with write_database(office.folder) as db:
            for batch in new_batches:
                insert_batch(db, batch)
    return written, list(files.left_out)


def take_back(office: Office, file: str) -> tuple[str, list[tuple[str, str]]]:
    """Forget that a file was written, so that `prepare` writes its payments again.

    Returns:
        the number and sum of its payments, and `outdated` documents.
    Raises:
        InputError: no such file is with the bank, or the bank has booked some of it.
    """
    batches, payments = batches_of(office), payments_of(office)
    own = [one for one in batches if file and one.file == file] or _written_on_day(file, batches)
    if not own:
        text = f"no file in {office.folder / FOLDER} with payments for the bank has this name"
        raise InputError([Problem(file, text)])
    booked = [
        part.reference
        for one in own
        for part in one.items
        if (one.day, part.cents) not in underway(part.reference, batches, payments)[0]
    ]
    if booked:
        raise InputError([Problem(file, f"the bank has it, and booked {', '.join(booked)}")])
    with write_database(office.folder) as db:
        for batch in own:
            delete_batch(db, batch.id)
    references = {part.reference for one in own for part in one.items}
    return _together(own, "payment"), list(outdated(office, references))


def outdated(office: Office, references: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield number and period of documents that count on money which is no longer under way."""
    issued = issued_documents(office)
    cancelled = {one.document.cancels for one in issued}
    for period, _, one in issued:
        if one.reference in references and one.sent_cents and one.number not in cancelled:
            sign = 1 if one.kind == "invoice" else -1
            now_cents = sign * sum(paid_and_sent(office, one.reference))
            if (one.paid_cents + one.sent_cents - now_cents) * one.sent_cents > 0:
                yield one.number, period


def _written_on_day(file: str, batches: Sequence[Batch]) -> list[Batch]:
    """Return what an earlier version wrote into a file that is gone, by the day in its name."""
    for name, sign in SIGNS.items():
        with suppress(ValueError):
            written = datetime.strptime(file, f"{TIME}-{name}.xml").date()  # noqa: DTZ007
            return [
                one
                for one in batches
                if not one.file
                and sign * one.cents > 0
                and one == batch_of(written, one.day, one.items)  # its id has the day of writing
            ]
    return []


def _together(batches: Sequence[Batch], what: str) -> str:
    count, cents = sum(len(one.items) for one in batches), sum(one.cents for one in batches)
    return f"{counted(count, what)}, {abs(cents) / 100:,.2f} EUR together"


def _with_account(document: Document, members: Mapping[str, Member]) -> Document:
    """Give a document the IBAN that the member table has, and the mandate, if it is collected.

    Members are found by name: who took over a metering point does not pay for the one before.
    """
    role = "buyer" if document.kind == "invoice" else "seller"
    party = getattr(document, role)
    if (member := members.get(party.name)) is None:
        return document
    own = {role: replace(party, iban=member.party.iban)}
    return replace(document, mandate=document.mandate and member.mandate, **own)
