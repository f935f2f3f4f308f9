"""Computation of the cache's stale days from the ledger."""

from collections import defaultdict
from collections.abc import Mapping
from datetime import UTC, date, tzinfo
from functools import cached_property
from sqlite3 import Connection

from msgspec.structs import replace

from gridpact.community.views.energy import cache
from gridpact.community.views.energy.changes import index_period_bills, index_reports
from gridpact.community.views.energy.day_source import DaySource, Report, read_memberships
from gridpact.community.views.energy.day_table import DayTable, MemberResult
from gridpact.community.views.energy.public_sums import sum_public_rows
from gridpact.community.views.energy.shared_days import divide_shared_day, read_shared_results
from gridpact.community.views.energy.totals import (
    OfficeTerms,
    compute_totals,
    describe_terms,
    sum_by_meter,
    sum_community,
)
from gridpact.community.views.energy.traded_days import divide_traded_day
from gridpact.core.codec import decode
from gridpact.core.model import BillLine, LineKind
from gridpact.energy.tables.calendar import parse_zone
from gridpact.ledger.days.types import CommunityDay, Membership, day_key, membership_key, midnight_s
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.supply.bills import parse_contract
from gridpact.operations.view import StoreView


class NotCachedError(Exception):
    """A query needs values that only the ledger has."""


