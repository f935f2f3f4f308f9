"""Import of the JSON files in which community folders of format 1 kept the office's records."""

import shlex
from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.community.banking.items import Batch, Payment, complete_item, open_items
from gridpact.community.database import repairs
from gridpact.community.database.bank import import_payments
from gridpact.community.database.batches import insert_batch
from gridpact.community.database.invoices import ClosedBill, insert_bill
from gridpact.community.database.members import save_members
from gridpact.community.invoicing.types import Party
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.ledger.state import LedgerState
from gridpact.community.member_types import Member, Person
from gridpact.community.settings import read_settings
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically
from gridpact.core.text.translation import Message
from gridpact.ledger.days.types import issued_key

if TYPE_CHECKING:
    from pathlib import Path
    from sqlite3 import Connection


MEMBERS, PAYMENTS, BATCHES = "members.json", "payments/payments.json", "payments/batches.json"
ARCHIVE = "before-migration"
"""Folder that keeps the JSON files after the migration. Nothing reads them again."""


def import_json_files(db: Connection, folder: Path) -> None:
    """Fill an empty database from a folder's JSON files.

    Raises:
        InputError: a file is damaged.
    """
    people = repairs.separate_members(read_list(folder / MEMBERS, Person))
    bills = [
        (path.parent.name, bill)
        for path in folder.glob("documents/*/issued.json")
        for bill in read_list(path, ClosedBill)
    ]
    bills.sort(key=lambda pair: pair[1].first_number)
    bills = repairs.cancel_duplicate_bills(bills, people)
    if people:
        country = read_settings(folder / "community.toml").country
        people = [repairs.set_country(person, country) for person in people]
    people = repairs.fix_member_numbers(people, bills)
    save_members(db, people)
    for period, bill in bills:
        insert_bill(db, period, bill)
    numbers = {person.id: person.member.party.id for person in people}
    items = open_items(
        repairs.with_member_number(document, numbers[bill.member])
        for _, bill in bills
        for document in bill.documents
    )
    for batch in _read_batches(folder):
        completed = (complete_item(item, items.get(item.reference)) for item in batch.items)
        insert_batch(db, replace(batch, items=tuple(completed)))
    import_payments(db, read_list(folder / PAYMENTS, Payment))


def check_issued_files(folder: Path, entries: LedgerState) -> None:
    """Check that each `issued.json` has the numbers that the ledger issued for its period.

    Version 0.1 numbered a period a second time if its file was missing.

    Raises:
        InputError: a file is missing or has other numbers.
    """
    numbers: dict[str, dict[str, int]] = defaultdict(dict)
    for key, issued in entries.issued.items():
        numbers[key.period][issued_key(*key)] = issued.first_number
    problems = []
    if numbers and not (folder / MEMBERS).exists():
        text = Message("The file is missing. Put it back from your archive or a backup.")
        problems.append(Problem(str(folder / MEMBERS), text))
    for period, expected in sorted(numbers.items()):
        path = folder / "documents" / period / "issued.json"
        stored = {
            (bill.issued_as(period), bill.first_number) for bill in read_list(path, ClosedBill)
        }
        if expected.items() <= stored:
            continue
        if path.exists():
            fault = Message(
                "These are not the documents that the ledger issued for the period, whose numbers "
                "begin with {number}. Move the folder {folder} away, and tell members who have "
                "received a document from it that it is void.",
                number=f"{min(expected.values()):04}",
                folder=str(path.parent),
            )
        else:
            fault = Message("The list of the period's issued documents is missing.")
        command = ["gridpact", "community", "rebuild", str(folder), period, "--date", "DATE"]
        remedy = Message(
            "Put the original back from your archive or a backup. If it is lost, run `{command}` "
            "with the date on the original documents.",
            command=shlex.join(command),
        )
        problems += [Problem(str(path), fault), Problem(str(path), remedy)]
    if problems:
        raise InputError(problems)


def archive_json_files(folder: Path) -> None:
    """Move the JSON files that the database has replaced to the archive."""
    for path in (folder / MEMBERS, folder / PAYMENTS, folder / BATCHES):
        if path.is_file():
            make_folder(folder / ARCHIVE)
            if not (copy := folder / ARCHIVE / path.name).exists():
                write_atomically(copy, path.read_bytes(), OWNER_ONLY)
            path.unlink()


def erase_archived_member(folder: Path, member_id: str) -> None:
    """Remove a member from the archived list, or from the list that is about to be archived."""
    for path in (folder / MEMBERS, folder / ARCHIVE / MEMBERS):
        if path.is_file():
            people = read_list(path, Person)
            blank = Member(Party(id=member_id, name=""), ())
            # The entry stays, so that the ids which the import gave are found again.
            write_list(
                path,
                [
                    Person(stored.id, "", "", blank) if imported.id == member_id else stored
                    for stored, imported in zip(
                        people, repairs.separate_members(people), strict=True
                    )
                ],
            )


def _read_batches(folder: Path) -> list[Batch]:
    """Read the batches. Early versions did not record the file, which contains the batch's id."""
    batches = read_list(folder / BATCHES, Batch)
    if all(batch.file for batch in batches):
        return batches
    names: dict[str, str] = {}
    for path in sorted(folder.glob("payments/*.xml")):
        data = path.read_bytes()
        names |= {batch.id: path.name for batch in batches if batch.id.encode() in data}
    return [replace(batch, file=batch.file or names.get(batch.id, "")) for batch in batches]
