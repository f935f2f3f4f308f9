"""The state of each open amount, and the office's next step for it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal, NamedTuple, get_args
from urllib.parse import quote

from gridpact.community.payments.balances import WRITE_OFF_MAX_CENTS
from gridpact.community.views.reminders import LEVEL_MAX
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from datetime import date

    from gridpact.community.banking import Batch
    from gridpact.community.database.reminders import Reminder
    from gridpact.community.invoicing.types import Party
    from gridpact.community.payments.balances import Due
    from gridpact.community.views.books.records import Records

PATH = "/office/payments"
SEND_REMINDER = Message("Send reminder")
State = Literal["overdue", "overpaid", "cancelled", "to_pay", "advanced", "open", "at_bank"]
"""States of an open amount, in the order of the list."""
_CHIPS: dict[State, tuple[Message, str]] = {
    "overdue": (Message("Overdue"), "bad"),
    "overpaid": (Message("Overpaid"), "wait"),
    "cancelled": (Message("Awaiting replacement"), "wait"),
    "to_pay": (Message("To pay out"), "wait"),
    "advanced": (Message("Deducted from next payouts"), "wait"),
    "open": (Message("Not due yet"), ""),
    "at_bank": (Message("With the bank"), "ok"),
}


class OpenAmount(NamedTuple):
    """An unpaid amount: positive if the member owes it, negative if the community does."""

    due: Due
    member: str
    party: Party
    state: State
    is_planned: bool
    """Whether the next SEPA file has it."""
    reminder: Reminder | None
    """The invoice's latest reminder."""
    can_remind: bool

    @property
    def chip(self) -> tuple[Message, str]:
        """The state's label and tone."""
        return _CHIPS[self.state]

    @property
    def path(self) -> str:
        """The page on which the amount is settled by hand."""
        return f"{PATH}/items/{quote(self.due.item.reference, safe='')}"

    @property
    def can_write_off(self) -> bool:
        """Whether the amount is a remainder small enough to be written off."""
        due = self.due
        return not (due.sent or due.waits_for) and abs(due.cents) <= WRITE_OFF_MAX_CENTS

    @property
    def next_step(self) -> tuple[Message, str]:
        """The label and the page of the most useful action."""
        if self.state == "cancelled":
            return Message("Issue replacement"), f"/office/closing/{self.due.waits_for}"
        if self.state == "at_bank":
            return Message("Import bank statement"), f"{PATH}/statements"
        if self.is_planned:
            return Message("Create SEPA file"), f"{PATH}/files"
        if self.can_write_off:
            return Message("Write off"), self.path
        if self.state == "overpaid":
            return Message("Refund", context="verb"), self.path
        if self.can_remind:
            return SEND_REMINDER, f"{PATH}/reminders?member={self.member}"
        if self.state == "to_pay" and self.party.iban:  # That page says why the payout is held.
            return Message("Show next payouts"), f"{PATH}/files"
        return Message("Record cash payment"), self.path


def list_open_amounts(
    dues: Iterable[Due],
    records: Records,
    planned: Sequence[Batch],
    reminders: Sequence[Reminder],
    today: date,
) -> list[OpenAmount]:
    """Return the unpaid amounts, sorted by payment state and then by size, the largest first."""
    references = {item.reference for batch in planned for item in batch.items}
    latest = {item.number: (item.level, letter) for letter in reminders for item in letter.items}
    amounts = []
    for due in dues:
        number, state = due.item.documents[-1], _find_state(due, today)
        member, is_planned = records.owners[due.item.reference], due.item.reference in references
        level, reminder = latest.get(number, (0, None))
        can_remind = state == "overdue" and not is_planned and level < LEVEL_MAX
        can_remind = can_remind and (reminder is None or reminder.due < today)
        party = records.parties[member]
        amounts.append(OpenAmount(due, member, party, state, is_planned, reminder, can_remind))
    order = get_args(State)
    return sorted(amounts, key=lambda amount: (order.index(amount.state), -abs(amount.due.cents)))


def _find_state(due: Due, today: date) -> State:
    if due.waits_for:
        return "cancelled"
    if due.sent:
        return "at_bank"
    if due.needs_confirmation:
        return "overpaid"
    if due.cents < 0:
        return "to_pay"
    if due.item.is_sales_account:
        return "advanced"
    return "overdue" if due.item.due < today else "open"
