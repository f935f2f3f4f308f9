"""Returned direct debits: their reasons in plain words, and how each amount gets paid now."""

from datetime import timedelta
from typing import TYPE_CHECKING

from gridpact.community.banking.returns import KNOWN_REASONS, check_returns
from gridpact.community.findings import Finding, Level
from gridpact.community.members.directory import read_people
from gridpact.community.payments.balances import (
    batches_of,
    dues,
    entries_of,
    read_attempts,
    read_owners,
)
from gridpact.community.payments.blocked_debits import DebitForecast, ReturnedDebit
from gridpact.community.payments.debit_history import DebitHistory
from gridpact.community.payments.orders import RETRIES
from gridpact.community.payments.statement_balances import read_coverage
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from datetime import date

    from gridpact.community.banking import Batch
    from gridpact.community.office import Office

_BLOCKED = Message("The account does not allow this direct debit.")
_OBJECTED = Message("The account holder has objected to the direct debit.")
_NO_REASON = Message("The bank has not said why.")
_REASONS = {
    "AC01": Message("The bank does not know the account number."),
    "AC04": Message("The account is closed."),
    "AC06": _BLOCKED,
    "AC13": _BLOCKED,
    "AG01": _BLOCKED,
    "SL01": _BLOCKED,
    "AM04": Message("There was not enough money in the account."),
    "MD01": Message("The bank has found no valid mandate."),
    "MD06": _OBJECTED,
    "MS02": _OBJECTED,
    "MD07": Message("The bank reports that the account holder has died."),
    "MS03": _NO_REASON,
}
STATEMENT_DELAY = timedelta(days=1)
"""The age of the newest statement that a bank usually offers."""


def explain_reason(code: str) -> Message:
    """Return a return's reason code as a sentence for the member."""
    other = Message("The banks could not process the direct debit.")
    return _REASONS.get(code, other if code in KNOWN_REASONS else _NO_REASON)


def read_returned_debits(office: Office) -> dict[str, ReturnedDebit]:
    """Return, by reference, the debts that are in no SEPA file and that a return affects."""
    if not _has_returns(office):
        return {}
    forecast, owners = DebitForecast(office), read_owners(office)
    return {
        due.item.reference: returned
        for due in dues(office)
        if due.cents > 0
        and not due.sent
        and (returned := forecast.find_return(owners[due.item.reference], due.item))
    }


def check_new_attempts(office: Office, batches: Iterable[Batch], today: date) -> Iterator[Finding]:
    """Ask for a current statement before an amount that was open to a transfer is debited again."""
    debits = [item for batch in batches for item in batch.items if item.cents > 0]
    if not debits or not _has_returns(office):
        return
    if (read_coverage(office).last_day or today) >= today - STATEMENT_DELAY:
        return
    attempts, owners = DebitHistory(office, batches_of(office)).attempts, read_owners(office)
    names = {person.id: person.member.name for person in read_people(office.folder)}
    for item in debits:
        earlier = [use for use in attempts.get(item.reference, ()) if use.item.cents > 0]
        # The return had ruled out another attempt, so only a new account or mandate allows this.
        if (
            earlier
            and earlier[-1].returned
            and any(check_returns(earlier[-1].item, earlier, RETRIES))
        ):
            text = Message(
                "{name} may have transferred {reference} since its direct debit was returned on "
                "{day}. Import the latest statement before you debit it again.",
                name=names[owners[item.reference]],
                reference=item.reference,
                day=earlier[-1].returned.day,
            )
            yield Finding("statement_needed", Level.CONFIRM, text)


def _has_returns(office: Office) -> bool:
    """Tell, without tracing all direct debits, whether any payment has come back."""
    attempts = (attempt for own in read_attempts(office).values() for attempt in own)
    has_reason = any(entry.row.reason for entry in entries_of(office).values())
    return has_reason or any(attempt.returned for attempt in attempts)
