"""Write-offs, which close an amount that will never be paid."""

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.community.database.bank import WRITTEN_OFF
from gridpact.community.database.connection import write_database
from gridpact.community.database.write_offs import insert_write_off
from gridpact.community.findings import build_stop
from gridpact.community.invoicing.write_offs import REMAINDER_MAX_CENTS
from gridpact.community.payments.balances import dues, entries_of, read_owners, require_at_rest
from gridpact.community.payments.ledger_balances import book_manually, follow_booking
from gridpact.community.payments.other_items import read_shares
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from datetime import date

    from gridpact.community.banking.items import OpenItem
    from gridpact.community.database.bank import Entry
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


def list_write_offs(books: Reconciliation, names: Sequence[str]) -> list[OpenItem]:
    """Return the named items, after checking that what is open on them can be written off.

    Raises:
        InputError: an invoice is unknown, is in a SEPA file, waits for its replacement, or
            includes a share.
    """
    references = {books.find_reference(name): name for name in names}
    for due in dues(books.office):
        if due.item.reference in references and not due.is_remainder:
            require_at_rest(due, references[due.item.reference])
    items = [books.matcher.items[reference] for reference in references]
    for item in items:
        if text := describe_unpaid_share(books.office, item):
            raise build_stop("share_not_written_off", [Problem(references[item.reference], text)])
    return items


def describe_unpaid_share(office: Office, item: OpenItem) -> Message | None:
    """Return the remedy if an item includes a share, which a write-off would count as paid."""
    shares = read_shares(office.folder).get(read_owners(office).get(item.reference, ""))
    if not (shares and shares.held_cents and item.reference in shares.unpaid):
        return None
    if item.open_cents <= REMAINDER_MAX_CENTS and not item.balance_type:
        return None
    return Message(
        "This amount includes an unpaid share, which is no loss. Lower the member's new shares to "
        "what was paid, and then write off any rest."
    )


def sum_by_member(office: Office, items: Iterable[OpenItem]) -> dict[str, int]:
    """Return the items' open cents by the member's id."""
    owners, cents = read_owners(office), Counter[str]()
    for item in items:
        cents[owners[item.reference]] += item.open_cents
    return cents


def write_off(office: Office, names: Sequence[str], key: SigningKey, today: date) -> list[Entry]:
    """Write off the amounts that remain on invoices, and return the new entries.

    Raises:
        InputError: as `list_write_offs`, or the write-off waits for an approval.
    """
    books = Reconciliation(office)
    remainders = (item for item in list_write_offs(books, names) if item.open_cents)
    items = dict(enumerate(remainders, len(books.entries) + 1))
    office.finish(key)
    with book_manually(office, key, sum_by_member(office, items.values()), WRITTEN_OFF):
        if items:
            with write_database(office.folder) as db:
                for voucher_id, item in items.items():
                    insert_write_off(db, voucher_id, item.reference, item.open_cents, today)
    follow_booking(office, key, is_new=bool(items))
    entries = entries_of(office)
    return [entries[voucher_id] for voucher_id in items]
