"""Downloading stored backups, and checking them and uploaded ones."""

import shutil
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any
from urllib.parse import quote

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.datastructures import UploadFile
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Stream

from gridpact.apps.web.credentials.accounts import FILE
from gridpact.apps.web.credentials.second_factors import strip_second_factors
from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.actions import start_job
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.settings.backups.page import BACKUPS, get_real_folder, list_stored
from gridpact.community.actions.backups.archives import check_archive, check_backup, stream_archive
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

UPLOAD_BYTES_MAX = 2**31


@get("/settings/backups/stored/{name:str}", sync_to_thread=True)
def download_backup(request: WebRequest, name: FromPath[str]) -> Stream:
    """Send a stored backup as a ZIP archive, without other users' second factors."""
    backup = _find_backup(request, name)
    headers = {"content-disposition": f"attachment; filename*=UTF-8''{quote(name, safe='')}.zip"}
    account, logins = get_context(request).account, backup / FILE
    reader = account.name if account else ""
    replaced = {logins: strip_second_factors(logins, reader)} if logins.is_file() else {}
    return Stream(stream_archive(backup, replaced), media_type="application/zip", headers=headers)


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
    folder = get_real_folder(request)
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


def _confirm(blocks: int) -> JobResult:
    return JobResult(
        Message(
            "The backup is intact. Its {count} recorded change was verified.",
            "The backup is intact. Its {count} recorded changes were verified.",
            count=blocks,
        )
    )


def _find_backup(request: WebRequest, name: str) -> Path:
    for _, path in list_stored(get_real_folder(request)):
        if path.name == name:
            return path
    raise NotFoundException


HANDLERS = [download_backup, check_stored_backup, check_uploaded_backup]
