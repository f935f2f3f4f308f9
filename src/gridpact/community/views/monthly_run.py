"""The state of the monthly run: which period is next, and what holds up its SEPA files."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level
from gridpact.community.ledger_days import settled_day
from gridpact.community.modes.lookup import get_mode
from gridpact.community.payments.balances import dues
from gridpact.community.periods.run_log import Run, read_runs
from gridpact.community.readings.inbox import list_held
from gridpact.community.restore import MARK, is_restored
from gridpact.community.views.periods import State, find_state, list_period_names
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import date
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.community.views.snapshot import Snapshot

__all__ = [
    "BANK_CODES",
    "Run",
    "check_bank_records",
    "find_current_period",
    "is_backup",
    "is_restored",
    "list_open_periods",
    "read_runs",
]

BANK_CODES = (
    "statement_gap",
    "statement_needed",
    "statement_held",
    "restored",
    "change_request_pending",
)
"""The findings that hold up the SEPA files, and that approving the documents does not confirm."""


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
        if name in snapshot.plans:
            break
        state = find_state(snapshot, name, (), today)
        is_empty = state is State.READY and not _has_days(snapshot.office, name)
        if state not in {State.RUNNING, State.NO_CONTRACT} and not is_empty:
            periods[name] = state
    return dict(reversed(periods.items()))


def find_current_period(snapshot: Snapshot, today: date) -> str | None:
    """Return the period of an unfinished issue, else the oldest ready one, else the last billed."""
    runs = read_runs(snapshot.office.folder).values()
    states = list_open_periods(snapshot, today)
    candidates = (
        *(run.period for run in runs if "issue" in run.pending),
        *(name for name, state in states.items() if state is State.READY),
        *sorted(snapshot.plans, key=snapshot.office.settings.days_of, reverse=True),
        *states,
    )
    return next(iter(candidates), None)


def check_bank_records(office: Office, today: date) -> Iterator[Finding]:
    """Report the reasons to think that the bank has done more than the books know."""
    # Payouts do not count: those that wait for the debits are on the next month's statement.
    days = [due.sent for due in dues(office) if due.sent and due.sent < today and due.cents > 0]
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
            "This folder was restored from a backup. Check that members do not have these "
            "documents already, and that the bank does not have their payments."
        )
        yield Finding("restored", Level.CONFIRM, text)


def _has_days(office: Office, period: str) -> bool:
    final = set(get_mode(office).list_unbilled_days())
    days = days_between(*office.settings.days_of(period))
    return any(day in final or settled_day(office, day) is not None for day in days)
