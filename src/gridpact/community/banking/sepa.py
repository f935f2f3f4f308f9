"""SEPA export: direct debit and credit transfer files from documents, payments and batches.

This is the entry point for other programs. The office plans its orders in
`community/payments/orders.py`; both apply `sepa_rules.py` and write with `sepa_xml.py`.
"""

import hashlib
import math
from collections import defaultdict
from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime

from stdnum import iban

from gridpact.community.banking.attempts import Attempt, trace_attempts
from gridpact.community.banking.items import (
    Batch,
    BatchItem,
    OpenItem,
    Payment,
    complete_item,
    open_items,
)
from gridpact.community.banking.sepa_rules import (
    Order,
    check_community,
    deduct_underway,
    make_end_to_end_id,
    schedule,
)
from gridpact.community.banking.sepa_xml import (
    SEPA,
    PaymentBlock,
    Scheme,
    Transaction,
    describe_creditor,
    write_message,
)
from gridpact.community.invoicing.types import Document, Party
from gridpact.core.errors import Problem

_RETRIES = {"AM04": math.inf}
"""Only an amount that was returned for insufficient funds is sent again."""


@dataclass(frozen=True, slots=True)
class SepaFiles:
    """The files for the bank; each is empty if it has no transactions."""

    collection: bytes
    payout: bytes
    batches: tuple[Batch, ...]
    """The contents of both files. Store them and pass them in, so that they are not sent again."""
    left_out: tuple[Problem, ...]
    """Amounts that are not in the files, with the reasons."""


def sepa_files(
    community: Party,
    documents: Sequence[Document],
    payments: Sequence[Payment],
    batches: Sequence[Batch],
    created: datetime,
) -> SepaFiles:
    """Write direct debits for members with a mandate, and payouts, for their due dates.

    Nothing is sent twice. A returned amount is sent again after insufficient funds, and otherwise
    only with another mandate or IBAN, as every return costs a fee.

    Args:
        community: with its IBAN, and with a creditor identifier if it collects.
        documents: all documents, as for `match`.
        payments: all booked payments.
        batches: all batches that were sent before.
        created: the community's local time.
    Raises:
        InputError: the community's own data are wrong.
    """
    items = open_items(documents, payments)
    attempts = trace_attempts(complete_creditors(batches, documents), payments)
    # Dates cannot tell these rows from an early booking of the new files, so the ids have to.
    rows = (payment.row for payment in payments if payment.row.day >= created.date())
    orders = _make_orders(items, attempts, {(row.end_to_end_id, row.net_cents) for row in rows})
    transactions, left_out = schedule(community, orders, created.date(), _RETRIES)
    check_community(community, transactions)
    groups: dict[tuple[date, str], list[Transaction]] = defaultdict(list)
    for transaction in transactions:
        groups[transaction.day, transaction.sequence].append(transaction)
    blocks = [
        PaymentBlock(batch_of(created.date(), day, (entry.batch_item for entry in group)), group)
        for (day, _), group in sorted(groups.items())
    ]
    return write_files(community, blocks, created, left_out)


def write_files(
    community: Party,
    blocks: Sequence[PaymentBlock],
    created: datetime,
    left_out: Iterable[Problem],
    scheme: Scheme = SEPA,
) -> SepaFiles:
    """Write the direct debits and the transfers among `blocks` as one message each."""
    creditor = describe_creditor(community)
    batches = (replace(block.batch, created=created.date()) for block in blocks)
    debits = [block for block in blocks if block.batch.cents > 0]
    transfers = [block for block in blocks if block.batch.cents < 0]
    return SepaFiles(
        write_message(community, debits, created, scheme),
        write_message(community, transfers, created, scheme),
        tuple(replace(batch, creditor=creditor) if batch.cents > 0 else batch for batch in batches),
        tuple(left_out),
    )


def complete_creditors(batches: Sequence[Batch], documents: Iterable[Document]) -> list[Batch]:
    """Give direct debits without a stored creditor the one that their invoice announced."""
    unknown = {
        batch.items[0].reference for batch in batches if batch.creditor is None and batch.cents > 0
    }
    invoices = defaultdict(list)
    for document in documents:
        if document.mandate and document.reference in unknown:
            invoices[document.reference].append(document)

    def complete(batch: Batch) -> Batch:
        if batch.creditor is None and batch.cents > 0:
            for invoice in reversed(invoices[batch.items[0].reference]):
                if invoice.issued <= batch.day:
                    return replace(batch, creditor=describe_creditor(invoice.community))
        return batch

    return list(map(complete, batches))


def batch_of(created: date, day: date, items: Iterable[BatchItem]) -> Batch:
    """Return a batch whose id is derived from its items, its date and the day of writing."""
    parts = tuple(items)
    digest = hashlib.sha256(repr((str(created), str(day), parts)).encode()).hexdigest()
    return Batch(f"{day:%Y%m%d}-{digest[:16]}", day, parts)


def _make_orders(
    items: Mapping[str, OpenItem],
    attempts: Mapping[str, Sequence[Attempt]],
    seen: Container[tuple[str, int]],
) -> Iterable[Order]:
    by_mandate: dict[str, list[Attempt]] = defaultdict(list)
    by_account: dict[str, list[Attempt]] = defaultdict(list)
    for reference, stored in attempts.items():
        for attempt in stored:
            sent = complete_item(attempt.item, items.get(reference))
            by_account[sent.iban].append(replace(attempt, item=sent))
            if sent.cents > 0:
                by_mandate[sent.route].append(replace(attempt, item=sent))
    for reference, booked in items.items():
        if (item := deduct_underway(booked, attempts.get(reference, ()))) is None:
            continue
        history, is_reused = by_account[iban.compact(item.member.iban)], False
        if item.open_cents > 0 and (mandate := item.mandate):
            history = [
                attempt
                for attempt in by_mandate[mandate.reference]
                if attempt.item.signed in {None, mandate.signed}
            ]
            is_reused = bool(by_mandate[mandate.reference]) and not history
        is_taken = (make_end_to_end_id(reference), item.open_cents) in seen
        yield Order(
            item=item,
            history=history,
            end_to_end_id=make_end_to_end_id(reference, "-R1" if is_taken else ""),
            reuses_reference=is_reused,
        )
