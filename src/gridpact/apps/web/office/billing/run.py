"""The page of the monthly run: one approval, and then the month's steps with the bank."""

from typing import TYPE_CHECKING, Any

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.data.uploads import REQUEST_BYTES_MAX
from gridpact.apps.web.framework.actions import identify_request, open_session, start
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import download, redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, get_finances
from gridpact.apps.web.office.billing import run_state
from gridpact.apps.web.office.billing.amounts import build_rows, sum_documents
from gridpact.apps.web.office.billing.periods import PATH
from gridpact.apps.web.office.payments.statements import book_or_preview
from gridpact.apps.web.office.run_link import locate_run
from gridpact.apps.web.office.tasks import list_open_tasks
from gridpact.community.actions.backups.schedule import read_schedule
from gridpact.community.actions.execution import perform
from gridpact.community.actions.monthly_run.approval import (
    ApproveRun,
    ContinueRun,
    FetchBankFile,
    find_bank_file,
    hash_file_findings,
)
from gridpact.community.actions.monthly_run.steps import Report, read_step_findings
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.requests import Request
from gridpact.community.backups.targets.local_state import read_choice
from gridpact.community.billing.run_log import read_runs
from gridpact.community.findings import Level
from gridpact.community.payments.held_files import locate_file
from gridpact.community.views.billing.monthly_run import (
    BANK_CODES,
    find_current_period,
    list_open_periods,
)
from gridpact.community.views.billing.periods import State
from gridpact.community.views.payments.bank_files import list_missed_payments
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.community.actions.types import ActionOutcome


@get("/closing/run", sync_to_thread=True)
def show_current_run(request: WebRequest) -> Redirect:
    """Lead to the run of the period that needs the office next."""
    context = get_context(request)
    period = find_current_period(context.community.read(), context.today)
    return redirect(request, locate_run(period) if period else PATH)


@get("/closing/{name:str}/run", sync_to_thread=True)
def show_run(request: WebRequest, name: FromPath[str]) -> Response[str]:
    """Show a period for approval, or the state of its steps."""
    return _render(request, name, Form())


@post("/closing/{name:str}/run", sync_to_thread=True)
def approve_run(request: WebRequest, name: FromPath[str]) -> Redirect:
    """Approve the billing run as the page has shown it."""
    path = _check_path(request, name)
    run_state.forget_proposal()  # If a market has changed the drafts, the page must show it next.
    seen = get_form(request).values.get("seen") or "none"
    return start(request, ApproveRun(name), path, seen, _summarize)


@post("/closing/{name:str}/run/continue", sync_to_thread=True)
def continue_run(request: WebRequest, name: FromPath[str]) -> Redirect:
    """Take the remaining steps now, instead of at the server's next attempt."""
    return start(request, ContinueRun(name), _check_path(request, name), "", _summarize)


@post("/closing/{name:str}/run/download", sync_to_thread=True)
def fetch_file(request: WebRequest, name: FromPath[str]) -> Response[bytes]:
    """Send a SEPA file, after creating it if the page has only previewed it."""
    _check_path(request, name)
    values, answers = get_form(request).values, get_form(request).answers
    batch, seen = values.get("batch", ""), values.get("preview", "")
    # The form's own id is not logged, because a repeated form must get the file again.
    author = identify_request(request).author
    with get_context(request).community.jobs.open_locked() as office:
        session = open_session(request, office)
        if is_new := bool(seen) and find_bank_file(office, batch) is None:
            perform(CreateBankFiles(), session, Request("web", author), seen, answers)
        # A file that is created now is current. Any other needs the warnings that were shown.
        shown = "" if is_new else values.get("findings") or hash_file_findings([])
        action = FetchBankFile(name, batch)
        path = perform(action, session, Request("web", author), shown, answers).result
        return download(locate_file(path).read_bytes(), path.name, "application/xml")


@post("/closing/{name:str}/run/statement", request_max_body_size=REQUEST_BYTES_MAX)
async def upload_statement(request: WebRequest, name: FromPath[str]) -> Response[Any]:
    """Book a bank statement, and return to the run."""
    path = await sync_to_thread(_check_path, request, name)
    try:
        upload = await get_context(request).community.uploads.receive(request)
    except InputError as error:
        form = Form()
        form.add_problems(error, {"": "files"})
        return await sync_to_thread(_render, request, name, form)
    return await sync_to_thread(book_or_preview, request, upload, path)


def _check_path(request: WebRequest, name: str) -> str:
    """Return the address of a run's page; raise InputError if the name is no period's."""
    get_context(request).community.read().office.settings.days_of(name)
    return locate_run(name)


def _summarize(outcome: ActionOutcome[Report]) -> JobResult:
    return JobResult(outcome.summary)  # The run's page shows the findings at their steps.


def _render(request: WebRequest, name: str, form: Form) -> Response[str]:
    context = get_context(request)
    snapshot, today = context.community.read(), context.today
    office, period = snapshot.office, run_state.read_period(snapshot, name, today)
    previous = run_state.read_previous(snapshot, period, today)
    run = read_runs(office.folder).get(name)
    is_issuing = run is not None and "issue" in run.pending
    issue_findings = read_step_findings(office.folder, run, "issue") if run else ()
    missed = list_missed_payments(office, today)
    has_schedule = read_schedule(office.folder) is not None
    values = {
        "period": period,
        "path": locate_run(name),
        "previous": previous,
        "previous_totals": sum_documents(previous.documents) if previous.documents else None,
        "run": run,
        "issue_errors": [item.message for item in issue_findings if item.level is Level.STOP],
        "form": form,
        "missed": missed,
        "has_backup_place": has_schedule,
        "ends_with_copy": not has_schedule and read_choice(office.folder) is not None,
        "has_mail_server": bool(office.settings.mail.server) and not context.folder.is_demo,
    }
    status = 200 if form.is_valid else 422
    if period.bills or is_issuing:
        is_complete = not is_issuing and period.state is not State.INTERRUPTED
        states = list_open_periods(snapshot, today) if is_complete else {}
        ready = [other for other, state in states.items() if state is State.READY]
        return render(
            request,
            "office/billing/run_steps.html",
            status=status,
            totals=sum_documents(period.documents),
            is_issuing=is_issuing,
            tasks=list_open_tasks(request),
            steps=run_state.describe_steps(snapshot, get_finances(request), period, run, missed)
            if is_complete
            else None,
            following=run_state.read_period(snapshot, ready[0], today) if ready else None,
            **values,
        )
    plan, problems = None, []
    try:
        plan = run_state.load_proposal(context.folder, snapshot, name, today)
    except InputError as error:  # The page's title names the period.
        problems = [
            Problem("", item.message_source, item.code) if item.where == name else item
            for item in error.problems
        ]
    documents = plan.preview.documents if plan else []
    tasks = list_open_tasks(request)
    asked = {str(finding) for finding in plan.preview.questions} if plan else set()
    questions = [task for task in tasks if str(task.detail) in asked]
    shown = {str(task.detail) for task in questions}
    return render(
        request,
        "office/billing/run_approval.html",
        status=status,
        plan=plan,
        questions=questions,
        tasks=[task for task in tasks if task not in questions],
        findings=[item for item in plan.findings if str(item) not in shown] if plan else [],
        problems=problems,
        rows=build_rows(documents),
        totals=sum_documents(documents),
        bank_codes=BANK_CODES,
        **values,
    )
