"""The check that the office's database and the ledger belong together.

The database may be ahead of the ledger, since an interrupted command has written only the former.
On one computer, a database that lacks a member or a document is rejected as an outdated copy.
Among validators the ledger outlives the office and others write to it, so the office opens anyway.
"""

import shlex
from typing import TYPE_CHECKING

from gridpact.community.database.cache import read_member_numbers
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.decisions import read_reversed
from gridpact.community.database.json_files import check_issued_files
from gridpact.community.database.ledger_bills import LedgerBills
from gridpact.community.database.versions import DATABASE, REVISION
from gridpact.community.ledger.state import IndexedView, LedgerState
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.seats import get_seats

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from gridpact.ledger.rules.genesis import Genesis
    from gridpact.node.storage.store import LedgerStore

_NAMES_SHOWN = 5


def record_ledger_position(folder: Path, store: LedgerStore) -> None:
    """Record the ledger's last block, so that an older or a foreign ledger is noticed."""
    height = store.height()
    with write_database(folder) as db:
        db.execute(
            "UPDATE office SET ledger_height = ?, record_hash = ?",
            (height, _hash_record(store, height)),
        )


def has_partners(genesis: Genesis, entries: LedgerState) -> bool:
    """Return whether other validators keep the ledger, or once did."""
    seats = get_seats(genesis, IndexedView(genesis, entries))
    return len(seats.active) > 1 or bool(seats.former)


def list_unknown_members(folder: Path, entries: LedgerState) -> set[str]:
    """Return the ledger's members that the office neither has nor has reversed."""
    reversed_ids = {key.member for key in read_reversed(folder) if not key.name}
    return entries.memberships.keys() - read_member_numbers(folder).keys() - reversed_ids


def check_against_ledger(
    folder: Path,
    store: LedgerStore,
    entries: LedgerState,
    *,
    may_lack_members: bool = False,
) -> bool:
    """Compare the database with the ledger, and return whether that has no foreign bill.

    Args:
        entries: the ledger's state. It is read before this call, so that a command which runs
            meanwhile can only have moved the database ahead of it.
        may_lack_members: whether the caller is about to recover members or documents.
    Raises:
        InputError: one of the two is outdated, or belongs to another community.
    """
    if not any((folder / name).exists() for name in (DATABASE, REVISION)):
        check_issued_files(folder, entries)
    is_shared, bills = has_partners(store.genesis, entries), LedgerBills(folder, entries)
    texts = list(_check_position(folder, store, is_shared=is_shared))
    if not (texts or is_shared or may_lack_members):
        texts += _describe_gaps(folder, list_unknown_members(folder, entries), bills)
    if texts:
        raise InputError([Problem(str(folder), text) for text in texts])
    return not (bills.unrecorded or bills.reversed)


def is_ledger_outdated(folder: Path, store: LedgerStore) -> bool:
    """Return whether the ledger lacks the last block that the office has written."""
    is_validator = len(store.genesis.validators) > 1  # Its node catches up by itself.
    return not is_validator and any(_check_position(folder, store, is_shared=False))


def _check_position(folder: Path, store: LedgerStore, *, is_shared: bool) -> Iterator[Message]:
    with read_database(folder) as db:
        height, record_hash = db.execute("SELECT ledger_height, record_hash FROM office").fetchone()
    # A validator that has caught up by a snapshot has no blocks from before it.
    is_skipped = is_shared and store.record_bytes(height) is None and store.height() > height
    if height and not is_skipped and _hash_record(store, height) != record_hash:
        yield Message(
            "The ledger lacks block {height}, which the office has written: it is an outdated copy "
            "or another community's. Restore the whole folder from one backup.",
            height=str(height),
        )


def _describe_gaps(folder: Path, members: set[str], bills: LedgerBills) -> Iterator[Message]:
    if members:
        yield Message(
            "The office's database lacks members that the ledger has: {members}. Put the missing "
            "files back, or restore the whole folder from a backup. If they joined after the "
            "restored backup, import the latest member table again.",
            members=_list_names(members),
        )
    if bills.unrecorded:
        yield Message(
            "The office's database lacks invoices that the ledger has for {periods}. Put the "
            "missing files back, or restore the whole folder from a backup.",
            periods=_list_names({key.period for key in bills.unrecorded}),
        )
        yield Message(
            "Only if no newer copy exists, recover them with `{command}`.",
            command=shlex.join(["gridpact", "community", "recover", str(folder)]),
        )


def _hash_record(store: LedgerStore, height: int) -> bytes:
    return sha256(store.record_bytes(height) or b"")


def _list_names(names: set[str]) -> str:
    return ", ".join(sorted(names)[:_NAMES_SHOWN]) + (", …" if len(names) > _NAMES_SHOWN else "")
