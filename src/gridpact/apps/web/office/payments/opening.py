"""The page that enters the balances that members bring from another program."""

from __future__ import annotations

from typing import Any

from litestar import Response, get, post

from gridpact.apps.web.actions import perform
from gridpact.apps.web.forms import Form, get_form
from gridpact.apps.web.office.payments.amount_links import PATH
from gridpact.apps.web.office.payments.other_entries import read_past_day
from gridpact.apps.web.rendering import redirect, render
from gridpact.apps.web.request_context import WebRequest, get_context, get_finances
from gridpact.community.actions.opening_balances import SetOpeningBalances
from gridpact.core.errors import InputError

TEMPLATE = "office/payments/opening.html"


@get("/payments/opening", sync_to_thread=True)
def show_opening_form(request: WebRequest) -> Response[str]:
    """Show the empty form."""
    return render(request, TEMPLATE, form=Form({}), plan=None)


@post("/payments/opening", sync_to_thread=True)
def save_opening_balances(request: WebRequest) -> Response[Any]:
    """Preview the balances, or save those that were previewed."""
    today, form, plan = get_context(request).today, get_form(request), None
    text = form.values.get("text", "")
    action = SetOpeningBalances(text, read_past_day(form, "day", today))
    if form.is_valid:
        try:
            plan = action.plan(get_finances(request).office, today)
            if form.values.get("preview") == plan.digest:
                return redirect(request, PATH, perform(request, action, plan.digest).summary)
        except InputError as error:
            form.add_problems(error)
    return render(request, TEMPLATE, status=200 if form.is_valid else 422, form=form, plan=plan)
