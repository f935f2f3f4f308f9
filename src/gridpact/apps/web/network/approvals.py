"""The office's manual bookings in the web app, and this validator's answers to its requests."""

from __future__ import annotations

from typing import Any

from litestar import Response, get, post
from litestar.params import FromPath

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.forms import Form, get_form
from gridpact.apps.web.network.audit import AUDITORS
from gridpact.apps.web.network.proposals import find_voter, open_duty_key, report_error
from gridpact.apps.web.rendering import redirect, render
from gridpact.apps.web.request_context import WebRequest, get_context, only
from gridpact.community.actions.approvals import answer_request
from gridpact.community.payments.approval_summaries import summarize_bookings, summarize_requests
from gridpact.core.errors import InputError, StoreError
from gridpact.core.text.translation import Message

PATH = "/network/approvals"


@get(PATH, guards=[only(*AUDITORS)], sync_to_thread=True)
def show_approvals(request: WebRequest) -> Response[Any]:
    """Show the requests and the recent manual bookings. Their amounts are not public."""
    return _render(request, Form())


@post(f"{PATH}/{{name:str}}", guards=[only(Role.OPERATOR)], sync_to_thread=True)
def answer(request: WebRequest, name: FromPath[str]) -> Response[Any]:
    """Approve, reject or withdraw a request in the name of this validator."""
    form = get_form(request)
    approves = form.read_choice("answer", ("approve", "reject")) == "approve"
    if not form.is_valid:
        form.problems.append(form.errors["answer"])
        return _render(request, form)
    folder = get_context(request).folder.path
    try:
        summary = answer_request(folder, open_duty_key(request), name, approves=approves)
    except (InputError, StoreError) as error:
        report_error(form, error)
        return _render(request, form)
    if summary is None and not approves:
        return redirect(request, PATH, Message("The request for approval is withdrawn."))
    return redirect(request, PATH, Message("Your answer is recorded."))


def _render(request: WebRequest, form: Form) -> Response[Any]:
    with get_context(request).folder.read_ledger() as view:
        requests, bookings = summarize_requests(view), summarize_bookings(view)
        voter = find_voter(request, view)
    return render(
        request,
        "network/approvals.html",
        form=form,
        requests=requests,
        bookings=bookings,
        voter=voter,
    )
