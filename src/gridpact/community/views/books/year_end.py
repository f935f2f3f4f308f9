"""The set-offs as they stood at the end of a year, which later entries do not change."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.community.banking.attempts import sum_underway, trace_attempts
from gridpact.community.database.journal import CORRECTION, Account
from gridpact.community.payments.set_offs import (
    Position,
    compute_free_cents,
    find_posting,
    list_brought_forward,
    set_off,
    sum_transfers,
)

if TYPE_CHECKING:
    from gridpact.community.views.books.records import Records


def sum_set_offs(records: Records, year: int) -> dict[str, int]:
    """Return the cents set off up to a year's end by reference, positive like a member's payment.

    This applies the rules of `derive_transfers` to the journal, which a year's lock protects.
    """
    issued = [document for _, _, document in records.payable if document.issued.year <= year]
    moves = list_brought_forward(issued)
    open_cents = Counter({name: -cents for name, cents in sum_transfers(moves).items()})
    written_off: Counter[str] = Counter()
    postings = {}
    for row in sorted(row for row in records.journal if row.reference and row.day.year <= year):
        open_cents[row.reference] += row.change_of(Account.MEMBERS)
        written_off[row.reference] += row.change_of(Account.WRITE_OFFS)
        if not row.change_of(Account.SET_OFFS) and row.text != CORRECTION:
            postings[row.reference, row.debit == Account.MEMBERS] = row.id, row.day
    attempts = trace_attempts(
        (batch for batch in records.batches if (batch.created or batch.day).year <= year),
        (payment for payment in records.payments if payment.row.day.year <= year),
    )
    positions = []
    for reference, document in {document.reference: document for document in issued}.items():
        sent_cents = sum_underway(attempts.get(reference, ()))
        cents = compute_free_cents(open_cents[reference], sent_cents, written_off[reference])
        if cents and not document.cancels:
            positions.append(Position(reference, cents, document, document.issued))
    positions.sort(key=lambda item: find_posting(postings, item.document, item.cents)[0])
    return sum_transfers([*moves, *set_off(positions)])
