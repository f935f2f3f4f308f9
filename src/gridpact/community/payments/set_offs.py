"""The set-off of a member's credits against its debts, derived from the entries of its account.

A payment stays booked on the reference that it names. Any excess, like any negative correction,
then settles the debt that has been open longest. Nothing of this is stored, so a payment that is
undone or returned takes its set-off with it.
"""

from __future__ import annotations

import math
from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.invoicing.references import parse_issuer

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gridpact.community.invoicing.types import Document


class Position(NamedTuple):
    """The amount of one payment reference that is free to be set off."""

    reference: str
    cents: int
    """Positive if the member owes it."""
    document: Document
    """The latest document with the reference."""
    day: date
    """The day on which the amount last grew."""


class Transfer(NamedTuple):
    """An amount that one reference of an account pays for another."""

    debt: str
    credit: str
    cents: int
    day: date


def find_account(document: Document) -> tuple[str, str]:
    """Return the two parties of a document: its member, and its seller or "" for the community."""
    return document.member.id, parse_issuer(document.number)


def list_brought_forward(documents: Iterable[Document]) -> list[Transfer]:
    """Return the transfers by which documents have taken over earlier amounts."""
    return [
        Transfer(amount.reference, document.reference, amount.cents, document.issued)
        for document in documents
        for amount in (*(document.brought_forward or ()), *document.write_off_changes)
    ]


def compute_free_cents(open_cents: int, sent_cents: int, written_off_cents: int) -> int:
    """Return the part of an open amount that can be set off."""
    cents = open_cents - sent_cents
    # A transaction at the bank may still fail, so nothing that it would leave over counts yet.
    if cents * sent_cents < 0:
        return 0
    # A debt that was written off was never received, and so pays nothing.
    return cents if cents > 0 else min(0, cents + max(0, written_off_cents))


def find_posting(
    postings: Mapping[tuple[str, bool], tuple[int, date]], document: Document, cents: int
) -> tuple[float, date]:
    """Return the id and day of the posting by which an open amount last grew; a draft's is last.

    Args:
        postings: the latest debit (True) and credit (False) of each reference.
    """
    # A document that lowers a write-off can be due although all its postings are credits.
    keys = (document.reference, cents > 0), (document.reference, cents < 0)
    return postings.get(keys[0]) or postings.get(keys[1]) or (math.inf, document.issued)


def set_off(positions: Iterable[Position]) -> list[Transfer]:
    """Settle the debts of each account with its credits.

    Args:
        positions: in the order in which they arose. A new one thus never changes earlier set-offs.
    """
    debts, rest_cents = [], {}
    credits_by_account = defaultdict(list)
    for position in positions:
        rest_cents[position.reference] = abs(position.cents)
        if position.cents > 0:
            debts.append(position)
        elif position.cents < 0:
            credits_by_account[find_account(position.document)].append(position)
    transfers = []
    for debt in debts:
        for credit in credits_by_account[find_account(debt.document)]:
            cents = min(rest_cents[debt.reference], rest_cents[credit.reference])
            if cents and not _move_separately(debt.document, credit.document):
                rest_cents[debt.reference] -= cents
                rest_cents[credit.reference] -= cents
                day = max(debt.day, credit.day)
                transfers.append(Transfer(debt.reference, credit.reference, cents, day))
    return transfers


def sum_transfers(transfers: Iterable[Transfer]) -> dict[str, int]:
    """Return the cents that are set off by reference, positive like a payment by the member."""
    cents: dict[str, int] = defaultdict(int)
    for transfer in transfers:
        cents[transfer.debt] += transfer.cents
        cents[transfer.credit] -= transfer.cents
    return dict(cents)


def _move_separately(debt: Document, credit: Document) -> bool:
    """Return whether these are an invoice and a credit note that are each paid as announced.

    That ends if one of the two was overdue when the other was issued.
    """
    is_pair = (debt.kind, credit.kind) == ("invoice", "self_billed")
    return is_pair and debt.due >= credit.issued and credit.due >= debt.issued
