"""The base state: the checkpoint from which a ledger is replayed if earlier blocks cannot be."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from gridpact.core.codec import Wire
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import Bill, CarbonStatement, CreditNote
from gridpact.core.model.certificates import DailyUse
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Document, Entry, Privacy, owner_of
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.kernel.envelope import SALT_BYTES
from gridpact.ledger.kernel.snapshots import SnapshotError, entry_of, root_of
from gridpact.ledger.kernel.trees import Frontier, leaf_hash
from gridpact.node.storage.tables import Base, LedgerTables
from gridpact.node.verification.history import first_state_of


def check_base(store: LedgerTables, base: Base, report: Callable[[str], None]) -> dict[str, Entry]:
    """Return the base state after checking it against its block's record.

    Args:
        report: called with each problem; the state is complete only if there was none.
    """
    entries: dict[str, Entry] = {}
    for key, (table, salt, value) in store.state_rows("base_state").items():
        try:
            entries[key] = entry_of(LEAVES, key, salt, value)
        except SnapshotError as error:
            report(f"base: {error}")
            continue
        public = LEAVES[key.partition("/")[0]].privacy is Privacy.PUBLIC
        if table != ("base_state" if public else "private_base_state"):
            report(f"base: {key!r} is in the table {table}")
    try:
        record = store.record(base.height)
    except (InputError, StoreError) as error:
        report(f"base: {error}")
        return entries
    if record_hash(record) != base.record or record.height != base.height:
        report(f"base: block {base.height} does not have the record that execution starts from")
    if root_of(entries) != record.market_root:
        report(f"base: its state does not have the root of block {base.height}")
    if store.kept_hash(base.height) != base.kept:
        report("base: old events, annual totals, first state or lines of closed accounts changed")
    if not 1 <= base.first <= base.height + 1:
        report(f"base: block {base.first} cannot be the first one here")
    rows = store.first_rows()
    if base.first == 1 and rows:
        report("first_state has rows although the blocks begin at 1")
    if base.first == base.height + 1:
        expected = {key: entry.encoded for key, entry in first_state_of(entries).items()}
        if rows != expected:
            report("first_state is not what the state at the base says")
    return entries


def line_count(value: Wire) -> int:
    """Return how many lines a state value commits to."""
    statement = _lines_of(value)
    return statement.lines if statement is not None else 0


def check_lines(series: str, value: Wire, documents: list[Document]) -> Iterator[str]:
    """Yield the problems in the lines of a bill, credit note or statement."""
    statement = _lines_of(value)
    if statement is None:
        yield f"{series!r} has lines and is no bill"
        return
    frontier = Frontier()
    for index, document in enumerate(documents):
        if (document.index, document.owner) != (index, owner_of(series)):
            yield f"document {document.index} of {series!r} is out of place"
        if len(document.salt) != SALT_BYTES:
            yield f"document {document.index} of {series!r} has a salt of another length"
        frontier = frontier.append(leaf_hash(document.salt + document.data))
    if (frontier.count, list(frontier.hashes)) != (statement.lines, statement.frontier):
        yield f"documents of {series!r} are not the lines that it commits to"


def _lines_of(value: Wire) -> Bill | CarbonStatement | DailyUse | None:
    """Return the struct that commits to a value's lines; for a credit note, its change."""
    if isinstance(value, CreditNote):
        return value.change
    return value if isinstance(value, Bill | CarbonStatement | DailyUse) else None
