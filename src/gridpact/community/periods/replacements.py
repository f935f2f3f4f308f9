"""Documents that replace cancelled ones."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING

from gridpact.community.database.invoices import ClosedBill
from gridpact.community.invoicing.validation import check_document
from gridpact.community.membership.directory import read_people
from gridpact.community.payments.balances import paid_and_sent
from gridpact.community.periods.bill_lines import BillLines
from gridpact.community.periods.documents import KINDS, documents_of, list_billed_fees
from gridpact.community.periods.issue_log import Numbering, list_unreplaced, plans
from gridpact.community.periods.payment_terms import apply_payment_terms

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import date

    from gridpact.community.office import Office
    from gridpact.node.storage.store import LedgerStore


def draft_replacements(
    store: LedgerStore, office: Office, period: str, issue_date: date
) -> Iterator[ClosedBill]:
    """Draft a replacement for each cancelled document of a period.

    It has the current energy, address, taxes and fees. It keeps the payment reference of the
    cancelled document, so earlier payments count towards it.
    """
    closed, numbering = plans(office), Numbering(office, issue_date)
    people = {person.id: person for person in read_people(office.folder) if not person.is_forgotten}
    index, billed_fees = BillLines(store, office, closed), list_billed_fees(closed)
    for bill, old in list_unreplaced(closed, period):
        if (member := bill.member) not in people:
            continue
        invoiced, moved = (
            [line for line in lines if KINDS.get(line.kind) == old.kind]
            for lines in (
                index.list_invoiced(member, period),
                index.list_corrections(member, period),
            )
        )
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
            for draft in documents_of(
                office, people[member], period, invoiced + moved, issue_date, billed_fees[member]
            )
            if draft.kind == old.kind
        ]
        documents = apply_payment_terms(documents, office.settings)
        for document in documents:  # a payout may have become a repayment, which needs an IBAN
            check_document(document, office.settings.tax)
        name = f"{period}.replaced-{old.number}"
        yield ClosedBill(
            member, sequence, documents, bill.proof, name, moved, source_proofs=bill.source_proofs
        )
