"""The set-offs of past years, for the migration of folders that did not store them.

Releases up to 0.3.2 derived the set-offs at a year's end for the producers' annual statements.
A set-off that has ended since, as when the member paid after all, must stay in its year.
"""

from collections import Counter
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.banking.attempts import drop_withdrawn, sum_underway, trace_attempts
from gridpact.community.banking.set_offs import choose_set_offs
from gridpact.community.database.bank import select_entries
from gridpact.community.database.batches import select_all_batches
from gridpact.community.database.set_offs import AccountView, select_positions

if TYPE_CHECKING:
    from sqlite3 import Connection

ALLOCATIONS_FORMAT = 4
"""The first format that stores allocations."""


def restore_past_set_offs(db: Connection) -> None:
    """Add the allocations that held at the end of a year, and take them back on the next day."""
    first, last = db.execute("SELECT min(day), max(day) FROM journal").fetchone()
    members = [member for (member,) in db.execute("SELECT id FROM members")]
    for year in range(int(first[:4]), int(last[:4])) if first else ():
        end, missing_cents = date(year, 12, 31), Counter[tuple[str, str]]()
        view = AccountView(_sum_sent(db, end), _list_cancelled(db, end), end)
        for debt, credit, cents, _ in choose_set_offs(select_positions(db, members, view), ()):
            missing_cents[debt, credit] += cents
        query = "SELECT debt, credit, cents FROM set_offs WHERE day <= ?"
        for debt, credit, cents in db.execute(query, (str(end),)):
            missing_cents[debt, credit] -= cents
        db.executemany(
            "INSERT INTO allocations SELECT NULL, debit.id, credit.id, ?, ?"
            " FROM account_entries AS debit, account_entries AS credit"
            " WHERE (debit.reference, credit.reference) = (?, ?)"
            " ORDER BY debit.cents DESC, credit.cents LIMIT 1",
            [
                (sign * cents, str(day), *pair)
                for pair, cents in missing_cents.items()
                for sign, day in ((1, end), (-1, date(year + 1, 1, 1)))
                if cents
            ],
        )


def _sum_sent(db: Connection, end: date) -> dict[str, int]:
    """Return the cents that were with the bank on a day, by reference."""
    payments = [entry.payment for entry in select_entries(db).values()]
    batches = drop_withdrawn(select_all_batches(db), payments)
    attempts = trace_attempts(
        (batch for batch in batches if (batch.created or batch.day) <= end),
        (payment for payment in payments if payment.row.day <= end),
    )
    return {reference: sum_underway(own) for reference, own in attempts.items()}


def _list_cancelled(db: Connection, end: date) -> set[str]:
    """Return the references whose latest document up to a day is a cancellation."""
    rows = db.execute(
        "SELECT invoices.reference, cancels, max(invoices.rowid) FROM invoices"
        " JOIN account_entries ON invoice = number WHERE day <= ? GROUP BY invoices.reference",
        (str(end),),
    )
    return {reference for reference, cancels, _ in rows if cancels}
