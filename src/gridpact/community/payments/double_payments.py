"""Payments that count twice: from a withdrawn SEPA file and its replacement, or also as cash."""

from datetime import timedelta
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level
from gridpact.community.payments.balances import (
    account_items,
    batches_of,
    read_all_batches,
    read_attempts,
)
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Container, Iterator, Sequence

    from gridpact.community.banking import Batch
    from gridpact.community.office import Office
    from gridpact.community.payments.reconciliation import Reconciliation

CASH_SHIFT_MAX = timedelta(days=14)
"""Largest gap between a bank entry and a cash entry that may be the same money."""


def check_cash_payments(books: Reconciliation) -> Iterator[Finding]:
    """Ask about newly booked transfers that overpay an invoice by the amount of a cash payment."""
    cash = {
        part: entry
        for entry in books.entries.values()
        if entry.is_cash
        for part in entry.payment.parts
    }
    for entry in books.entries.values() if cash else ():
        old = books.stored.get(entry.id)
        for reference, cents in set(entry.payment.parts).difference(
            old.payment.parts if old else ()
        ):
            other = cash.get((reference, cents))
            if other is None or abs(other.row.day - entry.row.day) > CASH_SHIFT_MAX:
                continue
            item = books.matcher.items[reference]
            # The bank's execution of a SEPA file is certainly other money than the cash.
            if item.open_cents * cents < 0 and not read_attempts(books.office).get(reference):
                text = Message(
                    "Entry {entry} pays the same amount on {number} as the cash payment {cash}. "
                    "Continue only if it was paid twice. Otherwise undo the cash payment first.",
                    entry=entry.label,
                    number=item.valid_number,
                    cash=other.label,
                )
                yield Finding("cash_repeated", Level.CONFIRM, text)


def note_replaced_files(office: Office, batches: Sequence[Batch]) -> Iterator[Finding]:
    """Name the withdrawn files whose payments some planned batches repeat."""
    latest = {item.reference: batch for batch in read_all_batches(office) for item in batch.items}
    earlier = (latest.get(item.reference) for batch in batches for item in batch.items)
    # The file keeps its path, which scripts may still use, and a download is out of reach anyway.
    for file in sorted({old.file for old in earlier if old and old.is_withdrawn and old.file}):
        text = Message(
            "Do not send the withdrawn file {file} to the bank. The new file repeats its payments.",
            file=file,
        )
        yield Finding("file_replaced", Level.NOTE, text)


def check_double_payments(office: Office, references: Container[str]) -> Iterator[Finding]:
    """Warn of each of some payment references whose withdrawn payment was made as well."""
    batches = batches_of(office)
    withdrawn = {
        item: batch.file for batch in batches if batch.is_withdrawn for item in batch.items
    }
    if not withdrawn:
        return
    attempts = read_attempts(office)
    for item in account_items(office):
        sent = attempts.get(item.reference, ()) if item.reference in references else ()
        made = [attempt.item for attempt in sent if attempt.is_booked and not attempt.returned]
        for index, first in enumerate(made):
            later = [other.cents for other in made[index + 1 :] if other.cents * first.cents > 0]
            is_overpaid = item.open_cents * first.cents < 0
            # A set-off can hide the excess. Only a seller's payouts may rightly repeat an amount.
            is_repeated = first.cents in later and not item.is_sales_account
            if first in withdrawn and later and (is_overpaid or is_repeated):
                text = Message(
                    "The bank has executed both the withdrawn file {file} and its replacement, so "
                    "{amount} on {number} of {name} was paid twice. The excess is on the member's "
                    "account.",
                    file=withdrawn[first],
                    amount=Money(
                        min(map(abs, (first.cents, sum(later)))) * NANO_PER_CENT,
                        office.settings.currency,
                    ),
                    number=item.valid_number,
                    name=item.member.name,
                )
                yield Finding("paid_twice", Level.WARNING, text)
