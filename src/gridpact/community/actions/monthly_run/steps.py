"""The steps of an approved monthly run.

A step leaves the run's record only after it is done, so a crash repeats it. That is safe because
each step looks at the documents, deliveries and SEPA batches that exist, and adds only the rest.
"""

from collections.abc import Callable, Sequence
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.actions.backups.schedule import read_schedule, run_backup
from gridpact.community.actions.backups.target_copier import update_target
from gridpact.community.actions.billing.documents import ClosePeriod, SendDocuments, hash_documents
from gridpact.community.actions.execution import apply_plan, make_plan
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import ActionOutcome, Plan, Session, compute_digest
from gridpact.community.backups.restore import is_restored
from gridpact.community.backups.targets.local_state import read_choice
from gridpact.community.billing.issue_log import read_closed_bills
from gridpact.community.billing.run_log import Run, Step, save_run
from gridpact.community.database.requests import select_requests
from gridpact.community.demo_guard import is_demo
from gridpact.community.findings import (
    Finding,
    Level,
    build_stop,
    list_findings,
    list_stops,
    name_answers,
    select_unanswered,
)
from gridpact.community.payments.balances import list_items
from gridpact.community.payments.orders import add_sepa_command
from gridpact.community.views.backups.office_copy import UNCONFIRMED, check_target
from gridpact.community.views.billing.monthly_run import BANK_CODES
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.text.translation import Message, join_names
from gridpact.node.client.outages import OUTAGE_CODES

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office

FIRST_PAUSE, PAUSE_MAX = timedelta(minutes=5), timedelta(hours=4)
"""The pause after a temporary error, which doubles with each further one."""
MAIL_ATTEMPTS_MAX = 24
"""Attempts to send, which span about three days. After them a person has to look."""
DEFERRED = "mail_deferred"
_TEMPORARY_STOPS = ("approval_waiting", *OUTAGE_CODES)
NOT_APPROVED = Message(
    "The documents differ from those that were approved, so the monthly run has stopped."
)


class Report(NamedTuple):
    """The state of a run after an attempt at its steps."""

    run: Run
    undone: list[Step]
    """The steps of this attempt that could not be done completely. The findings say why."""


_Result = tuple[bool, Sequence[Finding]]
"""Whether a step is done completely, and its findings."""


def take_steps(
    session: Session, run: Run, closing: Plan[list[ClosedBill]] | None = None
) -> ActionOutcome[Report]:
    """Take a run's pending steps. One that fails holds up no other, except issuing.

    Args:
        closing: the approved plan of the documents, if it was made under the current lock.
    Raises:
        GridpactError: the documents could not be issued.
    """
    folder = session.office.folder
    if is_restored(folder) and not run.follows_restore:  # a copy that was made by hand
        text = Message("The monthly run was not continued, because the folder was restored.")
        report = Report(save_run(folder, replace(run, pending=())), [*run.pending])
        return ActionOutcome(report, text, [Finding("restored", Level.WARNING, text)])
    findings: list[Finding] = []
    undone: list[Step] = []
    if "issue" in run.pending:
        run = _issue(session, run, closing)
    for step in run.pending:
        try:
            is_done, own = _LATER_STEPS[step](session, run)
        except GridpactError as error:
            is_done, own = False, _list_errors(error)
        findings += own
        undone += [] if is_done else [step]
        is_deferred = any(
            step == "send" and finding.code in {DEFERRED, UNCONFIRMED} for finding in own
        )
        if not is_deferred or run.failures + 1 >= MAIL_ATTEMPTS_MAX:
            run = save_run(folder, _finish(run, step, is_done=is_done))
    if run.pending:
        run = save_run(folder, _postpone(run, session.now))
    summary = Message("The monthly run is complete.")
    if undone:
        summary = Message("The documents are issued, but some steps of the monthly run are open.")
    return ActionOutcome(Report(run, undone), summary, findings)


def read_step_findings(folder: Path, run: Run, step: Step) -> Sequence[Finding]:
    """Return the findings of the last attempt at a step, which the history keeps."""
    attempts = select_requests(folder, _identify(run, step).hashed_id)
    return attempts[0].findings if attempts else ()


def hash_finding(finding: Finding) -> str:
    """Return a hash by which a finding is recognized without storing the names in it."""
    return compute_digest([finding.code, str(finding)])


def _issue(session: Session, run: Run, closing: Plan[list[ClosedBill]] | None) -> Run:
    """Issue the approved documents, or complete them. If they cannot be issued, the run ends."""
    office, action = session.office, ClosePeriod(run.period, run.issue_date)
    try:
        if run.period not in read_closed_bills(office):
            closing = closing or make_plan(action, session)
            drafts = [document for bill in closing.preview for document in bill.documents]
            _require_approved(run, drafts)
            # A question that has come up since the approval ends the run.
            shown = (
                item
                for item in closing.questions
                if hash_finding(item) in run.confirmed or item.code in BANK_CODES
            )
            apply_plan(action, closing, session, _identify(run, "issue"), name_answers(shown))
        else:
            issued = _list_documents(office, run)
            _require_approved(run, [item for item in issued if item.number in run.numbers])
            # After a cancellation, which completes the period too, closing would replace it.
            if len(issued) == len(run.numbers):
                rest = make_plan(
                    action, session
                )  # The numbers are taken, so nothing is left to ask.
                apply_plan(action, rest, session, _identify(run, "issue"), rest.answers)
    except GridpactError as error:
        is_begun = any(item.number in run.numbers for item in _list_documents(office, run))
        codes = {finding.code for finding in _list_errors(error)}
        # Numbers that are taken must reach the ledger, so only an untouched approval can lapse.
        is_final = isinstance(error, InputError) and codes.isdisjoint(_TEMPORARY_STOPS)
        if "not_approved" in codes or (is_final and not is_begun):
            save_run(office.folder, replace(run, pending=(), confirmed=(), is_withdrawn=True))
        else:
            save_run(office.folder, _postpone(run, session.now))
        raise
    return save_run(office.folder, replace(_finish(run, "issue"), failures=0, retry_at=None))


