"""The state of the monthly run: which period is next, and what holds up its SEPA files."""

from datetime import timedelta
from typing import TYPE_CHECKING

from gridpact.community.backups.restore import MARK, is_restored
from gridpact.community.billing.issue_log import read_closed_bills
from gridpact.community.billing.run_log import read_runs
from gridpact.community.findings import Finding, Level
from gridpact.community.payments.balances import dues
from gridpact.community.readings.inbox import list_held
from gridpact.community.views.billing.periods import State, is_empty, list_period_names, read_period
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.office import Office
    from gridpact.community.views.snapshot import Snapshot


BANK_CODES = (
    "statement_gap",
    "balance_differs",
    "statement_needed",
    "statement_held",
    "restored",
    "change_request_pending",
    "payout_maybe_made",
    "transfer_diverted",
    "unmatched_entries",
)
"""The findings that hold up the SEPA files, and that approving the documents does not confirm."""
NEGATIVE_BALANCE = "negative_balance"


def is_backup(folder: Path) -> bool:
    """Return whether a folder is a backup that nobody has confirmed, and so must stay silent."""
    return (folder / MARK).exists()


def list_open_periods(snapshot: Snapshot, today: date) -> dict[str, State]:
    """Return the ended periods since the last billed one with their states, the oldest first.

    Periods that the office has skipped are left out, and so are those without any energy, since
    closing them may leave no record.
    """
    periods = {}
    for name in list_period_names(snapshot, today) if snapshot.members else ():
        if name in snapshot.closed_bills:
            break
        period = read_period(snapshot, name, today)
        has_ended = period.state not in {State.RUNNING, State.NO_CONTRACT}
        if has_ended and not is_empty(snapshot.office, period):
            periods[name] = period.state
    return dict(reversed(periods.items()))


def find_current_period(snapshot: Snapshot, today: date) -> str | None:
    """Return the period of an unfinished issue, else the oldest ready one, else the last billed."""
    runs = read_runs(snapshot.office.folder).values()
    states = list_open_periods(snapshot, today)
    candidates = (
        *(run.period for run in runs if "issue" in run.pending),
        *(name for name, state in states.items() if state is State.READY),
        *sorted(snapshot.closed_bills, key=snapshot.office.settings.days_of, reverse=True),
        *states,
    )
    return next(iter(candidates), None)


def check_bank_records(office: Office, today: date) -> Iterator[Finding]:
    """Report the reasons to think that the bank has done more than the books know."""
    # Payouts do not count: those that wait for the debits are on the next month's statement.
    # Nor do the debits of paid invoices, whose rows may be booked as the members' transfers.
    debits = (due for due in dues(office) if due.cents > 0 and due.item.open_cents > 0)
    days = [due.sent for due in debits if due.sent and due.sent < today]
    if days:
        text = Message(
            "{count} direct debit since {day} is on no bank statement yet. Upload the statement "
            "first, so that a returned debit is known before the next one.",
            "{count} direct debits since {day} are on no bank statement yet. Upload the statement "
            "first, so that returned debits are known before the next ones.",
            count=len(days),
            day=min(days),
        )
        yield Finding("statement_needed", Level.CONFIRM, text)
    if any(held.reason.is_statement for held in list_held(office.folder)):
        text = Message(
            "A bank statement waits in the inbox, under Readings. Book or reject it first, so "
            "that nobody who has paid is debited."
        )
        yield Finding("statement_held", Level.CONFIRM, text)
    if is_restored(office.folder):
        text = Message(
            "This folder was restored or taken over. Check that members do not have these "
            "documents already, and that the bank does not have their payments."
        )
        yield Finding("restored", Level.CONFIRM, text)


def check_balance(office: Office, period: str, bills: Sequence[ClosedBill]) -> list[Finding]:
    """Report that a period pays out more than it collects; as a note if the last one did too."""
    if not (cents := _sum_deficit(bills)):
        return []
    settings = office.settings
    previous = settings.period(settings.days_of(period)[0] - timedelta(1))
    text = Message(
        "The community pays out {amount} more than it collects for this period. Check the prices "
        "and the VAT, and that the bank account can cover it.",
        amount=Money(cents * NANO_PER_CENT, settings.currency),
    )
    is_usual = _sum_deficit(read_closed_bills(office).get(previous, ())) > 0
    return [Finding(NEGATIVE_BALANCE, Level.NOTE if is_usual else Level.WARNING, text)]


def _sum_deficit(bills: Sequence[ClosedBill]) -> int:
    """Return the cents by which credit notes exceed invoices, unless rounding explains them."""
    documents = [document for bill in bills for document in bill.documents]
    cancelled = {document.cancels for document in documents}
    totals = [
        -item.total_cents if item.kind == "invoice" else item.total_cents
        for item in documents
        # The money for an invoice in a seller's name is not the community's.
        if not (item.cancels or item.number in cancelled or item.organiser)
    ]
    return sum(totals) if sum(totals) > len(totals) else 0
