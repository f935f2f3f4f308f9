"""Checks and messages for payments that concern a written-off debt."""

from typing import TYPE_CHECKING

from gridpact.community.database.bank import (
    State,
)
from gridpact.community.findings import build_stop
from gridpact.community.invoicing.write_offs import REMAINDER_MAX_CENTS
from gridpact.community.payments.balances import (
    account_items,
    entries_of,
    read_owners,
    sum_write_offs,
    trace_carried,
    unconfirmed_refunds,
)
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from gridpact.community.office import Office


def require_bookable(office: Office, reference: str, name: str) -> None:
    """Raise InputError if an amount is written off, so that lowering it would leave a credit."""
    if labels := list_write_off_labels(office, reference):
        text = Message(
            "The amount was written off. Undo the write-off {entry} first.", entry=", ".join(labels)
        )
        raise build_stop("written_off", [Problem(name, text)])


def describe_bad_debts(office: Office) -> dict[str, Message]:
    """Return a sentence for each reference whose debt is lost, unless that is a small remainder."""
    written_off = sum_write_offs(office)
    return {
        item.reference: Message(
            "The member's debt on {number} was written off.", number=item.documents[-1]
        )
        for item in account_items(office)
        if written_off.get(item.reference, 0) > REMAINDER_MAX_CENTS
    }


def describe_late_payment(office: Office, reference: str) -> Message | None:
    """Return the remedy for an overpaid reference if a debt of its member was written off."""
    if sum_write_offs(office).get(reference, 0) <= 0:
        return _describe_other_write_offs(office, reference)
    labels = list_write_off_labels(office, reference)
    return Message(
        "The debt was paid after it had been written off. Undo the write-off: `{command}`.",
        command=f"community bank undo {' '.join(labels)}",
    ).in_browser(
        Message(
            "The debt was paid after it had been written off. Undo the write-off {entry} under "
            "All entries, instead of refunding the money.",
            entry=", ".join(labels),
        )
    )


def _describe_other_write_offs(office: Office, reference: str) -> Message | None:
    owners = read_owners(office)
    labels = {
        label: None
        for name, cents in sum_write_offs(office).items()
        if cents > REMAINDER_MAX_CENTS and owners[name] == owners[reference]
        for label in list_write_off_labels(office, name)
    }
    if not labels or reference not in unconfirmed_refunds(office):
        return None
    return Message(
        "The overpayment may be for a debt that was written off. If so, undo the write-off "
        "{entry} before the money is refunded or set off.",
        entry=", ".join(labels),
    )


def list_write_off_labels(office: Office, reference: str) -> list[str]:
    """Return the ids of the write-offs that include the amount of a payment reference."""
    references = trace_carried(office, reference)
    return [
        entry.label
        for entry in entries_of(office).values()
        if entry.state is State.WRITE_OFF and references & dict(entry.payment.parts).keys()
    ]
