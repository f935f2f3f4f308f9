"""The effects of new documents on earlier amounts of a member's account, with their findings.

A document sets off what is open, its corrections lower a write-off, and its cancellation undoes
one. The rest of issuing knows nothing of these.
"""

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

from msgspec import UNSET

from gridpact.community.actions.payments.bookings import undo
from gridpact.community.billing.issue_log import read_documents
from gridpact.community.billing.payment_terms import apply_payment_terms
from gridpact.community.findings import Finding, Level
from gridpact.community.invoicing.types import WriteOffReduction
from gridpact.community.invoicing.write_offs import REMAINDER_MAX_CENTS, limit_cents
from gridpact.community.payments.announcements import announce_accounts
from gridpact.community.payments.bad_debts import describe_late_payment, list_write_off_labels
from gridpact.community.payments.balances import (
    find_account,
    list_items,
    read_latest_documents,
    read_owners,
    sum_write_offs,
    trace_carried,
    unconfirmed_refunds,
)
from gridpact.community.payments.blocked_debits import DebitForecast
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence
    from datetime import date

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing import Document, Line
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


class WrittenOffAmounts:
    """The amounts that were written off and are still unpaid, with the documents that billed them.

    Nobody has paid such an amount, so a correction that lowers it has nothing to refund.
    """

    def __init__(self, office: Office) -> None:
        self._office = office
        self.unpaid_cents: dict[str, int] = {}
        """The written-off cents by payment reference; positive if the buyer owed them."""
        written_off = sum_write_offs(office)
        owners = read_owners(office) if written_off else {}
        members = {owners[reference] for reference in written_off}
        references = [reference for reference, member in owners.items() if member in members]
        documents = {item.reference: item for item in read_documents(office, references)}
        for item in list_items(office, written_off) if written_off else ():
            lost_cents = written_off.get(item.reference, 0)
            # A payment after the write-off shows as an open amount in the other direction.
            cents = limit_cents(lost_cents + item.open_cents, lost_cents)
            if cents and (document := documents.get(item.reference)):
                self.unpaid_cents[item.reference] = document.sign * cents
        accounts = {find_account(documents[name]) for name in self.unpaid_cents}
        self._valid: dict[tuple[str, str], list[Document]] = defaultdict(list)
        for document in documents.values():
            if not document.cancels and (account := find_account(document)) in accounts:
                self._valid[account].append(document)

    def find_unpaid(self, sample: Document, period: str) -> list[Document]:
        """Return the written-off documents that a period's correction may lower, its own first.

        Other periods count too, because their corrections may have settled this one's rows.

        Args:
            sample: any document with the parties and the kind of the correction.
        """
        valid = self._valid[find_account(sample)]
        own = {
            reference
            for document in valid
            if document.kind == sample.kind
            and any(self._find_period(document, line) == period for line in document.lines)
            for reference in trace_carried(self._office, document.reference)
        }
        unpaid = (
            item
            for item in valid
            if item.kind == sample.kind and (cents := self.unpaid_cents.get(item.reference))
            if item.reference in own or abs(cents) > REMAINDER_MAX_CENTS
        )
        return sorted(unpaid, key=lambda item: item.reference not in own)

    def reduce(self, bills: Sequence[ClosedBill]) -> None:
        """State on each numbered draft by how much its corrections lower written-off amounts."""
        for bill in bills if self.unpaid_cents else ():
            for index, draft in enumerate(bill.documents):
                if not draft.is_direct:
                    reductions = tuple(self._take_reductions(draft)) or UNSET
                    bill.documents[index] = replace(draft, write_off_reductions=reductions)

    def _take_reductions(self, draft: Document) -> Iterator[WriteOffReduction]:
        periods = {self._find_period(draft, line) for line in draft.lines}
        for period in sorted(periods - {self._office.settings.period(draft.first_day)}):
            # VAT is rounded per document. With a difference of totals, the amount due is exactly
            # that of a document without these corrections.
            lines = (line for line in draft.lines if self._find_period(draft, line) != period)
            rest = replace(draft, lines=tuple(lines))
            credit_cents = rest.total_cents - draft.total_cents
            for unpaid in self.find_unpaid(draft, period):
                if cents := limit_cents(credit_cents, self.unpaid_cents[unpaid.reference]):
                    self.unpaid_cents[unpaid.reference] -= cents
                    draft, credit_cents = rest, credit_cents - cents
                    yield WriteOffReduction(unpaid.number, unpaid.reference, period, cents)

    def _find_period(self, document: Document, line: Line) -> str:
        return self._office.settings.period(line.first_day or document.first_day)


