"""The wizard's pages on the real site: the recovery code, first members and first readings."""

from __future__ import annotations

from typing import Any

from litestar import Response, Router, get, post

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.rendering import redirect, render
from gridpact.apps.web.request_context import WebRequest, get_context, only
from gridpact.apps.web.setup.steps import STEPS
from gridpact.apps.web.site import Part
from gridpact.community.readings.gaps import days_with_readings
from gridpact.core.text.translation import Message

RECOVERY, MEMBERS = "/setup/recovery-code", "/setup/members"


# Litestar would wrap a threaded handler once for each of its paths.
@get(["/", "/community", "/review"])
async def resume(request: WebRequest) -> Response[Any]:
    """Redirect from the wizard's link to the next unfinished step, or to the office's overview."""
    return redirect(request, get_context(request).site.setup.next_path or "/office")


@get("/recovery-code", sync_to_thread=True)
def show_recovery_code(request: WebRequest) -> Response[Any]:
    """Show the code until the office confirms that it is written down."""
    progress = get_context(request).site.setup
    if not progress.recovery_code:
        return redirect(request, progress.next_path or "/office")
    code = progress.recovery_code
    return render(request, "setup/recovery_code.html", step="review", steps=STEPS, code=code)


@post("/recovery-code", sync_to_thread=True)
def forget_recovery_code(request: WebRequest) -> Response[Any]:
    """Remove the code from the server's memory."""
    progress = get_context(request).site.setup
    if progress.recovery_code:
        progress.recovery_code, progress.next_path = "", MEMBERS
    return redirect(request, progress.next_path or "/office")


@get("/members", sync_to_thread=True)
def show_members(request: WebRequest) -> Response[Any]:
    """Show the wizard's step that links to the pages for adding members."""
    count = len(get_context(request).community.read().members)
    return _render_step(request, "members", count=count)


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
    if progress.recovery_code:
        return redirect(request, RECOVERY)
    progress.next_path = ""
    return redirect(request, "/office", Message("Setup is complete."))


def _render_step(request: WebRequest, step: str, **values: Any) -> Response[Any]:
    progress = get_context(request).site.setup
    if not progress.next_path or progress.recovery_code:
        return redirect(request, progress.next_path or "/office")
    progress.next_path = f"/setup/{step}"
    return render(request, f"setup/{step}.html", step=step, steps=STEPS, **values)


LAST_STEPS = Part(
    [
        Router(
            "/setup",
            route_handlers=[
                *(resume, show_recovery_code, forget_recovery_code),
                *(show_members, show_readings, finish),
            ],
            guards=[only(Role.OPERATOR)],
        )
    ]
)
