"""The ledger entries that the office leaves on disk until somebody asks for them.

These are the members' entries of unsettled slots, the slots and daily statements of archived days,
and the bills of archived periods. They are most of a market's entries, and few steps need them.
"""

import sys
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.archive.types import (
    ARCHIVED_NAMESPACES,
    DAY_NAMESPACES,
    PERIOD_NAMESPACES,
    SLOT_NAMESPACES,
    TRADING_DAY_NAMESPACES,
)
from gridpact.ledger.days.types import midnight_s
from gridpact.ledger.kernel.key_parts import parse_bill_key, parse_last_part, parse_namespace
from gridpact.ledger.rules.terms import is_date
from gridpact.node.storage.state_ranges import (
    decode_rows,
    stream_archived,
    stream_archived_period_bills,
    stream_live,
)
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from gridpact.ledger.kernel import Entry
    from gridpact.node.storage.store import LedgerStore

MEMBER_DAYS = frozenset(
    (
        "energy",
        "marks",
        "device-override",
        "member-day",
        "traded-day",
        "fulfilment",
        "goods-day",
        "paired-day",
        "own-price-day",
        "plant-day",
        "certificate-ceilings",
        "certificate-trades",
    )
)
"""Namespaces with an entry for each member and day that has not ended."""
MEMBER_SLOTS = frozenset(name for name, leaf in LEAVES.items() if leaf.of_a_slot) - MEMBER_DAYS
"""Namespaces with an entry for each member and slot or round that is not settled."""
_PAGE_DIGITS = 5
"""Keys that differ only in so many last characters are read together: 28 hours, or a year."""
_PAGES_MAX = 256


@dataclass(frozen=True)
class ArchiveIndex:
    """The days and periods in one version of a ledger's archive. Without arguments, it is empty."""

    ledger: Path = field(default_factory=Path)
    day_entries: dict[str, Entry] = field(default_factory=dict)
    """The sums and prices of the archived days, which stay encoded."""
    issued: dict[str, dict[str, Entry]] = field(default_factory=dict)
    """The encoded records of the closed bills, by bill name and member."""
    namespaces: frozenset[str] = frozenset()
    """The namespaces that have entries on disk."""

    @classmethod
    def read(cls, store: LedgerStore, known: Mapping[str, Entry]) -> ArchiveIndex:
        """Index a store's archive, and reuse the known entries that are unchanged."""
        rows = chain.from_iterable(stream_archived(store, f"{name}/") for name in DAY_NAMESPACES)
        issued: dict[str, dict[str, Entry]] = {}
        for key, entry in decode_rows(store, stream_archived(store, "issued/"), {}, ["issued"]):
            member, name = parse_bill_key(key)
            issued.setdefault(name, {})[sys.intern(member)] = entry
        others = ARCHIVED_NAMESPACES.difference(DAY_NAMESPACES)
        return cls(
            store.folder.absolute(),
            dict(decode_rows(store, rows, known, DAY_NAMESPACES)),
            issued,
            frozenset(name for name in others if any(stream_archived(store, f"{name}/"))),
        )

    @cached_property
    def last_day(self) -> str:
        """The latest archived day; empty if there is none."""
        return max(map(parse_last_part, self.day_entries), default="")

    @cached_property
    def period_entries(self) -> dict[str, Entry]:
        """The bills of all archived periods and the records of their documents."""
        if not self.issued:
            return {}
        with read_ledger(self.ledger) as view:
            store = view.store
            rows = chain(stream_archived(store, "issued/"), stream_archived_period_bills(store))
            return dict(decode_rows(store, rows, {}))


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
    archive: ArchiveIndex = field(default_factory=ArchiveIndex)
    _pages: dict[str, dict[str, Entry]] = field(default_factory=dict)

    @classmethod
    def survey(cls, store: LedgerStore, archive: ArchiveIndex) -> DiskEntries:
        """Note which namespaces have entries, so that a lookup in another opens no file."""
        return cls(
            store.folder.absolute(),
            frozenset(name for name in MEMBER_SLOTS if any(stream_live(store, f"{name}/"))),
            archive,
        )

    def find(self, key: str) -> Entry | None:
        """Return an entry, or None; raise StoreError if the ledger cannot be read."""
        namespace = parse_namespace(key)
        if namespace in PERIOD_NAMESPACES and parse_last_part(key) in self.archive.issued:
            return self.archive.period_entries.get(key)
        is_archived = namespace in self.archive.namespaces and self._is_old(key)
        if not (is_archived or namespace in self.live):
            return None
        prefix = key[: max(len(key) - _PAGE_DIGITS, key.rfind("/") + 1)]
        if (page := self._pages.get(prefix)) is None:
            if len(self._pages) >= _PAGES_MAX:
                self._pages.clear()
            page = self._pages[prefix] = dict(self.scan(prefix))
        return page.get(key)

    def scan(self, prefix: str) -> Iterator[tuple[str, Entry]]:
        """Yield the entries whose keys start with a prefix, all from the same block."""
        sources = (stream_live, self.live), (stream_archived, self.archive.namespaces)
        ranges = [
            (stream, max(prefix, f"{name}/", key=len))
            for stream, names in sources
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
        if not self.archive.last_day:
            return False
        if namespace in SLOT_NAMESPACES:
            # In any time zone, a day has ended two days after it began in UTC.
            end_s = midnight_s(self.archive.last_day) + 2 * SECONDS_PER_DAY
            return last_part.isdecimal() and int(last_part) < end_s
        if namespace in TRADING_DAY_NAMESPACES:
            return last_part <= self.archive.last_day and is_date(last_part)
        return namespace not in PERIOD_NAMESPACES