def add_accounts(office: Office, bills: Sequence[ClosedBill]) -> None:
    """Add the members' accounts and ways to pay to numbered drafts."""
    WrittenOffAmounts(office).reduce(bills)  # This can turn a payout into a debit, so it is first.
    for bill in bills:
        bill.documents[:] = apply_payment_terms(bill.documents, office.settings)
    announce_accounts(office, bills)
    DebitForecast(office).request_transfers(bills)


def changes_earlier_entries(document: Document) -> bool:
    """Return whether issuing a document changes what counts as settled before it."""
    return bool(document.write_off_reductions)


def prepare_cancellation(office: Office, document: Document, key: SigningKey, today: date) -> None:
    """Undo the write-offs on a document that is about to be cancelled."""
    # The cancellation takes back the debt and its VAT, so a write-off would count as a payment.
    if labels := list_write_off_labels(office, document.reference):
        undo(office, labels, key, today)


def check_cancelled_account(office: Office, document: Document) -> Iterator[Finding]:
    """Warn of what `prepare_cancellation` would undo."""
    if list_write_off_labels(office, document.reference):
        text = Message(
            "Cancelling undoes the write-off on this document. If the replacement will not be "
            "paid either, write that off."
        )
        yield Finding("write_off_undone", Level.WARNING, text)


def check_corrected_accounts(
    office: Office, period: str, documents: Iterable[Document]
) -> Iterator[Finding]:
    """Name the write-offs that a period's correction may lower, given a document of each series."""
    written_off = WrittenOffAmounts(office)
    for document in documents:
        for unpaid in written_off.find_unpaid(document, period):
            text = Message(
                "{amount} of {number} ({name}) was written off. If a correction of {period} goes "
                "the other way, it lowers that write-off before any money moves.",
                amount=_to_money(office, written_off.unpaid_cents[unpaid.reference]),
                number=unpaid.number,
                name=unpaid.member.name,
                period=period,
            )
            yield Finding("corrects_write_off", Level.NOTE, text)


def check_draft_accounts(office: Office, drafts: Iterable[Document]) -> Iterator[Finding]:
    """Name the write-offs that the corrections on some drafts lower."""
    if not (reductions := [item for draft in drafts for item in draft.write_off_reductions or ()]):
        return
    written_off, documents = WrittenOffAmounts(office), read_latest_documents(office)
    for item in reductions:
        document = documents[item.reference]
        text = Message(
            "{amount} of {number} ({name}) was written off. The correction of {period} lowers "
            "that write-off by {credit}.",
            amount=_to_money(office, written_off.unpaid_cents[item.reference]),
            number=document.number,
            name=document.member.name,
            period=item.period,
            credit=_to_money(office, item.cents),
        )
        yield Finding("corrects_write_off", Level.NOTE, text)


def check_late_payments(office: Office, bills: Sequence[ClosedBill]) -> Iterator[Finding]:
    """Ask before a draft uses up an overpayment that may be meant for a written-off debt."""
    owners = read_owners(office)
    names = {
        bill.member: d.member.name for bill in bills for d in bill.documents if d.account_cents
    }
    for reference in unconfirmed_refunds(office) if names else ():
        if (name := names.get(owners[reference])) and (
            remedy := describe_late_payment(office, reference)
        ):
            text = Message("{name} has paid more than is open.", name=name)
            yield Finding("paid_after_write_off", Level.CONFIRM, join_messages(" ", text, remedy))


def _to_money(office: Office, cents: int) -> Money:
    return Money(abs(cents) * NANO_PER_CENT, office.settings.currency)
