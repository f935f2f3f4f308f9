"""The tab for backups, and the thread that makes the scheduled ones."""

from __future__ import annotations

import shutil
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from datetime import datetime, time
from pathlib import Path
from tempfile import TemporaryFile
from threading import Event, Thread
from typing import Any
from urllib.parse import quote

from litestar import Litestar, Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.datastructures import UploadFile
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Stream

from gridpact.apps.web.actions import perform, start_job
from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.forms import Form, get_form
from gridpact.apps.web.office.settings.editing import PATH, render_tab
from gridpact.apps.web.rendering import redirect
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.apps.web.site import Site
from gridpact.community.actions.backups import schedule as schedules
from gridpact.community.actions.backups.archives import check_archive, check_backup, stream_archive
from gridpact.community.actions.backups.folders import list_backups
from gridpact.community.actions.backups.schedule import Schedule
from gridpact.community.actions.office_copy import ReleaseFiles, hash_files
from gridpact.community.actions.settings import ReviewRestore
from gridpact.community.demo_guard import require_real
from gridpact.community.office import SETTINGS
from gridpact.community.restore import ENDED_ACCESS, LOST_DECISIONS, read_restore
from gridpact.community.settings import read_settings
from gridpact.community.views import office_copy
from gridpact.core.errors import InputError, Problem
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message

BACKUPS = f"{PATH}/backups"
POLL_S = 60
UPLOAD_BYTES_MAX = 2**31
_log = get_logger(__name__)


@get("/settings/backups", sync_to_thread=True)
def show_backups(request: WebRequest) -> Response[Any]:
    """Show the schedule and the stored backups."""
    return _render(request, _fill_form(get_context(request).folder.path))


@post("/settings/backups", sync_to_thread=True)
def save_schedule(request: WebRequest) -> Response[Any]:
    """Save when and where backups are made."""
    folder, form, time_of_day = _get_real_folder(request), get_form(request), time()
    target = form.read_text("target", required=True, max_length=1000)
    try:
        time_of_day = datetime.strptime(form.read_text("time"), "%H:%M").time()  # noqa: DTZ007
    except ValueError:
        form.reject("time", Message("Enter a time such as 03:00."))
    if form.is_valid:
        schedule = Schedule(target, form.read_flag("daily"), time_of_day, form.read_flag("thin"))
        try:
            schedules.save_schedule(folder, schedule)
            return redirect(request, BACKUPS, Message("The schedule is saved."))
        except InputError as error:
            form.add_problems(error, {"target": "target"})
    return _render(request, form)


@post("/settings/backups/run", sync_to_thread=True)
def back_up_now(request: WebRequest) -> Response[Any]:
    """Make a backup in the target folder; without a schedule, in the one that the form proposes."""
    context, folder = get_context(request), _get_real_folder(request)
    if (schedule := schedules.read_schedule(folder)) is None:
        schedule = Schedule(_propose_target(folder), False)
        schedules.save_schedule(folder, schedule)

    def work(_: Callable[[int, int], None]) -> JobResult:
        schedules.run_backup(folder, schedule, _read_time(context.site))
        return JobResult(Message("The backup was created and verified."))

    return start_job(request, Message("Making a backup"), BACKUPS, work)


@get("/settings/backups/stored/{name:str}", sync_to_thread=True)
def download_backup(request: WebRequest, name: FromPath[str]) -> Stream:
    """Send a stored backup as a ZIP archive."""
    backup = _find_backup(request, name)
    headers = {"content-disposition": f"attachment; filename*=UTF-8''{quote(name, safe='')}.zip"}
    return Stream(stream_archive(backup), media_type="application/zip", headers=headers)


@post("/settings/backups/stored/{name:str}", sync_to_thread=True)
def check_stored_backup(request: WebRequest, name: FromPath[str]) -> Response[Any]:
    """Check a stored backup."""
    context, backup = get_context(request), _find_backup(request, name)

    def work(progress: Callable[[int, int], None]) -> JobResult:
        return _confirm(check_backup(context.folder.path, backup, progress))

    title = Message("Checking {name}", name=name)
    return start_job(request, title, BACKUPS, work)


@post("/settings/backups/upload", request_max_body_size=UPLOAD_BYTES_MAX)
async def check_uploaded_backup(request: WebRequest) -> Response[Any]:
    """Check an archive that was downloaded earlier. It is not stored."""
    folder = _get_real_folder(request)
    upload = (await request.form()).get("archive")
    if not isinstance(upload, UploadFile):
        raise InputError([Problem("", Message("Choose a file first."))])
    # The request closes its own file when it ends, which is before the job does.
    file = TemporaryFile()  # noqa: SIM115
    await sync_to_thread(shutil.copyfileobj, upload.file, file)

    def work(progress: Callable[[int, int], None]) -> JobResult:
        with file:
            return _confirm(check_archive(folder, file, progress))

    title = Message("Checking {name}", name=upload.filename)
    return start_job(request, title, BACKUPS, work)


