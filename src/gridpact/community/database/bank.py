"""Tables of bank entries, of their bookings to members' accounts, and of confirmed refunds."""

from collections import defaultdict
from dataclasses import astuple, dataclass, fields
from datetime import date
from enum import StrEnum
from typing import TYPE_CHECKING, Any

from gridpact.community.banking.items import BankRow, Payment
from gridpact.community.database.accounts import (
    AccountEntry,
    EntryType,
    insert_entries,
    insert_reference,
    reverse_entries,
)
from gridpact.community.database.journal import REVERSAL, Account, post
from gridpact.community.database.opening_balances import parse_account_reference
from gridpact.community.database.sales import credit_sellers
from gridpact.community.database.write_offs import (
    insert_write_off,
    reverse_write_off,
    update_write_off_vat,
)

if TYPE_CHECKING:
    from collections.abc import Iterable
    from sqlite3 import Connection

WRITTEN_OFF = "written off"
"""Text of a write-off, in its entry and on the ledger."""
CASH = "cash"
"""The `place` of a cash payment. Bank rows have a file and a line number there."""


class State(StrEnum):
    """The state of a bank entry."""

    BOOKED = "booked"
    IGNORED = "ignored"
    """The entry pays no invoice; it is the community's own income or cost."""
    UNMATCHED = "unmatched"
    UNDONE = "undone"
    """Unmatched after a person reversed its booking, so it is not matched automatically again."""
    POSSIBLE_DUPLICATE = "possible_duplicate"
    """The entry stays out of the journal until a person decides."""
    DUPLICATE = "duplicate"
    """A person confirmed that another entry records the same payment."""
    WRITE_OFF = "write_off"
    VOID = "void"
    """A write-off, a cash payment or the import of a bank row that was undone."""


PENDING = frozenset({State.UNMATCHED, State.UNDONE, State.POSSIBLE_DUPLICATE})
"""States that wait for a person's decision."""
SETTLED = frozenset({State.BOOKED, State.IGNORED, State.WRITE_OFF})
_ROW_COLUMNS = [field.name for field in fields(BankRow)]
_COLUMNS = ["id", "state", "settled_batch", "similar_id", *_ROW_COLUMNS]
_NAMES, _MARKS = ", ".join(_COLUMNS), ", ".join("?" * len(_COLUMNS))
_UPDATES = ", ".join(f"{name} = excluded.{name}" for name in _COLUMNS[1:])
_UPSERT = f"INSERT INTO bank_entries ({_NAMES}) VALUES ({_MARKS}) ON CONFLICT (id) DO UPDATE SET {_UPDATES}"  # noqa: E501, S608 - no input in it


@dataclass(frozen=True, slots=True)
class Entry:
    """A stored bank row, cash payment or write-off, with its booking."""

    id: int
    state: State
    payment: Payment
    similar_id: int | None = None
    """The entry that this one may duplicate."""

    @property
    def row(self) -> BankRow:
        """The row as the bank gave it."""
        return self.payment.row

    @property
    def label(self) -> str:
        """The id as users see and type it."""
        return f"E{self.id}"

    @property
    def type(self) -> EntryType:
        """Whether this is a write-off, cash, or a payment through the bank; also if undone."""
        if self.row.text == WRITTEN_OFF and not self.row.place:
            return EntryType.WRITE_OFF
        return EntryType.CASH if self.is_cash else EntryType.PAYMENT

    @property
    def is_cash(self) -> bool:
        """Whether a member paid or was paid in cash."""
        return self.row.place == CASH

    @property
    def settles_without_money(self) -> bool:
        """Whether this is a write-off that has not been undone."""
        return self.state is State.WRITE_OFF

    @property
    def is_from_bank(self) -> bool:
        """Whether the entry stands for a row of a statement."""
        return self.state not in {State.WRITE_OFF, State.VOID} and not self.is_cash


def select_entries(db: Connection, condition: str = "1") -> dict[int, Entry]:
    """Return the bank entries, cash payments and write-offs by id, in the order of storage.

    Args:
        condition: SQL that selects the entries by their `id`.
    """
    parts: dict[int, dict[str, int]] = defaultdict(dict)
    for entry_id, reference, cents in db.execute(
        "SELECT id, reference, cents FROM"  # noqa: S608 - no input in it
        " (SELECT voucher_id AS id, id AS position, reference, cents FROM valid_entries"
        f" WHERE voucher_id AND type != 'sale') WHERE {condition} ORDER BY position"
    ):
        parts[entry_id][reference] = parts[entry_id].get(reference, 0) - cents
    entries = {}
    query = f"SELECT {_NAMES} FROM voucher_list WHERE {condition}"  # noqa: S608
    for key, state, batch, similar_id, day, *values, is_transfer, balance in db.execute(query):
        details: list[Any] = [*values, bool(is_transfer), balance]
        payment = Payment(
            BankRow(date.fromisoformat(day), *details), tuple(parts[key].items()), batch or ""
        )
        entries[key] = Entry(key, State(state), payment, similar_id)
    return dict(sorted(entries.items()))


def select_booked_on(db: Connection, references: Iterable[str]) -> dict[int, Entry]:
    """Return the entries that are or were booked on any of some payment references."""
    query = "SELECT voucher_id FROM account_entries WHERE reference = ? AND voucher_id"
    ids = {str(key) for reference in references for (key,) in db.execute(query, (reference,))}
    return select_entries(db, f"id IN ({', '.join(ids)})") if ids else {}


