"""The state of each open amount."""

from collections import Counter
from typing import TYPE_CHECKING, Literal, NamedTuple, get_args

from gridpact.community.payments.holds import PAYOUT_HELD
from gridpact.community.views.payments.reminders import LEVEL_MAX

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Mapping, Sequence
    from datetime import date

    from gridpact.community.banking import SepaFiles
    from gridpact.community.database.reminders import Reminder
    from gridpact.community.invoicing.types import Party
    from gridpact.community.payments.balances import Due
    from gridpact.community.payments.statement_balances import Coverage
    from gridpact.community.views.books.records import Records

State = Literal[
    "overdue",
    "may_have_paid",
    "needs_statement",
    "overpaid",
    "held",
    "cancelled",
    "awaits_debit",
    "to_pay",
    "advanced",
    "open",
    "carried",
    "at_bank",
]
"""States of an open amount, in the order of the list."""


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
    diverted: str = ""
    """The id of a bank entry that seems to be the member's payment, but is booked otherwise."""
    lacks_iban: bool = False
    """Whether a payout to the member can be in no file until its IBAN is known."""

    @property
    def is_remainder(self) -> bool:
        """Whether the amount is a remainder that no replacement will change."""
        return self.due.is_remainder and not self.due.waits_for


def sum_by_reference(dues: Iterable[Due]) -> list[int]:
    """Return the cents of each payment reference, in which a debit and its refund cancel out."""
    cents: Counter[str] = Counter()
    for due in dues:
        cents[due.item.reference] += due.cents
    return list(cents.values())


def list_debts(dues: Iterable[Due]) -> list[int]:
    """Return the cents owed on each invoice. A pending debit of a paid invoice is no debt."""
    return [cents for cents in sum_by_reference(dues) if cents > 0]


def list_open_amounts(
    dues: Iterable[Due],
    records: Records,
    planned: SepaFiles,
    reminders: Sequence[Reminder],
    today: date,
    *,
    coverage: Coverage,
    likely_payers: Container[str],
    diverted: Mapping[str, str],
) -> list[OpenAmount]:
    """Return the unpaid amounts, sorted by payment state and then by size, the largest first.

    Args:
        likely_payers: the members to whom an unmatched or diverted bank entry may belong.
        diverted: the id of the diverted entry, by member.
    """
    references = {item.reference for batch in planned.batches for item in batch.items}
    held = {
        problem.where.rpartition(" ")[2]
        for problem in planned.left_out
        if problem.code == PAYOUT_HELD
    }
    latest = {item.number: (item.level, letter) for letter in reminders for item in letter.items}
    amounts = []
    for due in dues:
        number, state = due.item.documents[-1], _find_state(due, today)
        if state == "carried" and due.item.reference in references:  # It was released.
            state = "to_pay"
        if state == "to_pay" and due.item.reference in held:
            state = "held"
        member, is_planned = records.owners[due.item.reference], due.item.reference in references
        level, reminder = latest.get(number, (0, None))
        deadline = reminder.due if reminder else due.item.due
        is_late = state == "overdue" and not is_planned and deadline < today
        # An opening balance has no document.
        issued = item.document.issued if (item := records.documents.get(number)) else deadline
        if is_late and member in likely_payers:
            state = "may_have_paid"
        elif is_late and not coverage.covers(issued, deadline):
            state = "needs_statement"
        can_remind = is_late and state == "overdue" and level < LEVEL_MAX
        party = records.parties[member]
        entry = diverted.get(member, "")
        amounts.append(
            OpenAmount(due, member, party, state, is_planned, reminder, can_remind, entry)
        )
    order = get_args(State)
    return sorted(amounts, key=lambda amount: (order.index(amount.state), -abs(amount.due.cents)))


def _find_state(due: Due, today: date) -> State:
    if due.waits_for:
        return "cancelled"
    if due.sent:
        return "at_bank"
    if due.needs_confirmation:
        return "overpaid"
    if due.awaits_debit:
        return "awaits_debit"
    if due.carried_from:
        return "carried"
    if due.cents < 0:
        return "to_pay"
    if due.item.is_sales_account:
        return "advanced"
    return "overdue" if due.item.due < today else "open"
