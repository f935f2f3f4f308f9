"""Queries on the totals of documents, which do not decode any document."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sqlite3 import Connection

Totals = dict[tuple[str, str, bool], int]
"""Cents without a sign, by member id, period and whether the member owes them."""


def select_totals(db: Connection) -> Totals:
    """Sum the documents that are not cancelled."""
    rows = db.execute(
        "SELECT bills.member_id, period, owed_cents > 0, sum(abs(owed_cents))"
        " FROM invoices JOIN bills ON bills.id = bill_id WHERE cancels IS NULL"
        " AND number NOT IN (SELECT cancels FROM invoices WHERE cancels IS NOT NULL)"
        " GROUP BY 1, 2, 3"
    )
    return {(member, period, bool(is_owed)): cents for member, period, is_owed, cents in rows}


def select_reference_periods(db: Connection) -> dict[str, tuple[str, str]]:
    """Return the member id and the period of each document's payment reference."""
    rows = db.execute(
        "SELECT reference, bills.member_id, period FROM invoices JOIN bills ON bills.id = bill_id"
    )
    return {reference: (member, period) for reference, member, period in rows}
