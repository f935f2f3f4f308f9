"""Pages that export and erase a member's personal data."""

import json
from dataclasses import replace
from typing import Any

from litestar import Response, get, post
from litestar.params import FromPath

from gridpact.apps.web.data.erasure import remove_forgotten
from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.actions import report, start
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import download, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.community.actions.members.edits import EraseMember
from gridpact.community.actions.members.erasure import Erasure
from gridpact.community.actions.types import ActionOutcome
from gridpact.community.views.members.erasure import list_obstacles
from gridpact.community.views.members.export import export_member
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.seats import get_seats


@get("/members/{member_id:str}/export", sync_to_thread=True)
def export_data(request: WebRequest, member_id: FromPath[str]) -> Response[bytes]:
    """Send everything that the community stores about a member."""
    snapshot, person = find_member(request, member_id)
    data = json.dumps(export_member(snapshot.office, person), indent=1, ensure_ascii=False)
    return download(data.encode(), f"{person.id}.json", "application/json")


@get("/members/{member_id:str}/erase", sync_to_thread=True)
def show_erasure(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """State the consequences of an erasure, or why it is not possible yet."""
    return _render_erasure(request, member_id, Form())


@post("/members/{member_id:str}/erase", sync_to_thread=True)
def erase_member(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Erase a member once the office has typed its number."""
    form, (_, person) = get_form(request), find_member(request, member_id)
    number = person.member.party.id
    if form.read_text("number") != number:
        form.reject("number", Message("Enter {number} to confirm.", number=number))
        return _render_erasure(request, member_id, form)

    def present(outcome: ActionOutcome[Erasure]) -> JobResult:
        remove_forgotten(get_context(request).folder.path)
        summary = Message("Member {number} was erased.", number=number)
        return replace(report(outcome, PATH), summary=summary)

    return start(request, EraseMember(member_id), f"{PATH}/{member_id}", present=present)


def _render_erasure(request: WebRequest, member_id: str, form: Form) -> Response[str]:
    snapshot, person = find_member(request, member_id)
    office, today = snapshot.office, get_context(request).today
    return render(
        request,
        "office/members/erase.html",
        status=200 if form.is_valid else 422,
        person=person,
        form=form,
        obstacles=list(list_obstacles(office, person, today)),
        plan=EraseMember(member_id).plan(office, today),
        validators=get_seats(office.genesis, office.view).list_connected(),
        years=office.settings.general_profile.retention_years,
    )


HANDLERS = [export_data, show_erasure, erase_member]
