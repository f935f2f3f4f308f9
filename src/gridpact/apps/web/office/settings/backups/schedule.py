"""The schedule of backups, and the server's threads that make them and the target's copy."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, nullcontext
from datetime import datetime, time
from threading import Event, Thread
from typing import Any

from litestar import Litestar, Response, post

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.actions import start_job
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.framework.site import Site
from gridpact.apps.web.office.settings.backups.page import (
    BACKUPS,
    get_real_folder,
    propose_folder,
    render_page,
)
from gridpact.community.actions.backups import schedule as schedules
from gridpact.community.actions.backups.before_update import expire_update_backup
from gridpact.community.actions.backups.schedule import Schedule
from gridpact.community.actions.backups.target_copier import follow_target
from gridpact.community.actions.trading.battery_reports import delete_old_reports
from gridpact.community.demo_guard import is_demo
from gridpact.community.office import SETTINGS
from gridpact.community.settings import read_settings
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message

POLL_S = 60
_log = get_logger(__name__)


@post("/settings/backups", sync_to_thread=True)
def save_schedule(request: WebRequest) -> Response[Any]:
    """Save when and where backups are made."""
    folder, form, time_of_day = get_real_folder(request), get_form(request), time()
    target = form.read_text("target", required=True, max_length=1000)
    try:
        time_of_day = datetime.strptime(form.read_text("time"), "%H:%M").time()  # noqa: DTZ007
    except ValueError:
        form.reject("time", Message("Enter a time such as 03:00."))
    if form.is_valid:
        schedule = Schedule(target, form.read_flag("daily"), time_of_day, form.read_flag("thin"))
        with form.catch_problems({"target": "target"}):
            schedules.save_schedule(folder, schedule)
            return redirect(request, BACKUPS, Message("The schedule is saved."))
    return render_page(request, schedule=form)


@post("/settings/backups/run", sync_to_thread=True)
def back_up_now(request: WebRequest) -> Response[Any]:
    """Make a backup in the target folder; without a schedule, in the one that the form proposes."""
    context, folder = get_context(request), get_real_folder(request)
    if (schedule := schedules.read_schedule(folder)) is None:
        schedule = Schedule(propose_folder(folder), False)
        schedules.save_schedule(folder, schedule)

    def work(_: Callable[[int, int], None]) -> JobResult:
        schedules.run_backup(folder, schedule, _read_time(context.site))
        return JobResult(Message("The backup was created and verified."))

    return start_job(request, Message("Making a backup"), BACKUPS, work)


def run_due_backup(site: Site) -> None:
    """Make the scheduled backup if it is due. A failure appears on the office's to-do list."""
    folder = site.folder.path
    try:
        expire_update_backup(folder, site.now_s())
        schedule = schedules.read_schedule(folder)
        if schedule and schedules.is_backup_due(folder, schedule, now := _read_time(site)):
            schedules.run_backup(folder, schedule, now)
    except Exception as error:  # noqa: BLE001 - an unattended server tries again later
        _log.error("scheduled backup failed", reason=str(error))


def expire_reports(site: Site) -> None:
    """Delete old states of charge, and log a failure."""
    try:
        delete_old_reports(site.folder.path, site.folder.read_time(site.now_s()))
    except Exception as error:  # noqa: BLE001 - this must not stop the backups
        _log.error("cannot delete old battery reports", reason=str(error))


@asynccontextmanager
async def run_schedule(app: Litestar) -> AsyncIterator[None]:
    """Make scheduled backups, and keep the target's copy up to date, while the server runs."""
    stop, folder = Event(), app.state.site.folder.path

    def watch() -> None:
        while not stop.wait(POLL_S):
            expire_reports(app.state.site)
            run_due_backup(app.state.site)

    # A backup appears under its name only when it is complete, so shutdown need not wait for it.
    Thread(target=watch, name="backups", daemon=True).start()
    try:
        # The thread needs no passphrase, and also finds a target that is chosen later.
        with nullcontext() if is_demo(folder) else follow_target(folder):
            yield
    finally:
        stop.set()


def _read_time(site: Site) -> datetime:
    """Return the wall clock's time, which dates backups even in a rehearsal."""
    return datetime.fromtimestamp(site.now_s(), read_settings(site.folder.path / SETTINGS).zone)


HANDLERS = [save_schedule, back_up_now]
