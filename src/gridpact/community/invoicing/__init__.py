"""Invoices and credit notes as data, PDF and Factur-X, independent of the ledger and markets."""

from gridpact.community.invoicing.pdf import write_pdf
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
