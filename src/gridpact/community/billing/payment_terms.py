"""How and when a member's documents are paid: netting, later payouts and business days."""

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

from gridpact.community.banking.business_days import choose_execution_day
from gridpact.community.invoicing.types import SetOff

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.invoicing import Document
    from gridpact.community.settings import Settings

PAYOUT_DELAY = timedelta(days=7)
"""Time for the direct debits to be booked and read, if payouts wait for them."""


def apply_payment_terms(documents: Sequence[Document], settings: Settings) -> list[Document]:
    """Return the numbered documents of one bill with the amounts and dates that will be paid.

    Netting sets the smaller total off against both documents when they are issued. Each thus
    states what is really paid for it, and the one remaining payment has a single reference.
    """
    documents = list(documents)
    if settings.netting and [item.purpose for item in documents[:2]] == ["invoice", "self_billed"]:
        first, second = documents[:2]
        if (cents := min(first.due_cents, second.due_cents)) > 0:
            documents[:2] = [
                replace(first, set_off=SetOff(second.number, cents)),
                replace(second, set_off=SetOff(first.number, cents)),
            ]
    return [_set_due_date(document, settings) for document in documents]


def _set_due_date(document: Document, settings: Settings) -> Document:
    """Announce a direct debit or a payout for the day that its SEPA file can have."""
    if document.is_direct or not document.due_cents:
        return document
    due, is_payout = document.due, (document.kind == "invoice") == (document.due_cents < 0)
    if is_payout and settings.payout_after_collection:
        due += PAYOUT_DELAY
    if (document.uses_sepa or document.payout_file) and (is_payout or document.mandate):
        due = choose_execution_day(due, document.issued, is_debit=not is_payout)
    return replace(document, due=due)
