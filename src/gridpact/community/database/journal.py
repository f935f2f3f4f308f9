"""The double-entry journal, in cents.

A row debits one account and credits another by the same amount, so the books always balance. Rows
are never changed: a mistake is corrected by a row in the opposite direction.
"""

from datetime import date
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.findings import build_stop
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from sqlite3 import Connection

REVERSAL = "reversal"
"""The text of a row that takes back an earlier booking of its bank entry."""
CORRECTION = "correction"
"""The text of the rows by which a document changes an earlier entry, but no open amount."""


class Account(StrEnum):
    """The chart of accounts."""

    BANK = "bank"
    CASH = "cash"
    """Money that does not pass through the bank account."""
    MEMBERS = "members"
    """Receivables and payables, kept by payment reference. A debit balance is owed by members."""
    ENERGY_SALES = "energy_sales"
    ENERGY_PURCHASES = "energy_purchases"
    FEES = "fees"
    OUTPUT_VAT = "output_vat"
    INPUT_VAT = "input_vat"
    BANK_CHARGES = "bank_charges"
    WRITE_OFFS = "write_offs"
    OTHER_INCOME = "other_income"
    OTHER_COSTS = "other_costs"
    SUSPENSE = "suspense"
    """Money on the bank account that nobody has assigned yet."""
    SET_OFFS = "set_offs"
    """Clearing account between a member's invoice and credit note; its balance is always zero."""
    NEUTRAL = "neutral"
    """Transfers, loans and VAT payments, which are neither income nor costs."""
    SELLERS = "sellers"
    """Invoiced in sellers' names and not collected yet; neither income nor costs."""
    SHARES = "shares"
    """Equity: the cooperative shares that members have subscribed, less their repayments."""
    RETAINED_RESULT = "retained_result"
    """The result of earlier years. It is computed for the trial balance and never posted."""


RESULT_ACCOUNTS = (
    Account.ENERGY_SALES,
    Account.FEES,
    Account.OTHER_INCOME,
    Account.ENERGY_PURCHASES,
    Account.OTHER_COSTS,
    Account.BANK_CHARGES,
    Account.WRITE_OFFS,
)
"""The accounts of income and expenses, in the order of reports."""


class CashEntryId(NamedTuple):
    """The id of a cash entry, as opposed to that of a bank entry."""

    id: int


class JournalRow(NamedTuple):
    """A posting."""

    id: int
    day: date
    debit: Account
    credit: Account
    cents: int
    voucher: str
    """A document's number, `E12` for a bank entry or `C3` for a cash entry."""
    reference: str
    member: str
    """The member's id; empty, like the reference, unless one of the accounts is `MEMBERS`."""
    text: str

    def change_of(self, account: Account) -> int:
        """Return the cents by which this row changes an account; a debit is positive."""
        return self.cents * ((self.debit == account) - (self.credit == account))


def post(
    db: Connection,
    day: date,
    debit: Account,
    credit: Account,
    cents: int,
    *,
    reference: str | None = None,
    source: str | int | CashEntryId | None = None,
    text: str = "",
) -> None:
    """Append a row. A negative amount swaps the accounts, and zero posts nothing.

    Args:
        reference: the payment reference, if one of the accounts is `MEMBERS`.
        source: the voucher, which is an invoice's number, a bank entry's id or a cash entry's.
        text: a note without personal data, since the journal is never erased.
    Raises:
        InputError: the day is in a locked year.
    """
    if cents < 0:
        debit, credit = credit, debit
    invoice = source if isinstance(source, str) else None
    entry_id = source if isinstance(source, int) else None
    cash_id = source.id if isinstance(source, CashEntryId) else None
    if cents:
        if day.year <= select_locked_year(db):
            raise describe_locked_year(day)
        db.execute(
            "INSERT INTO journal VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
            (str(day), debit, credit, abs(cents), reference, invoice, entry_id, text, cash_id),
        )


def select_latest_postings(
    db: Connection, reference: str, until: date
) -> dict[bool, tuple[int, date]]:
    """Return the id and day of a reference's latest debit (True) and latest credit (False)."""
    rows = db.execute(
        "SELECT debit = 'members', max(id), day FROM journal"
        " WHERE reference = ? AND 'set_offs' NOT IN (debit, credit) AND text != ?"
        " AND day <= ? GROUP BY 1",
        (reference, CORRECTION, str(until)),
    )
    return {bool(is_debit): (key, date.fromisoformat(day)) for is_debit, key, day in rows}


def select_locked_year(db: Connection) -> int:
    """Return the last locked year, or 0."""
    return int(db.execute("SELECT coalesce(max(year), 0) FROM year_lock").fetchone()[0])


def describe_locked_year(day: date) -> InputError:
    """Return the error for an entry in a locked year."""
    text = Message(
        "This would change the books on {day}, but {year} is locked.", day=day, year=str(day.year)
    )
    remedy = Message(
        "If the date is right, unlock it with `gridpact community lock FOLDER {year} --undo`.",
        year=str(day.year),
    ).in_browser(Message("If the date is right, unlock the year under Reports."))
    return build_stop("year_locked", [Problem("", join_messages(" ", text, remedy))])


def select_journal(db: Connection) -> list[JournalRow]:
    """Return all rows in order of day, then of posting."""
    rows = db.execute(
        "SELECT id, day, debit, credit, cents,"
        " coalesce(invoice, 'E' || entry_id, 'C' || cash_entry_id, ''),"
        " coalesce(reference, ''), coalesce(member_id, ''), text"
        " FROM journal LEFT JOIN payment_references USING (reference) ORDER BY day, id"
    )
    return [
        JournalRow(row_id, date.fromisoformat(day), Account(debit), Account(credit), *rest)
        for row_id, day, debit, credit, *rest in rows
    ]
