"""Audit page, on which auditors compare check codes, and replay and download the ledger."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, suppress
from tempfile import TemporaryFile
from typing import IO, Any
from zipfile import ZIP_DEFLATED, ZipFile

from litestar import Litestar, Response, get, post
from litestar.response import Redirect, Stream

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, only
from gridpact.apps.web.framework.site import Site
from gridpact.apps.web.network.records import list_check_codes, read_last_audit
from gridpact.community.office import LEDGER
from gridpact.core.errors import GridpactError
from gridpact.core.scratch import scratch_folder
from gridpact.node.storage.store import DATABASE, GENESIS
from gridpact.node.verification.backup import copy_ledger

PATH = "/record"
DETAILS = f"{PATH}/details"
"""The technical page, also for a community on one computer."""
AUDITORS = (Role.AUDITOR, Role.OPERATOR)
WAIT_S = 1.0
"""Seconds to wait for an audit before showing its progress."""
SCHEDULE_S = 60.0
"""Seconds between two checks whether an automatic audit is due, and before the first."""
CHUNK_BYTES = 2**18
_GUARDS = [only(*AUDITORS)]


@get(DETAILS, guards=_GUARDS, sync_to_thread=True)
def show_audit_details(request: WebRequest) -> Response[Any]:
    """Show the last audit with its blocks and hashes."""
    return render_audit(request)


def render_audit(request: WebRequest) -> Response[Any]:
    """Render the check codes, and the progress or the result of the last audit."""
    context = get_context(request)
    folder = context.folder
    folder.audits.wait(WAIT_S)
    with folder.read_ledger() as view:
        height, last_hash = view.store.tip() or (0, b"")
        base = view.store.base()
    is_running = folder.audits.is_running
    response = render(
        request,
        "network/audit.html",
        height=height,
        last_hash=last_hash.hex(),
        base=base,
        is_running=is_running,
        **read_last_audit(context),
        codes=None if folder.community is None else list_check_codes(folder.community.read()),
    )
    if is_running:
        response.headers["refresh"] = "2"
    return response


@post(f"{PATH}/replay", guards=_GUARDS)
async def start_audit(request: WebRequest) -> Redirect:
    """Start an audit of the ledger."""
    context = get_context(request)
    await asyncio.to_thread(context.folder.audits.start, context.site.now_s)
    return redirect(request, DETAILS if get_form(request).read_flag("details") else PATH)


def start_audit_if_due(site: Site) -> None:
    """Audit a community on one computer daily, since no other validator checks its ledger."""
    folder = site.folder
    if folder.community is not None and not folder.has_validators:
        jobs = folder.community.jobs
        folder.audits.start_if_due(site.now_s, lambda: bool(jobs.running) or site.is_preparing())


@asynccontextmanager
async def schedule_audits(app: Litestar) -> AsyncIterator[None]:
    """Start the automatic audits while the server runs, even if nobody opens their page."""

    async def repeat() -> None:
        while True:
            await asyncio.sleep(SCHEDULE_S)
            with suppress(GridpactError):  # Pages report a ledger that cannot be read.
                await asyncio.to_thread(start_audit_if_due, app.state.site)

    task = asyncio.create_task(repeat())
    try:
        yield
    finally:
        task.cancel()
        await asyncio.to_thread(app.state.site.folder.audits.cancel)


@get(f"{PATH}/ledger.zip", guards=_GUARDS, sync_to_thread=True)
def download_ledger(request: WebRequest) -> Stream:
    """Send a consistent copy of the ledger, which may be written to meanwhile."""
    with scratch_folder() as temporary:
        copy = temporary / LEDGER
        copy_ledger(get_context(request).folder.path / LEDGER, copy)
        file = TemporaryFile()  # noqa: SIM115 - `_read_chunks` closes it
        with ZipFile(file, "w", ZIP_DEFLATED) as archive:
            for name in (GENESIS, DATABASE):
                archive.write(copy / name, f"{LEDGER}/{name}")
    headers = {"content-disposition": 'attachment; filename="ledger.zip"'}
    return Stream(_read_chunks(file), media_type="application/zip", headers=headers)


def _read_chunks(file: IO[bytes]) -> Iterator[bytes]:
    with file:
        file.seek(0)
        while chunk := file.read(CHUNK_BYTES):
            yield chunk
