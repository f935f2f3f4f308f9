"""Money that entered and left the bank account, by month."""

from collections import Counter, defaultdict
from dataclasses import dataclass
from datetime import date, timedelta
from typing import TYPE_CHECKING

from gridpact.community.database.journal import Account

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.community.database.journal import JournalRow
    from gridpact.community.views.books.money_accounts import MoneyAccount

Flows = dict[date, Counter[tuple[Account, bool]]]
"""Cents by a month's first day, then by the other account and whether the money was received."""


@dataclass(frozen=True, slots=True)
class BankMonth:
    """The bank account in one month. Positive amounts were received."""

    first_day: date
    opening_cents: int
    """The accounts' opening balances, as far as they are known, and all earlier entries."""
    flows: Counter[tuple[Account, bool]]

    @property
    def last_day(self) -> date:
        """The month's last day."""
        return shift_month(self.first_day, 1) - timedelta(days=1)

    @property
    def in_cents(self) -> int:
        """The money received."""
        return sum(cents for cents in self.flows.values() if cents > 0)

    @property
    def out_cents(self) -> int:
        """The money spent, as a positive amount."""
        return -sum(cents for cents in self.flows.values() if cents < 0)

    @property
    def closing_cents(self) -> int:
        """The balance at the end of the month."""
        return self.opening_cents + self.in_cents - self.out_cents


def shift_month(day: date, months: int) -> date:
    """Return the first day of the month that is a number of months later.

    >>> str(shift_month(date(2026, 1, 31), -2))
    '2025-11-01'
    """
    year, month = divmod(day.year * 12 + day.month - 1 + months, 12)
    return date(year, month + 1, 1)


def sum_flows(journal: Iterable[JournalRow]) -> Flows:
    """Sum the postings of the bank account."""
    # Netted by voucher first, so that a booking and its reversal count as neither in nor out.
    vouchers: Counter[tuple[date, str, Account]] = Counter()
    for row in journal:
        if cents := row.change_of(Account.BANK):
            vouchers[row.day, row.voucher, row.credit if cents > 0 else row.debit] += cents
    flows: Flows = defaultdict(Counter)
    for (day, _, account), cents in vouchers.items():
        if cents:
            flows[day.replace(day=1)][account, cents > 0] += cents
    return dict(flows)


def summarize_month(flows: Flows, accounts: Iterable[MoneyAccount], day: date) -> BankMonth:
    """Return the bank account in the month of a day."""
    first_day = day.replace(day=1)
    opening_cents = sum(amounts.total() for month, amounts in flows.items() if month < first_day)
    opening_cents += sum(item.opening_cents for item in accounts if item.start.year <= day.year)
    return BankMonth(first_day, opening_cents, flows.get(first_day, Counter()))
