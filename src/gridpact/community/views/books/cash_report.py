"""A year's income and expenses as they were paid, from the opening to the closing balance."""

from collections import Counter
from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING, Literal, get_args

from gridpact.community.database.carried_amounts import select_carried_amounts
from gridpact.community.database.connection import read_database
from gridpact.community.database.journal import Account
from gridpact.community.database.opening_balances import (
    make_opening_reference,
    select_opening_balances,
)
from gridpact.community.database.sales import make_sales_reference
from gridpact.community.database.shares import make_share_reference, select_shares
from gridpact.community.invoicing.write_offs import limit_cents
from gridpact.community.views.books.money_accounts import (
    MoneyAccount,
    find_possible_duplicate,
    list_money_accounts,
)

if TYPE_CHECKING:
    from gridpact.community.office import Office
    from gridpact.community.views.books.records import Records

Purpose = Literal[
    "invoices",
    "credit_notes",
    "members",
    "shares",
    "repayments",
    "other_income",
    "other_costs",
    "bank_charges",
    "collected",
    "sellers",
    "neutral",
    "suspense",
]
"""The purposes of payments, in the order of the report."""
_IS_INCOME: dict[Purpose, bool] = {
    "invoices": True,
    "collected": True,
    "shares": True,
    "repayments": False,
    "credit_notes": False,
    "sellers": False,
}
"""The purposes that stay on one side, where returns and refunds reduce them."""
_PURPOSES: dict[Account, Purpose] = {
    Account.OTHER_INCOME: "other_income",
    Account.OTHER_COSTS: "other_costs",
    Account.BANK_CHARGES: "bank_charges",
    Account.SUSPENSE: "suspense",
}
_MONEY = (Account.BANK, Account.CASH)


@dataclass(frozen=True, slots=True)
class CashRow:
    """The money received or spent for one purpose, including VAT."""

    purpose: Purpose
    category: str
    cents: int
    """Positive for income among the income, and for an expense among the expenses."""


@dataclass(frozen=True, slots=True)
class AccountCheck:
    """A bank account or the cash in one year, compared with its real balance."""

    account: Account
    number: str
    opening_cents: int
    closing_cents: int
    is_closing_checked: bool
    """Whether the real balance on 31 December is known, and was compared with the books."""
    checked_on: date | None
    """The year's last day whose real balance could be compared with the books."""
    checked_cents: int
    """The bank's balance, or the counted cash, on that day; 0 without such a day."""
    difference_cents: int
    """The real balance on that day, less that of the books."""
    is_opening_known: bool
    calculated_from: date | None
    """The day of the later balance from which the opening balance is calculated back, if it is."""
    start: date
    """The day on which the account's books begin."""


@dataclass(frozen=True, slots=True)
class CashReport:
    """The opening balance plus the income, less the expenses, is the closing balance."""

    year: int
    opening_cents: int
    income: list[CashRow]
    income_cents: int
    expenses: list[CashRow]
    expenses_cents: int
    closing_cents: int
    accounts: list[AccountCheck]
    possible_duplicate: str
    """The voucher of a cash entry that may repeat the bank's opening balance."""

    @property
    def banks(self) -> list[AccountCheck]:
        """The accounts other than the cash."""
        return [item for item in self.accounts if item.account is Account.BANK]


def compute_cash_report(office: Office, records: Records, year: int) -> CashReport:
    """Sum a year's payments by purpose, and compare each account with its real balance."""
    accounts, end = list_money_accounts(office, records), date(year, 12, 31)
    checks = []
    for account in (item for item in accounts if item.start <= end):
        check = _check_account(account, year)
        is_used = account is accounts[0] or any(item.day.year == year for item in account.movements)
        # An account that was closed in an earlier year needs no more statements.
        if is_used or check.closing_cents or check.difference_cents:
            checks.append(check)
    income, expenses = _sum_payments(office, records, year)
    duplicate = find_possible_duplicate(records, accounts[:-1])
    is_in_year = duplicate and records.entries[duplicate].day.year == year
    return CashReport(
        year=year,
        opening_cents=sum(item.opening_cents for item in checks),
        income=income,
        income_cents=sum(row.cents for row in income),
        expenses=expenses,
        expenses_cents=sum(row.cents for row in expenses),
        closing_cents=sum(item.closing_cents for item in checks),
        accounts=checks,
        possible_duplicate=duplicate if is_in_year else "",
    )


