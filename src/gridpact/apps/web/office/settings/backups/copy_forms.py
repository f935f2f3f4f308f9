"""The forms that choose the copy's target, and that decide about held and damaged files."""

from collections.abc import Sequence
from typing import Any

from litestar import Response, post

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.actions import perform, report, start, start_job
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.settings import target_form
from gridpact.apps.web.office.settings.backups.copy_state import hash_conflicts
from gridpact.apps.web.office.settings.backups.page import BACKUPS, get_real_folder, render_page
from gridpact.community.actions.backups.copier import rename_free_files
from gridpact.community.actions.backups.office_copy import (
    ChooseTarget,
    ReleaseFiles,
    ReplaceCopy,
    require_working,
)
from gridpact.community.actions.backups.records import is_database
from gridpact.community.actions.backups.repair import repair_files
from gridpact.community.actions.backups.target_copier import update_target
from gridpact.community.actions.types import ActionOutcome, Progress
from gridpact.community.backups.targets.local_state import read_choice
from gridpact.community.findings import Finding, build_stop
from gridpact.community.folder_lock import lock_folder
from gridpact.community.views.backups.office_copy import (
    check_damage,
    check_deletions,
    check_target,
    list_statuses,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message


@post("/settings/backups/target", sync_to_thread=True)
def choose_target(request: WebRequest) -> Response[Any]:
    """Test a target, and start its first copy."""
    choice, form = read_choice(get_real_folder(request)), get_form(request)
    if target := target_form.read_target(form, None if choice is None else choice.target):
        with form.catch_problems(target_form.FIELDS):
            action = ChooseTarget(target)
            findings = _check_choice(request, action)
            # The job tests it too, but only this response can show the form again.
            require_working(target)
            return _start_choice(request, action, findings)
    return render_page(request, target=form)


@post("/settings/backups/target/remove", sync_to_thread=True)
def remove_target(request: WebRequest) -> Response[Any]:
    """End the copies to the target."""
    action = ChooseTarget(None)
    return _start_choice(request, action, _check_choice(request, action))


@post("/settings/backups/copy", sync_to_thread=True)
def copy_now(request: WebRequest) -> Response[Any]:
    """Copy the latest changes and check the target, which a locked server can do too."""
    folder = get_real_folder(request)
    if read_choice(folder) is None:
        raise InputError([Problem("", Message("The community has no copy destination now."))])

    def work(_: Progress) -> JobResult:
        update_target(folder, checks=True)
        if failures := check_target(folder):
            raise build_stop("copy_behind", [Problem("", failures[0].message)])
        with lock_folder(folder):
            rename_free_files(folder)
        findings = check_damage(folder) + check_deletions(folder)
        return JobResult(Message("The copy is current."), findings=findings)

    return start_job(request, Message("Copying the data"), BACKUPS, work)


@post("/settings/backups/release", sync_to_thread=True)
def release_files(request: WebRequest) -> Response[Any]:
    """Let the listed files and the exports go, although they are not copied."""
    seen = get_form(request).values.get("seen") or "none"
    return redirect(request, BACKUPS, perform(request, ReleaseFiles(), seen).summary)


@post("/settings/backups/repair", sync_to_thread=True)
def repair_damage(request: WebRequest) -> Response[Any]:
    """Get the earlier versions of the damaged files back."""
    folder, jobs = get_real_folder(request), get_context(request).community.jobs
    jobs.require_key()

    def work(_: Progress) -> JobResult:
        with lock_folder(folder):  # The server's own lock opens the folder, which may be damaged.
            names = [name for status in list_statuses(folder) for name in status.damaged]
            summary = repair_files(folder, jobs.require_key)
        # The server keeps the databases of logins and devices open.
        restart = Message("Restart the server now, so that it uses the repaired database.")
        warnings = [restart] if any(map(is_database, names)) else []
        return JobResult(summary, warnings, findings=check_damage(folder))

    return start_job(request, Message("Getting the files back"), BACKUPS, work)


@post("/settings/backups/replace", sync_to_thread=True)
def replace_copy(request: WebRequest) -> Response[Any]:
    """Copy this folder's records in spite of the conflicts that the page has shown."""
    folder, form = get_real_folder(request), get_form(request)
    get_context(request).community.jobs.require_key()
    if not form.read_flag("confirmed"):
        raise InputError([Problem("", Message("Tick the box to confirm this step."))])

    def work(progress: Progress) -> JobResult:
        update_target(folder, checks=True)  # Another folder may have taken the target over.
        if hash_conflicts(list_statuses(folder)) != form.values.get("seen"):
            text = Message("The state of the copy has changed since you saw it. Look at it again.")
            raise build_stop("plan_outdated", [Problem("", text)])
        return report(perform(request, ReplaceCopy(), progress=progress))

    return start_job(request, ReplaceCopy.title, BACKUPS, work)


def _check_choice(request: WebRequest, action: ChooseTarget) -> Sequence[Finding]:
    """Return the warnings about a choice; raise InputError in a demo or on a locked server."""
    context = get_context(request)
    context.community.jobs.require_key()
    return action.plan(context.community.read().office, context.today).findings


def _start_choice(
    request: WebRequest, action: ChooseTarget, warnings: Sequence[Finding]
) -> Response[Any]:
    def present(outcome: ActionOutcome[None]) -> JobResult:
        return JobResult(outcome.summary, findings=[*warnings, *outcome.findings])

    return start(request, action, BACKUPS, present=present)


HANDLERS = [choose_target, remove_target, copy_now, release_files, repair_damage, replace_copy]
