"""Startup integrity check of a ledger, which detects disk corruption but not tampering.

SQLite checks the pages, rows are checked against the hashes in their block records, and the state
is compared with its root on loading. To keep startup time bounded, blocks too old to be served to
peers, the archive, the lines of bills and the pages of a large file are left to
`gridpact ledger audit`.
"""

from collections.abc import Iterator
from itertools import islice
from pathlib import Path

from gridpact.core.codec import sha256
from gridpact.core.errors import StoreError
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.kernel.blocks import Receipt, receipts_root, record_hash
from gridpact.node.storage.rows import StoredTransaction
from gridpact.node.storage.store import DATABASE, LedgerStore

BLOCKS_MOST = 2_000
"""Number of recent blocks whose rows are checked; a peer further behind uses a snapshot."""
PAGES_BYTES_MAX = 4 * 2**20
"""Largest database whose pages are all checked, so that a start does not grow with history."""
SHOWN_MOST = 5
"""Maximum number of problems in one error message."""


def check_soundness(store: LedgerStore, *, all_pages: bool = False) -> None:
    """Reject a corrupt ledger.

    Args:
        all_pages: whether to check the pages of a large database too.

    Raises:
        StoreError: names the corrupt pages or rows and the remedy.
    """
    try:
        problems = list(islice(_damage(store, all_pages), SHOWN_MOST))
    except StoreError as error:  # an unreadable record or page
        raise StoreError(f"{error}; {remedy(store.folder)}") from error
    if problems:
        raise StoreError(f"{store.folder}: damaged: {'; '.join(problems)}; {remedy(store.folder)}")


def check_root(store: LedgerStore, root: bytes) -> None:
    """Raise StoreError unless the root of the stored state is that of the last block."""
    if (height := store.height()) and root != store.record(height).market_root:
        raise StoreError(
            f"{store.folder}: the stored state does not match the root of block {height}; "
            f"{remedy(store.folder)}"
        )


def remedy(folder: Path) -> str:
    """Return the recovery instructions for a corrupt ledger."""
    return (
        f"run `gridpact ledger audit {folder}` for more, then move {folder} away: a validator gets "
        "it from the others at the next start, any other ledger is restored from a copy"
    )


def _damage(store: LedgerStore, all_pages: bool) -> Iterator[str]:
    """Yield the corruption found; rows are checked only if all pages are intact."""
    is_small = (store.folder / DATABASE).stat().st_size <= PAGES_BYTES_MAX
    if (is_small or all_pages) and (problems := store.damage()):
        yield from problems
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
            yield f"receipts of block {number} in the table transactions do not match its record"
        parent = record_hash(record)


def _damaged_rows(number: int, rows: list[StoredTransaction]) -> Iterator[str]:
    where = f"block {number}, table"
    for row in rows:
        if sha256(row.envelope) != row.id:
            yield f"{where} transactions, row {row.seq}: the envelope does not match its id"
        # The envelope contains its payload's hash, and searching is faster than decoding.
        elif row.sealed and sha256(row.sealed) not in row.envelope:
            yield f"{where} private_payloads, row {row.seq}: the payload does not match its hash"
