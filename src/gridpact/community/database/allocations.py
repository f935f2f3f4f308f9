"""Allocations, which store how many cents of one entry settle another.

They are chosen at the end of the transaction that changes an account, and never when it is read.
An allocation is taken back by a second one with negative cents.
"""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.database.orders import update_order_states
from gridpact.community.database.set_offs import plan_set_offs
from gridpact.core.errors import invariant

if TYPE_CHECKING:
    from sqlite3 import Connection

    from gridpact.community.banking.set_offs import SetOff

OpenEntries = defaultdict[str, dict[int, int]]
"""The open cents by payment reference and the entry's id; positive if the member owes them."""
_INSERT = "INSERT INTO allocations VALUES (NULL, ?, ?, ?, ?)"


def settle_accounts(db: Connection, first_day: date = date.min) -> None:
    """Bring the SEPA orders and the allocations of the changed accounts up to date.

    Args:
        first_day: the earliest date of an allocation, which keeps it out of a locked year.
    """
    if not db.execute("SELECT 1 FROM changed_accounts").fetchone():
        return
    update_order_states(db)  # Amounts that are with the bank cannot be set off.
    _allocate_reversals(db, first_day)
    members = [member for (member,) in db.execute("SELECT member_id FROM changed_accounts")]
    changes = plan_set_offs(db, members)
    for change in changes:
        if change.cents < 0:
            _release(db, change, first_day)
    entries: OpenEntries = defaultdict(dict)
    days = {}
    for entry_id, reference, cents, day in db.execute(
        "SELECT id, reference, open_cents, day FROM open_entries"
        " WHERE reference IN changed_references AND open_cents ORDER BY id"
    ):
        entries[reference][entry_id], days[entry_id] = cents, day
    for own in entries.values():
        for debit_id, credit_id, cents in _pair(own, own, sum(map(abs, own.values()))):
            day = max(days[debit_id], days[credit_id], str(first_day))
            db.execute(_INSERT, (debit_id, credit_id, cents, day))
    for change in changes:
        if change.cents > 0:
            _set_off(db, change, entries, first_day)
    db.execute("DELETE FROM changed_accounts")


def _allocate_reversals(db: Connection, first_day: date) -> None:
    """Reopen what each undone entry has settled, and let its reversal settle it instead."""
    for entry_id, original_id, cents, day in db.execute(
        "SELECT id, reverses, cents, max(day, ?) FROM open_entries"
        " WHERE reverses AND reference IN changed_references AND open_cents",
        (str(first_day),),
    ).fetchall():
        db.execute(
            "INSERT INTO allocations"
            " SELECT NULL, debit_id, credit_id, -sum(cents), max(:day, max(day)) FROM allocations"
            " WHERE debit_id = :id OR credit_id = :id"
            " GROUP BY debit_id, credit_id HAVING sum(cents)",
            {"id": original_id, "day": day},
        )
        pair = (entry_id, original_id) if cents > 0 else (original_id, entry_id)
        db.execute(_INSERT, (*pair, abs(cents), day))


def _release(db: Connection, change: SetOff, first_day: date) -> None:
    """Take back a part of the set-off between two references, the newest allocation first."""
    query = "SELECT max(day) FROM account_entries WHERE reference IN (?, ?)"
    (entry_day,) = db.execute(query, change[:2]).fetchone()
    day, rest_cents = max(entry_day, str(change.day), str(first_day)), -change.cents
    for debit_id, credit_id, cents in db.execute(
        "SELECT debit_id, credit_id, sum(cents) FROM set_offs WHERE (debt, credit) = (?, ?)"
        " GROUP BY debit_id, credit_id ORDER BY min(id) DESC",
        change[:2],
    ).fetchall():
        if released_cents := min(cents, rest_cents):
            db.execute(_INSERT, (debit_id, credit_id, -released_cents, day))
            rest_cents -= released_cents


def _set_off(db: Connection, change: SetOff, entries: OpenEntries, first_day: date) -> None:
    # An amount that was released in January cannot have settled something else in December.
    (released,) = db.execute(
        "SELECT max(day) FROM allocations WHERE cents < 0"
        " AND (debit_id IN (SELECT id FROM account_entries WHERE reference = ?)"
        " OR credit_id IN (SELECT id FROM account_entries WHERE reference = ?))",
        change[:2],
    ).fetchone()
    day = max(released or "", str(change.day), str(first_day))
    pairs = _pair(entries[change.debt], entries[change.credit], change.cents)
    invariant(sum(cents for *_, cents in pairs) == change.cents, "a set-off exceeds its entries")
    db.executemany(_INSERT, [(*pair, day) for pair in pairs])


def _pair(
    debits: dict[int, int], credits_: dict[int, int], max_cents: int
) -> list[tuple[int, int, int]]:
    """Deduct open entries from each other, the oldest first, and return their ids and the cents."""
    pairs = []
    for debit_id in list(debits):
        for credit_id in list(credits_):
            if (cents := min(debits[debit_id], -credits_[credit_id], max_cents)) > 0:
                debits[debit_id] -= cents
                credits_[credit_id] += cents
                max_cents -= cents
                pairs.append((debit_id, credit_id, cents))
    return pairs
