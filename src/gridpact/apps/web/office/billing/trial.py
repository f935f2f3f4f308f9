"""The comparison of a period with a table from another billing program."""

from contextlib import suppress
from urllib.parse import quote

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.data.uploads import REQUEST_BYTES_MAX
from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.billing.periods import PATH
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.views.billing.trial import assume_billed, compare_totals
from gridpact.core.text.translation import DayRange


@get("/closing/{name:str}/compare", sync_to_thread=True)
def show_comparison(request: WebRequest, name: FromPath[str]) -> Response[str]:
    """Offer the upload, and compare the uploaded table with the present drafts."""
    context = get_context(request)
    office, form = context.community.read().office, Form()
    days = DayRange(*office.settings.days_of(name))
    path = plan = trial = None
    with suppress(NotFoundException):  # Uploads are temporary, so the page asks again.
        path, *_ = context.community.uploads.paths(request.query_params.get("table", ""))
    with form.catch_problems():
        if path:
            plan = ClosePeriod(name).plan(assume_billed(office, name), context.today)
            trial = compare_totals(office, name, plan.preview, path)
    return render(
        request,
        "office/billing/trial.html",
        status=200 if form.is_valid else 422,
        path=f"{PATH}/{name}/compare",
        days=days,
        form=form,
        plan=plan,
        trial=trial,
    )


@post("/closing/{name:str}/compare", request_max_body_size=REQUEST_BYTES_MAX)
async def receive_comparison_table(request: WebRequest, name: FromPath[str]) -> Redirect:
    """Keep an uploaded table, so that reloading compares it with corrected prices."""
    key = await get_context(request).community.uploads.receive(request)
    return Redirect(f"{PATH}/{quote(name)}/compare?table={key}", status_code=303)
