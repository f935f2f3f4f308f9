"""Tables of bank entries, of their bookings to payment references, and of confirmed refunds."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import astuple, dataclass, fields, replace
from datetime import date
from enum import StrEnum
from typing import TYPE_CHECKING, Any

from gridpact.community.banking.items import BankRow, Payment
from gridpact.community.database.journal import CORRECTION, REVERSAL, Account, post
from gridpact.community.database.sales import credit_sellers, select_seller
from gridpact.community.database.write_offs import (
    is_taxed,
    register_write_off,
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
_ROW_COLUMNS = [field.name for field in fields(BankRow) if field.name != "is_transfer"]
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
    def is_cash(self) -> bool:
        """Whether a member paid or was paid in cash."""
        return self.row.place == CASH

    @property
    def is_from_bank(self) -> bool:
        """Whether the entry stands for a row of a statement."""
        return self.state not in {State.WRITE_OFF, State.VOID} and not self.is_cash


def select_entries(db: Connection) -> dict[int, Entry]:
    """Return all bank entries, cash payments and write-offs by id, in the order of storage."""
    parts = defaultdict(list)
    for entry_id, reference, cents in db.execute("SELECT * FROM bookings ORDER BY rowid"):
        parts[entry_id].append((reference, cents))
    marks = db.execute("SELECT * FROM bank_transfers")
    entries, transfers = {}, {mark[0] for mark in marks}
    for record in db.execute("SELECT * FROM bank_entries ORDER BY id"):
        values: list[Any] = [
            *(record[name] for name in _ROW_COLUMNS[1:]),
            record["id"] in transfers,
        ]
        row = BankRow(date.fromisoformat(record["day"]), *values)
        payment = Payment(row, tuple(parts[record["id"]]), record["settled_batch"] or "")
        entry = Entry(record["id"], State(record["state"]), payment, record["similar_id"])
        entries[entry.id] = entry
    return entries


def import_payments(db: Connection, payments: Iterable[Payment]) -> None:
    """Store the payments of a folder of format 1."""
    for entry_id, payment in enumerate(payments, 1):
        state = State.BOOKED if payment.parts else State.IGNORED
        if payment.row.text == WRITTEN_OFF and not payment.row.place:
            state = State.WRITE_OFF
        # Those years were declared with the VAT of their write-offs.
        save_entry(db, None, Entry(entry_id, state, payment), with_vat=False)


def save_entry(
    db: Connection, old: Entry | None, new: Entry, *, with_vat: bool = True, today: date = date.min
) -> None:
    """Insert or update an entry. A changed booking is reversed in the journal and posted anew.

    Args:
        with_vat: whether a write-off takes back the VAT that it contains.
        today: the day on which a write-off is changed or reversed, if that is later than its own.
    """
    day, *values, is_transfer = astuple(new.row)
    header = new.id, new.state, new.payment.batch or None, new.similar_id
    db.execute(_UPSERT, (*header, str(day), *values))
    if is_transfer:
        db.execute("INSERT OR IGNORE INTO bank_transfers VALUES (?)", (new.id,))
    postings = _list_postings(new)
    if old and (_list_postings(old), old.payment.parts) == (postings, new.payment.parts):
        return
    # A confirmed refund holds only for the balance that the person saw.
    changed = new.payment.parts + (old.payment.parts if old else ())
    db.executemany("DELETE FROM refunds WHERE reference = ?", [part[:1] for part in changed])
    db.execute("DELETE FROM bookings WHERE entry_id = ?", (new.id,))
    db.execute("DELETE FROM categories WHERE entry_id = ?", (new.id,))
    parts = [(new.id, *part) for part in new.payment.parts]
    db.executemany("INSERT INTO bookings VALUES (?, ?, ?)", parts)
    if old and old.state is State.WRITE_OFF:  # Its month may have been declared or locked since.
        day = max(day, today)
    text = CORRECTION if old and old.state is new.state is State.WRITE_OFF else ""
    _reverse_postings(db, new.id, day, text or REVERSAL)
    for debit, credit, cents, reference in postings:
        post(db, day, debit, credit, cents, reference=reference, source=new.id, text=text)
        if debit is Account.WRITE_OFFS and reference:
            if select_seller(db, reference):  # The loss is the seller's.
                post(db, day, Account.SELLERS, Account.WRITE_OFFS, cents, source=new.id)
            elif with_vat:
                register_write_off(db, new.id, reference)
    credit_sellers(db, dict(changed), day, new.id)
    update_write_off_vat(db, dict(changed), day, new.id)


def lower_write_offs(db: Connection, reference: str, cents: int, sign: int, day: date) -> None:
    """Lower what is written off on a reference, as far as there is any; negative cents raise it.

    An entry that falls to zero stays a write-off, so that it can be raised again.

    Args:
        sign: 1 for the member's debts, and -1 for the community's.
    """
    for old in reversed(select_entries(db).values()):
        parts = dict(old.payment.parts)
        if old.state is not State.WRITE_OFF or sign * parts.get(reference, -sign) < 0:
            continue
        if change_cents := min(cents, sign * parts[reference]):
            cents -= change_cents
            parts[reference] -= sign * change_cents
            payment = Payment(replace(old.row, cents=sum(parts.values())), tuple(parts.items()))
            new = replace(old, payment=payment)
            save_entry(db, old, new, with_vat=is_taxed(db, old.id), today=day)


def _reverse_postings(db: Connection, entry_id: int, day: date, text: str) -> None:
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
        post(db, day, credit, debit, cents, reference=reference, source=entry_id, text=text)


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
    if entry.state is State.WRITE_OFF:
        debit = Account.WRITE_OFFS
    return [(debit, *credit) for credit in legs if credit[1]]


def select_refunds(db: Connection) -> dict[str, int]:
    """Return the confirmed refunds in cents, by reference."""
    return dict(db.execute("SELECT * FROM refunds").fetchall())


def save_refund(db: Connection, reference: str, cents: int) -> None:
    """Record that a person has confirmed a refund."""
    db.execute("INSERT OR REPLACE INTO refunds VALUES (?, ?)", (reference, cents))
