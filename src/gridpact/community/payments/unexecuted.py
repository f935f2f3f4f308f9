"""Single direct debits and payouts that the bank left out when it executed their file."""

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.findings import build_stop
from gridpact.community.payments.balances import batches_of, read_attempts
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
    attempts = read_attempts(office).get(reference, ())
    unbooked = {sent.batch_id for sent in attempts if not (sent.is_booked or sent.returned)}
    payments = [
        SentPayment(batch, item)
        for batch in batches_of(office)
        if batch.id in unbooked and file in {"", batch.file}
        for item in batch.items
        if item.reference == reference
    ]
    if not payments:
        text = Message(
            "No payment for this document is with the bank. It is booked, marked as not executed, "
            "or in no bank file."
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
    sent = {(order.batch_id, name) for name, own in read_attempts(office).items() for order in own}
    return Counter(
        batch.file for batch in batches for name in batch.unexecuted if (batch.id, name) not in sent
    )
