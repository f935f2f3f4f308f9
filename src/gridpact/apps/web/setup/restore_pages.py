"""The wizard's pages that restore a community. Only the link's holder can open them."""

import asyncio
import os
from dataclasses import replace
from datetime import UTC, datetime
from tempfile import SpooledTemporaryFile
from typing import Any

from litestar import Response, Router, get, post
from litestar.datastructures import UploadFile
from litestar.exceptions.http_exceptions import RequestEntityTooLarge
from litestar.params import FromQuery
from litestar.response import Redirect

from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.request_context import WebRequest
from gridpact.apps.web.office.progress import FIRST_S, LATER_S
from gridpact.apps.web.office.settings import target_form
from gridpact.apps.web.office.settings.backups.stored import UPLOAD_BYTES_MAX
from gridpact.apps.web.setup.pages import RESTORE, RESTORE_STATE, render_page, require_link
from gridpact.apps.web.setup.restorer import ArchiveSource, Attempt, CopySource, Restorer
from gridpact.community.actions.backups.restoration import Restoration
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

CODE, ARCHIVE = "code", "archive"


@get("/")
async def show_sources(request: WebRequest) -> Response[Any]:
    """Ask for a copy or a backup. Going back ends here, also with the browser's own button."""
    restorer = _get_restorer(request)
    restorer.discard()
    return _go_to_state() if restorer.is_confirmed else _render_sources(request, Form())


@post("/")
async def stage_target(request: WebRequest) -> Response[Any]:
    """Begin to stage the newest good generation on a target."""
    form = get_form(request)
    target, code = target_form.read_target(form), form.read_text(CODE, required=True)
    if target is None or not form.is_valid:
        return _render_sources(request, form)
    _get_restorer(request).stage(CopySource(target, code))
    return _go_to_state()


@post("/upload", request_max_body_size=UPLOAD_BYTES_MAX)
async def stage_archive(request: WebRequest) -> Response[Any]:
    """Begin to stage a backup's ZIP file. The router's guard runs before the body is read."""
    try:
        upload = (await request.form()).get(ARCHIVE)
    except RequestEntityTooLarge, OSError:
        text = Message(
            "The file exceeds 2 GiB or the server's temporary space. Copy it to the server, and "
            "use `gridpact community restore`."
        )
        return _render_sources(request, Form(errors={ARCHIVE: text}))
    if not isinstance(upload, UploadFile):
        return _render_sources(request, Form(errors={ARCHIVE: Message("Choose a file first.")}))
    source = ArchiveSource(upload.filename, upload.file.seek(0, os.SEEK_END), upload.file)
    if _get_restorer(request).stage(source):
        # The request closes its files when it ends, and a copy would need the space twice.
        upload.file = SpooledTemporaryFile()  # noqa: SIM115
    return _go_to_state()


@post("/generation")
async def stage_generation(request: WebRequest) -> Redirect:
    """Begin to stage another generation of the same copy."""
    restorer, day = _get_restorer(request), get_form(request).read_date("day")
    if day and restorer.attempt and isinstance(source := restorer.attempt.source, CopySource):
        restorer.stage(replace(source, day=day))
    return _go_to_state()


@get("/state")
async def show_state(request: WebRequest, later: FromQuery[bool] = False) -> Response[Any]:
    """Show the waiting page, and then the failure, the question or the result."""
    restorer = _get_restorer(request)
    if restorer.attempt is not None:
        await asyncio.wait([restorer.attempt.task], timeout=LATER_S if later else FIRST_S)
    if restorer.result is not None:
        return render_page(request, "restore_result", 200, result=restorer.result)
    if (attempt := restorer.attempt) is None:
        return Redirect(RESTORE, status_code=303)
    if attempt.problems:
        return _render_sources(request, _fill_failed_form(attempt))
    if (restoration := attempt.restoration) is not None:
        values = {"restoration": restoration, "generations": _list_other_days(restoration)}
        return render_page(request, "restore_question", 200, attempt=attempt, form=Form(), **values)
    response = render_page(request, "restore_waiting", 200, attempt=attempt)
    response.headers["refresh"] = f"1; url={RESTORE_STATE}?later=true"
    return response


@post("/install")
async def install_records(request: WebRequest) -> Redirect:
    """Take the answer to the question, and begin to put the records in place."""
    form = get_form(request)
    answer, attempt_id = form.read_choice("answer", ("no", "yes")), form.read_text("attempt")
    if form.is_valid:
        _get_restorer(request).install(attempt_id, is_complete=answer == "no")
    return _go_to_state()


def _get_restorer(request: WebRequest) -> Restorer:
    restorer: Restorer = request.app.state.restorer
    return restorer


def _go_to_state() -> Redirect:
    return Redirect(RESTORE_STATE, status_code=303)


def _render_sources(request: WebRequest, form: Form) -> Response[Any]:
    form.values.pop(CODE, None)
    status = 200 if form.is_valid else 422
    return render_page(request, "restore", status, form=form, own_address=RESTORE)


def _fill_failed_form(attempt: Attempt) -> Form:
    form, fields = Form(), {"": ARCHIVE}
    if isinstance(attempt.source, CopySource):
        form.values |= target_form.show_target(attempt.source.target)
        fields = target_form.FIELDS | {"code": CODE}
    form.add_problems(InputError(attempt.problems), fields)
    return form


def _list_other_days(restoration: Restoration) -> dict[str, datetime]:
    """Return the time of the generation that each day selects, apart from the staged one."""
    days: dict[str, datetime] = {}
    for made in restoration.generations:
        days.setdefault(made.astimezone(UTC).date().isoformat(), made)
    return {day: made for day, made in days.items() if made != restoration.made}


ROUTER = Router(
    RESTORE,
    route_handlers=[
        *(show_sources, stage_target, stage_archive),
        *(stage_generation, show_state, install_records),
    ],
    guards=[require_link],
)