def _send(session: Session, run: Run) -> _Result:
    office = session.office
    if not run.numbers:
        return True, ()
    if not office.settings.mail.server or is_demo(office.folder):
        text = Message("No e-mails were sent, because no mail server is set up.")
        return False, [Finding("no_mail_server", Level.NOTE, text)]
    action = SendDocuments(run.period, only=run.numbers, needs_copy=True)
    plan = make_plan(action, session)
    findings = [*plan.findings, *apply_plan(action, plan, session, _identify(run, "send")).findings]
    return not findings, findings


def _write_files(session: Session, run: Run) -> _Result:
    office, action = session.office, CreateBankFiles()
    if office.is_rehearsal:
        text = Message("A rehearsal creates no files for the bank.")
        return False, [Finding("rehearsal", Level.NOTE, text)]
    plan = make_plan(action, session)
    findings = [item for item in plan.findings if hash_finding(item) not in run.confirmed]
    if not office.settings.writes_bank_files:  # The findings list the payments to make by hand.
        return not plan.preview.left_out, findings
    if plan.preview.batches:
        approved = _list_approved_references(office, run)
        references = {item.reference for batch in plan.preview.batches for item in batch.items}
        if unapproved := references - approved:
            text = Message(
                "The bank files would have payments that were not approved, for {numbers}.",
                numbers=join_names([item.valid_number for item in list_items(office, unapproved)]),
            )
            findings.append(Finding("payments_not_approved", Level.CONFIRM, text))
        questions = (item for item in findings if item.level is Level.CONFIRM)
        if select_unanswered(questions, session.accepted):
            text = Message("No bank file was written. Check the findings, then create the files.")
            # That command asks every question again, but knows nothing of the approval.
            text = add_sepa_command(office, text, plan.answers)
            return False, [*findings, Finding("files_wait", Level.WARNING, text)]
    # Without new batches, this still completes the record of a file that a crash interrupted.
    outcome = apply_plan(action, plan, session, _identify(run, "files"), plan.answers)
    return True, [*findings, *outcome.findings]


def _back_up(session: Session, _: Run) -> _Result:
    office = session.office
    schedule = read_schedule(office.folder)
    if schedule is None and read_choice(office.folder) is not None:
        update_target(office.folder)
        findings = check_target(office.folder)
        return not findings, findings
    if schedule is None or is_demo(office.folder):
        text = Message("No backup was made, because no place for backups is chosen.")
        return False, [Finding("no_backup_place", Level.WARNING, text)]
    # The wall clock dates backups even in a rehearsal.
    now = datetime.now(office.settings.zone) if office.is_rehearsal else session.now
    run_backup(office.folder, schedule, now)
    return True, ()


_LATER_STEPS: dict[Step, Callable[[Session, Run], _Result]] = {
    "send": _send,
    "files": _write_files,
    "backup": _back_up,
}


def _finish(run: Run, step: Step, *, is_done: bool = True) -> Run:
    return replace(
        run,
        pending=tuple(other for other in run.pending if other != step),
        confirmed=() if step == "files" else run.confirmed,
        is_backed_up=is_done if step == "backup" else run.is_backed_up,
    )


def _postpone(run: Run, now: datetime) -> Run:
    pause = min(FIRST_PAUSE * 2 ** min(run.failures, MAIL_ATTEMPTS_MAX), PAUSE_MAX)
    return replace(run, failures=run.failures + 1, retry_at=now + pause)


def _require_approved(run: Run, documents: Sequence[Document]) -> None:
    if hash_documents(documents) != run.digest:
        raise build_stop("not_approved", [Problem(run.period, NOT_APPROVED)])


def _list_documents(office: Office, run: Run) -> list[Document]:
    return [
        item for bill in read_closed_bills(office).get(run.period, ()) for item in bill.documents
    ]


def _list_approved_references(office: Office, run: Run) -> set[str]:
    """Return the references that may be paid. A replacement has its predecessor's reference."""
    documents = _list_documents(office, run)
    changed = {item.reference for item in documents if item.number not in run.numbers}
    return {*run.references, *(item.reference for item in documents)} - changed


def _identify(run: Run, step: Step) -> Request:
    return Request("inbox", "server", f"{run.period} {run.approved.isoformat()} {step}")


def _list_errors(error: GridpactError) -> list[Finding]:
    if isinstance(error, InputError):
        return list_stops(error)
    return list_findings("failed", Level.STOP, [str(error)])
