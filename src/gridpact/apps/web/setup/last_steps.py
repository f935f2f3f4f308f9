"""The wizard's pages on the real site: recovery code, copy, first members and first readings."""

from typing import Any

from litestar import Response, Router, get, post

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.errors import list_problems
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, only
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.office.launch.switching import list_switch_steps
from gridpact.apps.web.office.settings import target_form
from gridpact.apps.web.office.settings.recovery import read_new_code
from gridpact.apps.web.setup.steps import STEPS
from gridpact.apps.web.sign_in.auth import require_fresh_sign_in
from gridpact.community.actions.backups.office_copy import ChooseTarget, check_choice
from gridpact.community.actions.backups.unconfirmed_code import discard_code, find_code
from gridpact.community.backups.targets.local_state import read_choice
from gridpact.community.backups.targets.types import Target
from gridpact.community.readings.gaps import days_with_readings
from gridpact.community.views.backups.office_copy import check_target
from gridpact.core.errors import GridpactError, InputError
from gridpact.core.text.translation import Message

RECOVERY, COPY = "/setup/recovery-code", "/setup/copy"


# Litestar would wrap a threaded handler once for each of its paths.
@get(["/", "/community", "/review"])
async def resume(request: WebRequest) -> Response[Any]:
    """Redirect from the wizard's link to the next unfinished step, or to the office's overview."""
    return redirect(request, get_context(request).site.setup.next_path or "/office")


@get("/recovery-code", sync_to_thread=True)
def show_recovery_code(request: WebRequest) -> Response[Any]:
    """Show the code until the office confirms that it is written down."""
    context = get_context(request)
    if not context.community.jobs.can_write and find_code(context.folder.path):
        return redirect(request, "/office/unlock")
    if not (code := read_new_code(request)):
        next_path = context.site.setup.next_path
        return redirect(request, "/office" if next_path in {"", RECOVERY} else next_path)
    require_fresh_sign_in(request)
    return render(request, "setup/recovery_code.html", step="review", steps=STEPS, code=code)


@post("/recovery-code", sync_to_thread=True)
def forget_recovery_code(request: WebRequest) -> Response[Any]:
    """Delete the code, which is written down."""
    context = get_context(request)
    if read_new_code(request):
        discard_code(context.folder.path)
        context.site.setup.next_path = COPY
    return redirect(request, context.site.setup.next_path or "/office")


@get("/copy", sync_to_thread=True)
def show_copy(request: WebRequest) -> Response[Any]:
    """Ask for the target of the copy, or show the chosen one."""
    stored = _read_stored_target(request)
    return _render_copy(request, Form({} if stored is None else target_form.show_target(stored)))


@post("/copy", sync_to_thread=True)
def choose_target(request: WebRequest) -> Response[Any]:
    """Test a target, and make the first copy to it."""
    form = get_form(request)
    if _is_in_last_steps(request) and (
        target := target_form.read_target(form, _read_stored_target(request))
    ):
        try:
            perform(request, ChooseTarget(target))
            return redirect(request, COPY)
        except GridpactError as error:
            form.add_problems(InputError(list_problems(error)), target_form.FIELDS)
    return _render_copy(request, form)


@get("/members", sync_to_thread=True)
def show_members(request: WebRequest) -> Response[Any]:
    """Show the wizard's step that links to the pages for adding members, or for a switch."""
    context = get_context(request)
    snapshot = context.community.read()
    if snapshot.office.settings.first_billed_day:
        checklist = list_switch_steps(snapshot, context.today)
        return _render_step(request, "members", "switching", checklist=checklist)
    return _render_step(request, "members", count=len(snapshot.members))


@get("/readings", sync_to_thread=True)
def show_readings(request: WebRequest) -> Response[Any]:
    """Show the wizard's step that links to the upload of readings."""
    snapshot = get_context(request).community.read()
    count = len(days_with_readings(snapshot.office))
    return _render_step(request, "readings", count=count, has_members=bool(snapshot.members))


@post("/finish", sync_to_thread=True)
def finish(request: WebRequest) -> Response[Any]:
    """End the wizard."""
    progress = get_context(request).site.setup
    if read_new_code(request):
        return redirect(request, RECOVERY)
    progress.next_path = ""
    return redirect(request, "/office", Message("Setup is complete."))


def _read_stored_target(request: WebRequest) -> Target | None:
    choice = read_choice(get_context(request).folder.path)
    return None if choice is None else choice.target


def _is_in_last_steps(request: WebRequest) -> bool:
    """Return whether the recovery code is written down, and the wizard has not ended."""
    return get_context(request).site.setup.next_path not in {"", RECOVERY}


def _render_copy(request: WebRequest, form: Form) -> Response[Any]:
    folder, stored = get_context(request).folder.path, _read_stored_target(request)
    failures = check_target(folder)
    return _render_step(
        request,
        "copy",
        status=200 if form.is_valid else 422,
        form=form,
        stored=stored,
        is_current=not failures,
        findings=[] if stored is None else [*failures, *check_choice(folder, stored)],
    )


def _render_step(request: WebRequest, step: str, page: str = "", **values: Any) -> Response[Any]:
    progress = get_context(request).site.setup
    if not _is_in_last_steps(request):
        return redirect(request, progress.next_path or "/office")
    progress.next_path = f"/setup/{step}"
    return render(request, f"setup/{page or step}.html", step=step, steps=STEPS, **values)


LAST_STEPS = Part(
    [
        Router(
            "/setup",
            route_handlers=[
                *(resume, show_recovery_code, forget_recovery_code),
                *(show_copy, choose_target, show_members, show_readings, finish),
            ],
            guards=[only(Role.OPERATOR)],
        )
    ]
)
