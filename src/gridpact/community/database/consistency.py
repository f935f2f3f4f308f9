"""The check that the office's database and the ledger belong together.

The database may be ahead of the ledger, since an interrupted command has written only the former.
It must never lack a member or a document that the ledger has.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from gridpact.community.database.cache import cache_query
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.migration import check_issued_files
from gridpact.community.database.versions import DATABASE, REVISION
from gridpact.community.ledger_state import LedgerState
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.kernel.key_parts import BillKey

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path
    from sqlite3 import Connection

    from gridpact.node.storage.store import LedgerStore

_NAMES_SHOWN = 5
_Bills = dict[BillKey, tuple[int, list[int]]]


def record_ledger_position(folder: Path, store: LedgerStore) -> None:
    """Record the ledger's last block, so that an older or a foreign ledger is noticed."""
    height = store.height()
    with write_database(folder) as db:
        db.execute(
            "UPDATE office SET ledger_height = ?, record_hash = ?",
            (height, _hash_record(store, height)),
        )


def check_against_ledger(
    folder: Path,
    store: LedgerStore,
    entries: LedgerState,
    *,
    may_lack_members: bool = False,
) -> None:
    """Compare the database with the ledger.

    Args:
        entries: the ledger's state. It is read before this call, so that a command which runs
            meanwhile can only have moved the database ahead of it.
        may_lack_members: whether the caller is about to recover members that the database lacks.
    Raises:
        InputError: one of the two is outdated, or belongs to another community.
    """
    if not any((folder / name).exists() for name in (DATABASE, REVISION)):
        check_issued_files(folder, entries)
    bills = _read_bills(folder)
    with read_database(folder) as db:
        texts = _compare(db, store, entries, bills, may_lack_members=may_lack_members)
        problems = [Problem(str(folder), text) for text in texts]
    if problems:
        raise InputError(problems)


def _compare(
    db: Connection,
    store: LedgerStore,
    entries: LedgerState,
    bills: _Bills,
    *,
    may_lack_members: bool,
) -> Iterator[Message]:
    height, record_hash = db.execute("SELECT ledger_height, record_hash FROM office").fetchone()
    if height and _hash_record(store, height) != record_hash:
        yield Message(
            "The ledger lacks block {height}, which the office has written: it is an outdated copy "
            "or another community's. Restore the whole folder from one backup.",
            height=str(height),
        )
        return
    members = {member_id for (member_id,) in db.execute("SELECT id FROM members")}
    unknown_members = entries.memberships.keys() - members
    unknown_bills = {
        key.period
        for key, issued in entries.issued.items()
        if bills.get(key) != (issued.first_number, [item.total_nano for item in issued.documents])
    }
    if unknown_members and not may_lack_members:
        yield Message(
            "The office's records lack members that the ledger has: {members}. "
            "Put the missing files back, or restore the whole folder from a backup. If they "
            "joined after the restored backup, import the latest member table again.",
            members=_list_names(unknown_members),
        )
    if unknown_bills:
        yield Message(
            "The office's records lack invoices that the ledger has for {periods}. "
            "Put the missing files back, or restore the whole folder from a backup.",
            periods=_list_names(unknown_bills),
        )


@cache_query
def _read_bills(db: Connection) -> _Bills:
    """Return each bill's first number and document totals, as the ledger stores them."""
    totals = defaultdict(list)
    for bill_id, cents in db.execute("SELECT bill_id, owed_cents FROM invoices ORDER BY sequence"):
        totals[bill_id].append(-cents * NANO_PER_CENT)  # on the ledger, + is a credit
    return {
        BillKey(row["member_id"], row["name"]): (row["first_number"], totals[row["id"]])
        for row in db.execute("SELECT id, member_id, name, first_number FROM bills")
    }


def _hash_record(store: LedgerStore, height: int) -> bytes:
    return sha256(store.record_bytes(height) or b"")


def _list_names(names: set[str]) -> str:
    return ", ".join(sorted(names)[:_NAMES_SHOWN]) + (", …" if len(names) > _NAMES_SHOWN else "")
