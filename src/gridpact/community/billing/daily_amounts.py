"""The net amounts of billed lines by day, for a VAT that changes within the days of a line."""

from collections import Counter, defaultdict
from functools import cache
from itertools import chain, groupby
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.billing.bill_items import classify_line, get_day
from gridpact.community.billing.bill_lines import BillLines
from gridpact.community.billing.fees import divide_fee
from gridpact.core.units import NANO_PER_CENT, floor_divide
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence
    from datetime import date

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.billing.series import BilledLine, Series


class VatGroup(NamedTuple):
    """The amounts that one pair of correction rows can add up."""

    is_supply: bool
    category: str
    rate_permille: int


class DailyAmounts:
    """Divides energy by the ledger's amounts, and fees by the days on which they are charged."""

    def __init__(self, facts: BillingFacts) -> None:
        self._facts = facts
        self._read_ledger = cache(self._sum_ledger_lines)

    def divide(
        self, series: Series, period: str, lines: Sequence[BilledLine]
    ) -> dict[VatGroup, Counter[date]]:
        """Return the cents that each group has on each day, after all earlier corrections."""
        days: dict[VatGroup, Counter[date]] = defaultdict(Counter)
        for _, group in groupby(lines, lambda item: item.document.number):
            items = list(group)
            for rows in _list_overlapping(item for item in items if item.line.is_on_ledger):
                days[get_vat_group(rows[0])].update(self._divide_ledger_rows(series, rows))
            for item in items:
                if item.line.is_fee:
                    shares = self.divide_fee(series, period, item)
                    nano = {day: milli * item.line.price_micro for day, milli in shares.items()}
                    days[get_vat_group(item)].update(_round_days([item], nano))
                elif _is_ended_energy(item):
                    days[get_vat_group(item)].update(self._divide_ended_row(series, item))
                elif item.line.type == "manual":  # A manual row has the VAT of its last day.
                    nano = {item.last_day: item.line.net_cents * NANO_PER_CENT}
                    days[get_vat_group(item)].update(_round_days([item], nano))
            _repeat_corrections(days, filter(is_vat_correction, items))
        return days

    def divide_fee(self, series: Series, period: str, item: BilledLine) -> dict[date, int]:
        """Return a fee's quantity in thousandths, by day."""
        facts = self._facts
        member, schedule = facts.get_billed_member(series.member, period), facts.get(period).fees
        return divide_fee(member, schedule, facts.list_days(period), item)

    def _divide_ledger_rows(self, series: Series, rows: Sequence[BilledLine]) -> dict[date, int]:
        amounts = self._read_ledger(rows[0].period, series.parties[0])
        nano: Counter[date] = Counter()
        for item in {row.line.type for row in rows}:
            nano.update(amounts.get((series, item), {}))
        return _round_days(rows, nano)

    def _divide_ended_row(self, series: Series, row: BilledLine) -> dict[date, int]:
        """Divide a correction of ended days in proportion to the amounts first billed for them."""
        lines, span = self._facts.lines, (row.first_day, row.last_day)
        # After a handover, the ledger has the days of the former holder, who got the opposite row.
        former = (
            other
            for other, items in lines.items()
            if other.kind == series.kind
            and any(_is_ended_energy(item) and item[1:3] == span for item in items)
        )
        for source in chain([series], former):
            nano: Counter[date] = Counter()
            billed = (item for item in lines[source] if item.first_day <= row.last_day)
            for period in {item.period for item in billed if row.first_day <= item.last_day}:
                amounts = self._read_ledger(period, source.parties[0])
                for item in ("energy", "grid-energy"):
                    nano.update(amounts.get((source, item), {}))
            if total_nano := sum(nano[day] for day in days_between(*span)):
                row_nano = row.line.net_cents * NANO_PER_CENT
                shares = {day: floor_divide(row_nano * nano[day], total_nano) for day in nano}
                return _round_days([row], shares)
        return _round_days([row], {})

    def _sum_ledger_lines(
        self, period: str, seller: str
    ) -> dict[tuple[Series, str], Counter[date]]:
        """Return the nano-units on a seller's documents of a period, by series, item and day."""
        facts = self._facts
        sums: dict[tuple[Series, str], Counter[date]] = defaultdict(Counter)
        with facts.office.ledger() as store:
            index = BillLines(store, facts.office, facts.closed)
            for series in (series for series in facts.lines if series.parties[0] == seller):
                sign = -1 if series.kind == "invoice" else 1  # On the ledger, + is a credit.
                for line in index.list_invoiced(series.member, period, series.issuer):
                    if (target := classify_line(line)) and target[0] == series.kind:
                        sums[series, target[1]][get_day(line)] += sign * line.amount_nano
        return sums


