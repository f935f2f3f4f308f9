"""Bank rows, payments, SEPA batches, and the open items that follow from documents and payments.

Payments and batches are plain data, which the caller stores.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import date
from typing import Literal, NamedTuple

from gridpact.community.invoicing.types import Document, Mandate, Party
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message


@dataclass(frozen=True, slots=True)
class BankRow:
    """One booked movement on the community's account."""

    day: date
    """Booking date."""
    cents: int
    """The amount; positive if the community received it."""
    text: str
    """The bank's whole description: names, IBANs, references."""
    bank_id: str = ""
    """The bank's own transaction id, if the file has one."""
    reason: str = ""
    """ISO 20022 return reason code, such as AM04, or else the bank's own code; may be empty."""
    place: str = field(default="", compare=False)
    """File name and line number of the row, for messages."""
    # The following fields are empty where the file does not give them for certain.
    iban: str = field(default="", compare=False)
    """IBAN of the counterparty, in capitals and without spaces."""
    name: str = field(default="", compare=False)
    """Name of the counterparty."""
    remittance: str = field(default="", compare=False)
    """The payer's own remittance text and structured reference, without any other field."""
    end_to_end_id: str = field(default="", compare=False)
    """End-to-end identification of the SEPA transaction."""
    mandate_id: str = field(default="", compare=False)
    """Mandate reference of a direct debit."""
    batch_id: str = field(default="", compare=False)
    """PmtInfId, or else MsgId, of the SEPA file that ordered the transaction.

    Francs have no such files. There it is the bank's id of the entry that holds the transaction.
    """
    charge_cents: int = field(default=0, compare=False)
    """The part of `cents` that is the bank's charge; never positive."""
    is_transfer: bool = field(default=False, compare=False)
    """Whether the bank's transaction code or type marks the row as a received credit transfer."""
    balance_cents: int | None = field(default=None, compare=False)
    """The account's balance after the row."""

    @property
    def net_cents(self) -> int:
        """The amount without the bank's charge."""
        return self.cents - self.charge_cents


@dataclass(frozen=True, slots=True)
class SkippedRow:
    """A row of a statement that moves no money."""

    place: str
    """File name and line number of the row, for messages."""
    kind: Literal["not_executed", "no_transaction"]
    """Why the row is skipped: its status, or that it is a balance, a footer or a zero amount."""
    text: str
    """The reason and the row's content."""


class Balances(NamedTuple):
    """An account's balance before and after the rows of a statement, as the bank states them."""

    account: str
    """The account, as `ReadOptions.identify` names it."""
    first_day: date
    last_day: date
    opening_cents: int
    closing_cents: int
    opened: date = date.max
    """The date of the opening balance, if the statement has one."""


def date_balances(
    account: str,
    rows: Iterable[BankRow],
    opening_cents: int,
    closing_cents: int,
    closed: date | None = None,
    opened: date | None = None,
) -> list[Balances]:
    """Return balances that span the days of their rows and the closing date, if there are any."""
    # Opening dates cannot order statements: some banks give the first day, others an earlier one.
    if not (days := [day for day in (*(row.day for row in rows), closed) if day]):
        return []
    ends = opening_cents, closing_cents
    return [Balances(account, min(days), max(days), *ends, opened or date.max)]


@dataclass(frozen=True, slots=True)
class Statement:
    """One statement file. Each of its rows is either in `rows` or in `skipped`."""

    name: str
    rows: tuple[BankRow, ...]
    skipped: tuple[SkippedRow, ...] = ()
    balance_checked: bool = False
    """Whether the file has balances, which the rows were verified against."""
    balances: tuple[Balances, ...] = field(default=(), compare=False)
    """The balances of each part of the file that states them."""
    accounts: tuple[str, ...] = field(default=(), compare=False)
    """The account of each row, as in `Balances`."""
    mappings: Mapping[str, str] = field(default_factory=dict, compare=False)
    """The table's columns by the key of its layout, if they are worth remembering."""
    columns: tuple[str, ...] = field(default=(), compare=False)
    """A table's columns, for messages: the date, and the amount or the credit and the debit."""


@dataclass(frozen=True, slots=True)
class Payment:
    """A bank row with the payment references that it pays; `parts` is empty if it pays none."""

    row: BankRow
    parts: tuple[tuple[str, int], ...] = ()
    """Pairs of a payment reference and cents, signed like the row. Any rest is a bank charge."""
    batch: str = ""
    """Id of the batch that the bank booked as this row."""


@dataclass(frozen=True, slots=True)
class BatchItem:
    """One member's part of a batch."""

    reference: str
    cents: int
    """The amount; positive if it is collected from the member, negative if it is paid out."""
    route: str
    """The mandate reference of a direct debit, or the IBAN of a payout."""
    # Earlier versions did not store the following fields. They are left out of `repr`, from which
    # `batch_of` derives an id.
    iban: str = field(default="", compare=False, repr=False)
    """The member's account."""
    signed: date | None = field(default=None, compare=False, repr=False)
    """Date of the mandate's signature; None for a payout."""
    end_to_end_id: str = field(default="", compare=False, repr=False)
    """End-to-end identification of the SEPA transaction."""


