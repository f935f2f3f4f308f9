"""Single direct debits and payouts that the bank left out when it executed their file."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking.attempts import trace_attempts
from gridpact.community.findings import build_stop
from gridpact.community.payments.balances import batches_of, payments_of
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.banking.items import Batch, BatchItem
    from gridpact.community.office import Office


class SentPayment(NamedTuple):
    """A direct debit or payout, and the batch that has it."""

    batch: Batch
    item: BatchItem


def find_unbooked(office: Office, reference: str, file: str, today: date) -> SentPayment:
    """Return a reference's payment that is past its date, and that no statement has booked.

    Args:
        file: the name of its SEPA file; may be empty unless several files have such a payment.
    Raises:
        InputError: there is no such payment, or there are several.
    """
    batches = batches_of(office)
    attempts = trace_attempts(batches, payments_of(office)).get(reference, ())
    # Compared by identity, because a retry's item equals the first one.
    unbooked = {id(a.item) for a in attempts if not (a.is_booked or a.returned)}
    payments = [
        SentPayment(batch, item)
        for batch in batches
        for item in batch.items
        if id(item) in unbooked and file in {"", batch.file}
    ]
    if not payments:
        text = Message(
            "No payment for this document is with the bank. It is booked, marked as not executed, "
            "or in no SEPA file."
        )
        raise build_stop("not_at_bank", [Problem(reference, text)])
    past = [payment for payment in payments if payment.batch.day < today]
    if not past:
        text = Message(
            "The bank may still execute this payment on {day}. Wait for the statement of that day.",
            day=payments[0].batch.day,
        )
        raise build_stop("not_due_yet", [Problem(reference, text)])
    if len(files := dict.fromkeys(payment.batch.file for payment in past)) > 1:
        text = Message(
            "Several files have a payment for this document. Name one of them: {files}.",
            files=", ".join(files),
        )
        raise InputError([Problem(reference, text)])
    return past[0]


def count_unexecuted(office: Office) -> Counter[str]:
    """Count by file the payments that are marked as not executed, and were not booked later."""
    batches = batches_of(office)
    if not any(batch.unexecuted for batch in batches):
        return Counter()
    attempts = trace_attempts(batches, payments_of(office))
    traced = {id(attempt.item) for own in attempts.values() for attempt in own}
    return Counter(b.file for b in batches for item in b.items if id(item) not in traced)
