"""Incremental updates of a community's cached state when only market trading has added blocks."""

from __future__ import annotations

from collections.abc import ItemsView, Iterator, Mapping
from threading import Lock
from typing import TYPE_CHECKING

import msgspec

from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.days.handlers import DAY_KINDS
from gridpact.ledger.kernel import Entry
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.transactions import Claim, Kind
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.node.storage.store import LedgerStore

_OFFICE_KINDS = frozenset(
    (*DAY_KINDS, Kind.SETTLE_DAY, Kind.SETTLE_TIMED_DAY, Kind.MARKET_TERMS, Kind.CLOSE_ACCOUNT)
)
_OFFICE_NAMESPACES = frozenset(("energy", "marks", "member-day", "day", "issued"))
"""Only `_OFFICE_KINDS` change these namespaces, which hold most of a community's state."""
_read_envelope = msgspec.msgpack.Decoder(Envelope).decode


def has_office_transactions(store: LedgerStore, after_height: int) -> bool:
    """Return whether the blocks after a height change days, members, invoices or terms."""
    envelopes = store.accepted_envelopes(after_height)
    return any(_read_envelope(data).kind in _OFFICE_KINDS for _, data in envelopes)


def has_office_claims(entries: Mapping[str, Entry]) -> bool:
    """Return whether an office transaction is deferred, and may take effect in any new block."""
    values = (entry.value for entry in entries.values())
    return any(isinstance(value, Claim) and value.kind in _OFFICE_KINDS for value in values)


def get_loaded(entries: Mapping[str, Entry]) -> Mapping[str, Entry]:
    """Return the ledger state entries that are in memory, without loading newer blocks."""
    return entries.loaded if isinstance(entries, MarketEntries) else entries


class MarketEntries(Mapping[str, Entry]):
    """A cached ledger state that loads the changes from market trading on first access.

    Most pages never use it, and the others read only the namespaces that trading changes.
    """

    def __init__(self, ledger: Path, earlier: Mapping[str, Entry], height: int) -> None:
        """Wrap an earlier state in which only market entries have changed up to block `height`."""
        self._ledger, self._height = ledger, height
        self.loaded = get_loaded(earlier)  # unused states must not form a chain in memory
        self._is_current = False
        self._lock = Lock()

    def _load(self) -> Mapping[str, Entry]:
        if not self._is_current:
            with self._lock:
                if not self._is_current:
                    self.loaded, self._is_current = self._read(), True
        return self.loaded

    def _read(self) -> dict[str, Entry]:
        known = self.loaded
        with read_ledger(self._ledger) as view:
            if has_office_transactions(view.store, self._height):
                return dict(view.store.read_entries(known))
            entries = {k: e for k, e in known.items() if k.partition("/")[0] in _OFFICE_NAMESPACES}
            for namespace in LEAVES.keys() - _OFFICE_NAMESPACES:
                entries.update(view.store.read_entries(known, namespace))
        return entries

    def __getitem__(self, key: str) -> Entry:
        return self._load()[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self._load())

    def __len__(self) -> int:
        return len(self._load())

    def items(self) -> ItemsView[str, Entry]:
        """Return the current entries directly, which is faster than a lookup for each key."""
        return self._load().items()
