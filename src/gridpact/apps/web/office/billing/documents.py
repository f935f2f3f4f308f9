"""Pages for viewing, downloading, printing, sending and cancelling a period's invoices."""

from __future__ import annotations

import io
import zipfile
from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath, FromQuery
from litestar.response import Redirect
from pypdf import PdfWriter

from gridpact.apps.web.layout import page
from gridpact.apps.web.office.billing.close import close_button
from gridpact.apps.web.office.billing.drafts import PATH
from gridpact.apps.web.office.billing.mail import sending
from gridpact.apps.web.office.billing.periods import TO_CLOSE, Period, State, periods_of
from gridpact.apps.web.office.components import (
    way_back,
)
from gridpact.apps.web.office.context import today_of
from gridpact.apps.web.request_context import get_context
from gridpact.community.invoicing.labels import name_kind
from gridpact.community.periods.issue_log import DOCUMENTS
from gridpact.community.periods.mail import by_hand, letters_of
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.apps.web.request_context import RequestContext
    from gridpact.apps.web.words import Words
    from gridpact.community.invoicing import Document
    from gridpact.community.periods.mail import Letter


def document_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the routes for a period's invoice list and bulk downloads."""
    source = community.source

    @get("/closing/{name:str}")
    async def show_period(request: Request[Any, Any, Any], name: FromPath[str]) -> Response[Any]:
        """List the documents of a period."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        if name not in snapshot.plans:  # closing it was refused
            return Redirect(PATH, status_code=303)
        period = await sync_to_thread(_find_period, context, snapshot, name)
        letters = (
            await sync_to_thread(letters_of, snapshot.office, name)
            if period.state in {State.ISSUED, State.REPLACING}
            else []
        )
        return _render_page(context, snapshot, period, letters)

    @get("/closing/{name:str}/documents.zip")
    async def send_archive(request: Request[Any, Any, Any], name: FromPath[str]) -> Response[bytes]:
        """Send all documents in one file."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        period = await sync_to_thread(_find_period, context, snapshot, name)
        data = await sync_to_thread(_zip_files, _list_paths(snapshot, period))
        return _file_response(data, "application/zip", f"{name}.zip")

    @get("/closing/{name:str}/print.pdf")
    async def send_pages(
        request: Request[Any, Any, Any], name: FromPath[str], paper: FromQuery[bool] = False
    ) -> Response[bytes]:
        """Serve one PDF for printing, with all invoices or only those not sent by e-mail."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        period = await sync_to_thread(_find_period, context, snapshot, name)
        numbers = None
        if paper:
            letters = await sync_to_thread(letters_of, snapshot.office, name)
            papers = by_hand(snapshot.office, letters)
            numbers = {document.number for bill in papers for document in bill.documents}
        data = await sync_to_thread(_merge_pdfs, _list_paths(snapshot, period, numbers))
        return _file_response(data, "application/pdf", f"{name}.pdf")

    return [show_period, send_archive, send_pages]


def _find_period(context: RequestContext, snapshot: Snapshot, name: str) -> Period:
    for period in periods_of(snapshot, today_of(context, snapshot)):
        if period.name == name and period.bills:
            return period
    raise NotFoundException


def _list_paths(snapshot: Snapshot, period: Period, numbers: set[str] | None = None) -> list[Path]:
    folder = snapshot.office.folder / DOCUMENTS / period.name
    all_numbers = [paper.number for item in period.bills for paper in item.documents]
    paths = [folder / f"{item}.pdf" for item in all_numbers if numbers is None or item in numbers]
    return [path for path in paths if path.exists()]


def _zip_files(paths: Sequence[Path]) -> bytes:
    stream = io.BytesIO()
    with zipfile.ZipFile(stream, "w") as archive:  # PDFs are compressed already
        for path in paths:
            archive.write(path, path.name)
    return stream.getvalue()


def _merge_pdfs(paths: Sequence[Path]) -> bytes:
    """Concatenate several PDFs."""
    if not paths:
        raise NotFoundException
    stream = io.BytesIO()
    with PdfWriter() as writer:
        for path in paths:
            writer.append(path, import_outline=False)
        writer.write(stream)
    return stream.getvalue()


def _file_response(data: bytes, kind: str, name: str) -> Response[bytes]:
    headers = {"content-disposition": f'attachment; filename="{name}"'}
    return Response(data, media_type=kind, headers=headers)


def _render_page(
    context: RequestContext, snapshot: Snapshot, period: Period, letters: Sequence[Letter]
) -> Response[Any]:
    words, writing = context.words, context.words.writing
    address = f"{PATH}/{period.name}"
    papers = [paper for item in period.bills for paper in item.documents]
    cancelled = {item.cancels for item in papers}
    return page(
        context,
        writing.period(period.first_day, period.last_day),
        close_button(words, period) if period.state in TO_CLOSE else Html(),
        sending(words, snapshot, letters, address),
        tag(
            "p",
            tag("a", words("office.documents_print"), href=f"{address}/print.pdf"),
            " · ",
            tag("a", words("office.documents_zip"), href=f"{address}/documents.zip"),
        ),
        tag("ul", *(_render_row(words, item, cancelled) for item in papers), class_="documents"),
        way_back(words("office.closing.all"), PATH),
    )


def _render_row(words: Words, paper: Document, cancelled: set[str]) -> Html:
    """Render an invoice's row, with a cancellation link if it can still be cancelled."""
    writing = words.writing
    kind = words.translator.render(name_kind(paper))
    last = Html()
    if paper.number in cancelled:
        last = tag("span", words("office.cancel.cancelled"))
    elif not paper.cancels:
        link = f"/office/documents/{paper.number}/cancel"
        last = tag("a", words("office.cancel.link"), href=link)
    return tag(
        "li",
        tag("a", paper.member.name, href=f"/documents/{paper.number}.pdf"),
        tag("b", writing.money(paper.owed_cents)),
        tag("span", f"{kind} {paper.number}"),
        last,
    )
