"""The state of a monthly run for its page: the proposal before approval, and the steps after it."""

from datetime import date, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.web.office.billing.mail import Delivery, describe_delivery
from gridpact.apps.web.office.billing.periods import Period
from gridpact.apps.web.office.payments.files import BankFile, list_files
from gridpact.apps.web.office.settings.backups.copy_state import is_on_time
from gridpact.community.actions.backups.schedule import read_failure, read_last_backup
from gridpact.community.actions.billing.issuance.readiness import remember_draft
from gridpact.community.actions.monthly_run.approval import ApproveRun, Proposal
from gridpact.community.actions.monthly_run.steps import read_step_findings
from gridpact.community.actions.payments.bank_files import check_payment_questions
from gridpact.community.actions.types import Plan, compute_digest
from gridpact.community.backups.restore import is_restored
from gridpact.community.backups.targets.local_state import read_target_status
from gridpact.community.billing.design import read_design
from gridpact.community.billing.issue_log import DOCUMENTS
from gridpact.community.billing.run_log import Run, read_runs
from gridpact.community.findings import Finding, Level
from gridpact.community.members.change_requests import list_pending_requests
from gridpact.community.readings.inbox import list_held
from gridpact.community.views.backups.office_copy import describe_state, list_held_back
from gridpact.community.views.billing.checks import check_batches, list_paid_periods
from gridpact.community.views.billing.monthly_run import check_bank_records
from gridpact.community.views.billing.periods import read_period as read_billing_period
from gridpact.core.errors import InputError

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.apps.web.data.folder import MarketFolder
    from gridpact.community.payments.balances import Due
    from gridpact.community.views.payments.finances import Finances
    from gridpact.community.views.snapshot import Snapshot
    from gridpact.core.text.translation import DayRange, Message

_latest: list[tuple[object, Plan[Proposal]]] = []
"""Cache of the last proposal, which would take seconds to draft for each request."""


class Steps(NamedTuple):
    """The state of a billed period's steps, as the records show it today."""

    finances: Finances
    delivery: Delivery | None
    """None if the period has no documents."""
    mail_errors: Sequence[Finding]
    retried: set[str]
    """The numbers of the documents that the server will try to send again."""
    files: list[BankFile]
    periods: dict[str, list[DayRange]]
    """The periods whose documents each file pays, by the file's name."""
    downloaded: set[str]
    next_digest: str
    """The digest of the SEPA files that can be created now."""
    next_findings: list[Finding]
    unpaid: list[Due]
    """The amounts that members still have to pay for the period."""
    awaited: list[Due]
    """Those of them for whose date no statement is booked yet."""
    is_backed_up: bool
    has_backup_failed: bool
    copy_problem: Message | None
    """The reason why the community's target lacks the run's records, if it does."""
    waits_for_copy: bool
    """Whether documents of the period are held back."""


def read_version(folder: MarketFolder, snapshot: Snapshot) -> object:
    """Return a value that changes with everything but a market's trades that a proposal shows."""
    marks = snapshot.office_marks if folder.has_market else snapshot.marks
    path = snapshot.office.folder
    requests = list_pending_requests(path)
    return path, marks, read_design(path), list_held(path), is_restored(path), requests


def load_proposal(
    folder: MarketFolder, snapshot: Snapshot, period: str, today: date
) -> Plan[Proposal]:
    """Return the plan of a period's approval; raise InputError if it cannot be billed."""
    key = read_version(folder, snapshot), period, today
    for cached_key, plan in _latest[:]:
        if cached_key == key:
            return plan
    try:
        plan = ApproveRun(period).plan(snapshot.office, today)
    except InputError as error:
        remember_draft(snapshot, period, today, error)
        raise
    remember_draft(snapshot, period, today, None)
    _latest[:] = [(key, plan)]
    return plan


def forget_proposal() -> None:
    """Make the next request draft its proposal again."""
    _latest.clear()


def read_period(snapshot: Snapshot, name: str, today: date) -> Period:
    """Return a period by its name; raise InputError if there is none."""
    return Period(*read_billing_period(snapshot, name, today))


def read_previous(snapshot: Snapshot, period: Period, today: date) -> Period:
    """Return the period before another."""
    name = snapshot.office.settings.period(period.first_day - timedelta(1))
    return read_period(snapshot, name, today)


def describe_steps(
    snapshot: Snapshot, finances: Finances, period: Period, run: Run | None, missed: Sequence[Due]
) -> Steps:
    """Determine the completed and the remaining steps, including those done by hand."""
    office, batches = snapshot.office, finances.next_files.batches
    references = {document.reference for document in period.documents}
    mail = read_step_findings(office.folder, run, "send") if run else ()
    checks = finances.statement_findings
    if batches:
        checks = check_batches(office, batches, finances.today)
    unpaid = [due for due in snapshot.dues if due.cents > 0 and due.item.reference in references]
    missing = {(due.file, due.item.reference) for due in missed}
    booked_until = finances.booked_until or date.min
    files = _list_period_files(snapshot, finances, period)
    return Steps(
        finances=finances,
        delivery=describe_delivery(snapshot, period) if period.documents else None,
        mail_errors=[
            item
            for item in mail
            if item.level is Level.STOP or item.code in {"mail_deferred", "mail_rejected"}
        ],
        retried=set(run.numbers if run and "send" in run.pending else ()),
        files=files,
        periods={file.name: list_paid_periods(office, file.batches) for file in files},
        downloaded={name for item in read_runs(office.folder).values() for name in item.downloaded},
        next_digest=compute_digest(batches),
        next_findings=[
            *check_payment_questions(office, batches),
            *checks,
            *(
                item
                for item in check_bank_records(office, finances.today)
                if batches or (item.code == "restored" and office.settings.writes_bank_files)
            ),
        ],
        unpaid=unpaid,
        awaited=[
            due
            for due in unpaid
            if (due.file, due.item.reference) not in missing
            and (due.sent or due.item.due > booked_until)
        ],
        is_backed_up=run is not None and (run.is_backed_up or _has_backup(snapshot, run.approved)),
        has_backup_failed=read_failure(office.folder) is not None,
        copy_problem=None if run is None else _find_copy_problem(office.folder, run),
        waits_for_copy=has_held_documents(
            office.folder, period.name, [item.number for item in period.documents]
        ),
    )


def has_held_documents(folder: Path, period: str, numbers: Iterable[str]) -> bool:
    """Return whether any of these documents waits for the copy."""
    paths = (folder / DOCUMENTS / period / f"{number}.pdf" for number in numbers)
    return bool(list_held_back(folder, filter(Path.is_file, paths)))


def _find_copy_problem(folder: Path, run: Run) -> Message | None:
    status = read_target_status(folder)
    # A later outage does not undo the step, and a later copy makes up for a failed one.
    if status is None or run.is_backed_up or is_on_time(folder, status):
        return None
    return describe_state(folder, status)


def _list_period_files(snapshot: Snapshot, finances: Finances, period: Period) -> list[BankFile]:
    """Return the files with a period's payments, and for the last period all files since."""
    references = {document.reference for document in period.documents}
    is_last = period.name == max(snapshot.closed_bills, key=snapshot.office.settings.days_of)
    issued = min((document.issued for document in period.documents), default=date.max)
    return [
        file
        for file in reversed(list_files(finances))
        if file.batches
        and (
            (is_last and file.name >= issued.isoformat())  # A name begins with its date.
            or any(item.reference in references for batch in file.batches for item in batch.items)
        )
    ]


def _has_backup(snapshot: Snapshot, since: datetime) -> bool:
    last = read_last_backup(snapshot.office.folder)
    return last is not None and last.made > since
