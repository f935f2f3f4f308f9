"""Open amounts between the members and the community, as the stored accounts have them."""

from collections import defaultdict
from dataclasses import replace
from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking import Batch, OpenItem, Payment, open_items
from gridpact.community.banking.attempts import Attempt, sum_underway
from gridpact.community.billing.issue_log import (
    MemberDocument,
    issued_documents,
    read_closed_bills,
    read_documents,
)
from gridpact.community.database.accounts import select_open_cents, select_settlements
from gridpact.community.database.bank import (
    SETTLED,
    Entry,
    State,
    select_booked_on,
    select_entries,
    select_refunds,
)
from gridpact.community.database.batches import select_all_batches
from gridpact.community.database.cache import cache_accounts, cache_query
from gridpact.community.database.connection import read_database
from gridpact.community.database.invoices import has_seller_documents, select_awaited, select_owners
from gridpact.community.database.orders import select_attempts
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.invoicing.write_offs import REMAINDER_MAX_CENTS
from gridpact.community.members.directory import read_people
from gridpact.community.payments.direct import read_direct_items
from gridpact.community.payments.other_items import list_balances, list_sales_accounts
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from gridpact.community.invoicing.types import Document
    from gridpact.community.office import Office

FOLDER = "payments"
CARRY_MAX = timedelta(days=180)
"""Billed time after which an amount stops waiting for a next document, as when a contract ends."""
_read_entries, _read_owners = cache_query(select_entries), cache_query(select_owners)
_read_batches, _read_attempts = cache_query(select_all_batches), cache_query(select_attempts)
_read_open_cents, _read_awaited = cache_query(select_open_cents), cache_query(select_awaited)
read_settlements = cache_query(select_settlements)


def entries_of(office: Office) -> dict[int, Entry]:
    """Return all bank entries and write-offs by id, in any state."""
    return _read_entries(office.folder)


def payments_of(office: Office) -> list[Payment]:
    """Return the payments of all bank entries that are booked, ignored or written off."""
    return [entry.payment for entry in entries_of(office).values() if entry.state in SETTLED]


def booked_until(office: Office) -> date | None:
    """Return the day of the latest bank entry that is booked or ignored, if there is one."""
    entries = (entry for entry in entries_of(office).values() if entry.is_from_bank)
    states = {State.BOOKED, State.IGNORED}
    return max((entry.row.day for entry in entries if entry.state in states), default=None)


def batches_of(office: Office) -> list[Batch]:
    """Return the batches that were sent to the bank; withdrawn ones only if it executed them."""
    batches = read_all_batches(office)
    if any(batch.is_withdrawn for batch in batches):
        sent = {attempt.batch_id for own in read_attempts(office).values() for attempt in own}
        return [batch for batch in batches if batch.id in sent or not batch.is_withdrawn]
    return batches


def read_attempts(office: Office) -> dict[str, list[Attempt]]:
    """Return by reference the direct debits and payouts that the bank has, with their outcomes."""
    return {name: list(attempts) for name, attempts in _read_attempts(office.folder).items()}


def read_all_batches(office: Office) -> list[Batch]:
    """Return every batch that a statement may have, which includes all withdrawn ones."""
    return _read_batches(office.folder)


def payable_documents(office: Office) -> list[MemberDocument]:
    """Return the documents whose money passes through the community: all but direct invoices."""
    return [issued for issued in issued_documents(office) if not issued.document.is_direct]


def find_account(document: Document) -> tuple[str, str]:
    """Return the two parties of a document: its member, and its seller or "" for the community."""
    return document.member.id, parse_issuer(document.number)


def read_owners(office: Office) -> dict[str, str]:
    """Return the id of the member that pays or is paid, by payment reference."""
    return _read_owners(office.folder)


@cache_accounts
def read_latest_documents(office: Office) -> dict[str, Document]:
    """Return the latest document of each payment reference, apart from direct invoices."""
    return {document.reference: document for _, _, document in payable_documents(office)}


