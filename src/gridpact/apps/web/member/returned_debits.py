"""The explanation that a member reads after a direct debit is returned.

An amount is either collected again or asked for by transfer, but never both.
"""

from datetime import date
from typing import Literal, NamedTuple

from gridpact.community.banking.items import BankRow
from gridpact.community.members.change_requests import list_own_requests
from gridpact.community.payments.balances import Due
from gridpact.community.payments.returned_debits import explain_reason
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.text.translation import Message, Money


class MemberReturn(NamedTuple):
    """A `ReturnedDebit` that takes the member's pending request into account."""

    row: BankRow
    is_own: bool
    next_step: Literal["debit", "ask_bank", "transfer", "approval"]
    can_change_account: bool


def find_return(snapshot: Snapshot, member: str, due: Due) -> MemberReturn | None:
    """Return the returned direct debit that affects an open amount, if there is one."""
    returned = None if due.sent else snapshot.returned_debits.get(due.item.reference)
    if returned is None:
        return None
    requests = list_own_requests(snapshot.office.folder, member)
    pending = [item for item in requests if (item.kind, item.state) == ("bank", "pending")]
    # Once the office approves the new mandate, a transfer would pay the amount a second time.
    if due.item.mandate and any(request.consent for request in pending):
        return MemberReturn(returned.row, returned.is_own, "approval", can_change_account=False)
    has_mandate = bool(due.item.mandate and snapshot.people[member].member.mandate)
    return MemberReturn(*returned, can_change_account=has_mandate and not pending)


def describe_return(returned: MemberReturn, amount: Money, due: date) -> list[Message]:
    """Return a sentence with the return's day and reason, and one with the member's next step."""
    day, reason = returned.row.day, explain_reason(returned.row.reason)
    if returned.is_own:
        event = Message("The direct debit was returned on {day}. {reason}", day=day, reason=reason)
    else:
        event = Message(
            "An earlier direct debit was returned on {day}. {reason}", day=day, reason=reason
        )
    match returned.next_step:
        case "debit":
            step = Message(
                "The office will debit {amount} again. Please make sure that your account has "
                "enough money, and do not transfer the amount.",
                amount=amount,
            )
        case "ask_bank":
            step = Message(
                "The office will ask the bank, and then debit {amount} again or ask you for a "
                "bank transfer. Please do not transfer it yet.",
                amount=amount,
            )
        case "approval":
            step = Message(
                "Once the office approves your new bank details, it will debit {amount}. Please "
                "do not transfer the amount.",
                amount=amount,
            )
        case "transfer" if returned.is_own:
            step = Message("Please transfer {amount}.", amount=amount)
        case _:
            step = Message("Please transfer {amount} by {day}.", amount=amount, day=due)
    return [event, step]
