"""The payment state of an invoice or credit note, worded for its member."""

from collections import Counter
from datetime import date
from typing import NamedTuple

from gridpact.apps.web.member.returned_debits import describe_return, find_return
from gridpact.community.database.bank import State
from gridpact.community.invoicing import Document
from gridpact.community.invoicing.labels import REHEARSAL, name_set_off
from gridpact.community.payments.balances import Due, list_members_without_iban
from gridpact.community.payments.direct import DirectItem
from gridpact.community.views.books.labels import describe_unpaid
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

_OPEN = Message("Open", context="payment state")
_OVERDUE = Message("Overdue", context="payment state")
_RETURNED = Message("Returned", context="payment state")
_SETTLED = Message("Settled", context="payment state")
_PAYOUT = Message("Payout pending", context="payment state")
_CANCELLED = Message("Cancelled", context="payment state")
_SET_OFF = Message("Set off against other amounts on your account")
_TONES = ("bad", "wait", "ok", "")
"""Tones of chips, the most urgent first."""


class PaymentState(NamedTuple):
    """An invoice's payment status as a coloured label, with sentences that explain it."""

    label: Message
    tone: str
    details: list[Message]
    transfer_cents: int = 0
    """Amount that the member has to transfer, because no direct debit will collect it."""
    is_debited: bool = False
    """Whether a direct debit collects the open amount, so that the member has nothing to do."""
    lacks_iban: bool = False
    """Whether a payout waits for the member's bank account."""
    is_being_checked: bool = False
    """Whether a bank entry that the office has not assigned yet may pay the transfer."""
    can_change_account: bool = False
    """Whether a direct debit has come back, and would be repeated from another account."""


class OpenSums(NamedTuple):
    """A member's open amounts in cents, by the way in which they get paid."""

    transfer_cents: int
    """The part that the member has to transfer."""
    debit_cents: int
    """The part that a direct debit collects."""
    returned_cents: int
    """The part whose direct debit has come back."""
    credit_cents: int
    """The amount that the member is owed."""
    is_being_checked: bool
    """Whether a bank entry that the office has not assigned yet may pay a part of the transfer."""
    excess_cents: int
    """The amount that pending direct debits collect beyond what the member owes."""


def sum_open_amounts(snapshot: Snapshot, member: str) -> OpenSums:
    """Divide a member's open amounts. Those that wait for a later document are left out."""
    # Open amounts do not depend on the range, and an empty one spares comparing all documents.
    summary = snapshot.money.summarize(member, date.max, date.max)
    excess_cents = sum(snapshot.money.excess_debits.get(member, {}).values())
    cents = Counter({"debit": -excess_cents})
    for due in snapshot.list_dues(member):
        if due.waits_for or due.carried_from or (due.cents > 0 and due.item.is_sales_account):
            cents["later" if due.cents > 0 else "later credit"] += abs(due.cents)
        elif due.cents > 0 and _is_collected(snapshot, member, due):
            is_returned = find_return(snapshot, member, due) is not None
            cents["returned" if is_returned else "debit"] += due.cents
        elif due.cents > 0:
            cents["transfer"] += due.cents
    return OpenSums(
        # The summary also has the invoices that are paid directly to a neighbour.
        summary.owed_cents - cents["debit"] - cents["returned"] - cents["later"],
        cents["debit"],
        cents["returned"],
        summary.credit_cents - cents["later credit"],
        bool(cents["transfer"]) and member in snapshot.possible_payers,
        excess_cents,
    )


def describe_payment(snapshot: Snapshot, member: str, document: Document) -> PaymentState:
    """Return the state of one of a member's documents, as far as the bank's entries are booked."""
    state = _find_state(snapshot, member, document)
    if document.rehearsal and state.tone in {"wait", "bad"}:  # As its PDF, it asks for nothing.
        return PaymentState(Message("Rehearsal"), "", [REHEARSAL])
    return state