@dataclass(frozen=True, slots=True)
class Creditor:
    """The community as a file of direct debits names it."""

    identifier: str
    name: str

    @property
    def identity(self) -> str:
        """The identifier without its business code, which a creditor can change at will."""
        return self.identifier[:4] + self.identifier[7:]


@dataclass(frozen=True, slots=True)
class Batch:
    """Collections or payouts that were sent to the bank, which may book them as one row."""

    id: str
    day: date
    """Requested date of execution."""
    items: tuple[BatchItem, ...]
    file: str = ""
    """Name of the file that holds it."""
    creditor: Creditor | None = field(default=None, compare=False, repr=False)
    """The creditor of direct debits; None for payouts, and in batches of versions before 0.3."""
    unexecuted: tuple[str, ...] = field(default=(), compare=False, repr=False)
    """The references of the items that a person has marked as not executed by the bank."""
    is_withdrawn: bool = field(default=False, compare=False, repr=False)
    """Whether a person has withdrawn its file. All its items are then in `unexecuted`."""
    created: date | None = field(default=None, compare=False, repr=False)
    """The day on which its file was written; None if that is not known."""

    @property
    def cents(self) -> int:
        """Sum of the batch's direct debits (positive) or payouts (negative)."""
        return sum(item.cents for item in self.items)


@dataclass(frozen=True, slots=True, kw_only=True)
class OpenItem:
    """The invoices and credit notes that share one payment reference and are paid together."""

    reference: str
    member: Party
    documents: tuple[str, ...]
    """The numbers of the documents."""
    due: date
    """Due date of the document that is due last."""
    mandate: Mandate | None = None
    owed_cents: int
    """Total of the documents; positive if the member owes it, negative if the community does."""
    paid_cents: int = 0
    """Amount paid so far; positive if the member paid it, negative if the community did."""
    is_sales_account: bool = False
    """Whether the item is the money that an organiser has collected for a seller. It then has no
    documents, so `documents` holds its reference, and `due` is the day of its latest change."""
    balance_type: Literal["", "opening_balance", "payment_on_account", "share", "repayment"] = ""
    """Set for these amounts without a document. `documents` then holds a name for them."""

    @property
    def open_cents(self) -> int:
        """The amount still to be paid; an overpayment reverses its sign."""
        return self.owed_cents - self.paid_cents

    @property
    def valid_number(self) -> str:
        """The latest document that is no cancellation; these alternate with replacements."""
        return self.documents[::2][-1]

    def after(self, cents: int) -> OpenItem:
        """Return a copy of the open item with a further payment added to `paid_cents`."""
        return replace(self, paid_cents=self.paid_cents + cents)


def open_items(
    documents: Iterable[Document], payments: Iterable[Payment] = ()
) -> dict[str, OpenItem]:
    """Total the documents and payments by payment reference, including fully paid references.

    A cancellation belongs to the reference of the document that it cancels.

    Raises:
        InputError: two members share a reference.
    """
    items: dict[str, OpenItem] = {}
    references: dict[str, str] = {}
    problems = []
    for document in documents:
        if not document.number or document.is_direct:  # neither is owed to the community
            continue
        invoice = document.kind == "invoice"
        member = document.buyer if invoice else document.seller
        reference = references.get(document.cancels, document.reference)
        references[document.number] = reference
        before = items.get(reference)
        if before and before.member.id != member.id:
            message = Message(
                "reference {reference} is already used by member {owner}; give the documents of "
                "member {member} a different reference",
                reference=repr(reference),
                owner=before.member.id,
                member=member.id,
            )
            problems.append(Problem(Message("document {number}", number=document.number), message))
            continue
        # A replacement that asks for a transfer withdraws its predecessor's notice of a debit.
        asks_again = invoice and document.replaces and document.due_cents > 0
        items[reference] = OpenItem(
            reference=reference,
            member=member,
            documents=(*(before.documents if before else ()), document.number),
            due=max(document.due, before.due) if before else document.due,
            mandate=document.mandate or (before.mandate if before and not asks_again else None),
            owed_cents=(before.owed_cents if before else 0)
            + (document.owed_cents if invoice else -document.owed_cents),
            paid_cents=(before.paid_cents if before else 0) + document.netted_cents,
        )
    if problems:
        raise InputError(problems)
    return apply_payments(items, payments)


def apply_payments(items: dict[str, OpenItem], payments: Iterable[Payment]) -> dict[str, OpenItem]:
    """Add payments to the open items with their references, in place, and return `items`."""
    for payment in payments:
        for reference, cents in payment.parts:
            if reference in items:
                items[reference] = items[reference].after(cents)
    return items


def complete_item(sent: BatchItem, item: OpenItem | None) -> BatchItem:
    """Fill in the IBAN and mandate date that batch items stored by older releases lack."""
    if sent.iban:
        return sent
    if sent.cents < 0:
        return replace(sent, iban=sent.route)
    if item and item.mandate and item.mandate.reference == sent.route:
        account = "".join(item.member.iban.split()).upper()
        return replace(sent, iban=account, signed=item.mandate.signed)
    return sent
