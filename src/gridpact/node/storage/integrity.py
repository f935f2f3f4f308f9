"""A look at a stored ledger before a node goes on with it: what a disk did, not what a liar does.

Pages are checked by SQLite, rows by the hashes that their blocks' records hold; who loads the state
compares it with its root. A start must not take longer with each year: blocks that no other
validator asks for any more, and lines of bills, are left to `gridpact audit`.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from pathlib import Path

from gridpact.core.codec import sha256
from gridpact.core.errors import StoreError
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.kernel.blocks import Receipt, receipts_root, record_hash
from gridpact.node.storage.store import DATABASE, LedgerStore
from gridpact.node.storage.tables import StoredTransaction

BLOCKS_MOST = 2_000
"""Latest blocks whose rows are checked; who lacks more begins with a snapshot."""
PAGES_BYTES_MAX = 256 * 2**20
"""Pages of a larger database are not checked: it takes a second for this much."""
SHOWN_MOST = 5
"""Damaged places in one message."""


def check_soundness(store: LedgerStore) -> None:
    """Refuse a ledger that the disk has damaged.

    Raises:
        StoreError: names pages or rows, and what to do.
    """
    try:
        found = list(islice(_damage(store), SHOWN_MOST))
    except StoreError as error:  # a record or a page that cannot even be read
        raise StoreError(f"{error}; {remedy(store.folder)}") from error
    if found:
        raise StoreError(f"{store.folder}: damaged: {'; '.join(found)}; {remedy(store.folder)}")


def remedy(folder: Path) -> str:
    """Say what to do with a damaged ledger."""
    return (
        f"run `gridpact audit {folder}` for more, then move {folder} away: a validator gets it "
        "from the others at the next start, any other ledger is restored from a copy"
    )


def _damage(store: LedgerStore) -> Iterator[str]:
    """Name what is damaged; rows are looked at only where all pages are sound."""
    is_small = (store.folder / DATABASE).stat().st_size <= PAGES_BYTES_MAX
    if is_small and (found := store.damage()):
        yield from found
        return
    height, base = store.height(), store.base()
    first = max(1 if base is None else base.first, height - BLOCKS_MOST + 1)
    parent = genesis_hash(store.genesis) if first == 1 else record_hash(store.record(first - 1))
    for number in range(first, height + 1):
        record, rows = store.record(number), store.transactions(number)
        if record.height != number or record.parent != parent:
            yield f"block {number} does not follow block {number - 1}: one of their rows changed"
        yield from _damaged_rows(number, rows)
        receipts = [Receipt(row.id, row.verdict, row.postings_hash) for row in rows]
        if receipts_root(receipts) != record.receipts_root:
            yield f"block {number} has other receipts in the table transactions than in its record"
        parent = record_hash(record)


def _damaged_rows(number: int, rows: list[StoredTransaction]) -> Iterator[str]:
    where = f"block {number}, table"
    for row in rows:
        if sha256(row.envelope) != row.id:
            yield f"{where} transactions, row {row.seq}: not the bytes of its id"
        # An envelope names the hash of its payload: to look for it is quicker than to decode.
        elif row.sealed and sha256(row.sealed) not in row.envelope:
            yield f"{where} private_payloads, row {row.seq}: not the bytes of its hash"
