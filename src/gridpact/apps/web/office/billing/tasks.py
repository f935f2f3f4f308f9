"""The billing section's entries of the office's to-do list."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.apps.web.office.billing import questions
from gridpact.apps.web.office.billing.periods import PATH, Period, check_periods, iterate_periods
from gridpact.apps.web.office.billing.unrecorded import UNRECORDED
from gridpact.apps.web.office.tasks import Task
from gridpact.community.billing.mail import by_hand, letters_of
from gridpact.community.billing.run_log import read_runs
from gridpact.community.views.backups.unrecorded import (
    describe_unknown_rows,
    list_incomplete,
    list_unrecorded,
)
from gridpact.community.views.billing.periods import State
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import datetime

    from gridpact.community.findings import Finding
    from gridpact.community.views.snapshot import Snapshot

RECENT = 3
"""Number of recent periods that are checked for undelivered documents."""


def list_tasks(snapshot: Snapshot, now: datetime) -> list[Task]:
    """List the open questions, the periods to bill and the documents to deliver."""
    periods = list(iterate_periods(snapshot, now.date())) if snapshot.members else []
    stops = check_periods(snapshot, periods, now.date())
    steps = (_find_step(period, stops.get(period.name)) for period in reversed(periods))
    tasks = list(filter(None, steps))
    if not any(period.state is State.INTERRUPTED for period in periods):
        for period in [period for period in periods if period.documents][:RECENT]:
            tasks += _list_deliveries(snapshot, period)
    return [*_check_records(snapshot), *questions.list_tasks(snapshot, now), *tasks]


def _check_records(snapshot: Snapshot) -> Iterator[Task]:
    action = Message("Review entries")
    if count := len(list_unrecorded(snapshot.office)):
        title = Message(
            "{count} entry of the ledger is not in your records",
            "{count} entries of the ledger are not in your records",
            count=count,
        )
        detail = Message("They were made after a restored backup, or by somebody else.")
        yield Task(title, detail, action, UNRECORDED, "alert", "bad")
    elif numbers := list_incomplete(snapshot.office):
        title = Message("Recovered documents are incomplete")
        yield Task(title, describe_unknown_rows(numbers), action, UNRECORDED, "invoice")


def _find_step(period: Period, stops: Sequence[Finding] | None) -> Task | None:
    """Return a period's task, given its stops if it is known whether `close` would work."""
    name, preview, issue = period.title, f"{period.path}/preview", Message("Issue invoices")
    match period.state:
        case State.READY if stops:
            title = Message("Billing {period} is held up", period=name)
            detail = join_messages(" ", stops[0].message, "…" if stops[1:] else "")
            return Task(title, detail, Message("Show details"), period.run_path, "alert")
        case State.READY:
            title = Message("{period} is ready to bill", period=name)
            detail = Message("All readings are there. You see a preview first.")
            if stops is None:
                title = Message("{period} has all its readings", period=name)
                detail = Message("The preview shows whether anything else is missing.")
            action = Message("Review and approve")
            return Task(title, detail, action, period.run_path, "invoice", "ok")
        case State.REPLACING:
            title = Message("A cancelled document needs a replacement")
            detail = Message("Correct the mistake, then bill {period} again.", period=name)
            return Task(title, detail, issue, preview, "invoice")
        case State.INTERRUPTED:
            title = Message("Billing {period} was interrupted", period=name)
            detail = Message("Continue to write the remaining documents.")
            return Task(title, detail, Message("Continue"), period.path, "invoice", "bad")
        case State.PROVISIONAL:
            title = Message("{period} waits for final readings", period=name)
            detail = Message("Some readings are provisional, or only the market's estimates.")
        case State.UNCONFIRMED:
            title = Message("{period} waits for the witness", period=name)
            detail = Message("Some readings are neither confirmed nor released.")
        case State.NOT_FINAL:
            title = Message("{period} waits for the market", period=name)
            detail = Message("Some days are not final yet.")
        case _:
            return None
    return Task(title, detail, Message("Show details"), f"{PATH}#periods", "clock")


def _list_deliveries(snapshot: Snapshot, period: Period) -> Iterator[Task]:
    letters = letters_of(snapshot.office, period.name)
    printed = sum(len(letter.documents) for letter in by_hand(snapshot.office, letters))
    detail = Message("Billing period: {period}", period=period.title)
    path = period.run_path if period.name in read_runs(snapshot.office.folder) else period.path
    if mailed := sum(len(letter.documents) for letter in letters) - printed:
        title = Message(
            "{count} document is not sent yet", "{count} documents are not sent yet", count=mailed
        )
        yield Task(title, detail, Message("Send invoices"), path, "mail", "ok")
    if printed:
        title = Message(
            "{count} document is to be printed",
            "{count} documents are to be printed",
            count=printed,
        )
        yield Task(title, detail, Message("Print invoices"), path, "invoice", "ok")
