"""Recognition of direct debits that a statement shows before their due date and without ids."""

import re
from collections import Counter, defaultdict
from typing import TYPE_CHECKING

from gridpact.community.banking.items import BankRow

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.banking.items import Batch, BatchItem

EarlyDebits = dict[tuple[str, str], list[BankRow]]
"""The early rows that count as a direct debit, by the id of its batch and its reference."""
DEBIT_WORDS = re.compile(
    r"\b(?:(?:basis|einzel|erst|folge|sammel)?lastschrift(?:einzug|einreichung)?|einzug"
    r"|direct debit|incasso|pr[eé]l[eè]vement)\b",
    re.IGNORECASE,
)
"""Names of a direct debit. A member's transfer "nach Rücklastschrift" has none of them."""


def find_early_debits(
    batches: Sequence[Batch], bookings: Mapping[str, Sequence[tuple[BankRow, int]]]
) -> EarlyDebits:
    """Return the rows that execute a debit early, as opposed to members' own transfers.

    A row qualifies by its mandate or text, or because most debits of its file came on its day.
    A bank credits a file at once, whereas members transfer on days of their own.

    Args:
        bookings: the rows that are booked on each reference, with their cents.
    """
    # A joiner's first debit has a batch of its own, but is collected with the others.
    files: dict[tuple[str, date], list[tuple[Batch, BatchItem]]] = defaultdict(list)
    for batch in batches:
        files[batch.file, batch.day] += ((batch, item) for item in batch.items if item.cents > 0)
    early: EarlyDebits = {}
    for debits in files.values():
        candidates = [
            list(_list_candidates(batch, item, bookings.get(item.reference, ())))
            for batch, item in debits
        ]
        counts = Counter(day for rows in candidates for day in {row.day for row in rows})
        days = {day for day, count in counts.items() if count > max(1, len(debits) // 2)}
        for (batch, item), rows in zip(debits, candidates, strict=True):
            early[batch.id, item.reference] = [
                row
                for row in rows
                if row.day in days or row.mandate_id == item.route or DEBIT_WORDS.search(row.text)
            ]
    return early


def is_early_total(row: BankRow, batch: Batch) -> bool:
    """Return whether a row with a batch's total is called a direct debit, before the due date."""
    if batch.created is None or batch.cents <= 0 or row.is_transfer:
        return False
    return batch.created <= row.day < batch.day and bool(DEBIT_WORDS.search(row.text))


def _list_candidates(
    batch: Batch, item: BatchItem, bookings: Sequence[tuple[BankRow, int]]
) -> Iterator[BankRow]:
    """Yield the rows without ids that have a debit's amount, from its creation to its due date."""
    if batch.created is None or item.reference in batch.unexecuted:
        return
    for row, cents in bookings:
        is_identified = row.end_to_end_id or row.batch_id or row.reason or row.is_transfer
        has_amount = cents == row.net_cents == item.cents
        if has_amount and not is_identified and batch.created <= row.day < batch.day:
            yield row
