"""Tables of bank entries and of their bookings to payment references."""

from __future__ import annotations

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.banking.items import BankRow, Payment
from gridpact.community.database.journal import Account, post

if TYPE_CHECKING:
    from collections.abc import Sequence
    from sqlite3 import Connection

WRITTEN_OFF = "written off"
"""Text of a payment that no bank has made."""
SCHEMA = """
CREATE TABLE bank_entries (
    id INTEGER PRIMARY KEY,
    day TEXT NOT NULL,
    cents INTEGER NOT NULL,         -- positive: the community received it
    text TEXT NOT NULL,
    bank_id TEXT NOT NULL,
    reason TEXT NOT NULL,
    place TEXT NOT NULL,
    batch_id TEXT UNIQUE REFERENCES sepa_batches
) STRICT;

CREATE TABLE bookings (
    entry_id INTEGER NOT NULL REFERENCES bank_entries,
    reference TEXT NOT NULL REFERENCES payment_references,
    cents INTEGER NOT NULL,
    UNIQUE (entry_id, reference)
) STRICT;

CREATE TABLE refunds (              -- overpayments that a person has released for payout
    reference TEXT PRIMARY KEY REFERENCES payment_references,
    cents INTEGER NOT NULL CHECK (cents > 0)
) STRICT;
"""


def select_payments(db: Connection) -> list[Payment]:
    """Return all bank entries with their bookings, in the order in which they were read."""
    parts = defaultdict(list)
    for entry_id, reference, cents in db.execute("SELECT * FROM bookings ORDER BY rowid"):
        parts[entry_id].append((reference, cents))
    return [
        Payment(BankRow(date.fromisoformat(day), *values), tuple(parts[entry_id]), batch or "")
        for entry_id, day, *values, batch in db.execute("SELECT * FROM bank_entries ORDER BY id")
    ]


def save_payments(db: Connection, payments: Sequence[Payment]) -> None:
    """Store the list of `select_payments` with changed bookings and with new entries at its end."""
    known = select_payments(db)
    for entry_id, payment in enumerate(payments, 1):
        if entry_id > len(known):
            row = payment.row
            values = str(row.day), row.cents, row.text, row.bank_id, row.reason, row.place
            db.execute(
                "INSERT INTO bank_entries VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
                (entry_id, *values, payment.batch or None),
            )
        elif payment.parts == known[entry_id - 1].parts:
            continue
        else:
            _post_payment(db, entry_id, known[entry_id - 1], -1)
            db.execute("DELETE FROM bookings WHERE entry_id = ?", (entry_id,))
        db.executemany(
            "INSERT INTO bookings VALUES (?, ?, ?)", [(entry_id, *part) for part in payment.parts]
        )
        _post_payment(db, entry_id, payment, 1)


def select_refunds(db: Connection) -> dict[str, int]:
    """Return the confirmed refunds in cents, by reference."""
    return dict(db.execute("SELECT * FROM refunds").fetchall())


def _post_payment(db: Connection, entry_id: int, payment: Payment, sign: int) -> None:
    row = payment.row
    money = Account.WRITE_OFFS if row.text == WRITTEN_OFF else Account.BANK
    for reference, cents in payment.parts:
        post(
            db, row.day, money, Account.MEMBERS, sign * cents, reference=reference, source=entry_id
        )
    other = Account.OTHER_INCOME if row.cents > 0 else Account.OTHER_COSTS
    rest_cents = row.cents - sum(cents for _, cents in payment.parts)
    account = Account.BANK_CHARGES if payment.parts else other
    post(db, row.day, money, account, sign * rest_cents, source=entry_id)