def _check_account(account: MoneyAccount, year: int) -> AccountCheck:
    """Compare an account with its real balance at the end of a year, or else the last before it."""
    end, since = date(year, 12, 31), account.known_since or date.max
    has_earlier = any(item.day <= since for item in account.movements[:1])
    is_calculated = account.is_known and has_earlier and since.year >= year
    days = {end, *(item.day for item in account.real_balances if item.day.year == year)}
    checked_on, checked_cents = None, 0
    for day in sorted(days, reverse=True):
        # The balance from which the opening balance is calculated back would always agree.
        is_independent = day > since or (day == since and not has_earlier)
        if is_independent and (cents := account.find_real_balance(day)) is not None:
            checked_on, checked_cents = day, cents
            break
    return AccountCheck(
        account=account.account,
        number=account.number,
        opening_cents=account.compute_balance(date(year - 1, 12, 31)),
        closing_cents=account.compute_balance(end),
        is_closing_checked=checked_on == end,
        checked_on=checked_on,
        checked_cents=checked_cents,
        difference_cents=checked_cents - account.compute_balance(checked_on) if checked_on else 0,
        is_opening_known=account.is_known,
        calculated_from=since if is_calculated else None,
        start=account.start,
    )


def _sum_payments(
    office: Office, records: Records, year: int
) -> tuple[list[CashRow], list[CashRow]]:
    """Return the income and the expenses. Set-offs move no money, and so are in neither."""
    # Netted by voucher first, so that a booking and its reversal count on neither side.
    paid: Counter[tuple[str, Account, str]] = Counter()
    neutral: Counter[str] = Counter()
    for row in records.journal:
        if row.day.year != year:
            continue
        neutral[row.voucher] += row.change_of(Account.NEUTRAL)
        if cents := sum(map(row.change_of, _MONEY)):
            paid[row.voucher, row.credit if cents > 0 else row.debit, row.reference] += cents
    purposes = _classify_references(records)
    sums: Counter[tuple[Purpose, str, bool | None]] = Counter()
    for_invoices: Counter[str] = Counter()
    for (voucher, account, reference), cents in paid.items():
        purpose, category = _PURPOSES.get(account) or purposes.get(reference, "members"), ""
        if purpose in ("other_income", "other_costs"):
            category = records.entries[voucher].category
            purpose = "neutral" if neutral[voucher] else purpose
        # A neutral category is netted, so that a transfer between bank and cash is on no side.
        side = None if purpose == "neutral" else _IS_INCOME.get(purpose, cents > 0)
        sums[purpose, category, side] += cents
        if purpose == "invoices":
            for_invoices[records.owners[reference]] += cents
    for (member, purpose), carried_cents in _sum_invoiced_debts(office, year).items():
        cents = limit_cents(carried_cents, for_invoices[member])  # The rest was set off.
        for_invoices[member] -= cents
        sums["invoices", "", True] -= cents
        sums[purpose, "", True] += cents
    income, expenses = [], []
    for key in sorted(sums, key=lambda key: (get_args(Purpose).index(key[0]), key[1])):
        (purpose, category, side), cents = key, sums[key]
        if cents and (cents > 0 if side is None else side):
            income.append(CashRow(purpose, category, cents))
        elif cents:
            expenses.append(CashRow(purpose, category, -cents))
    return income, expenses


def _sum_invoiced_debts(office: Office, year: int) -> Counter[tuple[str, Purpose]]:
    """Return by member the cents of shares and opening debts that a year's invoices collected."""
    cents: Counter[tuple[str, Purpose]] = Counter()
    with read_database(office.folder) as db:
        balances = select_opening_balances(db)
        for sign, end in ((1, date(year, 12, 31)), (-1, date(year - 1, 12, 31))):
            shares = select_shares(db, end)
            for member, own in shares.items():
                cents[member, "shares"] += sign * own.invoiced_paid_cents
            if not balances:
                continue
            amounts = select_carried_amounts(db, end)
            for own in shares.values():  # An invoice's open amount is its unpaid share first.
                amounts.open_cents.subtract(own.unpaid)
            for member, balance in balances.items():
                _, paid_cents = amounts.trace(make_opening_reference(member), balance.cents)
                cents[member, "members"] += sign * paid_cents
    return cents


def _classify_references(records: Records) -> dict[str, Purpose]:
    """Return the purposes of all references but opening balances and payments on account."""
    purposes: dict[str, Purpose] = {}
    for member in records.parties:
        purposes[make_share_reference(member)] = "shares"
        purposes[make_share_reference(member, "repaid")] = "repayments"
    for _, _, document in records.documents.values():
        own: Purpose = "invoices" if document.kind == "invoice" else "credit_notes"
        purposes[document.reference] = "collected" if document.organiser else own
    if "collected" in purposes.values():
        purposes |= dict.fromkeys(map(make_sales_reference, records.parties), "sellers")
    return purposes
