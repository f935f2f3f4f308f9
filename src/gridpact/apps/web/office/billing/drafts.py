"""Preview of the invoices that closing a period would issue."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING, Any

import msgspec
from litestar import Request, Response, get
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.layout import page
from gridpact.apps.web.office.components import (
    button,
    format_count,
    hidden,
    reasons,
    way_back,
)
from gridpact.apps.web.office.context import today_of
from gridpact.apps.web.request_context import get_context
from gridpact.community.invoicing import write_pdf
from gridpact.community.invoicing.labels import name_kind
from gridpact.community.periods.close import preview
from gridpact.community.readings.quality import find_period_marks
from gridpact.core.codec import sha256
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.words import Words
    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office

PATH = "/office/closing"


def draft_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the routes that preview invoices before they are issued."""
    source = community.source

    @get("/closing/{name:str}/preview")
    async def preview_period(request: Request[Any, Any, Any], name: FromPath[str]) -> Response[Any]:
        """List the draft invoices of a period."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words, today = context.words, today_of(context, snapshot)
        documents = await sync_to_thread(drafts_of, snapshot.office, name, today)
        address = f"{PATH}/{name}"
        rows = (
            _render_row(words, document, f"{address}/preview/{n}")
            for n, document in enumerate(documents)
        )
        title = words.writing.period(*snapshot.office.settings.days_of(name))
        return page(
            context,
            words("office.drafts.title", title),
            _render_sums(words, documents),
            reasons(words, find_period_marks(snapshot.office, snapshot.members, name).describe()),
            tag("ul", *rows, class_="documents"),
            tag("p", words("office.drafts.note")),
            button(words("office.drafts.close"), address, hidden("seen", hash_drafts(documents))),
            way_back(words("office.drafts.later"), PATH),
        )

    @get("/closing/{name:str}/preview/{place:int}", media_type="application/pdf")
    async def send_draft(
        request: Request[Any, Any, Any], name: FromPath[str], place: FromPath[int]
    ) -> Response[bytes]:
        """Serve one draft invoice as a PDF marked as a preview."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        documents = await sync_to_thread(
            drafts_of, snapshot.office, name, today_of(context, snapshot)
        )
        if not 0 <= place < len(documents):
            raise NotFoundException
        draft = dataclasses.replace(documents[place], number="", check_code="")
        data = await sync_to_thread(write_pdf, draft)
        return Response(data, media_type="application/pdf")

    return [preview_period, send_draft]


def drafts_of(office: Office, period: str, today: date) -> list[Document]:
    """Return the documents that closing a period would issue."""
    return [paper for bill in preview(office, period, today) for paper in bill.documents]


def hash_drafts(documents: Sequence[Document]) -> str:
    """Return a hash of the members and amounts, to detect changes since the preview."""
    amounts = [
        (document.member.id, document.kind, document.replaces, document.due_cents)
        for document in documents
    ]
    return sha256(msgspec.json.encode(amounts)).hex()


def _render_sums(words: Words, documents: Sequence[Document]) -> Html:
    """Render the totals that members would pay and receive."""
    sums = {"invoice": 0, "self_billed": 0}
    for document in documents:
        sums[document.kind] += document.due_cents
    pay, get_ = map(words.writing.money, sums.values())
    return tag(
        "p",
        words("office.drafts.sums", format_count(words, "documents", len(documents)), pay, get_),
    )


def _render_row(words: Words, paper: Document, address: str) -> Html:
    return tag(
        "li",
        tag("a", paper.member.name, href=address),
        tag("b", words.writing.money(paper.due_cents)),
        tag("span", words.translator.render(name_kind(paper))),
    )