class Builder:
    """Fills the cache from one snapshot of the ledger."""

    def __init__(self, db: Connection, view: StoreView | None, office: OfficeTerms | None) -> None:
        """Create a builder. Without a view, it raises NotCachedError instead of computing."""
        self.db, self._view, self.office = db, view, office

    @property
    def view(self) -> StoreView:
        """The snapshot of the ledger."""
        if self._view is None:
            raise NotCachedError
        return self._view

    @property
    def _market(self) -> str:
        return self.view.genesis.markets[0].market

    def list_stale_days(self, first: date, last: date) -> list[str]:
        """Return the days in a range whose totals are missing or outdated, the latest first."""
        query = "SELECT day FROM days WHERE is_stale AND day BETWEEN ? AND ? ORDER BY day DESC"
        return [day for (day,) in self.db.execute(query, (first.isoformat(), last.isoformat()))]

    def has_data(self, member: str, day: date) -> bool:
        """Return whether a member or the community has totals on a day.

        The first of a large community's ended days takes seconds to compute. Until it is computed,
        a member that took part on it counts as having totals.
        """
        name = day.isoformat()
        if self.list_stale_days(day, day):
            totals = self.view.get(day_key(self._market, name), CommunityDay)
            if totals is not None and not self._list_slot_starts(name):
                if member != cache.COMMUNITY and not self._takes_part(member, name):
                    return False
                if totals.ended:
                    return True
            self.build_totals(name)
        return bool(cache.select_days(self.db, member, day, day))

    def list_incomplete_days(self, count: int) -> list[str]:
        """Return those of the latest days that lack their totals or slots, the latest first."""
        query = (
            "SELECT day FROM (SELECT * FROM days LEFT JOIN community_days AS sums USING (day) "
            "WHERE is_stale OR sums.day IS NOT NULL ORDER BY day DESC LIMIT ?) "
            "WHERE is_stale OR times IS NULL ORDER BY day DESC"
        )
        return [day for (day,) in self.db.execute(query, (count,))]

    def complete_day(self, day: date) -> None:
        """Compute a day's totals and slots, as far as they are missing or outdated."""
        if self.list_stale_days(day, day):
            self.build_totals(day.isoformat())
        self._build_slots(day.isoformat())

    def build_totals(self, day: str) -> None:
        """Compute a day's totals. Dividing a shared day into slots is slow, so that can wait."""
        source, table = self._open_day(day), None
        results: Mapping[str, MemberResult] = {}
        if source.slot_starts:
            table, results = divide_traded_day(source)
        elif source.totals is not None:
            results = read_shared_results(source)
        totals = compute_totals(source, results, table, self.office)
        terms = describe_terms(self.office, date.fromisoformat(day))
        cache.write_day(self.db, day, totals, sum_community(source, totals.values()), terms)
        cache.write_meters(self.db, day, sum_by_meter(source, results))
        if table is not None:
            self._write_slots(source, table)

    def _build_slots(self, day: str) -> None:
        """Compute the slots of a day whose totals are current, unless they are stored."""
        query = "SELECT 1 FROM days JOIN community_days USING (day) WHERE day = ? AND times IS NULL"
        if self.db.execute(query, (day,)).fetchone():
            source = self._open_day(day)
            table = divide_shared_day(source, source.totals) if source.totals else DayTable([], {})
            self._write_slots(source, table)

    def _write_slots(self, source: DaySource, table: DayTable) -> None:
        rows = {**table.members, cache.COMMUNITY: table.sum_members()}
        # After its end, a day no longer tells whether it was ever settled differently.
        if not source.has_ended:
            rows[cache.PUBLIC] = sum_public_rows(table)
        cache.write_slots(self.db, source.day, table.times, rows)

    def _open_day(self, day: str) -> DaySource:
        # A view keeps every value that it has read, so each day gets its own.
        view, db = StoreView(self.view.store), self.db
        starts = self._list_slot_starts(day)
        reports, lines = {}, defaultdict(list)
        if (totals := view.get(day_key(self._market, day), CommunityDay)) and totals.ended:
            self._index_bills(day)
            index_reports(db, view.store)
            query = "SELECT member, seq, has_marks, ledger FROM reports WHERE day = ?"
            reports = {member: Report(*row) for member, *row in db.execute(query, (day,))}
            query = "SELECT member, line FROM bill_lines WHERE day = ? ORDER BY rowid"
            for member, data in db.execute(query, (day,)):
                lines[member].append(decode(BillLine, data))
            billed = [line for own in lines.values() for line in own]
            # Validators erase a buyer later than the office does, so a line can be in both.
            known = {line.reference for line in billed}
            retained = self.office.retained_lines.get(day, ()) if self.office else ()
            for line in billed + [line for line in retained if line.reference not in known]:
                # A sale by contract is on no bill of its own: the buyer's bill is its record.
                if seller := parse_contract(line).partition(".")[0]:
                    sale = replace(line, kind=LineKind.SALE, amount_nano=-line.amount_nano)
                    lines[seller].append(sale)
        return DaySource(view, day, self._zone, self._memberships, starts, reports, lines)

    def _list_slot_starts(self, day: str) -> list[int]:
        query = "SELECT start_s FROM market_slots WHERE day = ? ORDER BY start_s"
        return [start_s for (start_s,) in self.db.execute(query, (day,))]

    def _takes_part(self, member: str, day: str) -> bool:
        membership = self.view.get(membership_key(member, self._market), Membership)
        terms = membership.participations if membership else ()
        return any(term.since_s <= midnight_s(day) < term.until_s for term in terms)

    def _index_bills(self, day: str) -> None:
        """Index the bills' lines by day, unless the index already covers this day's final lines."""
        if not self.db.execute("SELECT is_indexed FROM days WHERE day = ?", (day,)).fetchone()[0]:
            index_period_bills(self.db, self.view)
            days = self.view.scan_by_name(day_key(self._market, ""), CommunityDay)
            ended = [(name,) for name, totals in days.items() if totals.ended]
            self.db.executemany("UPDATE days SET is_indexed = 1 WHERE day = ?", ended)

    @cached_property
    def _memberships(self) -> dict[str, Membership | None]:
        return read_memberships(self.view)

    @cached_property
    def _zone(self) -> tzinfo:
        if self.office is not None:
            return self.office.settings.zone
        terms = get_terms(self.view, self._market, 0)
        return parse_zone(terms.time_zone) if terms else UTC
