"""Audit page, on which auditors compare check codes, and replay and download the ledger."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import date, datetime
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import IO, Any
from zipfile import ZIP_DEFLATED, ZipFile

from litestar import Response, get, post
from litestar.response import Redirect, Stream

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.rendering import redirect, render
from gridpact.apps.web.request_context import RequestContext, WebRequest, get_context, only
from gridpact.community.office import LEDGER
from gridpact.community.views.snapshot import Snapshot
from gridpact.node.storage.backup import copy_ledger
from gridpact.node.storage.store import DATABASE, GENESIS

PATH = "/record"
AUDITORS = (Role.AUDITOR, Role.OPERATOR)
WAIT_S = 1.0
"""Seconds to wait for an audit before showing its progress."""
CHUNK_BYTES = 2**18
_GUARDS = [only(*AUDITORS)]


@get(PATH, guards=_GUARDS, sync_to_thread=True)
def show_audit(request: WebRequest) -> Response[Any]:
    """Show the check codes, and the progress or the result of the last audit."""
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
        audited_at=get_audit_time(context),
        codes=None if folder.community is None else _list_check_codes(folder.community.read()),
    )
    if is_running:
        response.headers["refresh"] = "2"
    return response


@post(f"{PATH}/replay", guards=_GUARDS)
async def start_audit(request: WebRequest) -> Redirect:
    """Start an audit of the ledger."""
    context = get_context(request)
    context.folder.audits.start(context.site.now_s)
    return redirect(request, PATH)


@get(f"{PATH}/ledger.zip", guards=_GUARDS, sync_to_thread=True)
def download_ledger(request: WebRequest) -> Stream:
    """Send a consistent copy of the ledger, which may be written to meanwhile."""
    with TemporaryDirectory(prefix="gridpact-") as temporary:
        copy = Path(temporary) / LEDGER
        copy_ledger(get_context(request).folder.path / LEDGER, copy)
        file = TemporaryFile()  # noqa: SIM115 - `_read_chunks` closes it
        with ZipFile(file, "w", ZIP_DEFLATED) as archive:
            for name in (GENESIS, DATABASE):
                archive.write(copy / name, f"{LEDGER}/{name}")
    headers = {"content-disposition": 'attachment; filename="ledger.zip"'}
    return Stream(_read_chunks(file), media_type="application/zip", headers=headers)


def get_audit_time(context: RequestContext) -> datetime | None:
    """Return when the last audit ended, by the wall clock; None if there was none."""
    last = context.folder.audits.last
    return None if last is None else datetime.fromtimestamp(last.ended_s, context.now.tzinfo)


def _list_check_codes(snapshot: Snapshot) -> list[tuple[date, date, str]]:
    """Return the first day, last day and check code of each issued period, the latest first."""
    # The invoices' own dates are used, because the configured periods may have changed.
    codes = {
        (document.first_day, document.last_day, document.check_code)
        for bills in snapshot.plans.values()
        for bill in bills
        for document in bill.documents
        if document.check_code
    }
    return sorted(codes, reverse=True)


def _read_chunks(file: IO[bytes]) -> Iterator[bytes]:
    with file:
        file.seek(0)
        while chunk := file.read(CHUNK_BYTES):
            yield chunk
