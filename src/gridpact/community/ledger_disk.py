"""The ledger entries that the office leaves on disk until somebody asks for them.

These are the members' entries of unsettled slots, and the slots and daily statements of archived
days. They are most of a market's entries, and no monthly step of the office needs them.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.archive.types import (
    ARCHIVED_NAMESPACES,
    DAY_NAMESPACES,
    SLOT_NAMESPACES,
    TRADING_DAY_NAMESPACES,
)
from gridpact.ledger.days.types import midnight_s
from gridpact.ledger.kernel.key_parts import parse_last_part, parse_namespace
from gridpact.ledger.rules.terms import is_date
from gridpact.node.storage.state_ranges import decode_rows, stream_archived, stream_live
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from gridpact.ledger.kernel import Entry
    from gridpact.node.storage.store import LedgerStore

MEMBER_DAYS = frozenset(
    (
        "energy",
        "marks",
        "member-day",
        "traded-day",
        "fulfilment",
        "goods-day",
        "paired-day",
        "plant-day",
        "certificate-trades",
    )
)
"""Namespaces with an entry for each member and day that has not ended."""
MEMBER_SLOTS = frozenset(name for name, leaf in LEAVES.items() if leaf.of_a_slot) - MEMBER_DAYS
"""Namespaces with an entry for each member and slot or round that is not settled."""
LOADED_ARCHIVE = ("issued", *DAY_NAMESPACES)
"""Namespaces whose archived entries the office loads, as it does the bills of periods."""
_PAGE_DIGITS = 5
"""Keys that differ only in so many last characters are read together: 28 hours, or a year."""
_PAGES_MAX = 256


@dataclass(frozen=True, slots=True)
class DiskEntries:
    """Reads entries on demand. Without arguments, it has none.

    Each read sees the ledger's latest block, because a lasting read transaction would block
    checkpoints and erasures. An archived entry changes only by erasure. A reader that needs slot
    entries and others from the same block of a running market uses `read_ledger` instead.
    """

    ledger: Path = field(default_factory=Path)
    live: frozenset[str] = frozenset()
    """The namespaces that have live entries here."""
    archived: frozenset[str] = frozenset()
    """The namespaces that have archived entries here."""
    last_archived_day: str = ""
    _pages: dict[str, dict[str, Entry]] = field(default_factory=dict)

    @classmethod
    def survey(cls, store: LedgerStore, last_archived_day: str) -> DiskEntries:
        """Note which namespaces have entries, so that a lookup in another opens no file."""
        archived = ARCHIVED_NAMESPACES.difference(LOADED_ARCHIVE) if last_archived_day else ()
        return cls(
            store.folder.absolute(),
            frozenset(name for name in MEMBER_SLOTS if any(stream_live(store, f"{name}/"))),
            frozenset(name for name in archived if any(stream_archived(store, f"{name}/"))),
            last_archived_day,
        )

    def find(self, key: str) -> Entry | None:
        """Return an entry, or None; raise StoreError if the ledger cannot be read."""
        namespace = parse_namespace(key)
        if not (namespace in self.live or (namespace in self.archived and self._is_old(key))):
            return None
        prefix = key[: max(len(key) - _PAGE_DIGITS, key.rfind("/") + 1)]
        if (page := self._pages.get(prefix)) is None:
            if len(self._pages) >= _PAGES_MAX:
                self._pages.clear()
            page = self._pages[prefix] = dict(self.scan(prefix))
        return page.get(key)

    def scan(self, prefix: str) -> Iterator[tuple[str, Entry]]:
        """Yield the entries whose keys start with a prefix, all from the same block."""
        ranges = [
            (stream, max(prefix, f"{name}/", key=len))
            for stream, names in ((stream_live, self.live), (stream_archived, self.archived))
            for name in sorted(names)
            if prefix.startswith(f"{name}/") or name.startswith(prefix)
        ]
        if ranges:
            with read_ledger(self.ledger) as view:
                rows = chain.from_iterable(stream(view.store, start) for stream, start in ranges)
                yield from decode_rows(view.store, rows, {}, LEAVES)

    def _is_old(self, key: str) -> bool:
        """Return False if a key cannot belong to an archived day."""
        namespace = parse_namespace(key)
        last_part = parse_last_part(key)
        if namespace in SLOT_NAMESPACES:
            # In any time zone, a day has ended two days after it began in UTC.
            end_s = midnight_s(self.last_archived_day) + 2 * SECONDS_PER_DAY
            return last_part.isdecimal() and int(last_part) < end_s
        if namespace in TRADING_DAY_NAMESPACES:
            return last_part <= self.last_archived_day and is_date(last_part)
        return True
