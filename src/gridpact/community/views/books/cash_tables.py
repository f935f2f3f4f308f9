"""The cash report as tables and sentences, which terminal, pages, PDF and XLSX share."""

from typing import TYPE_CHECKING

from gridpact.community.database.journal import Account
from gridpact.community.views.books import labels
from gridpact.community.views.books.tables import Cell, Cents, Table
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.views.books.cash_report import AccountCheck, CashReport, Purpose

_PURPOSES: dict[Purpose, Message] = {
    "invoices": Message("Members' payments for energy and fees"),
    "credit_notes": Message("Payouts to producers"),
    "members": Message("Members' earlier balances and payments on account"),
    "shares": Message("Shares paid in (equity, no income)"),
    "repayments": Message("Shares repaid (equity, no expense)"),
    "other_income": labels.ACCOUNTS[Account.OTHER_INCOME],
    "other_costs": labels.ACCOUNTS[Account.OTHER_COSTS],
    "bank_charges": labels.ACCOUNTS[Account.BANK_CHARGES],
    "collected": Message("Collected for sellers"),
    "sellers": Message("Passed on to sellers"),
    "neutral": labels.ACCOUNTS[Account.NEUTRAL],
    "suspense": Message("Not matched yet"),
}


def describe_cash_report(report: CashReport, currency: str) -> list[Table | Message]:
    """Return the payments and the accounts' balances, each followed by its notes."""
    parts: list[Table | Message] = [
        _tabulate_payments(report),
        Message(
            "Amounts count on the day of payment, and include VAT. Returns and refunds are "
            "deducted. Amounts that were set off moved no money, and are not included."
        ),
        _tabulate_accounts(report),
    ]
    for check in report.accounts:
        comparison = describe_comparison(check, report.year, currency)
        notes = [*_describe_opening(check, report.year, currency), comparison]
        parts.append(join_messages(": ", _name_account(check, report), join_messages(" ", *notes)))
    if report.possible_duplicate:
        parts.append(describe_duplicate(report.possible_duplicate))
    return parts


def describe_duplicate(voucher: str) -> Message:
    """Warn of a cash entry by which the bank's opening balance may have been entered by hand."""
    return Message(
        "The cash entry {voucher} has the amount of the bank's opening balance. If it stands for "
        "that balance, undo it, since the books have that balance already.",
        voucher=voucher,
    )


def describe_comparison(check: AccountCheck, year: int, currency: str) -> Message:
    """Say whether an account's closing balance equals the real one, or that this is not known."""
    is_cash = check.account is Account.CASH
    unknown = Message("The end of {year} is not checked against the bank.", year=str(year))
    if is_cash:
        unknown = Message("No count is entered for the end of {year}.", year=str(year))
    if (day := check.checked_on) is None:
        return unknown
    if check.difference_cents:
        text = Message(
            "On {day}, the real balance is {real}, but the books have {books}. "
            "The difference is {amount}.",
            day=day,
            real=Money(check.checked_cents * NANO_PER_CENT, currency),
            books=Money((check.checked_cents - check.difference_cents) * NANO_PER_CENT, currency),
            amount=Money(abs(check.difference_cents) * NANO_PER_CENT, currency),
        )
    elif is_cash:
        text = Message("On {day}, the books equal the counted cash.", day=day)
    else:
        text = Message("On {day}, the books equal the bank's balance.", day=day)
    return text if check.is_closing_checked else join_messages(" ", text, unknown)


def _describe_opening(check: AccountCheck, year: int, currency: str) -> Iterator[Message]:
    if not check.is_opening_known:
        yield Message("The opening balance is not known, so the balances count from zero.")
    elif day := check.calculated_from:
        yield Message(
            "The opening balance is calculated back from the balance on {day}, and would hide an "
            "entry that is missing before that day.",
            day=day,
        )
    elif check.start.year == year and check.opening_cents:
        amount = Money(check.opening_cents * NANO_PER_CENT, currency)
        yield Message("The books begin on {day} with {amount}.", day=check.start, amount=amount)


def _tabulate_payments(report: CashReport) -> Table:
    rows: list[list[Cell]] = [[labels.OPENING, Cents(report.opening_cents)]]
    subtotals = [0]
    for items, sign, name, cents in (
        (report.income, 1, Message("Total income"), report.income_cents),
        (report.expenses, -1, Message("Total expenses"), report.expenses_cents),
    ):
        for item in items:
            label = join_messages(": ", _PURPOSES[item.purpose], item.category)
            rows.append([label, Cents(sign * item.cents)])
        subtotals.append(len(rows))
        rows.append([name, Cents(sign * cents)])
    title, total = Message("Income and expenses as paid"), Cents(report.closing_cents)
    header = (labels.DESCRIPTION, labels.AMOUNT)
    return Table(title, header, rows, (labels.CLOSING, total), subtotals)


def _tabulate_accounts(report: CashReport) -> Table:
    rows: list[list[Cell]] = [
        [_name_account(item, report), Cents(item.opening_cents), Cents(item.closing_cents)]
        for item in report.accounts
    ]
    header = (Message("Account"), labels.OPENING, labels.CLOSING)
    total = (labels.TOTAL, Cents(report.opening_cents), Cents(report.closing_cents))
    return Table(Message("Bank and cash"), header, rows, total)


def _name_account(check: AccountCheck, report: CashReport) -> Message:
    is_one_of_several = check.account is Account.BANK and len(report.banks) > 1
    name = labels.ACCOUNTS[check.account]
    return join_messages(" ", name, check.number) if is_one_of_several else name
