"""Corrected prices of days that have ended, which only manual rows can still bill."""

from __future__ import annotations

from collections import Counter, defaultdict
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.bill_items import get_day, get_energy_wh
from gridpact.community.database.manual_rows import read_manual_rows
from gridpact.community.ledger_days import list_ended_days
from gridpact.community.membership.directory import read_people
from gridpact.community.membership.terms import split_by_price
from gridpact.community.periods.bill_lines import BillLines
from gridpact.community.periods.documents import KINDS
from gridpact.community.periods.issue_log import read_closed_bills
from gridpact.community.readings.day_prices import DayPrices, PriceRule, get_settled_prices
from gridpact.core.model import LineKind
from gridpact.core.text.translation import DayRange, Message, Money, join_messages, verbatim
from gridpact.core.units import NANO_PER_CENT, floor_divide, money_nano
from gridpact.markets.sharing.days.pricing import get_window_name

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping
    from datetime import date

    from gridpact.community.member_types import Member, Person
    from gridpact.community.office import Office
    from gridpact.community.periods.billing import Kind
    from gridpact.core.model import BillLine
    from gridpact.node.storage.store import LedgerStore


class PriceChange(NamedTuple):
    """The prices at which a day has ended, and those of the settings."""

    billed: DayPrices
    present: DayPrices


class BilledPrice(NamedTuple):
    """A price at which some of a member's energy was billed, in millionths per kWh."""

    day: date
    window: str
    price: int
    is_sale: bool
    period_prices: Collection[int]
    """All of the member's prices in this direction on the days that are compared."""


class MissedAmount(NamedTuple):
    """The manual row that corrects the prices of ended days on one of a member's documents."""

    member: str
    name: str
    kind: Kind
    net_cents: int | None
    """The amount by which the document's total must rise; None if the bill lines do not tell."""
    entered_cents: int
    """The sum of the manual rows that this kind of document has for the period already."""

    def describe(self, currency: str) -> Message:
        """Name the member, the document and the amount."""
        kind = Message("Invoice") if self.kind == "invoice" else Message("Credit note")
        if self.net_cents is None:
            text = Message("calculate the amount from the member's readings")
        else:
            amount = Money(self.net_cents * NANO_PER_CENT, currency)
            text = Message("a manual row of {amount} before VAT", amount=amount)
        entered = Money(self.entered_cents * NANO_PER_CENT, currency)
        return join_messages(
            " ",
            join_messages(": ", join_messages(", ", self.name, kind), text),
            Message("({amount} is entered already)", amount=entered) if self.entered_cents else "",
        )


def compare_ended_days(office: Office, periods: Collection[str]) -> dict[date, PriceChange]:
    """Return the ended days of some periods that a correction would give other prices, in order."""
    settings, rule = office.settings, PriceRule(office, periods)
    return {
        day: PriceChange(billed, present)
        for day in list_ended_days(office)
        if settings.period(day) in periods and settings.has_own_prices(day)
        if (billed := get_settled_prices(office, day)) and billed != (present := rule.choose(day))
    }


def describe_ended_days(days: Collection[date]) -> Message:
    """Say that days keep their prices, and how to bill the difference."""
    return join_messages(
        " ",
        Message(
            "These days can no longer be corrected, and keep their invoiced prices: {days}.",
            days=DayRange(min(days), max(days)),
        ),
        verbatim(
            "Bill the difference with `gridpact community row add`; "
            "`gridpact community correct` lists each member's amount."
        ).in_browser(
            Message(
                "Bill the difference with manual rows. Billing → Corrections lists each member's "
                "amount for the period that you choose."
            )
        ),
    )


def list_missed_amounts(
    office: Office, period: str, changes: Mapping[date, PriceChange]
) -> list[MissedAmount]:
    """Return the amounts by which other prices on ended days of a period change the documents."""
    if not changes:
        return []
    with office.ledger() as store:
        bills = EndedBills(store, office)
        return [
            amount
            for person in read_people(office.folder)
            if not person.is_forgotten
            for amount in bills.compare(
                person, period, changes, partial(_reprice, office, person.member, changes)
            )
            if amount.net_cents != 0
        ]