def sum_write_offs(office: Office) -> dict[str, int]:
    """Return the cents that are written off by reference; positive if the member owed them."""
    entries = (entry for entry in entries_of(office).values() if entry.state is State.WRITE_OFF)
    cents: dict[str, int] = defaultdict(int)
    for reference, part_cents in (part for entry in entries for part in entry.payment.parts):
        cents[reference] += part_cents
    return dict(cents)


@cache_accounts
def read_set_offs(office: Office) -> dict[str, int]:
    """Return the cents that are set off by reference, positive like a payment by the member."""
    sums: dict[str, int] = defaultdict(int)
    for reference, _, cents in read_settlements(office.folder):
        sums[reference] += cents
    return {reference: cents for reference, cents in sums.items() if cents}


@cache_accounts
def account_items(office: Office) -> list[OpenItem]:
    """Return the owed and paid amounts of every payment reference; a set-off counts as paid."""
    return _build_items(office, [document for _, _, document in payable_documents(office)])


def list_items(office: Office, references: Collection[str]) -> list[OpenItem]:
    """Return those of `account_items` that have some references, without reading all documents."""
    if not references:
        return []
    with read_database(office.folder) as db:
        has_sellers = has_seller_documents(db)
    if has_sellers:
        items = account_items(office)  # A sales account depends on all documents of its seller.
    else:
        items = _build_items(office, _read_payable(office, references))
    return [item for item in items if item.reference in references]


def _read_payable(office: Office, references: Collection[str]) -> list[Document]:
    return [item for item in read_documents(office, references) if not item.is_direct]


def find_due_references(office: Office) -> set[str]:
    """Return the references with an open amount, or with an order that the bank has not booked."""
    attempts = _read_attempts(office.folder)
    sent = {name for name, own in attempts.items() if not all(item.is_booked for item in own)}
    return sent.union(name for name, cents in _read_open_cents(office.folder).items() if cents)


@cache_accounts
def read_due_documents(office: Office) -> dict[str, Document]:
    """Return the part of `read_latest_documents` whose references can be among the `dues`."""
    return {item.reference: item for item in _read_payable(office, find_due_references(office))}


def _build_items(office: Office, documents: Sequence[Document]) -> list[OpenItem]:
    balances, sales_accounts = list_balances(office), list_sales_accounts(office, documents)
    open_cents = _read_open_cents(office.folder)
    return [
        replace(item, paid_cents=item.owed_cents - open_cents.get(item.reference, 0))
        for item in (*balances, *open_items(documents).values(), *sales_accounts)
    ]


def payable_items(office: Office) -> list[OpenItem]:
    """Return the open items on which money may move now.

    Unconfirmed refunds and items that wait for a replacement are excluded. Amounts that are
    already in a SEPA file are not subtracted.
    """
    held = {*to_replace(office), *unconfirmed_refunds(office)}
    items = list_items(office, find_due_references(office) - held)
    return [item for item in items if item.open_cents]


@cache_accounts
def unconfirmed_refunds(office: Office) -> dict[str, int]:
    """Return the refunds that wait for a person's confirmation, in cents by reference.

    An item is overpaid if more was received for it than its documents ever asked for. A credit
    note, or the balance left by a smaller replacement of a paid invoice, needs no confirmation.
    """
    credited = {name for name, cents in _read_open_cents(office.folder).items() if cents < 0}
    with read_database(office.folder) as db:
        confirmed = select_refunds(db)
        entries = select_booked_on(db, credited)
    credited &= {name for entry in entries.values() for name, _ in entry.payment.parts}
    owed_cents: dict[str, int] = defaultdict(int)
    asked_cents: dict[str, int] = defaultdict(int)
    for document in _read_payable(office, credited):
        reference = document.reference
        owed_cents[reference] += document.owed_cents * (1 if document.kind == "invoice" else -1)
        owed_cents[reference] -= document.netted_cents
        asked_cents[reference] = max(asked_cents[reference], owed_cents[reference])
    amounts: dict[str, list[int]] = defaultdict(list)
    written_off = set()  # never received, so not refunded automatically
    for entry in entries.values():
        for reference, cents in (part for part in entry.payment.parts if part[0] in credited):
            if entry.state is State.WRITE_OFF:
                written_off.add(reference)
            if -cents in amounts[reference]:  # a return cancels the payment that came back
                amounts[reference].remove(-cents)
            else:
                amounts[reference].append(cents)
    refunds, items = {}, {item.reference: item for item in list_items(office, credited)}
    for reference, paid in amounts.items():
        item = items[reference]
        refund_cents = -item.open_cents
        if item.balance_type == "payment_on_account":  # It is meant for later invoices.
            continue
        if item.balance_type:
            asked_cents[reference] = max(0, item.owed_cents)
        received_cents = sum(cents for cents in paid if cents > 0)
        is_overpaid = received_cents > asked_cents[reference] or reference in written_off
        if item.is_sales_account:  # A seller may have to repay some of what it was paid.
            is_overpaid = sum(paid) > 0
        if is_overpaid and refund_cents > 0 and confirmed.get(reference) != refund_cents:
            refunds[reference] = refund_cents
    return refunds


