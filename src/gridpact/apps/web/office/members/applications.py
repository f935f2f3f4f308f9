"""Pages on which the office reviews, approves and rejects applications."""

from datetime import date, timedelta
from functools import partial
from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import perform, report
from gridpact.apps.web.framework.addresses import is_local
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.members.access import can_mail
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.apps.web.office.members.member_form import MemberForm, render_form, submit_form
from gridpact.community.actions.members.edits import (
    ApproveApplication,
    RejectApplication,
    SwitchApplicationForm,
)
from gridpact.community.actions.members.registration.admission import (
    compose_mandate,
    propose_fields,
)
from gridpact.community.members.applications import (
    Application,
    find_application,
    is_accepting,
    list_pending,
)
from gridpact.community.members.change_requests import list_pending_requests
from gridpact.community.members.fields import count_points
from gridpact.community.members.requested_values import KIND_LABELS
from gridpact.core.text.translation import Message

APPLICATIONS = f"{PATH}/applications"


@get("/members/applications", sync_to_thread=True)
def list_applications(request: WebRequest) -> Response[Any]:
    """List the pending applications and change requests, with the switch of the form."""
    context = get_context(request)
    return render(
        request,
        "office/members/applications.html",
        applications=list_pending(context.folder.path),
        changes=list_pending_requests(context.folder.path),
        people=context.community.read().people,
        kinds=KIND_LABELS,
        is_on=is_accepting(context.folder.path),
        is_local=is_local(context.address),
        has_mandate=bool(
            compose_mandate(context.community.read().office.settings, context.translator)
        ),
    )


@post("/members/applications", sync_to_thread=True)
def switch_form(request: WebRequest) -> Response[Any]:
    """Switch the public application form on or off."""
    outcome = perform(request, SwitchApplicationForm(get_form(request).read_flag("is_on")))
    return redirect(request, APPLICATIONS, outcome.summary)


@get("/members/applications/{number:int}", sync_to_thread=True)
def show_application(request: WebRequest, number: FromPath[int]) -> Response[Any]:
    """Show an application for review; once it is approved, offer the invitation."""
    context, application = get_context(request), _find_application(request, number)
    if application.is_approved:
        _, person = find_member(request, application.member_id)
        return render(
            request,
            "office/members/approved.html",
            application=application,
            person=person,
            can_mail=can_mail(context, person.member.party),
        )
    fields = {"country": context.site.country} | propose_fields(application)
    for index in range(count_points(fields)):
        fields[f"from-{index}"] = str(_find_next_month(context.today))
    return render_form(request, _describe_review(application), Form(fields))


@post("/members/applications/{number:int}", sync_to_thread=True)
def approve(request: WebRequest, number: FromPath[int]) -> Response[Any]:
    """Preview and register an applicant."""
    application = _find_application(request, number)
    if application.is_approved:
        return redirect(request, f"{APPLICATIONS}/{number}")
    return submit_form(request, _describe_review(application), get_form(request))


@post("/members/applications/{number:int}/reject", sync_to_thread=True)
def reject(request: WebRequest, number: FromPath[int]) -> Response[Any]:
    """Delete an application."""
    return redirect(request, APPLICATIONS, perform(request, RejectApplication(number)).summary)


def _find_application(request: WebRequest, number: int) -> Application:
    if (application := find_application(get_context(request).folder.path, number)) is None:
        raise NotFoundException
    return application


def _describe_review(application: Application) -> MemberForm:
    path = f"{APPLICATIONS}/{application.number}"
    return MemberForm(
        title=Message("Application of {name}", name=application.fields["name"]),
        path=path,
        back=APPLICATIONS,
        button=Message("Approve"),
        build_action=partial(ApproveApplication, application.number),
        present=partial(report, path=path),
        application=application,
    )


def _find_next_month(today: date) -> date:
    return (today.replace(day=1) + timedelta(days=31)).replace(day=1)


HANDLERS = [list_applications, switch_form, show_application, approve, reject]
