"""The stored state of each direct debit and payout, with the bank entries that have changed it."""

from collections import defaultdict
from dataclasses import replace
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking.attempts import Attempt, drop_withdrawn, trace_attempts
from gridpact.community.banking.items import BankRow, Payment
from gridpact.community.database.bank import State, select_entries
from gridpact.community.database.batches import select_all_batches

if TYPE_CHECKING:
    from sqlite3 import Connection

_EARLY_FILES = (
    "SELECT file FROM sepa_batches AS batch"
    " JOIN sepa_items AS item ON item.batch_id = batch.id AND item.cents > 0"
    " JOIN account_entries USING (reference)"
    " JOIN bank_entries AS entry ON entry.id = voucher_id"
    " AND entry.cents - charge_cents = item.cents"
    " WHERE entry.day < batch.day AND entry.day >= substr(file, 1, 10) AND file != ''"
    " AND entry.end_to_end_id = '' AND entry.batch_id = '' AND NOT is_transfer"
)
"""SQL for the files in which `find_early_debits` may find a row, or did before it was undone."""


class OrderState(StrEnum):
    """The state of one payment in a SEPA file."""

    WRITTEN = "written"
    BOOKED = "booked"
    RETURNED = "returned"
    NOT_EXECUTED = "not_executed"
    WITHDRAWN = "withdrawn"


class _Outcome(NamedTuple):
    state: OrderState
    booking_id: int | None = None
    return_id: int | None = None


def select_attempts(db: Connection) -> dict[str, list[Attempt]]:
    """Return by reference the orders that the bank has or had, in the order of their files."""
    outcomes, attempts = _select_outcomes(db), defaultdict(list)
    returns = select_entries(db, "id IN (SELECT return_id FROM order_states)")
    for batch in select_all_batches(db):
        for item in batch.items:
            state, booking_id, return_id = outcomes[batch.id, item.reference]
            if state not in {OrderState.NOT_EXECUTED, OrderState.WITHDRAWN}:
                returned = returns[return_id].row if return_id else None
                details = returned, batch.creditor, batch.id, batch.file
                attempts[item.reference].append(
                    Attempt(item, batch.day, bool(booking_id), *details)
                )
    return dict(attempts)


def insert_unexecuted(db: Connection, batch_id: str, reference: str) -> None:
    """Record a person's statement that the bank did not execute one order of a batch."""
    _insert_state(db, batch_id, reference, _Outcome(OrderState.NOT_EXECUTED))


def update_order_states(db: Connection) -> None:
    """Match the changed accounts' bookings to their orders, and store each state that changes."""
    # One booking can show that the bank has executed a withdrawn batch, and so all its orders.
    # Likewise, an early row is judged together with the other rows of its file.
    scope = (
        "SELECT reference FROM changed_references UNION SELECT reference FROM sepa_items"  # noqa: S608
        f" JOIN sepa_batches ON id = batch_id WHERE state = 'withdrawn' OR file IN ({_EARLY_FILES})"
    )
    # The total of a file is booked on its first batch, which may have no changed account.
    batches = select_all_batches(db, f"reference IN ({scope})", with_empty=True)
    if not any(batch.items for batch in batches):
        return
    condition = f"id IN (SELECT voucher_id FROM account_entries WHERE reference IN ({scope}))"  # noqa: S608
    payments = [
        # The label identifies the entry in the result, since rows may be equal.
        Payment(replace(entry.row, place=entry.label), entry.payment.parts, entry.payment.batch)
        for entry in select_entries(db, condition).values()
        if entry.state is State.BOOKED
    ]
    traced = {
        (attempt.batch_id, reference): _Outcome(
            _find_state(attempt), _parse_id(attempt.booking), _parse_id(attempt.returned)
        )
        for reference, own in trace_attempts(drop_withdrawn(batches, payments), payments).items()
        for attempt in own
    }
    stored = _select_outcomes(db)
    for batch in batches:
        unsent = _Outcome(OrderState.WITHDRAWN if batch.is_withdrawn else OrderState.NOT_EXECUTED)
        for key in ((batch.id, item.reference) for item in batch.items):
            if (outcome := traced.get(key, unsent)) != stored.get(key):
                _insert_state(db, *key, outcome)


def _find_state(attempt: Attempt) -> OrderState:
    if attempt.returned:
        return OrderState.RETURNED
    return OrderState.BOOKED if attempt.is_booked else OrderState.WRITTEN


def _parse_id(row: BankRow | None) -> int | None:
    return int(row.place[1:]) if row else None


def _select_outcomes(db: Connection) -> dict[tuple[str, str], _Outcome]:
    rows = db.execute("SELECT batch_id, reference, state, booking_id, return_id FROM orders")
    return {(batch, name): _Outcome(OrderState(state), *ids) for batch, name, state, *ids in rows}


def _insert_state(db: Connection, batch_id: str, reference: str, outcome: _Outcome) -> None:
    query = "INSERT INTO order_states VALUES (NULL, ?, ?, ?, ?, ?)"
    db.execute(query, (batch_id, reference, *outcome))
