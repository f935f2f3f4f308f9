"""The base state: the checkpoint from which a ledger is replayed if earlier blocks cannot be."""

from __future__ import annotations

from collections.abc import Callable

from gridpact.core.errors import InputError, StoreError
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Entry, Privacy
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.kernel.snapshots import SnapshotError, entry_of, root_of
from gridpact.node.storage.first_state import first_state_of
from gridpact.node.storage.rows import Base
from gridpact.node.storage.tables import LedgerTables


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
            report(f"base: {key!r} is in the wrong table, {table}")
    try:
        record = store.record(base.height)
    except (InputError, StoreError) as error:
        report(f"base: {error}")
        return entries
    if record_hash(record) != base.record or record.height != base.height:
        report(f"base: block {base.height} does not have the record that execution starts from")
    if root_of(entries) != record.market_root:
        report(f"base: its state does not match the root of block {base.height}")
    if store.kept_hash(base.height) != base.kept:
        report("base: old events, annual totals, first state or lines of closed accounts changed")
    if not 1 <= base.first <= base.height + 1:
        report(f"base: block {base.first} cannot be the first stored block")
    rows = store.first_rows()
    if base.first == 1 and rows:
        report("first_state has rows although the blocks begin at 1")
    if base.first == base.height + 1:
        expected = {key: entry.encoded for key, entry in first_state_of(entries).items()}
        if rows != expected:
            report("first_state does not match the state at the base")
    return entries
