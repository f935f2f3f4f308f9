"""Read single entries of a ledger that a validator writes meanwhile."""

from __future__ import annotations

from contextlib import closing, contextmanager
from typing import TYPE_CHECKING, cast

from gridpact.core.codec import Wire, WireType, decode
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.node.storage.store import LedgerStore

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

AFTER = "\x7f"
"""Comes after all that keys are made of."""


class OpenLedger(LedgerStore):
    """A ledger of which pages need a few entries: the state may have hundreds of thousands."""

    def value(self, key: str) -> Wire | None:
        """Return a public entry; None where there is none."""
        found = self._value("SELECT value FROM state WHERE key = ?", key)
        return None if found is None else decode(LEAVES[key.partition("/")[0]].wire_type, found)

    def has(self, key: str) -> bool:
        """Tell whether there is a personal entry."""
        return bool(self._rows("SELECT 1 FROM private_state WHERE key = ?", key))

    def between(self, kind: type[WireType], first: str, last: str) -> dict[str, WireType]:
        """Return the entries of one kind from one key to another, in their order."""
        rows = self._rows(
            "SELECT key, value FROM state WHERE key BETWEEN ?1 AND ?2 UNION ALL "
            "SELECT key, value FROM private_state WHERE key BETWEEN ?1 AND ?2 ORDER BY key",
            first,
            last,
        )
        return {key: decode(kind, value) for key, value in rows}

    def beginning(self, kind: type[WireType], start: str) -> dict[str, WireType]:
        """Return the entries of one kind whose keys begin so."""
        return self.between(kind, start, start + AFTER)


@contextmanager
def reading(ledger: Path) -> Iterator[OpenLedger]:
    """Open a ledger for a moment, as it is now.

    SQLite lets others read while the validator writes, and a reader that stays would keep its log
    from being written back.
    """
    store = cast("OpenLedger", OpenLedger.open(ledger, writable=False))
    with closing(store), store.one_moment():
        yield store
