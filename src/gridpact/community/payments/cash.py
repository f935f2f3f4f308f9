"""Members' payments in cash, which settle an invoice without a bank statement."""

from typing import TYPE_CHECKING

from gridpact.community.banking.items import BankRow, Payment
from gridpact.community.database.bank import CASH, Entry, State
from gridpact.community.payments.bad_debts import require_bookable
from gridpact.community.payments.balances import dues, require_at_rest
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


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
        require_bookable(office, reference, name)
    if not 0 < cents <= abs(open_cents):
        message = Message(
            "Enter a positive amount of at most {amount}.",
            amount=Money(abs(open_cents) * NANO_PER_CENT, office.settings.currency),
        )
        raise InputError([Problem("amount", message)])
    row = BankRow(day, cents if open_cents > 0 else -cents, text, place=CASH)
    return books.add(State.BOOKED, Payment(row, ((reference, row.cents),)))
