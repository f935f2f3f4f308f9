"""Pages for cancelling an invoice or credit note after confirmation."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.layout import page
from gridpact.apps.web.office.billing.drafts import PATH
from gridpact.apps.web.office.components import bullets, button, way_back
from gridpact.apps.web.office.context import today_of
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.request_context import get_context
from gridpact.community.payments.balances import dues
from gridpact.community.periods.cancellation import cancel
from gridpact.core.text.markup import Html, joined, tag

if TYPE_CHECKING:
    from collections.abc import Callable

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


def cancelling_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the routes that confirm and perform a cancellation."""
    source = community.source

    @get("/documents/{number:str}/cancel")
    async def ask_to_cancel(
        request: Request[Any, Any, Any], number: FromPath[str]
    ) -> Response[Any]:
        """Ask for confirmation before cancelling an invoice."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words, (name, paper) = context.words, _find_document(snapshot, number)
        text = words(
            "office.cancel.question", paper.member.name, words.writing.money(paper.owed_cents)
        )
        return page(
            context,
            words("office.cancel.title", number),
            tag("p", text),
            tag("p", words("office.cancel.note")),
            button(words("office.cancel.do"), f"/office/documents/{number}/cancel"),
            way_back(words("office.cancel.keep"), f"{PATH}/{name}"),
        )

    @post("/documents/{number:str}/cancel")
    async def cancel_document(request: Request[Any, Any, Any], number: FromPath[str]) -> Redirect:
        """Cancel a document."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words, today = context.words, today_of(context, snapshot)

        def work(office: Office, key: SigningKey, tell: Callable[[int, int], None]) -> Html:
            written, _ = cancel(office, number, key, today)
            at_bank = [
                words("office.cancel.at_bank", words.writing.money(abs(due.cents)), due.file)
                for due in dues(office)
                if due.sent and number in due.item.documents
            ]
            return joined(
                tag("p", words("office.cancel.done", number, written.stem)),
                bullets(at_bank, class_="problem"),
                tag("p", words("office.cancel.next")),
            )

        name, _ = _find_document(snapshot, number)
        title = words("office.cancel.title", number)
        community.jobs.begin(title, f"{PATH}/{name}", work)
        return to_job()

    return [ask_to_cancel, cancel_document]


def _find_document(snapshot: Snapshot, number: str) -> tuple[str, Document]:
    """Return the billing period and the invoice with this number."""
    for issued in snapshot.documents.values():
        for period, papers in issued:
            for document in papers.documents:
                if document.number == number:
                    return period, document
    raise NotFoundException
