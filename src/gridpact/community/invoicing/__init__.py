"""Invoices and credit notes as data, PDF and Factur-X, independent of the ledger and markets."""

from typing import TYPE_CHECKING

from gridpact.community.invoicing.types import (
    Day,
    Document,
    Line,
    Mandate,
    Party,
    Vat,
    round_to_cents,
)
from gridpact.community.invoicing.vat import vat_of
from gridpact.core.lazy_exports import export_lazily

# An auditor may lack the libraries of the PDF writer.
if TYPE_CHECKING:
    from gridpact.community.invoicing.pdf import write_pdf
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = [
    "Day",
    "Document",
    "Line",
    "Mandate",
    "Party",
    "Vat",
    "round_to_cents",
    "vat_of",
    "write_pdf",
]