def _find_state(snapshot: Snapshot, member: str, document: Document) -> PaymentState:
    own = (other for _, bill in snapshot.list_bills(member) for other in bill.documents)
    if any(other.cancels == document.number for other in own):
        return PaymentState(_CANCELLED, "", [])
    if document.is_direct:
        return _describe_direct(snapshot.direct_items[document.reference], document)
    # The open amount of a cancelled invoice and its replacements is shown on the last one.
    dues = [due for due in snapshot.dues if due.item.documents[-1] == document.number]
    if dues and (cents := snapshot.money.excess_debits.get(member, {}).get(document.reference)):
        return _describe_excess_debit(snapshot, member, document, dues, cents)
    states = [_describe_due(snapshot, member, document, due) for due in dues]
    if not states:
        return _describe_settled(snapshot, document)
    label, tone, *_ = min(states, key=lambda state: _TONES.index(state.tone))
    details = [detail for state in states for detail in state.details]
    transfer_cents = sum(state.transfer_cents for state in states)
    return PaymentState(
        *(label, tone, details, transfer_cents),
        is_debited=all(state.is_debited for state in states),
        lacks_iban=any(state.lacks_iban for state in states),
        is_being_checked=any(state.is_being_checked for state in states),
        can_change_account=any(state.can_change_account for state in states),
    )


def sum_payments(snapshot: Snapshot, document: Document) -> int:
    """Return the cents that the member has paid under a document's reference, less payouts."""
    if document.is_direct:
        return snapshot.direct_items[document.reference].paid_cents
    return sum(cents for _, cents in _list_payments(snapshot, document.reference))


def _list_payments(snapshot: Snapshot, reference: str) -> list[tuple[date, int]]:
    entries = snapshot.entries_by_reference.get(reference, [])
    return [(entry.row.day, cents) for entry, cents in entries if entry.state is State.BOOKED]


def _is_collected(snapshot: Snapshot, member: str, due: Due) -> bool:
    if returned := find_return(snapshot, member, due):
        return returned.next_step != "transfer"
    # A mandate that has ended since the invoice collects nothing.
    has_mandate = due.item.mandate and snapshot.people[member].member.mandate
    return due.sent is not None or bool(has_mandate)


def _describe_direct(item: DirectItem, document: Document) -> PaymentState:
    """Describe an invoice whose payment only the seller knows. It is never called overdue."""
    cents = item.open_cents if item.document.number == document.number else 0
    amount, seller = _to_money(abs(cents), document), document.seller.name
    if cents > 0:
        due = Message(
            "{amount} due on {day}, to be paid directly to {seller}",
            amount=amount,
            day=document.due,
            seller=seller,
        )
        note = Message("It shows as open until the seller confirms your payment")
        return PaymentState(_OPEN, "wait", [due, note], cents)
    if cents < 0:
        detail = Message("You get {amount} back from {seller}", amount=amount, seller=seller)
        return PaymentState(_OPEN, "wait", [detail])
    if document.cancels or item.marked is None:
        return PaymentState(Message("Nothing to pay"), "", [])
    detail = Message("Confirmed by {seller} on {day}", seller=seller, day=item.marked)
    return PaymentState(Message("Paid", context="payment state"), "ok", [detail])


def _describe_settled(snapshot: Snapshot, document: Document) -> PaymentState:
    if document.cancels or not document.total_cents:
        return PaymentState(Message("Nothing to pay"), "", [])
    entries = snapshot.entries_by_reference.get(document.reference, [])
    if unpaid := describe_unpaid(entries, document.currency):
        return PaymentState(_SETTLED, "ok", [unpaid])
    # Set-offs and amounts that were brought forward make the payment differ from the total.
    paid_cents = sum_payments(snapshot, document)
    if not paid_cents:
        return PaymentState(_SETTLED, "ok", [name_set_off(document) or _SET_OFF])
    amount = _to_money(abs(paid_cents), document)
    day, _ = max(_list_payments(snapshot, document.reference))
    label = Message("Paid", context="payment state")
    details = [Message("Paid on {day}: {amount}", day=day, amount=amount)]
    if paid_cents < 0:
        label = Message("Paid out", context="payment state")
        details = [Message("Paid to you on {day}: {amount}", day=day, amount=amount)]
    if abs(paid_cents) < abs(document.total_cents):
        details.append(Message("The rest was set off against other amounts on your account"))
    return PaymentState(label, "ok", details)


