"""All invoices, credit notes and cancellations, with their payment state."""

from collections import defaultdict
from dataclasses import dataclass, replace
from datetime import date
from typing import TYPE_CHECKING, Literal

from gridpact.community.database.journal import Account
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.member_types import find_shared_names, label_member
from gridpact.community.payments.balances import dues
from gridpact.community.views.books.records import sign_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.invoicing.types import Document
    from gridpact.community.office import Office
    from gridpact.community.payments.balances import Due
    from gridpact.community.views.books.records import Records

DocumentKind = Literal["invoice", "credit_note", "cancellation"]
State = Literal[
    "paid",
    "written_off",
    "open",
    "overdue",
    "under_way",
    "overpaid",
    "cancelled",
    "awaiting_replacement",
    "direct",
]


@dataclass(frozen=True, slots=True)
class InvoiceRow:
    """A document with its current state. Positive amounts are owed by the member."""

    number: str
    kind: DocumentKind
    member: str
    name: str
    period: str
    day: date
    due: date
    reference: str
    net_cents: int
    vat_cents: int
    total_cents: int
    open_cents: int
    """The unpaid amount. If a document was replaced, only its last replacement shows it."""
    state: State
    bills_penalties: bool = False
    seller: str = ""
    """The member in whose name the document is issued, if any; net amount and VAT are then 0."""


def kind_of(document: Document) -> DocumentKind:
    """Return the kind of a document as the books name it."""
    if document.cancels:
        return "cancellation"
    return "invoice" if document.kind == "invoice" else "credit_note"


def list_invoices(office: Office, records: Records, today: date) -> list[InvoiceRow]:
    """Return all documents in the order of issue."""
    written_off: dict[str, int] = defaultdict(int)
    for row in records.journal:
        written_off[row.reference] += row.change_of(Account.WRITE_OFFS)
    open_parts = defaultdict(list)
    for due in dues(office):
        open_parts[due.item.reference].append(due)
    latest = {item.document.reference: number for number, item in records.documents.items()}
    rows = []
    for number, (period, member, document) in records.documents.items():
        reference = document.reference
        sign = sign_of(document) * (1 if document.kind == "invoice" else -1)
        own_sign = 0 if document.organiser else sign
        is_latest = latest[reference] == number
        state: State = "cancelled"
        if is_latest and open_parts[reference]:
            state = _find_open_state(document, open_parts[reference], today)
        elif is_latest and not document.cancels and document.is_direct:
            state = "direct"
        elif is_latest and not document.cancels:
            state = "written_off" if written_off[reference] else "paid"
        rows.append(
            InvoiceRow(
                number=number,
                kind=kind_of(document),
                member=member,
                name=document.member.name,
                period=period,
                day=document.issued,
                due=document.due,
                reference=reference,
                net_cents=own_sign * document.net_cents,
                vat_cents=own_sign * (document.total_cents - document.net_cents),
                total_cents=sign * document.total_cents,
                open_cents=sum(due.cents for due in open_parts[reference]) if is_latest else 0,
                state=state,
                bills_penalties=document.purpose == "penalties",
                seller=parse_issuer(number),
            )
        )
    return rows


def label_namesakes(rows: Sequence[InvoiceRow], records: Records) -> list[InvoiceRow]:
    """Add the member number to each name that two members have, today or on these documents."""
    parties = records.parties
    printed = (replace(parties[row.member], name=row.name) for row in rows)
    shared_names = find_shared_names([*parties.values(), *printed])
    return [
        replace(row, name=label_member(row.name, parties[row.member].id, shared_names))
        for row in rows
    ]


def _find_open_state(document: Document, parts: Sequence[Due], today: date) -> State:
    if any(part.waits_for for part in parts):
        return "awaiting_replacement"
    if any(part.sent for part in parts):
        return "under_way"
    if parts[0].carried_from:
        return "open"
    item = parts[0].item
    # A smaller replacement of a settled credit note asks the producer for the difference.
    is_requested = item.open_cents > 0 and document.sign * document.due_cents > 0
    if item.open_cents * item.owed_cents <= 0 and not is_requested:
        return "overpaid"
    return "overdue" if document.due < today else "open"
