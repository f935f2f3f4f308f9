"""Cash payments and write-offs, which settle an invoice without a bank statement."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.banking.items import BankRow, Payment
from gridpact.community.database.bank import CASH, WRITTEN_OFF, Entry, State
from gridpact.community.findings import build_stop
from gridpact.community.payments.balances import Due, dues, list_write_off_labels
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date

    from gridpact.community.banking.items import OpenItem
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


def require_at_rest(due: Due, name: str) -> None:
    """Raise InputError if an amount is in a SEPA file, or its document awaits a replacement."""
    if due.sent:
        message = Message("The amount is in a SEPA file for {day}.", day=due.sent)
        raise InputError([Problem(name, message)])
    if due.waits_for:
        message = Message(
            "The document was cancelled, and no money moves until it is replaced. "
            "Close {period} again.",
            period=due.waits_for,
        )
        raise InputError([Problem(name, message)])


def require_no_write_off(office: Office, reference: str, name: str) -> None:
    """Raise InputError if an amount is written off, so that lowering it would leave a credit."""
    if labels := list_write_off_labels(office, reference):
        text = Message(
            "The amount was written off. Undo the write-off {entry} first.", entry=", ".join(labels)
        )
        raise build_stop("written_off", [Problem(name, text)])


def record_cash_payment(
    office: Office, name: str, cents: int, day: date, text: str, key: SigningKey
) -> Entry:
    """Store a cash payment; the arguments and errors are those of `add_cash_payment`."""
    books = Reconciliation(office)
    entry = add_cash_payment(books, name, cents, day, text)
    books.commit(key)
    return entry


def add_cash_payment(books: Reconciliation, name: str, cents: int, day: date, text: str) -> Entry:
    """Book cash on an invoice or a credit note, in the direction of its open amount.

    Args:
        cents: the amount, without a sign.
    Raises:
        InputError: the document is unknown, cancelled or in a SEPA file, or less is open.
    """
    office, reference = books.office, books.find_reference(name)
    for due in dues(office):
        if due.item.reference == reference:
            require_at_rest(due, name)
    open_cents = books.matcher.items[reference].open_cents
    if not open_cents:
        require_no_write_off(office, reference, name)
    if not 0 < cents <= abs(open_cents):
        message = Message(
            "Enter a positive amount of at most {amount}.",
            amount=Money(abs(open_cents) * NANO_PER_CENT, office.settings.currency),
        )
        raise InputError([Problem("amount", message)])
    row = BankRow(day, cents if open_cents > 0 else -cents, text, place=CASH)
    return books.add(State.BOOKED, Payment(row, ((reference, row.cents),)))


def list_write_offs(books: Reconciliation, names: Sequence[str]) -> list[OpenItem]:
    """Return the named items, after checking that what is open on them can be written off.

    Raises:
        InputError: an invoice is unknown, is in a SEPA file, or waits for its replacement.
    """
    references = {books.find_reference(name): name for name in names}
    for due in dues(books.office):
        if due.item.reference in references and not due.is_remainder:
            require_at_rest(due, references[due.item.reference])
    return [books.matcher.items[reference] for reference in references]


def write_off(office: Office, names: Sequence[str], key: SigningKey, today: date) -> list[Entry]:
    """Write off the amounts that remain on invoices, and return the new entries.

    Raises:
        InputError: as `list_write_offs`.
    """
    books, entries = Reconciliation(office), []
    for item in list_write_offs(books, names):
        if cents := item.open_cents:
            payment = Payment(BankRow(today, cents, WRITTEN_OFF), ((item.reference, cents),))
            entries.append(books.add(State.WRITE_OFF, payment))
    books.commit(key)
    return entries