def _describe_due(snapshot: Snapshot, member: str, document: Document, due: Due) -> PaymentState:
    amount = _to_money(abs(due.cents), document)
    if due.waits_for:
        detail = Message(
            "{amount} will be set off against the new invoice or credit note", amount=amount
        )
        return PaymentState(_OPEN, "wait", [detail])
    if due.carried_from:
        detail = Message("{amount} is added to your next invoice or credit note", amount=amount)
        return PaymentState(Message("Carried forward"), "", [detail])
    # A payment may have come since the bank's last statement, so the calendar does not decide.
    is_late = snapshot.booked_until is not None and due.item.due < snapshot.booked_until
    if due.cents > 0:
        is_collected = _is_collected(snapshot, member, due)
        if not is_collected and member in snapshot.possible_payers:
            # The entry may be somebody else's, so neither its amount nor its day is shown.
            detail = Message("{amount} due on {day}", amount=amount, day=due.item.due)
            label = Message("Being checked", context="payment state")
            return PaymentState(label, "wait", [detail], due.cents, is_being_checked=True)
        if returned := find_return(snapshot, member, due):
            return PaymentState(
                _RETURNED if returned.is_own else _OPEN,
                "bad" if returned.is_own or is_late else "wait",
                describe_return(returned, amount, due.item.due),
                0 if is_collected else due.cents,
                can_change_account=returned.can_change_account,
            )
        if is_collected:
            return _describe_debit(due, amount)
        return _describe_transfer(due, amount, is_late=is_late)
    if due.sent is not None:
        detail = Message("You get {amount} on {day}", amount=amount, day=due.sent)
    elif member in list_members_without_iban(snapshot.office):
        detail = Message("You get {amount}, but the office lacks your IBAN", amount=amount)
        return PaymentState(_PAYOUT, "bad", [detail], lacks_iban=True)
    elif document.kind == "invoice":
        detail = Message("You get {amount} back", amount=amount)
    elif is_late:
        detail = Message("You get {amount}, overdue since {day}", amount=amount, day=due.item.due)
    else:
        detail = Message("You get {amount} by {day}", amount=amount, day=due.item.due)
    return PaymentState(_PAYOUT, "wait", [detail])


def _describe_excess_debit(
    snapshot: Snapshot, member: str, document: Document, dues: list[Due], excess_cents: int
) -> PaymentState:
    """Describe an invoice of which less is open than its pending direct debit collects."""
    debit, rest = dues[0], dues[-1]
    if open_cents := rest.item.open_cents:
        due = debit if open_cents > 0 else rest._replace(cents=open_cents)
        state = _describe_due(snapshot, member, document, due)
    else:
        state = _describe_settled(snapshot, document)
    note = Message(
        "The direct debit on {day} includes {amount} that you no longer owe. If the bank collects "
        "it, that amount is refunded or set off.",
        day=debit.sent or debit.item.due,
        amount=_to_money(excess_cents, document),
    )
    return state._replace(details=[*state.details, note])


def _describe_debit(due: Due, amount: Money) -> PaymentState:
    if due.sent is not None:
        detail = Message("Direct debit of {amount} on {day}", amount=amount, day=due.sent)
        return PaymentState(Message("Direct debit"), "wait", [detail], is_debited=True)
    detail = Message("{amount} due on {day}, by direct debit", amount=amount, day=due.item.due)
    return PaymentState(_OPEN, "wait", [detail], is_debited=True)


def _describe_transfer(due: Due, amount: Money, *, is_late: bool) -> PaymentState:
    day = due.item.due
    if is_late:
        detail = Message("{amount} overdue since {day}", amount=amount, day=day)
        return PaymentState(_OVERDUE, "bad", [detail], due.cents)
    detail = Message("{amount} due on {day}", amount=amount, day=day)
    return PaymentState(_OPEN, "wait", [detail], due.cents)


def _to_money(cents: int, document: Document) -> Money:
    return Money(cents * NANO_PER_CENT, document.currency)
