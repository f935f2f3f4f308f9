"""The billing section's entries of the office's to-do list."""

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.apps.web.office.billing import questions
from gridpact.apps.web.office.billing.periods import PATH, Period
from gridpact.apps.web.office.billing.unrecorded import UNRECORDED
from gridpact.apps.web.office.tasks import Task
from gridpact.community.actions.billing.issuance.readiness import check_periods
from gridpact.community.billing.mail import by_hand, list_letters
from gridpact.community.billing.run_log import read_runs
from gridpact.community.views.backups.unrecorded import (
    describe_unknown_rows,
    list_incomplete,
    list_unrecorded,
)
from gridpact.community.views.billing.periods import State, iterate_periods, select_pending
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import datetime

    from gridpact.community.findings import Finding
    from gridpact.community.views.snapshot import Snapshot


def list_tasks(snapshot: Snapshot, now: datetime) -> list[Task]:
    """List the open questions, the periods to bill and the documents to deliver."""
    periods = list(iterate_periods(snapshot, now.date())) if snapshot.members else []
    pending = select_pending(snapshot.office, periods)
    stops = check_periods(snapshot, pending, now.date())
    tasks = [_build_task(Period(*period), stops.get(period.name)) for period in pending]
    if not any(period.state is State.INTERRUPTED for period in periods):
        tasks += _list_deliveries(snapshot, [Period(*item) for item in periods if item.documents])
    return [*_check_records(snapshot), *questions.list_tasks(snapshot, now), *tasks]


def _check_records(snapshot: Snapshot) -> Iterator[Task]:
    action = Message("Review entries")
    if count := len(list_unrecorded(snapshot.office)):
        title = Message(
            "{count} entry of the ledger is not in the office's database",
            "{count} entries of the ledger are not in the office's database",
            count=count,
        )
        detail = Message("They were made after a restored backup, or by somebody else.")
        yield Task(title, detail, action, UNRECORDED, "alert", "bad")
    elif numbers := list_incomplete(snapshot.office):
        title = Message("Recovered documents are incomplete")
        yield Task(title, describe_unknown_rows(numbers), action, UNRECORDED, "invoice")


def _build_task(period: Period, stops: Sequence[Finding] | None) -> Task:
    """Return a pending period's task, given its stops if it is known whether `close` would work."""
    title, detail = period.describe_step(stops)
    match period.state:
        case State.READY if stops:
            return Task(title, detail, Message("Show details"), period.run_path, "alert")
        case State.READY:
            action = Message("Review and approve")
            return Task(title, detail, action, period.run_path, "invoice", "ok")
        case State.REPLACING:
            preview = f"{period.path}/preview"
            return Task(title, detail, Message("Issue invoices"), preview, "invoice")
        case State.INTERRUPTED:
            return Task(title, detail, Message("Continue"), period.path, "invoice", "bad")
    return Task(title, detail, Message("Show details"), f"{PATH}#periods", "clock")


def _list_deliveries(snapshot: Snapshot, periods: Sequence[Period]) -> Iterator[Task]:
    """Ask for the undelivered documents of all periods, and lead to the oldest of them."""
    office = snapshot.office
    mailed: Counter[str] = Counter()
    printed: Counter[str] = Counter()
    for period in periods:
        letters = list_letters(office, period.name, period.bills)
        printed[period.name] = sum(len(letter.documents) for letter in by_hand(office, letters))
        mailed[period.name] = sum(len(item.documents) for item in letters) - printed[period.name]

    def build_task(counts: Counter[str], title: Message, action: Message, icon: str) -> Task:
        oldest, *others = (period for period in reversed(periods) if counts[period.name])
        detail = Message("Billing period: {period}", period=oldest.title)
        if others:
            detail = Message(
                "{count} billing periods, beginning with {period}",
                count=1 + len(others),
                period=oldest.title,
            )
        path = oldest.run_path if oldest.name in read_runs(office.folder) else oldest.path
        return Task(title, detail, action, path, icon, "ok")

    if count := mailed.total():
        title = Message(
            "{count} document is not sent yet", "{count} documents are not sent yet", count=count
        )
        yield build_task(mailed, title, Message("Send invoices"), "mail")
    if count := printed.total():
        title = Message(
            "{count} document is to be printed", "{count} documents are to be printed", count=count
        )
        yield build_task(printed, title, Message("Print invoices"), "invoice")
