"""Invoices and credit notes as data, PDF and Factur-X, independent of the ledger and markets."""

from typing import TYPE_CHECKING

from gridpact.community.invoicing.types import (
    Day,
    Document,
    Line,
    Mandate,
    Party,
    Vat,
    VatTotal,
    round_to_cents,
)
from gridpact.community.invoicing.vat import vat_of

if TYPE_CHECKING:
    from gridpact.community.invoicing.pdf import write_pdf
else:

    def __getattr__(name: str) -> object:
        """Import the PDF writer on first use, since an auditor may lack its libraries."""
        if name != "write_pdf":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from gridpact.community.invoicing.pdf import write_pdf

        return write_pdf


__all__ = [
    "Day",
    "Document",
    "Line",
    "Mandate",
    "Party",
    "Vat",
    "VatTotal",
    "round_to_cents",
    "vat_of",
    "write_pdf",
]
