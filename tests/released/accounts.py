"""The amounts and SEPA files that a migration must keep, as any version since 0.3.2 reads them."""

import json
import tempfile
from collections import Counter
from datetime import datetime
from hashlib import sha256
from pathlib import Path

from tests.released.archives import read_index
from tests.released.recordings import copy_private, unpack_recording

from gridpact.community.database.connection import read_database, write_database
from gridpact.community.office import Office
from gridpact.community.payments.balances import (
    account_items,
    dues,
    read_set_offs,
    unconfirmed_refunds,
)
from gridpact.community.payments.batches import files_for_bank
from gridpact.community.payments.direct import read_direct_items
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.statements import compute_producer_statements

FIRST_ACCOUNTS = "0.3.2-payments"
"""The archive that also has the accounts of all releases before it."""
NOW = "2027-06-01T09:00+00:00"
"""A time at which every recorded document is due."""


def read_recorded(recording: str) -> dict:
    """Return the accounts that were recorded for a community."""
    name, part = recording.split("/")
    entry = read_index()[name]
    archive = name if "accounts.json" in entry.others else FIRST_ACCOUNTS
    accounts = json.loads(unpack_recording(f"{archive}/accounts.json").read_bytes())
    return accounts[f"{entry.commit}/{part}"]


def read_accounts(folder: Path, now: str) -> dict[str, object]:
    """Return a community's amounts in cents, and the SEPA files that it would write at `now`."""
    office, balances = Office.open(folder), Counter()
    with read_database(folder) as db:
        for debit, credit, cents in db.execute("SELECT debit, credit, cents FROM journal"):
            balances[debit] += cents
            balances[credit] -= cents
    files = files_for_bank(office, datetime.fromisoformat(now))
    items = {item.reference: item for item in account_items(office)} | read_direct_items(office)
    return {
        "now": now,
        "open": {reference: item.open_cents for reference, item in items.items()},
        "dues": sorted(map(describe_due, dues(office))),
        "set_offs": {name: cents for name, cents in read_set_offs(office).items() if cents},
        "unconfirmed_refunds": dict(unconfirmed_refunds(office)),
        "journal": {account: cents for account, cents in balances.items() if cents},
        "producers": describe_producers(office),
        "collection": files.collection.decode(),
        "payout": files.payout.decode(),
    }


def describe_due(due) -> str:
    notes = {
        f"sent for {due.sent} in {due.file}": due.sent,
        f"waits for {due.waits_for}": due.waits_for,
        "needs confirmation": due.needs_confirmation,
        "carried forward": due.carried_from,
        "was carried": due.was_carried,
    }
    return ", ".join([f"{due.item.reference}: {due.cents}", *filter(notes.get, notes)])


def describe_producers(office: Office) -> list[str]:
    """Return the totals of each producer's annual statements, which depend on days of set-offs."""
    records = read_records(office)
    return [
        f"{item.member} {year}: opening {item.opening_cents}, paid {item.paid_cents}, set off "
        f"{item.set_off_cents}, written off {item.written_off_cents}, closing {item.closing_cents}"
        for year in sorted({row.day.year for row in records.journal})
        for item in compute_producer_statements(records, year)
    ]


def migrate(folder: Path) -> None:
    """Migrate a folder by a write that changes no record."""
    with write_database(folder):
        pass


def hash_files(folder: Path) -> dict[str, str]:
    """Return the hash of each file, without those that SQLite creates for a reader of a ledger."""
    return {
        str(path.relative_to(folder)): sha256(path.read_bytes()).hexdigest()
        for path in folder.rglob("*")
        if path.is_file() and not (path.name.endswith("-shm") or is_empty_log(path))
    }


def is_empty_log(path: Path) -> bool:
    return path.name.endswith("-wal") and not path.stat().st_size


def record(release: Path, commit: str) -> None:
    accounts = {}
    for office in sorted(release.glob("*/sonnfeld")):
        with tempfile.TemporaryDirectory() as scratch:
            copy = copy_private(office, Path(scratch, "sonnfeld"))
            accounts[f"{commit}/{office.parent.name}"] = read_accounts(copy, NOW)
    (release / "accounts.json").write_text(json.dumps(accounts, indent=1) + "\n")
