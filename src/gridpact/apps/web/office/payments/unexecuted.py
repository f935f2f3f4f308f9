"""The page that records that the bank did not execute one payment of a SEPA file."""

from typing import Any

from litestar import Response, get, post
from litestar.params import FromPath, FromQuery

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.addresses import own_path
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_finances
from gridpact.apps.web.office.payments.amount_links import PATH
from gridpact.community.actions.payments.unexecuted import MarkNotExecuted


@get("/payments/items/{reference:str}/not-executed", sync_to_thread=True)
def confirm_not_executed(
    request: WebRequest,
    reference: FromPath[str],
    file: FromQuery[str] = "",
    back: FromQuery[str] = "",
) -> Response[str]:
    """Ask whether the bank has really not executed a payment."""
    finances = get_finances(request)
    plan = MarkNotExecuted(reference, file).plan(finances.office, finances.today)
    return render(
        request,
        "office/payments/not_executed.html",
        plan=plan,
        subject=finances.subjects[plan.preview.item.reference],
        back=own_path(back or PATH),
    )


@post("/payments/items/{reference:str}/not-executed", sync_to_thread=True)
def mark_not_executed(request: WebRequest, reference: FromPath[str]) -> Response[Any]:
    """Open a payment's amount again."""
    values = get_form(request).values
    action = MarkNotExecuted(reference, values.get("file", ""))
    outcome = perform(request, action, values.get("preview") or "none")
    back = own_path(values.get("back") or PATH)
    if outcome.result:
        return render(
            request,
            "office/payments/outdated.html",
            title=action.title,
            message=outcome.summary,
            documents=outcome.result,
            back=back,
        )
    return redirect(request, back, outcome.summary)
