"""The outcome of each direct debit and payout that was sent to the bank."""

from collections import defaultdict
from dataclasses import dataclass, field, replace
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.banking.batch_groups import BatchGroups
from gridpact.community.banking.early_debits import find_early_debits

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Sequence

    from gridpact.community.banking.early_debits import EarlyDebits
    from gridpact.community.banking.items import BankRow, Batch, BatchItem, Creditor, Payment


@dataclass(frozen=True, slots=True)
class Attempt:
    """One direct debit or payout that was sent to the bank, and its outcome on the statements."""

    item: BatchItem
    day: date
    """Requested date of execution."""
    is_booked: bool
    returned: BankRow | None = None
    """The statement row that returned the payment; None if it was not returned."""
    creditor: Creditor | None = None
    """The creditor of a direct debit, if it is known."""
    batch_id: str = field(default="", compare=False)
    file: str = field(default="", compare=False)
    """The name of the SEPA file."""
    booking: BankRow | None = field(default=None, compare=False)
    """The statement row that has executed the payment; only `trace_attempts` sets it."""


def drop_withdrawn(batches: Sequence[Batch], payments: Iterable[Payment]) -> list[Batch]:
    """Leave out the withdrawn batches, unless a booking shows that the bank executed them."""
    bookings = _index_bookings(payments, batches)
    return [
        batch
        for batch in batches
        if not batch.is_withdrawn
        or any(
            cents == item.cents and (row.batch_id == batch.id or _has_own_id(row, item, batch))
            for item in batch.items
            for row, cents in bookings[item.reference]
        )
    ]


def trace_attempts(
    batches: Iterable[Batch], payments: Iterable[Payment]
) -> dict[str, list[Attempt]]:
    """Pair each debit or payout sent to the bank with its booking and return, by reference.

    One that is marked as not executed is no attempt, unless the statements show the opposite.
    """
    sent, batches = defaultdict(list), list(batches)
    for batch in batches:
        for item in batch.items:
            sent[item.reference].append((item, batch))
    bookings = _index_bookings(payments, batches)
    early = find_early_debits(batches, bookings)
    return {name: _pair(items, bookings[name], early) for name, items in sent.items()}


def _index_bookings(
    payments: Iterable[Payment], batches: Iterable[Batch]
) -> defaultdict[str, list[tuple[BankRow, int]]]:
    bookings, groups = defaultdict(list), BatchGroups(batches)
    for payment in payments:
        row = replace(payment.row, batch_id=payment.batch) if payment.batch else payment.row
        for reference, cents in payment.parts:
            # The id of a file's first batch also stands for the whole file.
            batch_id = groups.locate(row.batch_id, reference)
            own = row if batch_id == row.batch_id else replace(row, batch_id=batch_id)
            bookings[reference].append((own, cents))
    return bookings


def _pair(
    sent: list[tuple[BatchItem, Batch]], bookings: list[tuple[BankRow, int]], early: EarlyDebits
) -> list[Attempt]:
    def take(
        item: BatchItem,
        batch: Batch,
        since: date,
        excluded_ids: Container[str],
        *,
        is_return: bool = False,
        needs_reason: bool = False,
    ) -> BankRow | None:
        fitting = []
        for index, (row, cents) in enumerate(bookings):
            if cents != (-item.cents if is_return else item.cents):
                continue
            is_foreign = row.end_to_end_id in excluded_ids or row.batch_id in excluded_ids
            if is_foreign or _is_own_transfer(row, item, batch):
                continue
            # A bank may book early, so a row with the payment's ids need not wait for `since`.
            is_own = bool(row.reason) == is_return and _has_own_id(row, item, batch)
            is_own |= not is_return and row.batch_id == batch.id
            is_early = not is_return and row in early.get((batch.id, item.reference), ())
            if (is_own or is_early or row.day >= since) and (row.reason or not needs_reason):
                # After an early debit, a row on the due date is its retry or a transfer.
                fitting.append((not is_own, row.day if is_early else date.max, index))
        return bookings.pop(min(fitting)[-1])[0] if fitting else None

    # An item that is marked as not executed gets only the rows that its repetition leaves.
    is_marked = [item.reference in batch.unexecuted for item, batch in sent]
    order = sorted(enumerate(sent), key=lambda pair: is_marked[pair[0]])
    # A seller's payouts share a reference and may have equal amounts, so the ids tell them apart.
    ids = {item.end_to_end_id for item, _ in sent} - {""}
    batch_ids = {batch.id for _, batch in sent}
    # Executions are paired first, so that a refund is not mistaken for the return of a debit.
    executions = []
    for index, (item, batch) in order:
        others = (ids | batch_ids) - {item.end_to_end_id, batch.id}
        if is_marked[index]:  # Its own row comes before a transfer by the member.
            own = [booking for booking in bookings if _is_execution(booking[0], item, batch)]
            rest = [booking for booking in bookings if not _is_execution(booking[0], item, batch)]
            bookings[:] = own + rest
        executions.append(take(item, batch, batch.day, others))
    attempts = {}
    for (index, (item, batch)), row in zip(order, executions, strict=True):
        # A return can be read before the statement that has its execution.
        since, others = row.day if row else batch.day, ids - {item.end_to_end_id}
        returned = take(item, batch, since, others, is_return=True, needs_reason=row is None)
        if not is_marked[index] or (row and (returned or _is_execution(row, item, batch))):
            details = returned, batch.creditor, batch.id, batch.file, row
            attempts[index] = Attempt(item, batch.day, row is not None, *details)
    return [attempts[index] for index in sorted(attempts)]


def _is_own_transfer(row: BankRow, item: BatchItem, batch: Batch) -> bool:
    """Return whether the bank says that a row is the member's transfer, and not a direct debit."""
    is_ordered = row.batch_id == batch.id or bool(row.mandate_id)
    return row.is_transfer and item.cents > 0 and row.cents > 0 and not is_ordered


def _has_own_id(row: BankRow, item: BatchItem, batch: Batch) -> bool:
    """Return whether a row has an item's end-to-end id, and can have got it from the item's file.

    The id is usually the payment reference, which members also put on their own transfers.
    """
    if not row.end_to_end_id or row.end_to_end_id != item.end_to_end_id:
        return False
    if _is_own_transfer(row, item, batch):
        return False
    if batch.created is None:
        return row.day >= batch.day
    if row.day == batch.created and item.cents > 0:
        # A transfer of that day may have been deducted from the debit already.
        return row.mandate_id == item.route
    return row.day >= batch.created


def _is_execution(row: BankRow, item: BatchItem, batch: Batch) -> bool:
    """Return whether a row is certainly the item's, and not the member's own transfer."""
    if row.batch_id == batch.id or (row.mandate_id and row.mandate_id == item.route):
        return True
    return _has_own_id(row, item, batch)


def sum_underway(attempts: Iterable[Attempt]) -> int:
    """Return the cents that were sent to the bank and are not booked yet."""
    return sum(attempt.item.cents for attempt in attempts if not attempt.is_booked)
