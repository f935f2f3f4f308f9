"""The VAT that the community owes as the buyer under reverse charge.

A credit note states none, so it is neither on the document nor in the stored journal.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.community.database.journal import Account, JournalRow
from gridpact.community.invoicing.types import VatTotal
from gridpact.core.units import floor_divide

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.invoicing.types import Document
    from gridpact.community.settings import Settings

REVERSE_CHARGE_TEXT = "reverse charge"
"""The text of the journal's rows for this VAT."""


def compute_owed_vat(net_cents: int, rate_permille: int) -> int:
    """Return the VAT on a net amount. A half rounds away from zero, so that a reversal is exact.

    >>> compute_owed_vat(50, 190), compute_owed_vat(-50, 190)
    (10, -10)
    """
    cents = floor_divide(abs(net_cents) * rate_permille + 500, 1000)
    return cents if net_cents > 0 else -cents


def add_owed_vat(settings: Settings, document: Document, total: VatTotal) -> VatTotal:
    """Give a purchase under reverse charge the standard rate and its VAT; leave other totals.

    The standard rate is the tax profile's highest on the last day of the credit note's period.
    """
    if total.vat.category != "AE" or document.kind != "self_billed":
        return total
    percents = (
        status.rates[max(starts)]
        for status in settings.general_profile.vat.values()
        if (starts := [start for start in status.rates if start <= document.last_day])
    )
    vat = replace(total.vat, rate_permille=round(10 * max(percents, default=0)))
    return VatTotal(vat, total.net_cents, compute_owed_vat(total.net_cents, vat.rate_permille))


def list_reverse_charges(settings: Settings, document: Document) -> list[VatTotal]:
    """Return a document's purchases under reverse charge; they are negative on a cancellation."""
    return [
        add_owed_vat(settings, document, total).multiply(-1 if document.cancels else 1)
        for total in (document.vat_totals if document.kind == "self_billed" else ())
        if total.vat.category == "AE"
    ]


def derive_postings(settings: Settings, documents: Iterable[Document]) -> Iterator[JournalRow]:
    """Yield the rows that post the owed VAT as output VAT and as input VAT."""
    for document in documents:
        if cents := sum(total.vat_cents for total in list_reverse_charges(settings, document)):
            accounts = Account.INPUT_VAT, Account.OUTPUT_VAT
            debit, credit = accounts if cents > 0 else reversed(accounts)
            day, voucher = document.issued, document.number
            yield JournalRow(
                0, day, debit, credit, abs(cents), voucher, "", "", REVERSE_CHARGE_TEXT
            )
