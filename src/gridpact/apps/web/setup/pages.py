"""The wizard's pages up to the creation of the folder. Only the link's holder can open them."""

from datetime import date
from hmac import compare_digest
from typing import Any

from litestar import MediaType, Response, Router, get, post
from litestar.concurrency import sync_to_thread
from litestar.connection import ASGIConnection
from litestar.exceptions import HTTPException, NotFoundException, PermissionDeniedException
from litestar.handlers import BaseRouteHandler
from litestar.params import FromPath, FromQuery
from litestar.response import Redirect
from litestar.types import ControllerRouterHandler

from gridpact.apps.web.credentials.accounts import KNOWN_S, SIGNED_IN_S
from gridpact.apps.web.credentials.passwords import PASSWORD_LETTERS
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.proxy import ForeignRequestError
from gridpact.apps.web.framework.rendering import make_cookie
from gridpact.apps.web.framework.request_context import BROWSER, LANGUAGE, SESSION, WebRequest
from gridpact.apps.web.framework.templating import build_environment
from gridpact.apps.web.office.settings.controls import Day, Flag
from gridpact.apps.web.office.settings.fields import Field, list_fields
from gridpact.apps.web.office.settings.steps import format_value
from gridpact.apps.web.setup.last_steps import RECOVERY
from gridpact.apps.web.setup.steps import FORMS, STEPS
from gridpact.apps.web.setup.wizard import Wizard
from gridpact.apps.web.words import LANGUAGES, Words, language_for
from gridpact.core.errors import GridpactError, Problem
from gridpact.core.text.translation import Message, Translator

COOKIE = "setup"
RESTORE, RESTORE_STATE = "/setup/restore", "/setup/restore/state"
_ORDER = (*FORMS, "review")


def _is_secret(connection: ASGIConnection[Any, Any, Any, Any], text: str) -> bool:
    return compare_digest(
        text.encode(errors="replace"), connection.app.state.wizard.secret.encode()
    )


def require_link(connection: ASGIConnection[Any, Any, Any, Any], _: BaseRouteHandler) -> None:
    """Admit only a browser that has opened the link."""
    if not _is_secret(connection, connection.cookies.get(COOKIE, "")):
        raise PermissionDeniedException


@get(["/", "/setup"])
async def enter(request: WebRequest, secret: FromQuery[str] = "") -> Redirect:
    """Move the link's secret into a cookie, so that it leaves the address bar."""
    cookies, path, restorer = [], f"/setup/{FORMS[0]}", request.app.state.restorer
    if _is_secret(request, secret):
        cookies.append(make_cookie(request, COOKIE, secret, SIGNED_IN_S))
        if restorer.attempt or restorer.result:  # A closed tab does not lose a restore.
            path = RESTORE_STATE
    return Redirect(path, cookies=cookies, status_code=303)


@get("/review", sync_to_thread=True)
def show_review(request: WebRequest) -> Response[Any]:
    """Show all answers."""
    return _render_review(request, Form())


@post("/review")
async def create_community(request: WebRequest) -> Response[Any]:
    """Create the folder, and continue on the real site, signed in."""
    state, (wizard, translator) = request.app.state, _open(request)
    if state.restorer.is_confirmed:
        return Redirect(RESTORE_STATE, status_code=303)
    state.restorer.discard()
    async with state.turn:
        # A double click waits here, and gets the same answer because browsers show only the second.
        if "founded" not in state:
            if step := await sync_to_thread(wizard.find_open_step, translator):
                return _go_to(step)
            try:
                founded = await sync_to_thread(wizard.create, translator)
            except GridpactError as error:
                form = Form(problems=[Problem("", line) for line in str(error).splitlines()])
                return await sync_to_thread(_render_review, request, form)
            state.founded = founded
            await state.hand_over(founded.key, RECOVERY)
    session = make_cookie(request, SESSION, state.founded.session, SIGNED_IN_S)
    browser = make_cookie(request, BROWSER, state.founded.browser, KNOWN_S)
    cookies = [session, browser, make_cookie(request, COOKIE, "", 0)]
    return Redirect(RECOVERY, cookies=cookies, status_code=303)


