"""Queries on the totals of documents, which decode only those with a one-off fee."""

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.invoicing.types import Document

if TYPE_CHECKING:
    from sqlite3 import Connection

Totals = dict[tuple[str, str, bool], int]
"""Cents without a sign, by member id, period and whether the member owes them."""


def select_totals(db: Connection) -> Totals:
    """Sum the documents that are not cancelled, as `sum_recurring_cents` counts them."""
    rows = db.execute(
        "SELECT bills.member_id, period, owed_cents,"
        " iif(instr(content, CAST('\"one_off_fee\"' AS BLOB)), content, NULL)"
        " FROM invoices JOIN bills ON bills.id = bill_id WHERE cancels IS NULL"
        " AND number NOT IN (SELECT cancels FROM invoices WHERE cancels IS NOT NULL)"
    )
    totals: Counter[tuple[str, str, bool]] = Counter()
    for member, period, owed_cents, content in rows:
        document = content and msgspec.json.decode(content, type=Document)
        cents = sum_recurring_cents(document) if document else owed_cents
        totals[member, period, cents > 0] += abs(cents)
    return totals


def sum_recurring_cents(document: Document) -> int:
    """Return the cents that a member owes without one-off, quarterly and yearly fees."""
    lines = tuple(line for line in document.lines if not line.one_off_fee)
    cents = replace(document, lines=lines).owed_cents
    return cents if document.kind == "invoice" else -cents


def select_reference_periods(db: Connection) -> dict[str, tuple[str, str]]:
    """Return the member id and the period of each document's payment reference."""
    rows = db.execute(
        "SELECT reference, bills.member_id, period FROM invoices JOIN bills ON bills.id = bill_id"
    )
    return {reference: (member, period) for reference, member, period in rows}
