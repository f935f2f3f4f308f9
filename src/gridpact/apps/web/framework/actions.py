"""Execution of the office's actions for a form: at once, or as a job with a progress page."""

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING

from litestar.response import Redirect

from gridpact.apps.web.data.jobs import Job, JobResult, Work
from gridpact.apps.web.framework.confirmation import UnconfirmedError
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import SESSION, SUBMISSION, WebRequest, get_context
from gridpact.apps.web.framework.submissions import name_author
from gridpact.community.actions import execution, requests
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Progress, Session
from gridpact.community.findings import Level, select_unanswered
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from gridpact.community.office import Office

JOB_PATH = "/office/job"


def identify_request(request: WebRequest, author: str = "") -> requests.Request:
    """Return the id and the author of a request. One without an id is never a repetition."""
    if submission := request.scope["state"].get(SUBMISSION):
        return submission.request  # type: ignore[no-any-return]
    return requests.Request("web", author or name_author(get_context(request)))


def open_session(
    request: WebRequest, office: Office, progress: Progress = lambda *_: None
) -> Session:
    """Return the session in which a request's action is applied."""
    context = get_context(request)
    community = context.community
    return Session(
        *(office, context.today, context.now, community.jobs.require_key, progress),
        read_mail_password=lambda: community.mail_password,
    )


def apply_plan[Preview, Result](
    request: WebRequest,
    action: Action[Preview, Result],
    plan: Plan[Preview],
    session: Session,
    *,
    author: str = "",
    back: str = "",
    strict: bool = False,
) -> ActionOutcome[Result]:
    """Apply a plan with the form's answers, or raise UnconfirmedError if they leave a question.

    Args:
        author: the author of a request that has no session.
        back: the page to which a user returns who does not confirm. Default: the form's.
        strict: whether warnings need a confirmation too, because the form has no preview.
    """
    answers = get_form(request).answers
    shown = [f for f in plan.findings if f.level is not Level.NOTE and f not in plan.deferred]
    is_unseen = strict and select_unanswered(shown, answers)
    if is_unseen or execution.list_unanswered(action, plan, answers):
        raise UnconfirmedError(request, action.title, shown, back)
    return execution.apply_plan(action, plan, session, identify_request(request, author), answers)


def perform[Preview, Result](
    request: WebRequest,
    action: Action[Preview, Result],
    seen: str = "",
    progress: Progress = lambda *_: None,
    author: str = "",
    *,
    back: str = "",
    strict: bool = False,
) -> ActionOutcome[Result]:
    """Plan and apply an action under the write lock; see `apply_plan`.

    Args:
        seen: the digest of the plan that the form's page has shown.
    """
    with get_context(request).community.jobs.open_locked() as office:
        session = open_session(request, office, progress)
        plan = execution.make_plan(action, session, seen)
        outcome = apply_plan(
            request, action, plan, session, author=author, back=back, strict=strict
        )
    if any(finding.code == "ledger_behind" for finding in outcome.findings):
        # Most forms confirm their result with the summary alone.
        note = Message("The ledger cannot commit now, and follows with the next booking.")
        return replace(outcome, summary=join_messages(" ", outcome.summary, note))
    return outcome


def apply_fresh_plan[Preview, Result](
    request: WebRequest, action: Action[Preview, Result], plan: Plan[Preview], snapshot: Snapshot
) -> ActionOutcome[Result]:
    """Apply a plan that was just made from a snapshot, or plan again if that is outdated."""
    community = get_context(request).community
    with community.jobs.open_locked() as office:
        session = open_session(request, office)
        if community.read() is not snapshot:
            plan = execution.make_plan(action, session)
        return apply_plan(request, action, plan, session)


def report[Result](outcome: ActionOutcome[Result], path: str = "") -> JobResult:
    """Return the result of a job that shows an outcome's summary and findings."""
    return JobResult(outcome.summary, path=path, findings=outcome.findings)


def start[Preview, Result](
    request: WebRequest,
    action: Action[Preview, Result],
    back: str,
    seen: str = "",
    present: Callable[[ActionOutcome[Result]], JobResult] = report,
    *,
    strict: bool = False,
) -> Redirect:
    """Queue an action, and redirect to its progress page."""
    get_context(request).community.jobs.require_key()
    return start_job(
        request,
        action.title,
        back,
        lambda progress: present(
            perform(request, action, seen, progress, back=back, strict=strict)
        ),
    )


def finish(request: WebRequest, title: Message, back: str, result: JobResult) -> Redirect:
    """Confirm a finished action. Findings get a page, because a toast is easy to miss."""
    if result.findings:
        return start_job(request, title, back, lambda _: result)
    return redirect(request, back, result.summary, result.undo)


def start_job(request: WebRequest, title: Message, back: str, work: Work) -> Redirect:
    """Queue any long work, and redirect to its progress page."""
    job = Job(title, back, request.cookies.get(SESSION, ""))
    if submission := request.scope["state"].get(SUBMISSION):
        submission.job = job
    get_context(request).community.jobs.enqueue(job, work)
    return Redirect(f"{JOB_PATH}?key={job.key}", status_code=303)
