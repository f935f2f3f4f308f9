"""The bank accounts and the cash, with their opening balances and the balances to check them by.

An opening balance is not posted to the journal, because an earlier statement can replace it.
"""

from bisect import bisect_right
from collections import defaultdict
from dataclasses import dataclass
from datetime import date, timedelta
from functools import cached_property
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking.continuity import Movement, find_initial_balance
from gridpact.community.banking.readers.options import compact
from gridpact.community.database.cache import cache_query
from gridpact.community.database.journal import Account
from gridpact.community.database.statements import (
    select_balances,
    select_entered_balances,
    select_movements,
)
from gridpact.community.views.books.entries import list_entries

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.community.banking.items import Balances
    from gridpact.community.office import Office
    from gridpact.community.views.books.records import Records

_TRANSFER_TIME_MAX = timedelta(days=7)
"""The longest time between the two entries of a transfer from the bank account to the cash."""
_DAY = timedelta(days=1)
_read_statements, _read_movements = cache_query(select_balances), cache_query(select_movements)
_read_entered = cache_query(select_entered_balances)


class Balance(NamedTuple):
    """An account's real balance at the end of a day."""

    day: date
    cents: int


@dataclass(frozen=True)
class MoneyAccount:
    """A bank account, or the cash."""

    account: Account
    number: str
    """The bank account's IBAN or number, or `cash`."""
    movements: Sequence[Movement]
    """The account's entries in the books, in order of day."""
    entered: Sequence[Balance]
    """The balances that the treasurer has entered, in order of day."""
    statements: Sequence[Balances] = ()
    start: date = date.max
    """The day on which the account's books begin."""
    opening_cents: int = 0
    """The balance before the first movement; 0 if it is not known."""
    known_since: date | None = None
    """The day of the real balance from which the opening balance follows."""

    @property
    def is_known(self) -> bool:
        """Whether the opening balance is known."""
        return self.known_since is not None

    def compute_balance(self, day: date) -> int:
        """Return the balance in the books at the end of a day."""
        return self._totals[bisect_right(self.movements, day, key=lambda item: item.day)]

    def find_real_balance(self, day: date) -> int | None:
        """Return the bank's balance, or the counted cash, at the end of a day; None if unknown."""
        if day in (entered := dict(self.entered)):
            return entered[day]
        real, books_cents = self.real_balances, self.compute_balance(day)
        if stated := [item.cents for item in real if item.day == day]:
            return books_cents if books_cents in stated else stated[-1]
        # A day between two real balances is known if the entries lead from one to the other.
        next_day = min((item.day for item in real if item.day > day), default=None)
        differences = [(item.day, item.cents - self.compute_balance(item.day)) for item in real]
        earlier = {cents for other, cents in differences if other < day}
        common = earlier & {cents for other, cents in differences if other == next_day}
        return books_cents + min(common, key=abs) if common else None

    @cached_property
    def real_balances(self) -> list[Balance]:
        """The statements' opening and closing balances and the entered ones, in order of day."""
        balances, busy_days = [], {item.day for item in self.movements}
        for item in self.statements:
            balances.append(Balance(item.first_day - _DAY, item.opening_cents))
            balances.append(Balance(item.last_day, item.closing_cents))
            # A statement that opens on 1 January gives the year's closing balance, too.
            if item.opened < item.first_day and item.opened not in busy_days:
                balances.append(Balance(item.opened - _DAY, item.opening_cents))
        # A statement that ends on the first day of another was downloaded during that day.
        continued = {item.first_day for item in self.statements if item.first_day < item.last_day}
        return sorted({*(item for item in balances if item.day not in continued), *self.entered})

    @cached_property
    def _totals(self) -> list[int]:
        return list(accumulate((item.cents for item in self.movements), initial=self.opening_cents))


def list_money_accounts(office: Office, records: Records) -> list[MoneyAccount]:
    """Return the bank accounts, the community's own first, and then the cash."""
    movements = [
        Movement(row.day, row.change_of(Account.CASH), is_stated=False)
        for row in records.journal
        if Account.CASH in (row.debit, row.credit)
    ]
    entered = _list_entered(office, {Account.CASH})
    first_day = min((item.day for item in movements), default=date.max)
    # Cash starts empty. A later count is only compared, since calculating back would hide a loss.
    if entered and entered[0].day < first_day:
        start, cents = entered[0]
        known_since = start
    else:
        start, cents, known_since = first_day, 0, date.min
    cash = MoneyAccount(
        Account.CASH, Account.CASH.value, movements, entered, (), start, cents, known_since
    )
    return [*list_bank_accounts(office), cash]


def list_bank_accounts(office: Office) -> list[MoneyAccount]:
    """Return the community's own bank account, and each other one that had a statement."""
    own = compact(office.settings.sender.iban)
    # Entries from before the IBAN was set, or from an early version, name no account.
    movements: dict[str, list[Movement]] = defaultdict(list)
    statements = defaultdict(list)
    for number, items in _read_movements(office.folder).items():
        movements[number or own] += items
    for statement in _read_statements(office.folder):
        statements[statement.account or own].append(statement)
    entered = {number for number, _, _ in _read_entered(office.folder)} - {"", Account.CASH}
    return [
        _open_bank_account(
            number,
            sorted(movements[number], key=lambda item: item.day),
            _list_entered(office, {number, ""} if number == own else {number}),
            sorted(statements[number]),
        )
        for number in (own, *sorted({*movements, *statements, *entered} - {own}))
    ]


def _list_entered(office: Office, numbers: set[str]) -> list[Balance]:
    rows = _read_entered(office.folder)
    return [Balance(day, cents) for number, day, cents in rows if number in numbers]


def _open_bank_account(
    number: str, movements: list[Movement], entered: list[Balance], statements: list[Balances]
) -> MoneyAccount:
    """Take the opening balance from the earliest real balance. All later ones check the books."""
    start, cents, known_since = date.max, 0, None
    if entered and (not statements or entered[0].day < statements[0].first_day):
        start = known_since = entered[0].day
        cents = entered[0].cents - sum(item.cents for item in movements if item.day <= start)
    elif statements:
        first_day = statements[0].first_day
        # Some banks date January's opening balance on 31 December.
        start = max(min(statements[0].opened, first_day), date(first_day.year, 1, 1))
        cents, known_since = find_initial_balance(statements, movements), first_day - _DAY
    start = min([start, *(item.day for item in movements[:1])])
    return MoneyAccount(
        Account.BANK, number, movements, entered, statements, start, cents, known_since
    )


def find_possible_duplicate(records: Records, banks: Iterable[MoneyAccount]) -> str:
    """Return the voucher of a cash entry that may stand for the bank's opening balance.

    Before version 0.4, `entry add "Opening balance" --income 500 --neutral` was the only way to
    get that money into the books. Only its amount suggests this, so a person must decide.
    """
    if not any(voucher.startswith("C") for voucher in records.entries):
        return ""
    amounts = set()
    for bank in banks:
        # The entry is for the first statement of its time, but earlier ones may have come since.
        amounts |= {bank.opening_cents, *(item.opening_cents for item in bank.statements)}
        amounts |= {item.cents for item in bank.entered[:1]}
    neutral = [row for row in list_entries(records) if row.state == "neutral"]
    for row in neutral:
        is_transfer = any(
            other.cents == -row.cents and abs(other.day - row.day) <= _TRANSFER_TIME_MAX
            for other in neutral
        )
        if row.voucher.startswith("C") and row.cents in amounts and not is_transfer:
            return row.voucher
    return ""
