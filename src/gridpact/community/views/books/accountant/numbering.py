"""The account numbers and the tax key of each booking."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.journal import Account
from gridpact.community.findings import build_stop
from gridpact.community.views.books.accountant.table import BmdTable, TaxCase, describe_automatic
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.views.books.accountant.bookings import Booking
    from gridpact.community.views.books.accountant.table import AccountTable

_CATEGORY_ACCOUNTS = (Account.OTHER_INCOME, Account.OTHER_COSTS, Account.NEUTRAL)
_NO_CASE = TaxCase()


class Row(NamedTuple):
    """A booking in the terms of the accountant's program."""

    booking: Booking
    account: str
    counter: str
    key: int | None
    """The tax key; None without VAT, and for an account that books this VAT automatically."""


def number_bookings(bookings: Iterable[Booking], table: AccountTable, file: str) -> list[Row]:
    """Look the bookings up in a table, which errors call `file`.

    Raises:
        InputError: the table lacks an account or a key, or one would book the wrong VAT.
    """
    rows, problems = [], dict[str, Problem]()
    for booking in bookings:
        account = _find_number(table, booking, booking.account)
        counter = _find_number(table, booking, booking.counter)
        key = table.vat.get(booking.amount.tax_case, _NO_CASE).key
        # DATEV rejects a tax key for an automatic account.
        row = Row(booking, account, counter, None if table.find_automatic(account) else key)
        for place, text in _check_row(row, table):
            problems.setdefault(place, Problem(f"{file}, {place}", text))
        rows.append(row)
    if problems:
        raise build_stop("account_table_incomplete", problems.values())
    return rows


def _find_number(table: AccountTable, booking: Booking, account: Account) -> str:
    if booking.is_opening and account is booking.account:
        return table.find_carry_forward(booking.counter)
    number = table.accounts.get(account, "")
    if account is Account.MEMBERS and number and table.account_per_member:
        return str(int(number) + int(booking.member.removeprefix("m")))
    if account is booking.account:
        number = table.vat.get(booking.amount.tax_case, _NO_CASE).accounts.get(account, number)
    if account in _CATEGORY_ACCOUNTS:
        number = table.categories.get(booking.category, number)
    return str(number)


def _check_row(row: Row, table: AccountTable) -> Iterator[tuple[str, Message]]:
    booking = row.booking
    voucher, case = booking.voucher, booking.amount.tax_case
    for account, number in ((booking.account, row.account), (booking.counter, row.counter)):
        if not number:
            text = Message("{voucher} needs this account. Add its number.", voucher=voucher)
            yield f"accounts.{account}", text
    if booking.member and len(row.counter) > len(str(table.accounts.get("members", ""))):
        text = Message("The members' numbers run past the last account. Begin with a lower one.")
        yield "accounts.members", text
    if row.account and row.account == row.counter:
        text = Message(
            "{voucher} would debit and credit the account {number}. Give {account} another one.",
            voucher=voucher,
            number=row.account,
            account=str(booking.counter),
        )
        yield f"accounts.{booking.account}", text
    if automatic := table.find_automatic(row.account):
        if automatic != case:
            yield f"categories.{booking.category}", describe_automatic(table, row.account)
    elif case not in ("", "sales_exempt") and row.key is None:
        text = Message(
            "{voucher} needs a tax key for this case. Ask the accountant for it, and enter it as "
            "“key = NUMBER” in the section [vat.{case}].",
            voucher=voucher,
            case=case,
        )
        if isinstance(table, BmdTable) and "reverse_charge" in case:
            in_form = Message("{voucher} needs a tax code. Enter it below.", voucher=voucher)
            text = text.in_browser(in_form)
        yield f"vat.{case}", text
