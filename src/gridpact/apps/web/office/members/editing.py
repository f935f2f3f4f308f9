"""Pages that add a member, edit one, and end a membership."""

from functools import partial
from typing import Any

from litestar import Response, get, post
from litestar.params import FromPath

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.apps.web.office.members.member_form import MemberForm, render_form, submit_form
from gridpact.community.actions.members.edits import EditMember, compute_version
from gridpact.community.actions.members.registration.editing import end_membership
from gridpact.community.actions.types import ActionOutcome
from gridpact.community.member_types import Person
from gridpact.community.members.fields import format_member
from gridpact.community.members.requested_values import check_last_day
from gridpact.community.members.vat_statuses import format_statuses
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.core.text.translation import Message


def _present(outcome: ActionOutcome[Person]) -> JobResult:
    person = outcome.result
    return JobResult(
        Message("{name} was saved.", name=person.member.name), path=f"{PATH}/{person.id}"
    )


_ADDING = MemberForm(
    Message("Add member"), f"{PATH}/new", PATH, Message("Add member"), EditMember, _present
)


def _describe_editing(person: Person, form: Form) -> MemberForm:
    member_id, version = person.id, form.values.get("version", "")
    return MemberForm(
        title=Message("Edit {name}", name=person.member.name),
        path=f"{PATH}/{member_id}/edit",
        back=f"{PATH}/{member_id}",
        button=Message("Save changes"),
        build_action=partial(EditMember, member_id=member_id, version=version),
        present=_present,
        stored_points=len(person.member.points),
        stored_vat=format_statuses(person.member, {}),
    )


def _fill_form(office: Office, person: Person, changed: Person) -> Form:
    fields = format_member(changed.member, get_mode(office).read_sites([person])[person.id])
    return Form(fields | {"version": compute_version(office, [person])})


@get("/members/new", sync_to_thread=True)
def show_new_member(request: WebRequest) -> Response[Any]:
    """Show the empty form."""
    return render_form(request, _ADDING, Form({"country": get_context(request).site.country}))


@post("/members/new", sync_to_thread=True)
def add_member(request: WebRequest) -> Response[Any]:
    """Preview and register a new member."""
    return submit_form(request, _ADDING, get_form(request))


@get("/members/{member_id:str}/edit", sync_to_thread=True)
def show_editing(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Show the form with a member's data."""
    snapshot, person = find_member(request, member_id)
    form = _fill_form(snapshot.office, person, person)
    return render_form(request, _describe_editing(person, form), form)


@post("/members/{member_id:str}/edit", sync_to_thread=True)
def edit_member(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Save a member, after a preview if the change affects the ledger or money."""
    form, (_, person) = get_form(request), find_member(request, member_id)
    return submit_form(request, _describe_editing(person, form), form)


@get("/members/{member_id:str}/end", sync_to_thread=True)
def show_ending(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Ask for a member's last day."""
    _, person = find_member(request, member_id)
    return render(request, "office/members/end.html", person=person, form=Form())


@post("/members/{member_id:str}/end", sync_to_thread=True)
def preview_ending(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Preview the edit that ends all of a member's metering points on one day."""
    form, (snapshot, person) = get_form(request), find_member(request, member_id)
    last_day = form.read_date("last_day", required=True)
    if last_day and (fault := check_last_day(person.member, last_day, get_context(request).today)):
        form.reject("last_day", fault)
    if last_day is None or not form.is_valid:
        return render(request, "office/members/end.html", status=422, person=person, form=form)
    form = _fill_form(snapshot.office, person, end_membership(person, last_day))
    return submit_form(request, _describe_editing(person, form), form)


HANDLERS = [show_new_member, add_member, show_editing, edit_member, show_ending, preview_ending]
