"""Documents that replace cancelled ones."""

import dataclasses
from functools import cache, partial
from typing import TYPE_CHECKING

from gridpact.community.actions.billing.issuance.member_documents import documents_of
from gridpact.community.actions.billing.issuance.readings_claims import claim_for_replacement
from gridpact.community.billing.bill_items import get_purpose
from gridpact.community.billing.bill_lines import BillLines
from gridpact.community.billing.issue_log import Numbering, list_unreplaced, name_bill
from gridpact.community.billing.office_rows import OfficeRows
from gridpact.community.billing.recipients import (
    list_bill_sources,
)
from gridpact.community.contracts.seller_invoices import SellerInvoices
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.invoicing.types import Document, SetOff
from gridpact.community.invoicing.validation import check_document
from gridpact.community.payments.balances import paid_and_sent

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date


def draft_replacements(
    index: BillLines,
    rows: OfficeRows,
    closed: Mapping[str, Sequence[ClosedBill]],
    period: str,
    issue_date: date,
) -> list[ClosedBill]:
    """Draft a replacement for each cancelled document of a period.

    It has the current energy and address, and the fees and VAT of the period's facts. It keeps the
    payment reference of the cancelled document, so earlier payments count towards it.
    """
    bills = list(_draft(index, rows, closed, period, issue_date))
    successors = {
        document.replaces: document.number
        for bill in (*closed[period], *bills)
        for document in bill.documents
        if document.replaces
    }
    # The other side of a set-off may have been replaced too, earlier or by a later draft.
    for bill in bills:
        bill.documents[:] = [_renew_set_off(document, successors) for document in bill.documents]
    return bills


def _renew_set_off(document: Document, successors: Mapping[str, str]) -> Document:
    if not document.set_off:
        return document
    number = document.set_off.number
    while number in successors:
        number = successors[number]
    return dataclasses.replace(document, set_off=SetOff(number, document.set_off.cents))


def _draft(
    index: BillLines,
    rows: OfficeRows,
    closed: Mapping[str, Sequence[ClosedBill]],
    period: str,
    issue_date: date,
) -> Iterator[ClosedBill]:
    office, people = rows.facts.office, rows.facts.people
    get_numbering = cache(partial(Numbering, office, issue_date))
    seller_invoices = SellerInvoices(rows, period, issue_date)
    for bill, old in list_unreplaced(closed, period):
        member, seller = bill.member, bill.seller
        if member not in people or (seller and seller not in people):
            continue
        invoiced, moved = (
            [line for line in lines if get_purpose(line) == old.purpose]
            for lines in (
                index.list_invoiced(member, period, seller),
                index.list_corrections(member, [period], seller),
            )
        )
        if seller:
            write = partial(seller_invoices.write, people[seller], people[member])
            drafts = write(invoiced + moved)
            # A reference never changes its payee, so such corrections stay on the next invoice.
            if any(draft.is_direct != old.is_direct for draft in drafts):
                drafts, moved = write(invoiced), []
        else:
            cancelled = [
                document
                for other in closed[period]
                for document in other.documents
                if document.reference == old.reference and not document.cancels
            ]
            drafts = documents_of(
                office, people[member], period, invoiced + moved, issue_date, rows, cancelled
            )
        if list_bill_sources(bill) or not seller:
            drafts = [
                claim_for_replacement(office, index, bill, draft, invoiced + moved)
                for draft in drafts
            ]
        numbering = get_numbering(seller)
        sign = 1 if old.kind == "invoice" else -1
        paid_cents, sent_cents = paid_and_sent(office, old.reference)
        sequence = numbering.next_sequence
        documents = [
            dataclasses.replace(
                draft,
                number=numbering.take_number(),
                replaces=old.number,
                paid_cents=sign * paid_cents,
                sent_cents=sign * sent_cents,
                set_off=old.set_off,
                reference=old.reference,
                check_code=old.check_code,
            )
            for draft in drafts
            if draft.purpose == old.purpose
        ]
        for document in documents:  # a payout may have become a repayment, which needs an IBAN
            check_document(document, office.settings.tax)
        name = f"{name_bill(period, seller)}.replaced-{old.number}"
        yield ClosedBill(
            member, sequence, documents, bill.proof, name, moved, source_proofs=bill.source_proofs
        )
