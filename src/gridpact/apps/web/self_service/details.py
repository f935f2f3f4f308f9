"""A member's own details, with change requests and the choice of e-mails."""

from typing import Any

from litestar import Response, get, post
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.member.access import find_late_billed_day, require_person
from gridpact.apps.web.office.members.labels import describe_value
from gridpact.community.actions.members.change_requests import WithdrawChange
from gridpact.community.actions.members.preferences import SavePreferences
from gridpact.community.actions.types import Action
from gridpact.community.members.applications import find_approved
from gridpact.community.members.change_requests import list_own_requests
from gridpact.community.members.preferences import read_preferences
from gridpact.community.members.requested_values import (
    KEYS,
    KIND_LABELS,
    find_last_day,
    read_values,
)
from gridpact.core.errors import InputError
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message

PATH = "/me/details"
_CHOICES = ("invoices_by_email", "letters_by_email")
_log = get_logger(__name__)


@get(PATH, sync_to_thread=True)
def show_details(request: WebRequest) -> Response[Any]:
    """Show the member's details, requests and choices."""
    return _render_details(request, Form())


@post(PATH, sync_to_thread=True)
def save_choices(request: WebRequest) -> Response[Any]:
    """Save which e-mails the member gets."""
    form, person = get_form(request), require_person(get_context(request))
    action = SavePreferences(person.id, *map(form.read_flag, _CHOICES))
    return try_action(request, action, form) or _render_details(request, form)


@post(f"{PATH}/requests/{{number:int}}/withdraw", sync_to_thread=True)
def withdraw_request(request: WebRequest, number: FromPath[int]) -> Response[Any]:
    """Withdraw one of the member's pending requests."""
    form, person = Form(), require_person(get_context(request))
    action = WithdrawChange(person.id, number)
    return try_action(request, action, form) or _render_details(request, form)


def try_action(request: WebRequest, action: Action[Any, Any], form: Form) -> Response[Any] | None:
    """Apply a member's action and return to the details, or record its problems in the form."""
    context = get_context(request)
    office = context.community.read().office
    with form.catch_problems({key: key for keys in KEYS.values() for key in keys}):
        action.plan(office, context.today)
    if not form.is_valid:
        return None
    try:
        return redirect(request, PATH, perform(request, action).summary)
    except InputError as error:  # The input is valid, so this concerns the server and its files.
        _log.error("cannot save a member's request", reason=str(error))
        form.problems.append(Message("This cannot be saved now. Try again later."))
        return None


def _render_details(request: WebRequest, form: Form) -> Response[str]:
    context = get_context(request)
    person, folder = require_person(context), context.folder.path
    preferences, requests = (
        read_preferences(folder, person.id),
        list_own_requests(folder, person.id),
    )
    form.values |= {name: "on" if getattr(preferences, name) else "" for name in _CHOICES}
    last_day = find_last_day(person.member)
    return render(
        request,
        "self_service/details.html",
        status=200 if form.is_valid else 422,
        form=form,
        member=person.member,
        application=find_approved(folder, person.id),
        present={kind: read_values(person.member, kind) for kind in KEYS},
        pending={item.kind: item for item in requests if item.state == "pending"},
        earlier=[item for item in reversed(requests) if item.state != "pending"],
        kinds=KIND_LABELS,
        describe=describe_value,
        billed_until=find_late_billed_day(context),
        has_left=last_day is None or last_day < context.today,
    )