def get_vat_group(item: BilledLine) -> VatGroup:
    """Return the group to which a line's amount belongs."""
    return VatGroup(item.line.is_supply, item.line.vat.category, item.line.vat.rate_permille)


def is_vat_correction(item: BilledLine) -> bool:
    """Return whether a line moves a net amount from one VAT to another."""
    return item.line.type == "vat-correction"


def _is_ended_energy(item: BilledLine) -> bool:
    return item.line.type == "manual" and item.line.is_supply


def _list_overlapping(items: Iterable[BilledLine]) -> list[list[BilledLine]]:
    """Join the rows of a group that share days, since a day's ledger lines may be on any."""
    joined: list[list[BilledLine]] = []
    for item in sorted(items, key=lambda item: (get_vat_group(item), item.first_day)):
        group = get_vat_group(item)
        same = [row for rows in joined[-1:] for row in rows if get_vat_group(row) == group]
        if any(item.first_day <= row.last_day for row in same):
            joined[-1].append(item)
        else:
            joined.append([item])
    return joined


def _round_days(rows: Sequence[BilledLine], nano: Mapping[date, int]) -> dict[date, int]:
    """Return the rows' cents by day. All days share the part that `nano` does not explain.

    The running total is rounded, so that any span of days is exact to a cent.
    """
    days = list(days_between(min(row.first_day for row in rows), max(row.last_day for row in rows)))
    rest_nano = sum(row.line.net_cents for row in rows) * NANO_PER_CENT
    rest_nano -= sum(nano.get(day, 0) for day in days)
    # Without this, the cent that a document's rounding adds could fall on a day with no supply.
    bearers = [day for day in days if nano.get(day)] or days
    cents, known_nano, count, earlier_cents = {}, 0, 0, 0
    for day in days:
        known_nano, count = known_nano + nano.get(day, 0), count + (day in bearers)
        total_nano = known_nano + floor_divide(rest_nano * count, len(bearers))
        # A reversal must round like the line that it reverses.
        total_cents = floor_divide(abs(total_nano) + NANO_PER_CENT // 2, NANO_PER_CENT)
        total_cents = total_cents if total_nano > 0 else -total_cents
        cents[day], earlier_cents = total_cents - earlier_cents, total_cents
    return cents


def _repeat_corrections(days: dict[VatGroup, Counter[date]], items: Iterable[BilledLine]) -> None:
    """Move the daily cents that one document's corrections have moved to another VAT."""
    taken_back: dict[tuple[date, date, bool, int], dict[date, int]] = {}
    for item in items:
        own, key = days[get_vat_group(item)], (item.first_day, item.last_day, item.line.is_supply)
        if moved := taken_back.pop((*key, -item.line.net_cents), None):
            own.subtract(moved)
            continue
        moved = _round_days([item], {day: -cents * NANO_PER_CENT for day, cents in own.items()})
        taken_back[*key, item.line.net_cents] = moved
        own.update(moved)
        for day in moved:
            if not own[day]:  # A later correction of this group must not name the day.
                del own[day]
