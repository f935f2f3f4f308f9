"""The page with the copy, the backups and the reminder that follows a restore."""

import shutil
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import Any

from litestar import Response, get, post

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.settings.backups.copy_state import read_copies
from gridpact.apps.web.office.settings.editing import PATH, render_tab
from gridpact.apps.web.office.settings.target_form import show_target
from gridpact.community.actions.backups import schedule as schedules
from gridpact.community.actions.backups.folders import list_backups
from gridpact.community.actions.backups.schedule import Schedule
from gridpact.community.actions.settings.edits import ReviewRestore
from gridpact.community.backups.restore import ENDED_ACCESS, LOST_DECISIONS, read_restore
from gridpact.community.backups.targets.local_state import read_choice
from gridpact.community.demo_guard import require_real

BACKUPS = f"{PATH}/backups"


@get("/settings/backups", sync_to_thread=True)
def show_backups(request: WebRequest) -> Response[Any]:
    """Show the state of the copy, the schedule and the stored backups."""
    return render_page(request)


@post("/settings/backups/restore-checked", sync_to_thread=True)
def review_restore(request: WebRequest) -> Response[Any]:
    """Dismiss the reminder of the records that a restore has lost."""
    get_real_folder(request)
    return redirect(request, BACKUPS, perform(request, ReviewRestore()).summary)


def get_real_folder(request: WebRequest) -> Path:
    """Return the community's folder; the demo's guests get no access to the server's files."""
    folder = get_context(request).folder.path
    require_real(folder)
    return folder


def list_stored(folder: Path) -> list[tuple[datetime, Path]]:
    """Return the backups in the schedule's folder, the latest first."""
    if schedule := schedules.read_schedule(folder):
        with suppress(OSError):  # the page must open so that another folder can be chosen
            return sorted(list_backups(folder, Path(schedule.target)).items(), reverse=True)
    return []


def propose_folder(folder: Path) -> str:
    """Return the folder for backups of a community that has chosen none."""
    return f"{folder.resolve()}-backups"


def render_page(
    request: WebRequest, *, target: Form | None = None, schedule: Form | None = None
) -> Response[Any]:
    """Render the page, with the form of the target or of the schedule if one was rejected."""
    context = get_context(request)
    folder, zone = context.folder.path, context.community.read().office.settings.zone
    stored, last = schedules.read_schedule(folder), schedules.read_last_backup(folder)
    choice, restore, is_same_disk = read_choice(folder), read_restore(folder), False
    if stored is not None:
        with suppress(OSError):
            is_same_disk = Path(stored.target).stat().st_dev == folder.stat().st_dev
    return render_tab(
        request,
        "backups",
        target or schedule or Form(),
        copies=read_copies(folder, zone),
        target_form=target or Form({} if choice is None else show_target(choice.target)),
        has_password=choice is not None and bool(choice.target.password),
        schedule_form=schedule or _fill_form(stored or Schedule(propose_folder(folder), True)),
        schedule=stored,
        last=None if last is None else last.made.astimezone(zone),
        failure=schedules.read_failure(folder),
        restore=restore,
        restored_time=restore.made and restore.made.astimezone(zone),
        ended_access=ENDED_ACCESS,
        lost_decisions=LOST_DECISIONS,
        stored=list_stored(folder),
        is_same_disk=is_same_disk,
        free_bytes=shutil.disk_usage(folder).free,
    )


def _fill_form(schedule: Schedule) -> Form:
    flags = {"daily": schedule.is_daily, "thin": schedule.thin}
    values = {"target": schedule.target, "time": f"{schedule.time_of_day:%H:%M}"}
    return Form(values | {name: "on" for name, is_set in flags.items() if is_set})


HANDLERS = [show_backups, review_restore]