@post("/settings/backups/restore-checked", sync_to_thread=True)
def review_restore(request: WebRequest) -> Response[Any]:
    """Dismiss the reminder of the records that a restore has lost."""
    _get_real_folder(request)
    return redirect(request, BACKUPS, perform(request, ReviewRestore()).summary)


@post("/settings/backups/release", sync_to_thread=True)
def release_files(request: WebRequest) -> Response[Any]:
    """Let the listed invoices and SEPA files go, although no partner holds them."""
    seen = get_form(request).values.get("seen") or "none"
    return redirect(request, BACKUPS, perform(request, ReleaseFiles(), seen).summary)


def run_due_backup(site: Site) -> None:
    """Make the scheduled backup if it is due. A failure appears on the office's to-do list."""
    folder = site.folder.path
    try:
        schedule = schedules.read_schedule(folder)
        if schedule and schedules.is_backup_due(folder, schedule, now := _read_time(site)):
            schedules.run_backup(folder, schedule, now)
    except Exception as error:  # noqa: BLE001 - an unattended server tries again later
        _log.error("scheduled backup failed", reason=str(error))


@asynccontextmanager
async def run_schedule(app: Litestar) -> AsyncIterator[None]:
    """Make scheduled backups while the server runs."""
    stop = Event()

    def watch() -> None:
        while not stop.wait(POLL_S):
            run_due_backup(app.state.site)

    # A backup appears under its name only when it is complete, so shutdown need not wait for it.
    Thread(target=watch, name="backups", daemon=True).start()
    try:
        yield
    finally:
        stop.set()


def _confirm(blocks: int) -> JobResult:
    return JobResult(
        Message(
            "The backup is intact. Its {count} recorded change was verified.",
            "The backup is intact. Its {count} recorded changes were verified.",
            count=blocks,
        )
    )


def _get_real_folder(request: WebRequest) -> Path:
    """Return the community's folder; the demo's guests get no access to the server's files."""
    folder = get_context(request).folder.path
    require_real(folder)
    return folder


def _read_time(site: Site) -> datetime:
    """Return the wall clock's time, which dates backups even in a rehearsal."""
    return datetime.fromtimestamp(site.now_s(), read_settings(site.folder.path / SETTINGS).zone)


def _list_stored(folder: Path) -> list[tuple[datetime, Path]]:
    """Return the backups in the target folder, the latest first."""
    if schedule := schedules.read_schedule(folder):
        with suppress(OSError):  # the page must open so that another folder can be chosen
            return sorted(list_backups(folder, Path(schedule.target)).items(), reverse=True)
    return []


def _find_backup(request: WebRequest, name: str) -> Path:
    for _, path in _list_stored(_get_real_folder(request)):
        if path.name == name:
            return path
    raise NotFoundException


def _propose_target(folder: Path) -> str:
    return f"{folder.resolve()}-backups"


def _fill_form(folder: Path) -> Form:
    schedule = schedules.read_schedule(folder) or Schedule(_propose_target(folder), True)
    flags = {"daily": schedule.is_daily, "thin": schedule.thin}
    values = {"target": schedule.target, "time": f"{schedule.time_of_day:%H:%M}"}
    return Form(values | {name: "on" for name, is_set in flags.items() if is_set})


def _render(request: WebRequest, form: Form) -> Response[Any]:
    context = get_context(request)
    folder, zone = context.folder.path, context.community.read().office.settings.zone
    schedule, last = schedules.read_schedule(folder), schedules.read_last_backup(folder)
    target = None if schedule is None else Path(schedule.target)
    restore, is_same_disk = read_restore(folder), False
    with suppress(OSError):
        is_same_disk = target is not None and target.stat().st_dev == folder.stat().st_dev
    copy = office_copy.read_status(folder)
    held_back = office_copy.list_held_back(folder) if copy and not copy.is_retired else []
    return render_tab(
        request,
        "backups",
        form,
        copy=copy,
        copy_state=copy and office_copy.describe_state(folder, copy),
        copy_time=copy and copy.head and copy.head.head.made.astimezone(zone),
        deputy=copy and office_copy.describe_deputy(copy),
        held_back=[path.name for path in held_back],
        held_back_digest=hash_files(held_back),
        schedule=schedule,
        last=None if last is None else last.made.astimezone(zone),
        failure=schedules.read_failure(folder),
        restore=restore,
        restored_time=restore.made and restore.made.astimezone(zone),
        ended_access=ENDED_ACCESS,
        lost_decisions=LOST_DECISIONS,
        stored=_list_stored(folder),
        is_same_disk=is_same_disk,
        free_bytes=shutil.disk_usage(folder).free,
    )
