"""The office's bookings, readings and notices in the web app, and this validator's answers."""

from typing import Any

from litestar import Response, get, post
from litestar.params import FromPath

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, only
from gridpact.apps.web.network.audit import AUDITORS
from gridpact.apps.web.network.proposals import find_voter, open_duty_key, report_error
from gridpact.community.actions.governance import oversight
from gridpact.community.actions.governance.approvals import answer_request
from gridpact.community.governance.notice_summaries import summarize_notices
from gridpact.community.governance.pending_readings import group_by_month, read_pending_days
from gridpact.community.payments.approval_summaries import (
    sum_undocumented_bills,
    summarize_bookings,
    summarize_requests,
)
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.text.translation import Message
from gridpact.ledger.limits.approvals import list_approvers
from gridpact.ledger.oversight.confirmations import list_releasers

PATH = "/network/approvals"


@get(PATH, guards=[only(*AUDITORS)], sync_to_thread=True)
def show_approvals(request: WebRequest) -> Response[Any]:
    """Show all that waits for a partner, and the recent manual bookings. None of it is public."""
    return _render(request, Form())


@post(f"{PATH}/{{name:str}}", guards=[only(Role.OPERATOR)], sync_to_thread=True)
def answer(request: WebRequest, name: FromPath[str]) -> Response[Any]:
    """Answer a request, release readings or acknowledge notices in this validator's name."""
    form = get_form(request)
    approves = form.read_choice("answer", ("approve", "reject")) == "approve"
    if not form.is_valid:
        form.problems.append(form.errors["answer"])
        return _render(request, form)
    folder = get_context(request).folder.path
    try:
        if approves and oversight.names_days(name):
            return redirect(request, PATH, _release(request, form, name))
        if approves and oversight.names_notices(name):
            return redirect(request, PATH, _acknowledge(request, form, name))
        summary = answer_request(folder, open_duty_key(request), name, approves=approves)
    except (InputError, StoreError) as error:
        report_error(form, error)
        return _render(request, form)
    if summary is None and not approves:
        return redirect(request, PATH, Message("The request for approval is withdrawn."))
    return redirect(request, PATH, Message("Your answer is recorded."))


def _release(request: WebRequest, form: Form, name: str) -> Message:
    folder, key = get_context(request).folder.path, open_duty_key(request)
    span = oversight.plan_release(folder, key, name, form.values.get("last", ""))
    if span.fingerprint != form.values.get("shown"):
        text = Message("These readings have changed, so nothing was accepted. Look at them again.")
        raise InputError([Problem("", text)])
    oversight.release_readings(folder, key, span)
    return Message("Your acceptance is recorded.")


def _acknowledge(request: WebRequest, form: Form, name: str) -> Message:
    folder, key = get_context(request).folder.path, open_duty_key(request)
    # A notice that has arrived since the page was shown stays open.
    names = form.values.get("shown", "").split() if name == oversight.ALL_NOTICES else [name]
    oversight.acknowledge_notices(folder, key, oversight.plan_acknowledgement(folder, key, names))
    return Message("Your answer is recorded.")


def _render(request: WebRequest, form: Form) -> Response[Any]:
    with get_context(request).folder.read_ledger() as view:
        requests, bookings = summarize_requests(view), summarize_bookings(view)
        months, notices = group_by_month(read_pending_days(view)), summarize_notices(view)
        voter, partners = find_voter(request, view), list_approvers(view.genesis, view)
        releasers, undocumented = list_releasers(view.genesis, view), sum_undocumented_bills(view)
    return render(
        request,
        "network/approvals.html",
        form=form,
        requests=requests,
        bookings=bookings,
        undocumented=undocumented,
        months=months.values(),
        notices=notices,
        voter=voter,
        partners=partners,
        releasers=releasers,
    )