def import_payments(db: Connection, payments: Iterable[Payment]) -> None:
    """Store the payments of a folder of format 1."""
    for entry_id, payment in enumerate(payments, 1):
        state = State.BOOKED if payment.parts else State.IGNORED
        entry = Entry(entry_id, state, payment)
        if entry.type is EntryType.WRITE_OFF:
            # Those years were declared with the VAT of their write-offs.
            insert_write_off(db, entry_id, *payment.parts[0], payment.row.day, with_vat=False)
        else:
            save_entry(db, None, entry)


def save_entry(db: Connection, old: Entry | None, new: Entry, *, today: date = date.min) -> None:
    """Store an entry. A changed booking is reversed, on the accounts and in the journal.

    Args:
        today: the day on which a write-off is undone, if that is later than its own.
    """
    if new.type is not EntryType.WRITE_OFF:
        _save_row(db, old, new)
    else:  # It is stored already, and can only be undone.
        reverse_write_off(db, new.id, today)


def _save_row(db: Connection, old: Entry | None, new: Entry) -> None:
    day, *values = astuple(new.row)
    header = new.id, new.state, new.payment.batch or None, new.similar_id
    db.execute("INSERT OR IGNORE INTO vouchers VALUES (?)", (new.id,))
    db.execute(_UPSERT, (*header, str(day), *values))
    postings = _list_postings(new)
    if old and (_list_postings(old), old.payment.parts) == (postings, new.payment.parts):
        return
    # A confirmed refund holds only for the balance that the person saw.
    changed = new.payment.parts + (old.payment.parts if old else ())
    db.executemany("DELETE FROM refunds WHERE reference = ?", [part[:1] for part in changed])
    db.execute("DELETE FROM categories WHERE entry_id = ?", (new.id,))
    reverse_entries(db, new.id, day)
    _reverse_postings(db, new.id, day)
    for reference, cents in new.payment.parts:
        if member := parse_account_reference(reference):
            insert_reference(db, reference, member)
        entry_type = _classify(db, new, reference, cents)
        insert_entries(db, [AccountEntry(entry_type, reference, day, -cents, None, new.id)])
    for debit, credit, cents, name in postings:
        post(db, day, debit, credit, cents, reference=name, source=new.id)
    credit_sellers(db, dict(changed), day, new.id)
    update_write_off_vat(db, dict(changed), day, new.id)


def _classify(db: Connection, entry: Entry, reference: str, cents: int) -> EntryType:
    if entry.is_cash:
        return EntryType.CASH
    # Not every statement gives the reason for a return.
    query = "SELECT 1 FROM sepa_items WHERE (reference, cents) = (?, ?)"
    if entry.row.reason or db.execute(query, (reference, -cents)).fetchone():
        return EntryType.RETURN
    is_ordered = db.execute(query, (reference, cents)).fetchone()
    is_on_account = parse_account_reference(reference) and not is_ordered
    return EntryType.PAYMENT_ON_ACCOUNT if is_on_account else EntryType.PAYMENT


def _reverse_postings(db: Connection, entry_id: int, day: date) -> None:
    """Post the opposite of all that an entry has left in the journal, including its VAT."""
    query = (
        "SELECT min(debit, credit), max(debit, credit), reference,"
        " sum(iif(debit < credit, cents, -cents)) FROM journal WHERE entry_id = ?"
        # The seller's credit also depends on later vouchers, so `credit_sellers` corrects it.
        " AND (reference IS NULL OR 'sellers' NOT IN (debit, credit))"
        # So does the VAT of a write-off, which `update_write_off_vat` corrects.
        " AND NOT (max(debit, credit) = 'write_offs'"
        " AND min(debit, credit) IN ('input_vat', 'output_vat')) GROUP BY 1, 2, 3"
    )
    for debit, credit, reference, cents in db.execute(query, (entry_id,)).fetchall():
        post(db, day, credit, debit, cents, reference=reference, source=entry_id, text=REVERSAL)


def _list_postings(entry: Entry) -> list[tuple[Account, Account, int, str | None]]:
    """Return the journal rows of an entry, each as debit, credit, cents and reference."""
    if entry.state in {State.POSSIBLE_DUPLICATE, State.DUPLICATE, State.VOID}:
        return []
    row, parts = entry.row, entry.payment.parts
    legs: list[tuple[Account, int, str | None]]
    if parts:
        legs = [(Account.MEMBERS, cents, reference) for reference, cents in parts]
    elif entry.state is State.IGNORED:
        other = Account.OTHER_INCOME if row.net_cents > 0 else Account.OTHER_COSTS
        legs = [(other, row.net_cents, None)]
    else:
        legs = [(Account.SUSPENSE, row.net_cents, None)]
    legs.append((Account.BANK_CHARGES, row.cents - sum(cents for _, cents, _ in legs), None))
    debit = Account.CASH if entry.is_cash else Account.BANK
    return [(debit, *credit) for credit in legs if credit[1]]


def select_refunds(db: Connection) -> dict[str, int]:
    """Return the confirmed refunds in cents, by reference."""
    return dict(db.execute("SELECT * FROM refunds").fetchall())


def save_refund(db: Connection, reference: str, cents: int) -> None:
    """Record that a person has confirmed a refund."""
    db.execute("INSERT OR REPLACE INTO refunds VALUES (?, ?)", (reference, cents))
