"""Page that shows a job's progress and then its result."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get
from litestar.concurrency import sync_to_thread
from litestar.params import FromQuery
from litestar.response import Redirect

from gridpact.apps.web.community.office.components import button_link, error_text
from gridpact.apps.web.layout import page
from gridpact.apps.web.request_context import visit_of
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.community.office.jobs import Job, Jobs
    from gridpact.apps.web.words import Words

PATH = "/office/job"
FIRST_S, LATER_S = 1.0, 4.0
"""Seconds that the first and each later request wait for the job to finish.

The first wait is short because most jobs finish within it. Later waits are longer so that reloads
do not keep interrupting screen readers.
"""


def to_job() -> Redirect:
    """Redirect to the progress page of the latest job."""
    return Redirect(PATH, status_code=303)


def progress_pages(jobs: Jobs) -> list[HTTPRouteHandler]:
    """Create the route of the progress page."""

    @get("/job")
    async def show_job(
        request: Request[Any, Any, Any], later: FromQuery[bool] = False
    ) -> Response[Any]:
        """Show the progress or the result of the latest job."""
        visit, job = visit_of(request), jobs.latest
        if job is None:
            return Redirect("/office", status_code=303)
        if not await sync_to_thread(job.ended.wait, LATER_S if later else FIRST_S):
            response = page(visit, job.title, _render_progress(visit.words, job))
            response.headers["refresh"] = f"1; url={PATH}?later=true"
            return response
        back = button_link(visit.words("office.back"), job.back)
        if job.result is None:
            return page(
                visit, visit.words("office.refused"), _render_failure(visit.words, job), back
            )
        return page(visit, job.title, job.result, back)

    return [show_job]


def _render_progress(words: Words, job: Job) -> Html:
    if not job.total:
        return tag("p", words("office.working"), tag("progress"), role="status")
    text = words("office.done_of", job.done, job.total)
    bar = tag("progress", value=f"{job.done}", max=f"{job.total}", aria_label=text)
    return tag("p", text, bar, role="status")


def _render_failure(words: Words, job: Job) -> Html:
    if job.error is not None:
        return error_text(words, job.error)
    return tag("p", words("office.bug"), class_="problem", role="alert")