def paid_and_sent(office: Office, reference: str) -> tuple[int, int]:
    """Return the cents booked on a reference, and the cents sent to the bank but not booked yet.

    Both are negative if the member receives the money.
    """
    if direct := read_direct_items(office).get(reference):
        return direct.paid_cents, 0
    payments = payments_of(office)
    paid = (cents for payment in payments for name, cents in payment.parts if name == reference)
    return sum(paid), sum_underway(_read_attempts(office.folder).get(reference, ()))


def to_replace(office: Office) -> dict[str, str]:
    """Return the billing period of each cancelled, unreplaced document, by payment reference."""
    return _read_awaited(office.folder)


class Due(NamedTuple):
    """Part of an unpaid amount: the part sent to the bank in one SEPA file, or the unsent rest."""

    item: OpenItem
    cents: int
    """The amount; positive if the member owes it."""
    sent: date | None
    """Date on which the bank executes it; None if it is in no SEPA file."""
    file: str = ""
    """Name of that SEPA file."""
    waits_for: str = ""
    """Period that must be closed again before money moves, because the document was cancelled."""
    needs_confirmation: bool = False
    """Whether the amount is an overpayment whose refund nobody has confirmed."""
    carried_from: date | None = None
    """The last billed day of an amount that waits for the member's next document."""
    was_carried: bool = False
    """Whether the amount was carried forward, and is due because no next document is expected."""
    awaits_debit: bool = False
    """Whether the amount is a refund that arises only if the bank executes a pending debit."""

    @property
    def is_remainder(self) -> bool:
        """Whether the amount is in no SEPA file, and so small that a write-off is usual."""
        return not self.sent and abs(self.cents) <= REMAINDER_MAX_CENTS


def dues(office: Office) -> list[Due]:
    """Return all open amounts, separating those that were sent to the bank."""
    amounts = _read_dues(office)
    if not any(due.carried_from for due in amounts):
        return amounts
    former, owners, last_day = (
        list_billed_leavers(office),
        read_owners(office),
        _find_last_day(office),
    )
    has_shares = any(due.item.balance_type == "share" for due in amounts)
    uninvoiced = _list_uninvoiced(office, last_day) if has_shares and last_day > date.min else set()

    def is_due(due: Due, carried_from: date) -> bool:
        member = owners[due.item.reference]
        if due.item.balance_type == "share" and member in uninvoiced:
            return True
        return member in former or last_day - carried_from > CARRY_MAX

    return [
        # No document has announced a direct debit of this amount.
        due._replace(item=replace(due.item, mandate=None), carried_from=None, was_carried=True)
        if due.carried_from and is_due(due, due.carried_from)
        else due
        for due in amounts
    ]


def list_billed_leavers(office: Office) -> set[str]:
    """Return the ids of the members who have left, and whose last day is billed."""
    last_day = _find_last_day(office)
    return {
        person.id
        for person in read_people(office.folder)
        if all(holding.last_day <= last_day for holding in person.member.points)
    }


