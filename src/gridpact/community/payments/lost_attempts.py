"""Returned debits and payouts whose SEPA file the office lacks, as it may after a restore."""

from typing import TYPE_CHECKING

from stdnum import iban

from gridpact.community.banking.attempts import Attempt
from gridpact.community.banking.items import BatchItem
from gridpact.community.database.connection import read_database
from gridpact.community.database.mandates import select_mandate_versions
from gridpact.community.payments.balances import (
    entries_of,
    find_due_references,
    list_items,
    read_owners,
)

if TYPE_CHECKING:
    from collections.abc import Container, Iterator, Mapping, Sequence

    from gridpact.community.banking.items import BankRow, OpenItem
    from gridpact.community.office import Office


def list_lost_attempts(
    office: Office, known: Mapping[str, Sequence[Attempt]], answered: Container[int]
) -> Iterator[Attempt]:
    """Yield an attempt for each booked return that belongs to none of the known ones.

    Args:
        answered: the entries for which a person has entered a return reason.
    """
    entries = [entry for entry in entries_of(office).values() if entry.is_from_bank]
    returns = (entry for entry in entries if entry.row.reason or entry.id in answered)
    returned = {reference for entry in returns for reference, _ in entry.payment.parts}
    references = returned | find_due_references(office)
    items = {item.reference: item for item in list_items(office, references)}
    parts = {part for entry in entries for part in entry.payment.parts}
    for entry in entries:
        for reference, cents in entry.payment.parts:
            item, attempts = items.get(reference), known.get(reference, ())
            if item is None or any(attempt.returned == entry.row for attempt in attempts):
                continue
            # A row without a reason is a return, and no refund, if it has reopened the invoice.
            reopens = (
                cents < 0 < item.open_cents
                and (reference, -cents) in parts
                and all(attempt.item.cents != cents for attempt in attempts)
            )
            if entry.row.reason or entry.id in answered or (item.mandate and reopens):
                yield _reconstruct(office, item, entry.row, -cents)


def _reconstruct(office: Office, item: OpenItem, row: BankRow, cents: int) -> Attempt:
    """Return the attempt with the account and mandate that the row names, or that were in use."""
    account = iban.compact(row.iban)
    if account in ("", iban.compact(office.settings.sender.iban)):
        account = iban.compact(item.member.iban)
    with read_database(office.folder) as db:
        versions = select_mandate_versions(db).get(read_owners(office)[item.reference], ())
    mandate = max(
        (mandate for mandate, _ in versions if cents > 0 and mandate.signed <= row.day),
        key=lambda mandate: (mandate.reference == row.mandate_id, mandate.signed),
        default=None,
    )
    route, signed = (mandate.reference, mandate.signed) if mandate else (account, None)
    sent = BatchItem(item.reference, cents, route, account, signed)
    return Attempt(sent, row.day, is_booked=True, returned=row)
