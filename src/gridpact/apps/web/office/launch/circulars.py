"""Pages that write, send and print a letter to all members."""

from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.actions import perform, start
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import download, redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.launch.tasks import PATH
from gridpact.community.actions.mail.circulars import (
    SUBJECT_MAX,
    TEXT_MAX,
    SendCircular,
    WriteCircular,
)
from gridpact.community.member_types import Person
from gridpact.community.members.circulars import Circular, find_circular, read_circulars
from gridpact.community.views.mail.letters import compose_circular, format_email, write_letters
from gridpact.community.views.mail.recipients import ON_PAPER
from gridpact.core.errors import InputError

LETTERS = f"{PATH}/letters"
_FIELDS = {"subject": "subject", "text": "text"}


@get("/launch/letters", sync_to_thread=True)
def list_circulars(request: WebRequest) -> Response[Any]:
    """Show the form for a new letter, and the earlier ones."""
    return _render_form(request, Form())


@post("/launch/letters", sync_to_thread=True)
def write_circular(request: WebRequest) -> Response[Any]:
    """Preview a letter, return to its form, or record and send the previewed one."""
    context, form = get_context(request), get_form(request)
    action = WriteCircular(
        form.read_text("subject", required=True, max_length=SUBJECT_MAX),
        form.read_text("text", required=True, max_length=TEXT_MAX, multiline=True),
    )
    if not form.is_valid or form.read_flag("edit"):
        return _render_form(request, form)
    try:
        if seen := form.values.get("seen"):
            outcome = perform(request, action, seen)
            back = f"{LETTERS}/{outcome.result.number}"
            if outcome.result.count_in("pending"):
                return start(request, SendCircular(outcome.result.number), back)
            return redirect(request, back, outcome.summary)
        plan = action.plan(context.community.read().office, context.today)
    except InputError as error:
        form.add_problems(error, _FIELDS)
        return _render_form(request, form)
    return _render_circular(request, *plan.preview, plan=plan)


@get("/launch/letters/{number:int}", sync_to_thread=True)
def show_circular(request: WebRequest, number: FromPath[int]) -> Response[Any]:
    """Show a letter and its recipients so far."""
    return _render_circular(request, *_find(request, number), plan=None)


@post("/launch/letters/{number:int}/send", sync_to_thread=True)
def send_rest(request: WebRequest, number: FromPath[int]) -> Response[Any]:
    """E-mail a letter to the members who still wait for it."""
    circular, _ = _find(request, number)
    return start(request, SendCircular(circular.number), f"{LETTERS}/{number}")


@get("/launch/letters/{number:int}/print.pdf", sync_to_thread=True)
def print_circular(request: WebRequest, number: FromPath[int]) -> Response[Any]:
    """Return the letters of the members who get paper, or whose e-mail was rejected."""
    context, (circular, people) = get_context(request), _find(request, number)
    letters = [
        compose_circular(circular, person.member.party)
        for person in people
        if circular.states[person.id] in ON_PAPER
    ]
    if not letters:
        raise NotFoundException
    pdf = write_letters(context.community.read().office, circular.subject, circular.day, letters)
    name = f"{context.translator.gettext('letter', context='file name')}-{number}.pdf"
    return download(pdf, name, "application/pdf")


def _find(request: WebRequest, number: int) -> tuple[Circular, list[Person]]:
    snapshot = get_context(request).community.read()
    if (circular := find_circular(snapshot.office.folder, number)) is None:
        raise NotFoundException
    people = (person for person in snapshot.members if person.id in circular.states)
    return circular, sorted(people, key=lambda person: person.member.name.casefold())


def _render_form(request: WebRequest, form: Form) -> Response[Any]:
    return render(
        request,
        "office/launch/circulars.html",
        status=200 if form.is_valid else 422,
        form=form,
        circulars=read_circulars(get_context(request).folder.path),
    )


def _render_circular(
    request: WebRequest, circular: Circular, people: list[Person], plan: object
) -> Response[Any]:
    office = get_context(request).community.read().office
    example = compose_circular(circular, people[0].member.party) if people else None
    return render(
        request,
        "office/launch/circular.html",
        circular=circular,
        people=people,
        text=format_email(office, example) if example else circular.text,
        paper_count=circular.count_in(*ON_PAPER),
        plan=plan,
    )


HANDLERS = [list_circulars, write_circular, show_circular, send_rest, print_circular]
