"""Page that shows a job's progress and then its result."""

from typing import Any

from litestar import Response, get
from litestar.params import FromQuery

from gridpact.apps.web.framework.actions import JOB_PATH
from gridpact.apps.web.framework.confirmation import UnconfirmedError, ask_for_confirmation
from gridpact.apps.web.framework.errors import list_problems
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import SESSION, WebRequest, get_context
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message

FIRST_S, LATER_S = 1.0, 4.0
"""Seconds that the first and each later request wait for the job to finish.

The first wait is short because most jobs finish within it. Later waits are longer so that reloads
do not keep interrupting screen readers.
"""
_BUG = Message("An unexpected error occurred. The server's log has the details.")


@get("/job", sync_to_thread=True)
def show_job(
    request: WebRequest, key: FromQuery[str] = "", later: FromQuery[bool] = False
) -> Response[Any]:
    """Show a job's progress, then its warnings or errors, or return with a toast."""
    jobs = get_context(request).community.jobs
    owner = request.cookies.get(SESSION, "")
    job = jobs.find(key, owner)
    if job is None:
        return redirect(request, "/office")
    has_ended, next_path = job.ended.wait(LATER_S if later else FIRST_S), job.back
    if has_ended and job.result is not None:
        next_path = job.result.path or job.back
        if not (job.result.warnings or job.result.findings):
            return redirect(request, next_path, job.result.summary, job.result.undo)
    # The page repeats the form's fields, which may include a password.
    if isinstance(job.error, UnconfirmedError) and job.owner == owner:
        return ask_for_confirmation(request, job.error)
    problems = [Problem("", _BUG)] if job.error is None else list_problems(job.error)
    response = render(
        request,
        "office/job.html",
        job=job,
        has_ended=has_ended,
        running=jobs.running,
        next_path=next_path,
        problems=problems,
    )
    if not has_ended:
        response.headers["refresh"] = f"1; url={JOB_PATH}?key={job.key}&later=true"
    return response
