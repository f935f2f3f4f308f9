"""Queries on the cache, which is first brought up to date with the ledger."""

import sqlite3
from collections.abc import Callable, Hashable, Iterable
from contextlib import AbstractContextManager, suppress
from datetime import date
from pathlib import Path
from threading import RLock
from typing import TYPE_CHECKING, cast

from gridpact.community.billing.bill_items import get_day
from gridpact.community.ledger.cache import read_stamp
from gridpact.community.views.energy import cache
from gridpact.community.views.energy.builder import Builder, NotCachedError
from gridpact.community.views.energy.changes import ForeignCacheError, follow_ledger, follow_office
from gridpact.community.views.energy.retained_sales import read_retained_sales
from gridpact.community.views.energy.totals import OfficeTerms
from gridpact.community.views.energy.types import Slot, Totals
from gridpact.node.storage.store import CACHE, delete_cache
from gridpact.operations.view import StoreView

if TYPE_CHECKING:
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.core.model import BillLine

RESULTS_MAX = 200
"""Number of query results in memory. All members' pages ask for the same public sums."""


def read_office_terms(office: Office, people: Iterable[Person]) -> OfficeTerms:
    """Return the records, besides the ledger, from which members' totals are computed."""
    vat = {person.id: person.member.vat_timeline for person in people if not person.is_forgotten}
    lines: dict[str, list[BillLine]] = {}
    for record in read_retained_sales(office.folder):
        if record.vat:
            vat.setdefault(record.seller, record.vat)
        for line in record.lines:
            lines.setdefault(str(get_day(line)), []).append(line)
    return OfficeTerms(office.settings, vat, lines)


class CacheReader:
    """Reads a member's days and slots. It opens the cache at the first query."""

    def __init__(
        self,
        ledger: Path,
        read_ledger: Callable[[], AbstractContextManager[StoreView]],
        get_terms: Callable[[], OfficeTerms | None],
    ) -> None:
        self._ledger = ledger
        self._read_ledger = read_ledger
        self._get_terms = get_terms
        self._lock = RLock()
        self._db: sqlite3.Connection | None = None
        self._followed_office: OfficeTerms | None = None
        self._followed_stamp: object = None
        self._results: dict[Hashable, object] = {}

    def list_days(self, member: str, first: date, last: date) -> dict[date, Totals]:
        """Return a member's totals of each day, in chronological order."""

        def select(builder: Builder) -> dict[date, Totals]:
            return cache.select_days(builder.db, member, first, last)

        return dict(self._query(first, last, select, (member, first, last)))

    def read_days(
        self, member: str, days: list[date], *, hourly: bool = False
    ) -> dict[date, list[Slot]]:
        """Return a member's settled slots of several days, or their sums by hour."""

        def read(builder: Builder, day: date) -> list[Slot]:
            builder.complete_day(day)
            return cache.select_slots(builder.db, member, day, hourly=hourly)

        key = member, tuple(days), hourly
        return dict(self._run(lambda builder: {day: read(builder, day) for day in days}, key))

    def _query[Result](
        self, first: date, last: date, select: Callable[[Builder], Result], key: Hashable = None
    ) -> Result:
        def work(builder: Builder) -> Result:
            for day in builder.list_stale_days(first, last):
                builder.build_totals(day)
            return select(builder)

        return self._run(work, key)

    def _run[Result](self, work: Callable[[Builder], Result], key: Hashable = None) -> Result:
        """Run work on a current cache, which is replaced if it is outdated or unusable.

        Args:
            key: identifies the work, if its result may be kept in memory until the cache changes.
        """
        office = self._get_terms()
        with self._lock:
            try:
                with suppress(NotCachedError):
                    return self._read_cache(work, office, key)
                return self._transact(work, office, self._ledger / CACHE)
            except ForeignCacheError, sqlite3.Error, OSError:
                self.close()
            try:
                delete_cache(self._ledger)
                return self._transact(work, office, self._ledger / CACHE)
            except ForeignCacheError, sqlite3.Error, OSError:  # the disk is read-only or full
                self.close()
            return self._transact(work, office, None)

    def _read_cache[Result](
        self, work: Callable[[Builder], Result], office: OfficeTerms | None, key: Hashable
    ) -> Result:
        """Run work without opening the ledger, if nothing has changed since the last time."""
        stamp = read_stamp(self._ledger)
        is_current = stamp == self._followed_stamp and office is self._followed_office
        if self._db is None or stamp is None or not is_current:
            raise NotCachedError
        if key in self._results:
            return cast("Result", self._results[key])
        self._db.execute("BEGIN")
        with self._db:
            result = work(Builder(self._db, None, office))
        if len(self._results) >= RESULTS_MAX:
            self._results = {}
        if key is not None:
            self._results[key] = result
        return result

    def _transact[Result](
        self, work: Callable[[Builder], Result], office: OfficeTerms | None, folder: Path | None
    ) -> Result:
        if self._db is None:
            with self._read_ledger():  # the cache's folder must not precede a simulation's ledger
                self._db, self._followed_office = cache.connect(folder), None
        stamp, self._results = read_stamp(self._ledger), {}
        # Locking the cache first keeps another server from moving it beyond this snapshot.
        self._db.execute("BEGIN IMMEDIATE")
        with self._db, self._read_ledger() as view:
            follow_ledger(self._db, view)
            if office is not self._followed_office:
                follow_office(self._db, office)
            result = work(Builder(self._db, view, office))
        self._followed_office, self._followed_stamp = office, stamp
        return result

    def close(self) -> None:
        """Close the cache; the next call opens it again."""
        with self._lock:
            if self._db is not None:
                self._db.close()
                self._db = None
