"""The effects of new documents on earlier amounts of a member's account, with their findings.

A document sets off what is open, its corrections lower a write-off, and its cancellation undoes
one. The rest of issuing knows nothing of these.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.actions.bookings import undo
from gridpact.community.findings import Finding, Level
from gridpact.community.payments.announcements import announce_accounts
from gridpact.community.payments.balances import (
    describe_late_payment,
    list_write_off_labels,
    read_latest_documents,
    read_owners,
    unconfirmed_refunds,
)
from gridpact.community.payments.blocked_debits import DebitForecast
from gridpact.community.payments.write_off_reductions import WrittenOffAmounts
from gridpact.community.periods.payment_terms import apply_payment_terms
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence
    from datetime import date

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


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
