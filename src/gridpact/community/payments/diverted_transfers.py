"""The warning about a decision that keeps a member's transfer from the member's open invoices."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.banking.mentions import split_names
from gridpact.community.database.bank import State
from gridpact.community.findings import Finding, Level
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.banking.items import BankRow
    from gridpact.community.database.bank import Entry
    from gridpact.community.payments.reconciliation import Reconciliation


def check_diverted_transfers(books: Reconciliation, decided: Iterable[Entry]) -> Iterator[Finding]:
    """Warn of each entry that now pays somebody else or nobody, although its payer owes money."""
    items = books.matcher.items
    for entry in decided:
        row = entry.row
        # A returned payout is no transfer, and money for a seller is rightly for no invoice here.
        if row.net_cents <= 0 or row.reason or books.explain_direct(row.text):
            continue
        if entry.state is State.DUPLICATE and _has_original(books, entry):
            continue
        payers = _find_payers(books, row)
        receivers = {items[reference].member.id for reference, _ in entry.payment.parts}
        if receivers and receivers <= payers:
            continue
        unpaid = (
            item for item in items.values() if item.member.id in payers and item.open_cents > 0
        )
        if item := max(unpaid, key=lambda item: books.matcher.score(row, item), default=None):
            currency = books.office.settings.currency
            text = Message(
                "Entry {entry} of {amount} seems to be a payment of {name}, who still owes {open} "
                "on {number} and may be debited or reminded. If the money is meant for that, "
                "match the entry with it instead.",
                entry=entry.label,
                amount=Money(row.cents * NANO_PER_CENT, currency),
                name=item.member.name,
                open=Money(item.open_cents * NANO_PER_CENT, currency),
                number=item.valid_number,
            )
            yield Finding("transfer_diverted", Level.CONFIRM, text)


def _find_payers(books: Reconciliation, row: BankRow) -> set[str]:
    """Return the numbers of the members with a row's IBAN, or else its references, or its name."""
    items = books.matcher.items
    references, holders, _ = books.matcher.scanner.scan(row)
    if payers := set(holders) or {items[reference].member.id for reference in references}:
        return payers
    words = split_names(row.name or row.text)
    names = {item.member.id: item.member.name for item in items.values()}
    return {number for number, name in names.items() if set() < split_names(name) <= words}


def _has_original(books: Reconciliation, duplicate: Entry) -> bool:
    """Return whether another entry has the money of a duplicate."""
    row = duplicate.row
    return duplicate.similar_id is not None or any(
        (other.row.day, other.row.cents) == (row.day, row.cents)
        for other in books.entries.values()
        if other.is_from_bank and other.state is not State.DUPLICATE
    )
