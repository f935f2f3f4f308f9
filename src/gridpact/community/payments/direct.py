"""Invoices that the buyer pays to the seller itself, and the seller's record of their payment."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.billing.issue_log import (
    issued_documents,
    list_unreplaced,
    read_closed_bills,
)
from gridpact.community.database.cache import cache_accounts
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.sales import (
    delete_direct_payment,
    insert_direct_payment,
    select_direct_payments,
)
from gridpact.community.invoicing.references import parse_issuer
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date

    from gridpact.community.invoicing.types import Document
    from gridpact.community.office import Office


class DirectItem(NamedTuple):
    """A direct invoice with its cancellations and replacements. The buyer owes positive amounts."""

    document: Document
    """The latest of these documents."""
    paid_cents: int
    marked: date | None
    """Day on which the seller last marked it as paid."""
    is_awaited: bool
    """Whether the invoice is cancelled and awaits its replacement by a new close of its period."""

    @property
    def open_cents(self) -> int:
        """The amount to pay. If nothing replaces a paid invoice, the seller owes the payment."""
        if self.is_awaited:
            return 0
        return (0 if self.document.cancels else self.document.total_cents) - self.paid_cents


@cache_accounts
def read_direct_items(office: Office) -> dict[str, DirectItem]:
    """Return the direct invoices by payment reference."""
    latest = {d.reference: d for _, _, d in issued_documents(office) if d.is_direct}
    closed = (
        read_closed_bills(office) if any(document.cancels for document in latest.values()) else {}
    )
    awaited = {old.reference for period in closed for _, old in list_unreplaced(closed, period)}
    with read_database(office.folder) as db:
        payments = select_direct_payments(db)
    items = {}
    for reference, document in latest.items():
        paid_cents, marked = payments.get(reference, (0, None))
        items[reference] = DirectItem(document, paid_cents, marked, reference in awaited)
    return items


def mark_paid(office: Office, seller: str, number: str, cents: int, today: date) -> None:
    """Record a seller's statement that the open amount of a direct invoice was paid.

    Args:
        cents: the open amount that the seller saw.
    Raises:
        InputError: the seller has no such invoice, or another amount is open.
    """
    item = _find_item(office, seller, number)
    if not cents or cents != item.open_cents:
        text = Message(
            "The open amount of this invoice is now {amount}. Check it, and try again.",
            amount=Money(item.open_cents * NANO_PER_CENT, item.document.currency),
        )
        raise InputError([Problem(number, text)])
    with write_database(office.folder) as db:
        insert_direct_payment(db, item.document.reference, cents, today)


def unmark_paid(office: Office, seller: str, number: str, cents: int) -> None:
    """Take back the latest `mark_paid` of an invoice.

    Args:
        cents: the paid amount that the seller saw, so that a repeated request undoes no more.
    Raises:
        InputError: the seller has no such invoice, or another amount is marked as paid.
    """
    item = _find_item(office, seller, number)
    if item.marked is None or cents != item.paid_cents:
        text = Message(
            "The paid amount of this invoice is now {amount}. Check it, and try again.",
            amount=Money(item.paid_cents * NANO_PER_CENT, item.document.currency),
        )
        raise InputError([Problem(number, text)])
    with write_database(office.folder) as db:
        delete_direct_payment(db, item.document.reference)


def mark_for_sellers(
    office: Office, paid: Sequence[str], unpaid: Sequence[str], today: date
) -> None:
    """Mark direct invoices as paid or unpaid for their sellers; skip those already marked so.

    Raises:
        InputError: a number is not that of a current direct invoice. Nothing was changed.
    """
    items = {item.document.number: item for item in read_direct_items(office).values()}
    problems = [
        Problem(number, "is not a current invoice that is paid directly to its seller")
        for number in (*paid, *unpaid)
        if number not in items
    ]
    problems += [
        Problem(n, "is given as paid and as unpaid; choose one") for n in paid if n in unpaid
    ]
    if problems:
        raise InputError(problems)
    for number, item in items.items():
        if number in paid and item.open_cents:
            mark_paid(office, parse_issuer(number), number, item.open_cents, today)
        elif number in unpaid and item.marked:
            unmark_paid(office, parse_issuer(number), number, item.paid_cents)


def _find_item(office: Office, seller: str, number: str) -> DirectItem:
    for item in read_direct_items(office).values():
        if item.document.number == number and parse_issuer(number) == seller:
            return item
    text = Message(
        "This is not a current invoice that is paid directly to you. Choose one from your sales."
    )
    raise InputError([Problem(number, text)])
