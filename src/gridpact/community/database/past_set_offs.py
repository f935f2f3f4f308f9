"""The set-offs of past years, for the migration of folders that did not store them.

Releases up to 0.3.2 derived the set-offs at a year's end for the producers' annual statements.
A set-off that has ended since, as when the member paid after all, must stay in its year.
"""

from __future__ import annotations

from collections import Counter
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.banking.attempts import drop_withdrawn, sum_underway, trace_attempts
from gridpact.community.banking.set_offs import Position, Terms, choose_set_offs
from gridpact.community.database.bank import select_entries
from gridpact.community.database.batches import select_all_batches
from gridpact.community.database.invoices import select_bills
from gridpact.community.database.journal import select_latest_postings
from gridpact.community.database.set_offs import compute_free_cents

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from sqlite3 import Connection

ALLOCATIONS_FORMAT = 4
"""The first format that stores allocations."""


def restore_past_set_offs(db: Connection) -> None:
    """Add the allocations that held at the end of a year, and take them back on the next day."""
    first, last = db.execute("SELECT min(day), max(day) FROM journal").fetchone()
    for year in range(int(first[:4]), int(last[:4])) if first else ():
        end = date(year, 12, 31)
        missing_cents = Counter[tuple[str, str]]()
        sent = _sum_sent(db, end)
        # Only members with credit notes get such a statement.
        for (member,) in db.execute(
            "SELECT member_id FROM invoices WHERE issuer = ''"
            " GROUP BY member_id HAVING min(iif(cancels IS NULL, owed_cents, 0)) < 0"
        ).fetchall():
            ranked = sorted(_list_positions(db, member, end, sent), key=lambda pair: pair[0])
            for debt, credit, cents, _ in choose_set_offs([item for _, item in ranked], ()):
                missing_cents[debt, credit] += cents
            for debt, credit, cents in db.execute(
                "SELECT debt, credit, cents FROM set_offs JOIN payment_references"
                " ON reference = debt WHERE member_id = ? AND day <= ?",
                (member, str(end)),
            ):
                missing_cents[debt, credit] -= cents
        for pair, cents in missing_cents.items():
            for day, change_cents in (
                ((end, cents), (date(year + 1, 1, 1), -cents)) if cents else ()
            ):
                db.execute(
                    "INSERT INTO allocations SELECT NULL, debit.id, credit.id, ?, ?"
                    " FROM account_entries AS debit, account_entries AS credit"
                    " WHERE (debit.reference, credit.reference) = (?, ?)"
                    " ORDER BY debit.cents DESC, credit.cents LIMIT 1",
                    (change_cents, str(day), *pair),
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


def _list_positions(
    db: Connection, member: str, end: date, sent: Mapping[str, int]
) -> Iterator[tuple[int, Position]]:
    bills = select_bills(db, member=member, with_proofs=False).values()
    issued = (item for own in bills for bill in own for item in bill.documents)
    documents = {item.reference: item for item in issued if item.issued <= end}
    for reference, balance_cents, lost_cents in db.execute(
        "SELECT reference, sum(iif(debit = 'members', cents, -cents)) +"
        " (SELECT coalesce(sum(cents), 0) FROM account_entries AS entry"
        "  WHERE type = 'brought_forward' AND entry.reference = journal.reference"
        "  AND day <= :end),"
        " sum(cents * ((debit = 'write_offs') - (credit = 'write_offs')))"
        " FROM journal JOIN payment_references USING (reference)"
        " WHERE member_id = :member AND day <= :end GROUP BY reference"
        " HAVING NOT max('sellers' IN (debit, credit))",
        {"member": member, "end": str(end)},
    ):
        cents = compute_free_cents(balance_cents, sent.get(reference, 0), lost_cents)
        document, postings = documents.get(reference), select_latest_postings(db, reference, end)
        if cents and postings and not (document and document.cancels):
            rank, day = postings.get(cents > 0) or postings[cents < 0]
            terms = Terms("invoice", day, day)  # an opening balance
            if document:
                terms = Terms(document.kind, document.issued, document.due)
            yield rank, Position(reference, cents, (member, ""), terms, day)
