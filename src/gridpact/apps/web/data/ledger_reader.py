"""Read individual entries of a ledger while a validator writes to it."""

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
"""Sorts after every character that a key can contain."""


class OpenLedger(LedgerStore):
    """Ledger reader that loads entries on demand, as the state may hold hundreds of thousands."""

    def value(self, key: str) -> Wire | None:
        """Return a public entry; None where there is none."""
        encoded = self._value("SELECT value FROM state WHERE key = ?", key)
        return None if encoded is None else decode(LEAVES[key.partition("/")[0]].wire_type, encoded)

    def has(self, key: str) -> bool:
        """Return whether a private entry exists."""
        return bool(self._rows("SELECT 1 FROM private_state WHERE key = ?", key))

    def between(self, kind: type[WireType], first: str, last: str) -> dict[str, WireType]:
        """Return the entries of one type in an inclusive key range, sorted by key."""
        rows = self._rows(
            "SELECT key, value FROM state WHERE key BETWEEN ?1 AND ?2 UNION ALL "
            "SELECT key, value FROM private_state WHERE key BETWEEN ?1 AND ?2 ORDER BY key",
            first,
            last,
        )
        return {key: decode(kind, value) for key, value in rows}

    def beginning(self, kind: type[WireType], start: str) -> dict[str, WireType]:
        """Return the entries of one type whose keys have this prefix."""
        return self.between(kind, start, start + AFTER)


@contextmanager
def reading(ledger: Path) -> Iterator[OpenLedger]:
    """Open a short-lived read snapshot of a ledger.

    SQLite allows reads while the validator writes, but a long-lived reader would block checkpoints
    of the write-ahead log.
    """
    store = cast("OpenLedger", OpenLedger.open(ledger, writable=False))
    with closing(store), store.one_moment():
        yield store
