"""Translatable names of accounts, states and kinds."""

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from gridpact.community.database.accounts import EntryType
from gridpact.community.database.journal import CORRECTION, REVERSAL, Account
from gridpact.community.database.opening_balances import OPENING_BALANCE
from gridpact.community.database.shares import EARLIER_SHARE, REPAYMENT, SHARE
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from gridpact.community.database.bank import Entry
    from gridpact.community.views.books.invoice_list import InvoiceRow
    from gridpact.community.views.books.statements import StatementLine

SHARES = Message("Cooperative shares")
ACCOUNTS = {
    Account.BANK: Message("Bank account"),
    Account.CASH: Message("Cash"),
    Account.MEMBERS: Message("Members' accounts"),
    Account.ENERGY_SALES: Message("Energy sold"),
    Account.ENERGY_PURCHASES: Message("Energy bought"),
    Account.FEES: Message("Fees"),
    Account.OUTPUT_VAT: Message("Output VAT"),
    Account.INPUT_VAT: Message("Input VAT"),
    Account.BANK_CHARGES: Message("Bank charges"),
    Account.WRITE_OFFS: Message("Write-offs"),
    Account.OTHER_INCOME: Message("Other income"),
    Account.OTHER_COSTS: Message("Other costs"),
    Account.SUSPENSE: Message("Suspense account"),
    Account.SET_OFFS: Message("Set-offs"),
    Account.NEUTRAL: Message("Neutral entries"),
    Account.SELLERS: Message("Still to collect for sellers"),
    Account.SHARES: SHARES,
    Account.RETAINED_RESULT: Message("Result of earlier years"),
}
KINDS = {
    "invoice": Message("Invoice"),
    "credit_note": Message("Credit note"),
    "cancellation": Message("Cancellation", context="document"),
    "payment": Message("Your payment"),
    "payout": Message("Paid to you"),
    "return": Message("Returned by the bank"),
    "set_off": Message("Set-off"),
    "write_off": Message("Write-off"),
    "sales": Message("Collected for your sales"),
    "opening_balance": Message("Balance from the previous program"),
    "share": Message("Cooperative share"),
    "repayment": Message("Repayment of shares"),
}
POSTINGS = {
    "set_off": KINDS["set_off"],
    "write_off": KINDS["write_off"],
    "sales": Message("Collected for a seller"),
}
"""The postings that move no money, as the office's journal names them."""
JOURNAL_TEXTS = {
    REVERSAL: Message("Reversal"),
    CORRECTION: Message("Correction"),
    OPENING_BALANCE: KINDS["opening_balance"],
    SHARE: KINDS["share"],
    EARLIER_SHARE: Message("Shares that were paid earlier"),
    REPAYMENT: KINDS["repayment"],
    "reverse charge": Message("VAT owed under reverse charge"),
}
"""The texts that the journal stores, which are English keys."""
STATES = {
    "paid": Message("paid"),
    "written_off": Message("rest written off"),
    "open": Message("open"),
    "overdue": Message("overdue"),
    "under_way": Message("in a bank file"),
    "overpaid": Message("overpaid"),
    "cancelled": Message("cancelled"),
    "awaiting_replacement": Message("awaiting replacement"),
    "income": Message("income"),
    "cost": Message("cost"),
    "neutral": Message("neutral"),
    "unassigned": Message("unassigned"),
    "possible_duplicate": Message("possible duplicate"),
    "reversed": Message("reversed"),
}
CARRY_FORWARD = Message("Balances brought forward")
SALES = Message("Sales proceeds")
ON_ACCOUNT = Message("Payment on account")
SELLERS_INVOICE = Message("Invoice in a seller's name")
VAT_SIDES = {"sales": Message("Sales"), "purchases": Message("Purchases")}
VAT_CATEGORIES = {
    "S": Message("taxable (S)"),
    "E": Message("exempt (E)"),
    "AE": Message("reverse charge (AE)"),
    "O": Message("outside the scope of VAT (O)"),
}

AMOUNT, DATE, STATE, TEXT = Message("Amount"), Message("Date"), Message("State"), Message("Text")
CATEGORY, DESCRIPTION = Message("Category"), Message("Description")
DOCUMENT, MEMBER, VOUCHER = Message("Document"), Message("Member"), Message("Voucher")
NET, VAT, TOTAL, RATE = Message("Net"), Message("VAT"), Message("Total"), Message("VAT rate")
OPENING, CLOSING = Message("Opening balance"), Message("Closing balance")
DEBIT, CREDIT = Message("Debit"), Message("Credit")
DUE, OPEN = Message("Due"), Message("Open", context="unpaid amount")
PERIOD, REFERENCE = Message("Period"), Message("Reference")


def name_row(row: InvoiceRow | StatementLine, kinds: Mapping[str, Message] = KINDS) -> Message:
    """Return the kind of a document or payment, as lists and account statements name it."""
    if row.bills_penalties and row.kind != "cancellation":
        return Message("Penalties", context="document")
    return kinds[row.kind]


def name_booking(entry: Entry) -> Message:
    """Return how an entry settles the documents on which it is booked."""
    by_type = {EntryType.WRITE_OFF: Message("Written off"), EntryType.CASH: Message("Cash")}
    return by_type.get(entry.type, Message("Returned") if entry.row.reason else Message("Booked"))


def describe_unpaid(entries: Iterable[tuple[Entry, int]], currency: str) -> Message | None:
    """Tell a member what part of a document its entries have settled without money, if any."""
    parts = [cents for entry, cents in entries if entry.settles_without_money]
    if not any(parts):  # A correction may have lowered it to zero.
        return None
    amount = Money(abs(sum(parts)) * NANO_PER_CENT, currency)
    return Message("{amount} was written off", amount=amount)
