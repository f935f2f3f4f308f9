"""The outcome of each direct debit and payout that was sent to the bank."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterable, Sequence
    from datetime import date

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


def drop_withdrawn(batches: Sequence[Batch], payments: Iterable[Payment]) -> list[Batch]:
    """Leave out the withdrawn batches, unless a booking shows that the bank executed them."""
    booked = {
        (name, *part)
        for payment in payments
        for name in (payment.batch or payment.row.batch_id, payment.row.end_to_end_id)
        if name
        for part in payment.parts
    }
    return [
        batch
        for batch in batches
        if not batch.is_withdrawn
        or any(
            (name, item.reference, item.cents) in booked
            for item in batch.items
            for name in (batch.id, item.end_to_end_id)
        )
    ]


def trace_attempts(
    batches: Iterable[Batch], payments: Iterable[Payment]
) -> dict[str, list[Attempt]]:
    """Pair each debit or payout sent to the bank with its booking and return, by reference.

    One that is marked as not executed is no attempt, unless the statements show the opposite.
    """
    sent = defaultdict(list)
    for batch in batches:
        for item in batch.items:
            sent[item.reference].append((item, batch))
    bookings = defaultdict(list)
    for payment in payments:
        row = replace(payment.row, batch_id=payment.batch) if payment.batch else payment.row
        for reference, cents in payment.parts:
            bookings[reference].append((row, cents))
    return {reference: _pair(items, bookings[reference]) for reference, items in sent.items()}


def _pair(
    sent: list[tuple[BatchItem, Batch]], bookings: list[tuple[BankRow, int]]
) -> list[Attempt]:
    def take(
        cents: int,
        since: date,
        batch_id: str | None = None,
        *,
        has_id: Callable[[BankRow], bool],
        needs_reason: bool = False,
        excluded_ids: Container[str] = (),
    ) -> BankRow | None:
        fitting = []
        for index, (row, booked_cents) in enumerate(bookings):
            is_own = row.batch_id == batch_id or has_id(row)  # a bank may book early
            is_foreign = row.end_to_end_id in excluded_ids or row.batch_id in excluded_ids
            fits = booked_cents == cents and not is_foreign
            if fits and (is_own or row.day >= since) and (row.reason or not needs_reason):
                fitting.append((not is_own, index))
        return bookings.pop(min(fitting)[1])[0] if fitting else None

    def has_own_id(index: int, row: BankRow, *, is_return: bool) -> bool:
        """Return whether a row has an item's id, and is too late for an earlier use of that id."""
        name = sent[index][0].end_to_end_id
        earlier = (batch.day for item, batch in sent[:index] if item.end_to_end_id == name)
        is_named = row.end_to_end_id == name != "" and bool(row.reason) == is_return
        return is_named and all(day < row.day for day in earlier)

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
        has_id = partial(has_own_id, index, is_return=False)
        executions.append(take(item.cents, batch.day, batch.id, has_id=has_id, excluded_ids=others))
    attempts = {}
    for (index, (item, batch)), row in zip(order, executions, strict=True):
        # A return can be read before the statement that has its execution.
        since, others = row.day if row else batch.day, ids - {item.end_to_end_id}
        has_id = partial(has_own_id, index, is_return=True)
        returned = take(
            -item.cents, since, has_id=has_id, needs_reason=row is None, excluded_ids=others
        )
        if not is_marked[index] or (row and (returned or _is_execution(row, item, batch))):
            attempts[index] = Attempt(item, batch.day, row is not None, returned, batch.creditor)
    return [attempts[index] for index in sorted(attempts)]


def _is_execution(row: BankRow, item: BatchItem, batch: Batch) -> bool:
    """Return whether a row is certainly the item's, and not the member's own transfer."""
    if row.batch_id == batch.id or (row.mandate_id and row.mandate_id == item.route):
        return True
    return bool(row.end_to_end_id) and row.end_to_end_id == item.end_to_end_id


def sum_underway(attempts: Iterable[Attempt]) -> int:
    """Return the cents that were sent to the bank and are not booked yet."""
    return sum(attempt.item.cents for attempt in attempts if not attempt.is_booked)


def underway(
    reference: str, batches: Iterable[Batch], payments: Iterable[Payment]
) -> tuple[list[tuple[date, int]], dict[str, str]]:
    """Return a reference's transactions that are not booked yet, and its returns.

    Returns:
        The execution date and cents of each transaction that is not booked yet, and a text for
        each mandate or IBAN that was used. The text describes the return that stops `sepa_files`
        from using it again for this reference; it is empty if there was none.
    """
    attempts = trace_attempts(batches, payments).get(reference, [])
    stopped = {}
    for attempt in attempts:
        stopped[attempt.item.route] = ""
        if (row := attempt.returned) and row.reason != "AM04":
            event = f"came back on {row.day} {row.reason}".strip()
            remedy = "ask the member to pay by transfer, or use another mandate or IBAN"
            stopped[attempt.item.route] = f"{event}; {remedy}"
    pending = [(attempt.day, attempt.item.cents) for attempt in attempts if not attempt.is_booked]
    return pending, stopped
