"""The entries on members' accounts, and their open amounts.

An entry belongs to a payment reference, and never changes. It is undone by a second entry with
the opposite amount. A member's entries add up to its balance in the journal.
"""

from datetime import date
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from sqlite3 import Connection

    from gridpact.community.invoicing.types import Document


class EntryType(StrEnum):
    """The cause of an entry."""

    DOCUMENT = "document"
    NETTING = "netting"
    """The amount that an invoice and a credit note deduct from each other when they are issued."""
    BROUGHT_FORWARD = "brought_forward"
    """One of the two entries by which a document takes over another reference's amount."""
    PAYMENT = "payment"
    PAYMENT_ON_ACCOUNT = "payment_on_account"
    RETURN = "return"
    CASH = "cash"
    WRITE_OFF = "write_off"
    OPENING_BALANCE = "opening_balance"
    SHARE = "share"
    SHARE_PAID_EARLIER = "share_paid_earlier"
    SHARE_REPAYMENT = "share_repayment"
    SALE = "sale"
    """A seller's share of the money that the organiser has collected."""


class AccountEntry(NamedTuple):
    """An entry before it is stored."""

    type: EntryType
    reference: str
    day: date
    cents: int
    """The amount; positive if the member owes it."""
    invoice: str | None = None
    """The number of the document that has caused the entry."""
    voucher_id: int | None = None
    """The id of the bank row, cash payment or write-off."""


class Settlement(NamedTuple):
    """An amount that counts as paid on a reference although no money has moved."""

    reference: str
    day: date
    cents: int
    """Positive like a payment by the member."""


def list_document_entries(document: Document) -> Iterator[AccountEntry]:
    """Yield a document's entries. A direct invoice has none, as its money bypasses the office."""
    if document.is_direct:
        return
    own = document.reference
    amounts = [
        (EntryType.DOCUMENT, own, document.sign * document.owed_cents),
        (EntryType.NETTING, own, -document.netted_cents),
    ]
    for amount in (*(document.brought_forward or ()), *document.write_off_changes):
        amounts.append((EntryType.BROUGHT_FORWARD, amount.reference, -amount.cents))
        amounts.append((EntryType.BROUGHT_FORWARD, own, amount.cents))
    for entry_type, reference, cents in amounts:
        yield AccountEntry(entry_type, reference, document.issued, cents, document.number)


def insert_reference(db: Connection, reference: str, member: str) -> None:
    """Store a member's payment reference, unless it exists."""
    db.execute("INSERT OR IGNORE INTO payment_references VALUES (?, ?)", (reference, member))


def insert_entries(db: Connection, entries: Iterable[AccountEntry]) -> None:
    """Store entries, without those of zero cents. The caller posts them to the journal."""
    db.executemany(
        "INSERT INTO account_entries VALUES (NULL, ?, ?, ?, ?, ?, ?, NULL)",
        ((*entry[:2], str(entry.day), *entry[3:]) for entry in entries if entry.cents),
    )


def reverse_entries(db: Connection, source: str | int, day: date) -> None:
    """Undo the entries of a document's number or a voucher's id.

    Sales are left out, because `credit_sellers` corrects their total.
    """
    condition = (
        "invoice = ? AND voucher_id IS NULL" if isinstance(source, str) else "voucher_id = ?"
    )
    db.execute(
        "INSERT INTO account_entries"  # noqa: S608 - no input in it
        " SELECT NULL, type, reference, ?, -cents, invoice, voucher_id, id FROM valid_entries"
        f" WHERE {condition} AND type != 'sale' ORDER BY id",
        (str(day), source),
    )


def select_open_cents(db: Connection) -> dict[str, int]:
    """Return the open amount of each payment reference; positive if the member owes it."""
    query = "SELECT reference, sum(open_cents) FROM open_entries GROUP BY reference"
    return dict(db.execute(query).fetchall())


def select_settlements(db: Connection) -> list[Settlement]:
    """Return all set-offs and amounts that were brought forward, for each of their two sides."""
    rows = db.execute(
        "SELECT reference, day, -cents FROM account_entries WHERE type = 'brought_forward'"
        " UNION ALL SELECT debt, day, cents FROM set_offs"
        " UNION ALL SELECT credit, day, -cents FROM set_offs"
    )
    return [Settlement(reference, date.fromisoformat(day), cents) for reference, day, cents in rows]


def agrees_with_journal(db: Connection) -> bool:
    """Return whether each member's open amounts add up to its balance in the journal."""
    difference = db.execute(
        "SELECT 1 FROM (SELECT reference, open_cents AS cents FROM open_entries UNION ALL"
        " SELECT reference, iif(debit = 'members', -cents, cents) FROM journal)"
        " JOIN payment_references USING (reference) GROUP BY member_id HAVING sum(cents) != 0"
    )
    return difference.fetchone() is None
