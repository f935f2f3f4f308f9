"""The page on which the office reviews, approves and rejects a member's change request."""

from functools import partial
from typing import Any, NamedTuple

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import perform, report, start
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.members.applications import APPLICATIONS
from gridpact.apps.web.office.members.labels import Value, describe_value
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.apps.web.office.next_question import lead_to_question
from gridpact.apps.web.sign_in.auth import require_fresh_sign_in
from gridpact.community.actions.members.change_requests import (
    ApproveChange,
    RejectChange,
    ReportChange,
)
from gridpact.community.members.change_requests import ChangeRequest, find_request
from gridpact.community.members.fields import LABELS, Fields
from gridpact.community.members.requested_values import KIND_LABELS, read_values, resolve_values
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

CHANGES = f"{PATH}/changes"
REASON_LENGTH_MAX = 500


class _Row(NamedTuple):
    """A field with its value when the request was made, now, and after approval."""

    label: Message
    old: Value
    present: Value
    new: Value


@get("/members/changes/{number:int}", sync_to_thread=True)
def show_request(request: WebRequest, number: FromPath[int]) -> Response[Any]:
    """Show a request with the effects of its approval, or with the decision."""
    return _render_review(request, number, Form())


@post("/members/changes/{number:int}", sync_to_thread=True)
def approve_request(request: WebRequest, number: FromPath[int]) -> Response[Any]:
    """Approve a request as it was shown."""
    change = _find_request(request, number)
    path = f"{CHANGES}/{change.number}"
    if not (seen := get_form(request).values.get("digest")):
        return redirect(request, path)
    if change.kind == "bank":
        require_fresh_sign_in(request)
    present = lead_to_question(request, partial(report, path=APPLICATIONS))
    return start(request, ApproveChange(number), path, seen, present)


@post("/members/changes/{number:int}/reject", sync_to_thread=True)
def reject_request(request: WebRequest, number: FromPath[int]) -> Response[Any]:
    """Reject a request with a reason."""
    form = get_form(request)
    reason = form.read_text("reason", max_length=REASON_LENGTH_MAX, multiline=True)
    if form.is_valid:
        with form.catch_problems({"reason": "reason"}):
            return redirect(
                request, APPLICATIONS, perform(request, RejectChange(number, reason)).summary
            )
    return _render_review(request, number, form)


@post("/members/changes/{number:int}/report", sync_to_thread=True)
def report_again(request: WebRequest, number: FromPath[int]) -> Response[Any]:
    """Send the e-mails about a request that could not be sent before."""
    return start(
        request, ReportChange(number), f"{CHANGES}/{_find_request(request, number).number}"
    )


def _find_request(request: WebRequest, number: int) -> ChangeRequest:
    if (change := find_request(get_context(request).folder.path, number)) is None:
        raise NotFoundException
    return change


def _render_review(request: WebRequest, number: int, form: Form) -> Response[str]:
    change = _find_request(request, number)
    snapshot, person = find_member(request, change.member_id)
    present, new, plan, stops = change.old, change.new, None, []
    if change.state == "pending":
        present, new = (
            read_values(person.member, change.kind),
            resolve_values(change, person.member),
        )
        try:
            plan = ApproveChange(number).plan(snapshot.office, get_context(request).today)
        except InputError as error:
            stops = list(error.problems)
        if plan and change.kind == "bank":  # Only the plan knows a new mandate's reference.
            new = read_values(plan.preview.edit.person.member, "bank")
    return render(
        request,
        "office/members/change_request.html",
        status=200 if form.is_valid else 422,
        form=form,
        change=change,
        kind=KIND_LABELS[change.kind],
        person=person,
        rows=_list_rows(change.old, present, new),
        plan=plan,
        stops=stops,
        reason_length_max=REASON_LENGTH_MAX,
    )


def _list_rows(*columns: Fields) -> list[_Row]:
    return [
        _Row(LABELS[key], *(describe_value(key, values[key], "") for values in columns))
        for key in columns[0]
        if any(values[key] for values in columns)
    ]


HANDLERS = [show_request, approve_request, reject_request, report_again]