def _list_uninvoiced(office: Office, last_day: date) -> set[str]:
    """Return the members who took part in the last period without an invoice of the community.

    These are producers, and the parties of contracts if the organiser charges no fee.
    """
    # A member who was entered after its first period was closed still gets a first document.
    billed = {bill.member for bills in read_closed_bills(office).values() for bill in bills}
    documents = _list_last_documents(office)
    has_sellers = any(item.organiser for _, item in documents)  # A seller may never get one.
    return {
        person.id
        for person in read_people(office.folder)
        if any(holding.first_day <= last_day for holding in person.member.points)
        and (person.id in billed or has_sellers)
    } - {
        member
        for member, item in documents
        if (item.last_day, item.kind) == (last_day, "invoice") and not item.organiser
    }


def _find_last_day(office: Office) -> date:
    return max((item.last_day for _, item in _list_last_documents(office)), default=date.min)


def _list_last_documents(office: Office) -> list[tuple[str, Document]]:
    """Return the documents of the latest period that has any, each with its member's id."""
    closed = read_closed_bills(office)
    for period in sorted(closed, key=office.settings.days_of, reverse=True):
        if documents := [(bill.member, item) for bill in closed[period] for item in bill.documents]:
            return documents
    return []


@cache_accounts
def _read_dues(office: Office) -> list[Due]:
    return list(_list_dues(office))


def _list_dues(office: Office) -> Iterator[Due]:
    attempts = _read_attempts(office.folder)
    held, unconfirmed = to_replace(office), unconfirmed_refunds(office)
    documents = read_due_documents(office)
    for item in list_items(office, find_due_references(office)):
        reference, rest_cents = item.reference, item.open_cents
        for attempt in attempts.get(reference, ()):
            if not attempt.is_booked:  # even if the item was cancelled or paid otherwise since
                rest_cents -= attempt.item.cents
                yield Due(item, attempt.item.cents, attempt.day, attempt.file)
        if rest_cents:
            needs_confirmation = rest_cents < 0 and reference in unconfirmed
            due = Due(item, rest_cents, None, "", held.get(reference, ""), needs_confirmation)
            document = documents.get(reference)
            if rest_cents < 0 and rest_cents < item.open_cents:
                due = due._replace(awaits_debit=True)
            # An overpayment waits for its confirmation instead.
            is_untouched = rest_cents == item.open_cents and not needs_confirmation
            if document and document.carried_forward and is_untouched:
                due = due._replace(carried_from=document.last_day)
            elif item.balance_type == "payment_on_account":
                due = due._replace(carried_from=date.max)  # It waits until the member leaves.
            elif item.balance_type and item.owed_cents > 0 and is_untouched:
                # A direct debit must be announced, which the next invoice does.
                due = due._replace(carried_from=item.due)
            yield due


def list_members_without_iban(office: Office) -> set[str]:
    """Return the ids of the members who must enter an IBAN before they get a payout."""
    profile = office.settings.general_profile
    if not (profile.sepa or profile.qr_bill):  # Banks elsewhere may have no IBANs.
        return set()
    people = (person for person in read_people(office.folder) if not person.is_forgotten)
    return {person.id for person in people if not person.member.party.iban}


def require_at_rest(due: Due, name: str) -> None:
    """Raise InputError if an amount is in a SEPA file, or its document awaits a replacement."""
    if due.sent:
        message = Message("The amount is in a bank file for {day}.", day=due.sent)
        raise InputError([Problem(name, message)])
    if due.waits_for:
        message = Message(
            "The document was cancelled, and no money moves until it is replaced. "
            "Close {period} again.",
            period=due.waits_for,
        )
        raise InputError([Problem(name, message)])


def trace_carried(office: Office, reference: str) -> set[str]:
    """Return a payment reference, and the later ones onto which its amount was brought forward."""
    references = {reference}
    for earlier, later in _read_moves(office):
        if earlier in references:
            references.add(later)
    return references


@cache_accounts
def _read_moves(office: Office) -> list[tuple[str, str]]:
    """Return each reference whose amount was carried forward, with the one that took it over."""
    return [
        (amount.reference, document.reference)
        for _, _, document in issued_documents(office)
        for amount in document.brought_forward or ()
    ]
