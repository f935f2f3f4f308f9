"""Balances, bank entries and SEPA files as commands and pages read them."""

from gridpact.community.banking.readers.amounts import cents_of
from gridpact.community.banking.readers.options import CHOICES
from gridpact.community.database.journal import Account
from gridpact.community.database.reminders import Reminder
from gridpact.community.database.supplier_prices import SupplierPrices, read_supplier_prices
from gridpact.community.payments.balances import (
    FOLDER,
    Due,
    account_items,
    batches_of,
    booked_until,
    describe_late_payment,
    dues,
    entries_of,
    open_lines,
    unconfirmed_refunds,
)
from gridpact.community.payments.batches import find_batches
from gridpact.community.payments.debit_history import UNKNOWN_REASON
from gridpact.community.payments.direct import DirectItem, read_direct_items
from gridpact.community.payments.held_files import list_bank_files, locate_file

__all__ = [
    "CHOICES",
    "FOLDER",
    "UNKNOWN_REASON",
    "Account",
    "DirectItem",
    "Due",
    "Reminder",
    "SupplierPrices",
    "account_items",
    "batches_of",
    "booked_until",
    "cents_of",
    "describe_late_payment",
    "dues",
    "entries_of",
    "find_batches",
    "list_bank_files",
    "locate_file",
    "open_lines",
    "read_direct_items",
    "read_supplier_prices",
    "unconfirmed_refunds",
]