class EndedBills:
    """The bill lines and manual rows with which other prices of ended days are compared."""

    def __init__(self, store: LedgerStore, office: Office) -> None:
        closed = read_closed_bills(office)
        self._index = BillLines(store, office, closed)
        self._last_days = {name: office.settings.days_of(name)[1] for name in closed}
        self._entered: Counter[tuple[str, str, str]] = Counter()
        for row in read_manual_rows(office.folder):
            self._entered[row.period, row.member, row.kind] += row.cents

    def compare(
        self,
        person: Person,
        period: str,
        days: Collection[date],
        reprice: Callable[[BilledPrice], int | None],
    ) -> Iterator[MissedAmount]:
        """Yield a member's difference on some days of a period, for each kind of document."""
        # Corrections of these days may be on any later bill.
        later = [name for name, last_day in self._last_days.items() if last_day >= min(days)]
        lines = [line for name in later for line in self._index.list_invoiced(person.id, name)]
        lines += self._index.list_corrections(person.id, period)
        for kind, cents in _sum_differences(lines, days, reprice):
            entered_cents = self._entered[period, person.id, kind]
            yield MissedAmount(person.id, person.member.name, kind, cents, entered_cents)


def _sum_differences(
    lines: list[BillLine], days: Collection[date], reprice: Callable[[BilledPrice], int | None]
) -> Iterator[tuple[Kind, int | None]]:
    # A reversal must cancel its line first, since both may have a price that the day has lost.
    energies: dict[LineKind, Counter[tuple[date, str, int]]] = defaultdict(Counter)
    for line in lines:
        if line.kind in KINDS and line.slot_start_s and (day := get_day(line)) in days:
            key = day, get_window_name(line), line.price_sum_micro_per_kwh // 2
            energies[line.kind][key] += get_energy_wh(line)
    for line_kind, kind in KINDS.items():
        is_sale, total_nano = line_kind == LineKind.SALE, 0
        prices = {price for (_, _, price), energy_wh in energies[line_kind].items() if energy_wh}
        for (day, window, price), energy_wh in energies[line_kind].items():
            if not energy_wh:
                continue
            new_price = reprice(BilledPrice(day, window, price, is_sale, prices))
            if new_price is None:
                yield kind, None
                break
            total_nano += money_nano(new_price, energy_wh) - money_nano(price, energy_wh)
        else:
            cents = floor_divide(abs(total_nano) + NANO_PER_CENT // 2, NANO_PER_CENT)
            yield kind, cents if total_nano > 0 else -cents


def _list_own_prices(
    office: Office, member: Member, day: date, *, is_sale: bool
) -> set[int | None]:
    """Return the prices of a member's metering points on a day; None is the common price."""
    prices = set()
    for holding in member.holdings:
        if (holding.gives if is_sale else holding.takes) and (
            holding.first_day <= day <= holding.last_day
        ):
            parts = split_by_price(holding, office.settings)
            prices.add(next((p for at, p in parts if at.first_day <= day <= at.last_day), None))
    return prices


def _reprice(
    office: Office, member: Member, changes: Mapping[date, PriceChange], line: BilledPrice
) -> int | None:
    """Return the right price for a bill line, or None if only some of its energy would get it."""
    day, window, price, is_sale, _ = line
    change, own = changes[day], _list_own_prices(office, member, day, is_sale=is_sale)
    billed, present = (list_common_prices(prices, is_sale=is_sale) for prices in change)
    if price != billed.get(window) or (not window and price in own and None not in own):
        return price  # The metering point has a price of its own.
    if _list_hours(change.billed) != _list_hours(change.present):
        return None
    is_mixed = not window and price in own
    return None if is_mixed and present[window] != price else present[window]


def list_common_prices(prices: DayPrices, *, is_sale: bool) -> dict[str, int]:
    """Return a day's prices by time window; the empty name stands for all other hours."""
    return {"": prices.delivered if is_sale else prices.shared} | {
        item.name: item.paid_micro_per_kwh if is_sale else item.price_micro_per_kwh
        for item in (prices.timed.windows if prices.timed else ())
    }


def _list_hours(prices: DayPrices) -> list[tuple[str, int, int]]:
    windows = prices.timed.windows if prices.timed else ()
    return [(item.name, item.start_s, item.end_s) for item in windows]
