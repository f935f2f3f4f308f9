"""The part that members' accounts have in new documents, so that each announces its payment."""

from collections import Counter, defaultdict
from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING

from msgspec import UNSET

from gridpact.community.database.bank import PENDING
from gridpact.community.database.connection import read_database
from gridpact.community.database.set_offs import plan_set_offs
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.invoicing.types import CarriedAmount
from gridpact.community.members.directory import read_people
from gridpact.community.payments.balances import (
    Due,
    booked_until,
    dues,
    entries_of,
    find_account,
    read_due_documents,
    read_set_offs,
)
from gridpact.community.payments.holds import find_suggested_members
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.readings.day_prices import first_unbilled_day

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing.types import Document
    from gridpact.community.office import Office

Carried = dict[tuple[str, str], list[CarriedAmount]]
"""The amounts that wait for a document, by account."""


def announce_accounts(office: Office, bills: Sequence[ClosedBill]) -> None:
    """State on each draft what is set off and brought forward, and whether it is carried on."""
    drafts = [
        (bill.member, item) for bill in bills for item in bill.documents if not item.is_direct
    ]
    settled = Counter(read_set_offs(office))
    with read_database(office.folder) as db:
        for change in plan_set_offs(db, {member for member, _ in drafts}, drafts):
            settled[change.debt] += change.cents
            settled[change.credit] -= change.cents
    carried = _list_carried(office, settled, {draft.reference for _, draft in drafts})
    last_days = {
        person.id: max(holding.last_day for holding in person.member.points)
        for person in read_people(office.folder)
        if person.member.points
    }
    for bill in bills:
        for index, draft in enumerate(bill.documents):
            if draft.is_direct:
                continue
            cents = draft.sign * settled.get(draft.reference, 0)
            document = _bring_forward(replace(draft, account_cents=cents or UNSET), carried)
            # A member who has left gets no further document to which the amount could be added.
            stays = last_days.get(bill.member, draft.last_day) > draft.last_day
            if stays and 0 < abs(document.due_cents) < office.settings.minimum_cents:
                document = replace(document, carried_forward=True)
            bill.documents[index] = document
    _state_earlier_amounts(office, bills, settled)


def _state_earlier_amounts(
    office: Office, bills: Sequence[ClosedBill], settled: Mapping[str, int]
) -> None:
    """State on each invoice the arrears or the credit that the new set-offs leave."""
    drafts = [draft for bill in bills for draft in bill.documents]
    included = {draft.reference for draft in drafts}
    included |= {amount.reference for draft in drafts for amount in draft.brought_forward or ()}
    before = read_set_offs(office)
    documents = read_due_documents(office)
    # A payment may have come since the bank's last statement, so the calendar does not decide.
    known_until = booked_until(office) or date.min
    # An invoice with nothing to pay must not hide a debt, even if that is not overdue.
    cleared = {find_account(d) for d in drafts if d.purpose == "invoice" and not d.due_cents}
    sums: Counter[tuple[str, str]] = Counter()
    for due in dues(office):
        item, reference = due.item, due.item.reference
        if due.sent or due.waits_for or item.is_sales_account or reference in included:
            continue
        # A refund that only a pending debit would cause is no credit yet.
        cents = min(item.open_cents, 0) if due.awaits_debit else due.cents
        cents += before.get(reference, 0) - settled.get(reference, 0)
        is_overdue = item.due < known_until and not due.carried_from
        # A credit note is paid out, and announces that itself.
        is_payout = reference in documents and documents[reference].kind == "self_billed"
        account = item.member.id, parse_issuer(item.documents[-1])
        if (is_overdue or account in cleared) if cents > 0 else not is_payout:
            sums[account] += cents
    is_pending = any(entry.state in PENDING for entry in entries_of(office).values())
    possible_payers = find_suggested_members(Reconciliation(office)) if +sums and is_pending else {}
    for bill in bills:
        for index, draft in enumerate(bill.documents):
            cents = sums[find_account(draft)]
            is_certain = cents < 0 or bill.member not in possible_payers
            if cents and is_certain and draft.purpose == "invoice" and not draft.is_direct:
                bill.documents[index] = replace(draft, earlier_cents=cents)


def _list_carried(office: Office, settled: Mapping[str, int], drafted: set[str]) -> Carried:
    """Return what is left of the amounts that were carried forward, after the new set-offs."""
    before, carried = read_set_offs(office), defaultdict(list)
    for due in dues(office):
        reference = due.item.reference
        if due.item.balance_type == "payment_on_account" and _waits_for_set_off(office, due):
            continue
        cents = due.cents + before.get(reference, 0) - settled.get(reference, 0)
        if (due.carried_from or due.was_carried) and cents and reference not in drafted:
            account = due.item.member.id, parse_issuer(due.item.documents[-1])
            carried[account].append(CarriedAmount(reference, cents))
    return carried


def _waits_for_set_off(office: Office, due: Due) -> bool:
    """Tell whether a payment on account is for later documents, so that none may reverse it."""
    if due.cents < 0:
        return True
    # Without a plant, no credit note will deduct an advance, so the next invoice collects it.
    first_day = first_unbilled_day(office)
    return any(
        holding.gives and holding.last_day >= first_day
        for person in read_people(office.folder)
        if person.member.party.id == due.item.member.id
        for holding in person.member.points
    )


def _bring_forward(document: Document, carried: Carried) -> Document:
    """Move the account's carried amounts that have the document's direction onto it."""
    waiting, cents = carried[find_account(document)], document.sign * document.due_cents
    # Only an invoice can announce a direct debit.
    if document.replaces or (cents > 0 and document.kind != "invoice"):
        return document
    if not (amounts := tuple(amount for amount in waiting if amount.cents * cents > 0)):
        return document
    waiting[:] = [amount for amount in waiting if amount not in amounts]
    added_cents = document.sign * sum(amount.cents for amount in amounts)
    account_cents = (document.account_cents or 0) - added_cents
    return replace(document, account_cents=account_cents or UNSET, brought_forward=amounts)
