"""The VAT within an amount of a document that will never be paid."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.invoicing.types import VatTotal
from gridpact.core.units import floor_divide

if TYPE_CHECKING:
    from gridpact.community.invoicing.types import Document


def split_write_off(document: Document, cents: int) -> list[VatTotal]:
    """Divide a write-off among a document's VAT rates, in proportion to their gross amounts.

    Only rates above zero are returned. An overpayment, and anything beyond the total, has no VAT.

    Args:
        cents: the amount that is written off; positive if the member owed it.
    Returns:
        the amounts by which the document's totals fall.
    """
    total_cents = document.total_cents
    lost_cents = min(document.sign * cents, total_cents, key=abs)
    if document.organiser or document.sign * cents * total_cents <= 0:
        return []
    parts, running_cents, assigned_cents = [], 0, 0
    for total in document.vat_totals:
        # Rounding the running sum makes the parts add up to the write-off.
        running_cents += total.net_cents + total.vat_cents
        gross_cents = _round(running_cents * abs(lost_cents), abs(total_cents)) - assigned_cents
        assigned_cents += gross_cents
        rate = total.vat.rate_permille
        if rate and gross_cents:
            vat_cents = _round(gross_cents * rate, 1000 + rate)
            parts.append(VatTotal(total.vat, gross_cents - vat_cents, vat_cents))
    return parts


def _round(numerator: int, denominator: int) -> int:
    """Divide by a positive number, rounding a half away from zero."""
    quotient = floor_divide(2 * abs(numerator) + denominator, 2 * denominator)
    return quotient if numerator >= 0 else -quotient
