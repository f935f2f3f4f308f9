"""Bank formats: SEPA files for direct debits and payouts, and statements matched to invoices."""

from gridpact.community.banking.items import (
    BankRow,
    Batch,
    BatchItem,
    OpenItem,
    Payment,
    open_items,
)
from gridpact.community.banking.matching import match
from gridpact.community.banking.sepa import SepaFiles, batch_of, sepa_files
from gridpact.community.banking.statements import read_bank_file

__all__ = [
    "BankRow",
    "Batch",
    "BatchItem",
    "OpenItem",
    "Payment",
    "SepaFiles",
    "batch_of",
    "match",
    "open_items",
    "read_bank_file",
    "sepa_files",
]
