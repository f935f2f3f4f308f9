"""The double-entry journal, in cents.

A row debits one account and credits another by the same amount, so the books always balance. Rows
are never changed: a mistake is corrected by a row in the opposite direction.
"""

from __future__ import annotations

from enum import StrEnum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from datetime import date
    from sqlite3 import Connection


class Account(StrEnum):
    """The chart of accounts."""

    BANK = "bank"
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


_ACCOUNTS = ", ".join(f"'{account}'" for account in Account)
SCHEMA = f"""
CREATE TABLE journal (
    id INTEGER PRIMARY KEY,
    day TEXT NOT NULL,
    debit TEXT NOT NULL CHECK (debit IN ({_ACCOUNTS})),
    credit TEXT NOT NULL CHECK (credit IN ({_ACCOUNTS})),
    cents INTEGER NOT NULL CHECK (cents > 0),
    reference TEXT REFERENCES payment_references,
    invoice TEXT REFERENCES invoices,
    entry_id INTEGER REFERENCES bank_entries,
    text TEXT NOT NULL,
    CHECK (debit != credit),
    CHECK (('members' IN (debit, credit)) = (reference IS NOT NULL))
) STRICT;
CREATE INDEX journal_by_reference ON journal (reference);
CREATE INDEX journal_by_entry ON journal (entry_id);

CREATE TRIGGER journal_rows_are_not_updated BEFORE UPDATE ON journal
BEGIN SELECT RAISE(ABORT, 'the journal is append-only'); END;
CREATE TRIGGER journal_rows_are_not_deleted BEFORE DELETE ON journal
BEGIN SELECT RAISE(ABORT, 'the journal is append-only'); END;
"""


def post(
    db: Connection,
    day: date,
    debit: Account,
    credit: Account,
    cents: int,
    *,
    reference: str | None = None,
    source: str | int | None = None,
    text: str = "",
) -> None:
    """Append a row. A negative amount swaps the accounts, and zero posts nothing.

    Args:
        reference: the payment reference, if one of the accounts is `MEMBERS`.
        source: the voucher, which is an invoice's number or a bank entry's id.
        text: a note without personal data, since the journal is never erased.
    """
    if cents < 0:
        debit, credit = credit, debit
    invoice, entry_id = (source, None) if isinstance(source, str) else (None, source)
    if cents:
        db.execute(
            "INSERT INTO journal VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?)",
            (str(day), debit, credit, abs(cents), reference, invoice, entry_id, text),
        )
