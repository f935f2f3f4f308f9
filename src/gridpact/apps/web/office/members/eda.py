"""The page with a member's EDA messages, from which requests go to the grid operator."""

from typing import TYPE_CHECKING, Any, cast

from litestar import Response, get, post
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import start
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.community.actions.readings.eda import Process, SendEdaRequest
from gridpact.community.eda.requests import derive_request_id
from gridpact.community.views.readings.eda import check_points, list_messages
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from gridpact.community.actions.types import Plan

_PROCESSES = {
    "register": Message("Register the metering point"),
    "request-data": Message("Request missing readings"),
    "revoke": Message("Revoke the participation"),
    "change-factor": Message("Send tomorrow's participation factor"),
    "request-list": Message("Request the participation list"),
}
_FIELDS = ("process", "point", "first_day", "last_day", "community_id")


@get("/members/{member_id:str}/eda", sync_to_thread=True)
def show_messages(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Show the messages, and the form for a new request."""
    return _render(request, member_id, Form())


@post("/members/{member_id:str}/eda", sync_to_thread=True)
def send_request(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Preview a request, or send it if the form confirms a preview."""
    form, (snapshot, person) = get_form(request), find_member(request, member_id)
    action = SendEdaRequest(
        cast("Process", form.read_choice("process", _PROCESSES)),
        form.read_choice("point", [holding.point for holding in person.member.points]),
        form.read_date("first_day"),
        form.read_date("last_day"),
        community_id=form.read_text("community_id"),
    )
    if not form.is_valid:
        return _render(request, member_id, form)
    try:
        plan = action.plan(snapshot.office, get_context(request).today)
    except InputError as error:
        form.add_problems(error, {name: name for name in _FIELDS})
        return _render(request, member_id, form)
    if plan.member not in {"", member_id}:
        form.reject("point", Message("Another member has taken over this metering point."))
        return _render(request, member_id, form)
    if seen := form.values.get("digest"):
        return start(request, action, f"{PATH}/{member_id}/eda", seen)
    return _render(request, member_id, form, plan)


def _render(
    request: WebRequest, member_id: str, form: Form, plan: Plan[Any] | None = None
) -> Response[str]:
    snapshot, person = find_member(request, member_id)
    office = snapshot.office
    return render(
        request,
        "office/members/eda.html",
        status=200 if form.is_valid else 422,
        person=person,
        form=form,
        plan=plan,
        fields=_FIELDS,
        processes=_PROCESSES,
        points={holding.point: holding.point for holding in person.member.points},
        community_ids={name: name for name in office.settings.eda.community_ids},
        events=[item for item in list_messages(office)[::-1] if item.member in {"", member_id}],
        findings=check_points(office, [person]),
        request_id=derive_request_id,
    )


HANDLERS = [show_messages, send_request]
