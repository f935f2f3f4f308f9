"""Cancellation of a document by another one, which has its own number."""

import dataclasses
from typing import TYPE_CHECKING

from msgspec import UNSET

from gridpact.community.actions.billing.issuance.issue import issue_bills, plan_issue
from gridpact.community.actions.billing.issuance.receivables import prepare_cancellation
from gridpact.community.backups.restore import require_confirmed_restore
from gridpact.community.billing.design import apply_design, read_design
from gridpact.community.billing.issue_log import (
    DOCUMENTS,
    Numbering,
    name_bill,
    read_bills,
    read_closed_bills,
    require_issued,
)
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.database.year_lock import require_open_year
from gridpact.community.facts.replacements import record_cancellation
from gridpact.community.modes.lookup import get_mode
from gridpact.community.payments.approvals import has_limit, require_approval
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.keys import closure_key

if TYPE_CHECKING:
    from datetime import date
    from pathlib import Path

    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office, Task
    from gridpact.node.signer.keyfile import SigningKey


def cancel(office: Office, number: str, key: SigningKey, today: date) -> tuple[Path, str]:
    """Cancel a document, or complete its interrupted cancellation.

    Args:
        number: the document's number or payment reference.
    Returns:
        the PDF of the cancellation, and the document's period.
    Raises:
        InputError: there is no such document, it is a cancellation, its member is erased, or a
            close was interrupted.
    """
    require_confirmed_restore(office)
    office.finish(key)
    period, old, document = find_document(office, number)
    closed = {period: read_bills(office, period)}
    old = next(bill for bill in closed[period] if document in bill.documents)  # with its proofs
    name = _name_cancellation(period, old, document)
    bill = next((bill for bill in closed[period] if bill.bill == name), None)
    new_bills, changed = [], {}
    if bill is None:
        _require_parties(office, old, number)
        require_issued(office)
        require_open_year(office.folder, today)
        office.require_node()  # before the member's account changes
        if has_limit(office):
            require_approval(office, key, plan_cancellation(office, number))
        prepare_cancellation(office, document, key, today)
        numbering = Numbering(office, today, old.seller)
        sequence = numbering.next_sequence
        cancellation = draft_cancellation(office, document, numbering.take_number(), today)
        bill = ClosedBill(
            old.member, sequence, [cancellation], old.proof, name, source_proofs=old.source_proofs
        )
        new_bills.append(bill)
        if document.purpose != "penalties":  # Penalties depend on no setting.
            changed[period] = record_cancellation(get_mode(office).read_facts(), period)
    issue_bills(office, period, new_bills, key, facts=changed)
    return office.folder / DOCUMENTS / period / f"{bill.documents[0].number}.pdf", period


def draft_cancellation(office: Office, document: Document, number: str, today: date) -> Document:
    """Return the document that cancels another one."""
    cancellation = dataclasses.replace(
        document,
        number=number,
        cancels=document.number,
        replaces="",
        paid_cents=0,
        sent_cents=0,
        set_off=UNSET,
        account_cents=UNSET,
        brought_forward=UNSET,
        carried_forward=UNSET,
        earlier_cents=UNSET,
        correction_reasons=UNSET,
        readings=UNSET,
        notes=(),
        issued=today,
        due=today,
    )
    return apply_design(cancellation, read_design(office.folder))


def plan_cancellation(office: Office, number: str) -> list[Task]:
    """Return tasks with the amounts that a cancellation would post, to check them for size.

    Raises:
        InputError: the document cannot be cancelled.
    """
    period, old, document = find_document(office, number)
    cancellation = dataclasses.replace(document, cancels=document.number)
    name = _name_cancellation(period, old, document)
    if any(bill.bill == name for bill in read_closed_bills(office)[period]):
        return plan_issue(office, period, ())
    _require_parties(office, old, number)
    return plan_issue(office, period, [ClosedBill(old.member, 1, [cancellation], old.proof, name)])


def _require_parties(office: Office, bill: ClosedBill, number: str) -> None:
    # The ledger could not record the number for an erased buyer or seller.
    if any(closure_key(party) in office.entries for party in (bill.member, bill.seller)):
        text = Message("Its member has been erased, so it can no longer be cancelled.")
        raise InputError([Problem(number, text)])


def _name_cancellation(period: str, bill: ClosedBill, document: Document) -> str:
    return f"{name_bill(period, bill.seller)}.cancelled-{document.number}"


def find_document(office: Office, number: str) -> tuple[str, ClosedBill, Document]:
    """Return the period, the bill and the document that a number or payment reference cancels.

    Raises:
        InputError: there is no such document, or it is a cancellation.
    """
    matches = [
        (period, bill, document)
        for period, bills in read_closed_bills(office).items()
        for bill in bills
        for document in bill.documents
        if number in (document.number, document.reference)
    ]
    if not matches:
        text = Message(
            "There is no document with this number. Issued documents are in {folder}.",
            folder=str(office.folder / DOCUMENTS),
        )
        raise InputError([Problem(number, text)])
    # A reference stands for the latest of its documents that is not a cancellation.
    period, old, document = max(matches, key=lambda hit: (not hit[2].cancels, hit[1].first_number))
    if document.cancels:
        text = Message(
            "This is the cancellation of {number}, and cannot be cancelled itself.",
            number=document.cancels,
        )
        raise InputError([Problem(number, text)])
    return period, old, document
