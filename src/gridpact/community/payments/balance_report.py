"""The members' open amounts as text for the terminal."""

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.member_types import find_shared_names, label_member
from gridpact.community.members.directory import read_people
from gridpact.community.payments.bad_debts import describe_late_payment
from gridpact.community.payments.balances import (
    Due,
    dues,
    sum_write_offs,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.office import Office


def open_lines(office: Office, today: date) -> Iterator[str]:
    """Yield each member's open amounts as lines of text, in total and by document."""

    def describe(cents: int) -> str:
        verb = "gets" if cents < 0 else "owes"
        return f"{verb} {abs(cents) / 100:,.2f} {office.settings.currency}"

    members: dict[str, list[Due]] = {}
    for due in dues(office):
        members.setdefault(due.item.member.id, []).append(due)
    # An erased member keeps the name on its documents.
    parties = {number: own[-1].item.member for number, own in members.items()} | {
        person.member.party.id: person.member.party
        for person in read_people(office.folder)
        if not person.is_forgotten
    }
    shared_names = find_shared_names(parties.values())
    for number, own in members.items():
        name = label_member(parties[number].name, number, shared_names)
        if len(own) > 1:
            yield f"{name} {describe(sum(due.cents for due in own))} together:"
        for item, cents, sent, _, period, needs_confirmation, carried_from, _, awaits in own:
            when = f"due {'since' if item.due < today else 'on'} {item.due}"
            if item.is_sales_account and cents > 0:
                when = "deducted from the next payouts"
            elif period:
                when = f"waits for a new document: close {period} again"
            elif needs_confirmation and sum_write_offs(office).get(item.reference, 0) > 0:
                when = "paid after a write-off: reverse that with `community bank undo`"
            elif needs_confirmation and describe_late_payment(office, item.reference):
                when = "overpaid, perhaps for a written-off debt: see `community bank list`"
            elif needs_confirmation:
                when = "overpaid: confirm the refund with `community bank refund`"
            elif awaits:
                when = "only once the direct debit is booked"
            elif carried_from:
                when = "carried forward to the next document"
            elif sent:
                when = f"{'direct debit' if cents > 0 else 'payout'} on {sent}"
                if sent < today:
                    when += ", not booked so far"
            document = "sales" if item.is_sales_account else _name_document(item.documents)
            yield f"{' ' if len(own) > 1 else name} {describe(cents)}, {document}, {when}"


def _name_document(numbers: Sequence[str]) -> str:
    """Name the last document of a reference, where cancellations and replacements alternate."""
    if len(numbers) == 1:
        return numbers[0]
    if len(numbers) % 2:
        return f"{numbers[-1]}, replaces {numbers[-3]}"
    return f"{numbers[-1]}, cancels {numbers[-2]}"
