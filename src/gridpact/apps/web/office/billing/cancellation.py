"""Cancellation of an invoice or credit note, after a confirmation."""

from typing import TYPE_CHECKING

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.framework.actions import start
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.billing.amounts import build_rows
from gridpact.apps.web.office.billing.periods import PATH
from gridpact.community.actions.billing.documents import CancelDocument
from gridpact.community.findings import list_stops
from gridpact.core.errors import InputError

if TYPE_CHECKING:
    from gridpact.community.invoicing import Document
    from gridpact.community.views.snapshot import Snapshot


@get("/documents/{number:str}/cancel", sync_to_thread=True)
def confirm_cancellation(request: WebRequest, number: FromPath[str]) -> Response[str]:
    """Explain the consequences of a cancellation."""
    context = get_context(request)
    snapshot = context.community.read()
    period, document = _find_document(snapshot, number)
    is_cancelled = any(
        item.cancels == number for bill in snapshot.closed_bills[period] for item in bill.documents
    )
    plan, stops = None, []
    if not (is_cancelled or document.cancels):
        try:
            plan = CancelDocument(number).plan(snapshot.office, context.today)
        except InputError as error:
            stops = list_stops(error)
    return render(
        request,
        "office/billing/cancellation.html",
        row=build_rows([document])[0],
        back=f"{PATH}/{period}",
        plan=plan,
        stops=stops,
    )


@post("/documents/{number:str}/cancel", sync_to_thread=True)
def cancel_document(request: WebRequest, number: FromPath[str]) -> Redirect:
    """Cancel a document."""
    period, _ = _find_document(get_context(request).community.read(), number)
    return start(request, CancelDocument(number), f"{PATH}/{period}")


def _find_document(snapshot: Snapshot, number: str) -> tuple[str, Document]:
    """Return the billing period and the document with this number."""
    for period, bills in snapshot.closed_bills.items():
        for bill in bills:
            for document in bill.documents:
                if document.number == number:
                    return period, document
    raise NotFoundException