@get("/{step:str}", sync_to_thread=True)
def show_step(request: WebRequest, step: FromPath[str]) -> Response[Any]:
    """Show a step with the answers given so far."""
    wizard, translator = _open(request)
    if earlier := _find_earlier_step(request, step):
        return _go_to(earlier)
    return _render_step(request, step, Form({"language": translator.language} | wizard.values))


@post("/{step:str}", sync_to_thread=True)
def submit_step(request: WebRequest, step: FromPath[str]) -> Response[Any]:
    """Keep a step's answers, and go back, or forward if they are valid."""
    (wizard, translator), submitted = _open(request), get_form(request)
    if earlier := _find_earlier_step(request, step):
        return _go_to(earlier)
    wizard.remember(step, submitted, translator)
    if submitted.read_flag("back"):
        return _go_to(_ORDER[max(0, _ORDER.index(step) - 1)])
    if (form := wizard.check(step, translator)).is_valid:
        return _go_to(_ORDER[_ORDER.index(step) + 1])
    return _render_step(request, step, form)


def explain_error(request: WebRequest, error: HTTPException) -> Response[Any]:
    """Tell a visitor that the community does not exist yet, or why the address is wrong."""
    fault = error.fault if isinstance(error, ForeignRequestError) else None
    if fault is None and request.app.state.restorer.result:
        return Redirect("/sign-in", status_code=303)
    return render_page(request, "locked", error.status_code, fault=fault)


def _choose_words(request: WebRequest) -> Words:
    language = request.cookies.get(LANGUAGE, "")
    if language not in LANGUAGES:
        language = language_for(request.headers.get("accept-language", ""), "en")
    return Words(language, "")


def _open(request: WebRequest) -> tuple[Wizard, Translator]:
    return request.app.state.wizard, _choose_words(request).translator


def _find_earlier_step(request: WebRequest, step: str) -> str:
    """Return the step that must be completed before this one, if any."""
    if step not in FORMS:
        raise NotFoundException
    wizard, translator = _open(request)
    return wizard.find_open_step(translator, step)


def _go_to(step: str) -> Redirect:
    return Redirect(f"/setup/{step}", status_code=303)


def render_page(request: WebRequest, template: str, status: int, **values: object) -> Response[Any]:
    """Render a page of the wizard, which has no site and so no request context."""
    page = build_environment(_choose_words(request)).get_template(f"setup/{template}.html")
    values.setdefault("own_address", request.url.path)
    text = page.render(site={"name": "gridpact"}, toast=None, steps=STEPS, **values)
    return Response(text, media_type=MediaType.HTML, status_code=status)


def _render_step(request: WebRequest, step: str, form: Form) -> Response[Any]:
    wizard, translator = _open(request)
    return render_page(
        request,
        "step",
        200 if form.is_valid else 422,
        step=step,
        form=form,
        groups=wizard.list_groups(step, translator),
        secrets=wizard.secrets,
        keeps_secrets=step == "access" and wizard.check(step, translator).is_valid,
        min_length=PASSWORD_LETTERS,
    )


def _render_review(request: WebRequest, form: Form) -> Response[Any]:
    wizard, translator = _open(request)
    if step := wizard.find_open_step(translator):
        return _go_to(step)
    answers = wizard.read_answers(translator)
    sections = {
        step: [
            (field.label, _describe(field, answers[field.key], translator))
            for field in list_fields(wizard.list_groups(step, translator))
        ]
        for step in FORMS
    }
    status = 200 if form.is_valid else 422
    values = {"form": form, "sections": sections, "folder": str(wizard.folder)}
    findings = wizard.list_questions(translator)
    return render_page(request, "review", status, step="review", findings=findings, **values)


def _describe(field: Field, value: Any, translator: Translator) -> Message | date | str:
    if isinstance(field.control, Flag):
        return Message("Yes") if value else Message("No")
    if isinstance(field.control, Day):
        return value or (Message("Tomorrow") if field.key == "start" else "\N{EN DASH}")
    return format_value(field, value, translator) or "\N{EN DASH}"


HANDLERS: list[ControllerRouterHandler] = [
    enter,
    Router(
        "/setup",
        route_handlers=[show_review, create_community, show_step, submit_step],
        guards=[require_link],
    ),
]
