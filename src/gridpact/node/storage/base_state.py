"""The base state: the checkpoint from which a ledger is replayed if earlier blocks cannot be."""

from collections.abc import Callable, Iterator

from gridpact.core.errors import InputError, StoreError
from gridpact.ledger.app.application import Application
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Entry, Privacy
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.kernel.snapshots import SnapshotError, entry_of
from gridpact.ledger.rules.keys import RULES
from gridpact.node.storage.first_state import PUBLIC_START, first_state_of
from gridpact.node.storage.row_streams import stream_state
from gridpact.node.storage.rows import Base
from gridpact.node.storage.tables import LedgerTables

_OF_HISTORY = frozenset((*PUBLIC_START, "claim", RULES))


def load_base(
    store: LedgerTables, base: Base, application: Application, report: Callable[[str], None]
) -> dict[str, Entry]:
    """Load the base state into an application, and check it against its block's record.

    Args:
        report: called with each problem; the state is complete only if there was none.

    Returns:
        The few entries with which the blocks before the base are checked.
    """
    try:
        record = store.record(base.height)
    except (InputError, StoreError) as error:
        report(f"base: {error}")
        return {}
    application.restore(_read_entries(store, report), base.height, base.record, record.time_s)
    loaded = application.state.entries
    entries = {key: loaded[key] for key in loaded if key.partition("/")[0] in _OF_HISTORY}
    if record_hash(record) != base.record or record.height != base.height:
        report(f"base: block {base.height} does not have the record that execution starts from")
    if application.state_map.root != record.market_root:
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


def _read_entries(
    store: LedgerTables, report: Callable[[str], None]
) -> Iterator[tuple[str, Entry]]:
    for key, salt, value, is_public in stream_state(store, "base_state"):
        try:
            entry = entry_of(LEAVES, key, salt, value)
            leaf = LEAVES[key.partition("/")[0]]
            if leaf.group is not None:
                leaf.group(key)  # The state would fail on a key that lacks a segment.
        except SnapshotError as error:
            report(f"base: {error}")
        except ValueError, IndexError:
            report(f"base: the key {key!r} is malformed")
        else:
            if is_public == (leaf.privacy is Privacy.PUBLIC):
                yield key, entry
            else:
                report(f"base: {key!r} is in the wrong table")
