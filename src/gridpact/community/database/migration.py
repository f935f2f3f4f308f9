"""Import of the JSON files in which community folders of format 1 kept the office's records."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.community.banking.items import Batch, Payment, complete_item, open_items
from gridpact.community.database.bank import save_payments
from gridpact.community.database.batches import insert_batch
from gridpact.community.database.invoices import ClosedBill, insert_bill
from gridpact.community.database.members import save_members
from gridpact.community.json_lists import read_list
from gridpact.community.membership.types import Person
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically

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
    save_members(db, read_list(folder / MEMBERS, Person))
    bills = [
        (path.parent.name, papers)
        for path in folder.glob("documents/*/issued.json")
        for papers in read_list(path, ClosedBill)
    ]
    for period, papers in sorted(bills, key=lambda bill: bill[1].first_number):
        insert_bill(db, period, papers)
    items = open_items(document for _, bill in bills for document in bill.documents)
    for batch in _read_batches(folder):
        completed = (complete_item(item, items.get(item.reference)) for item in batch.items)
        insert_batch(db, replace(batch, items=tuple(completed)))
    save_payments(db, read_list(folder / PAYMENTS, Payment))


def archive_json_files(folder: Path) -> None:
    """Move the JSON files that the database has replaced to the archive."""
    for path in (folder / MEMBERS, folder / PAYMENTS, folder / BATCHES):
        if path.is_file():
            make_folder(folder / ARCHIVE)
            if not (copy := folder / ARCHIVE / path.name).exists():
                write_atomically(copy, path.read_bytes(), OWNER_ONLY)
            path.unlink()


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
