"""Assignment of the ledger's bill lines to billing periods, so that each is invoiced exactly once.

A line normally appears on the documents of the bill that holds it. It is *moved* to other documents
if it corrects a replaced document, or if it was settled under another length of the billing period.
It is *deferred* if its bill is closed before the period to which its day now belongs.
Lines on a bill whose name is no open period are treated like those of another length.
"""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.billing.bill_items import get_day
from gridpact.community.billing.issue_log import name_bill
from gridpact.community.database.closed_bills import ClosedBills
from gridpact.community.database.ledger_bills import LedgerBills
from gridpact.community.settings.billing_calendar import parse_first_day
from gridpact.core.codec import decode
from gridpact.core.model import Bill, BillLine
from gridpact.ledger.rules.keys import bill_key
from gridpact.ledger.rules.terms import is_date
from gridpact.ledger.supply.bills import parse_seller
from gridpact.markets.sharing.rules import has_supply_contracts

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.office import Office
    from gridpact.ledger.kernel.key_parts import BillKey
    from gridpact.node.storage.store import LedgerStore

_YEARS_AHEAD_MAX = 20
"""A bill for a later period, which only a stolen key makes, does not wait for that period."""


class BillLines:
    """Index of the members' bill lines.

    Args:
        closed: the bills that were closed so far, by period.
        projected: for a preview, lines that are not on the ledger yet, by the key of their bill.
        ignored: bills that are left out, although they are open.
    """

    def __init__(
        self,
        store: LedgerStore,
        office: Office,
        closed: Mapping[str, Sequence[ClosedBill]],
        projected: Mapping[str, Sequence[BillLine]] | None = None,
        ignored: Collection[BillKey] = (),
    ) -> None:
        self._projected, self._office = projected or {}, office
        self._store, self._calendar, self._closed = store, office.settings.calendar, set(closed)
        self._moved_to: dict[tuple[str, str], list[BillLine]] = defaultdict(list)
        self._moved: dict[str, set[BillLine]] = defaultdict(set)
        self._deferred: dict[str, dict[str, list[BillLine]]] = defaultdict(dict)
        for period in closed.list_rearranged() if isinstance(closed, ClosedBills) else closed:
            for bill in closed[period]:
                self._moved_to[bill.member, name_bill(period, bill.seller)] += bill.moved
                self._moved[bill.member].update(bill.moved)
                if bill.deferred:
                    self._deferred[bill.member][bill.bill or period] = bill.deferred
        self._open_bills: dict[str, list[str]] = defaultdict(list)
        self._open_seller_bills: dict[str, list[str]] = defaultdict(list)
        ledger = LedgerBills(office.folder, office.entries)
        # The office has not invoiced the lines of a bill that somebody else has closed.
        foreign = () if office.has_only_own_bills else ledger.unrecorded
        for key in office.entries.bills if ledger.reversed else office.list_recent_bills():
            member, name = key
            own_key = ledger.locate(member, name) if key in ledger.reversed else key
            if key in ignored or (office.entries.is_issued(own_key) and own_key not in foreign):
                continue
            if parse_seller(name) and has_supply_contracts(office.market):
                self._open_seller_bills[member].append(name)
            # A market's daily bills name no period. Their lines are copied to the period's bill.
            elif not is_date(name) and self._has_lines(key):
                self._open_bills[member].append(name)

    def _has_lines(self, key: BillKey) -> bool:
        """Return False for a bill that only holds the charges of a foreign document."""
        return parse_first_day(key.name) is not None or bool(self._read(*key))

    def list_sellers(self, member: str, period: str) -> list[str]:
        """Return the sellers from which a member has an open bill for a period."""
        names = self._open_seller_bills[member]
        return [parse_seller(name) for name in names if name.partition(".")[0] == period]

    def list_invoiced(self, member: str, period: str, seller: str = "") -> list[BillLine]:
        """Return the lines for a member's documents of a period, from the community or a seller."""
        name = name_bill(period, seller)
        return self._read(member, name) + self._moved_to[member, name]

    def list_corrections(
        self, member: str, periods: Collection[str], seller: str = ""
    ) -> list[BillLine]:
        """Return the lines for days of closed periods that wait on the member's open bills."""
        names = self._open_bills[member]
        if seller:
            names = [
                name for name in self._open_seller_bills[member] if parse_seller(name) == seller
            ]
        lines = (line for name in names for line in self._read(member, name))
        return [line for line in lines if self._calendar.name_period(get_day(line)) in periods]

    def list_obsolete_bills(self, member: str, period: str) -> list[str]:
        """Return the open bills that no period's close would reach, and so are closed with this."""
        _, last_day = self._calendar.days_of(period)

        def is_obsolete(name: str) -> bool:
            first_day = parse_first_day(name) or date.min
            if name in self._calendar and name not in self._closed:
                return first_day.year > last_day.year + _YEARS_AHEAD_MAX
            return first_day <= last_day

        return list(filter(is_obsolete, self._open_bills[member]))

    def split_bill(
        self, member: str, name: str, period: str
    ) -> tuple[list[BillLine], list[BillLine]]:
        """Split an open bill into the lines that are due in a period and those to defer."""
        first_day, _ = self._calendar.days_of(period)
        due: list[BillLine] = []
        deferred: list[BillLine] = []
        for line in self._read(member, name):
            day = get_day(line)
            day_period = self._calendar.name_period(day)
            is_correction = day_period in self._closed or (name == period and day < first_day)
            (due if day_period == period or is_correction else deferred).append(line)
        return due, deferred

    def find_misplaced(self, member: str, period: str) -> dict[str, list[BillLine]]:
        """Return the lines for a period's days that are on other periods' bills, by bill name."""
        first_day, last_day = self._calendar.days_of(period)
        bills = dict(self._deferred[member])
        # After a change from two months to one, the first month's bill holds the second's days.
        # A later bill has them only if somebody else has billed the days.
        obsolete = self.list_obsolete_bills(member, period)
        for name in self._open_bills[member]:
            if name in self._calendar and name != period and name not in obsolete:
                bills[name] = self._read(member, name)
        return {
            name: due
            for name, lines in bills.items()
            if (due := [line for line in lines if first_day <= get_day(line) <= last_day])
        }

    def _read(self, member: str, name: str) -> list[BillLine]:
        """Return the lines of a bill that were neither moved nor deferred."""
        elsewhere = self._moved[member].union(self._deferred[member].get(name, ()))
        return [line for line in self.read_all(member, name) if line not in elsewhere]

    def read_all(self, member: str, name: str) -> list[BillLine]:
        """Return the lines of a bill that have a day, on whichever documents they appear."""
        key = bill_key(member, name)
        rows, projected = self._store.documents(key), self._projected.get(key, ())
        # During a preview, the server may bill the very days that the preview has projected.
        if (bill := self._office.value(key, Bill)) is not None:
            rows = rows[: bill.lines - len(projected)]
        stored = (decode(BillLine, row.data) for row in rows)
        # The charges with which a bill was closed have no day, and belong on no document.
        return [line for line in (*stored, *projected) if line.slot_start_s]
