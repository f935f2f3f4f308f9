"""Cancellation of an invoice or credit note, after a confirmation."""

from __future__ import annotations

from typing import TYPE_CHECKING

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.office.billing.amounts import build_rows
from gridpact.apps.web.office.billing.periods import PATH
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.rendering import render
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.community.payments.balances import Due, dues
from gridpact.community.periods.cancellation import cancel
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


@get("/documents/{number:str}/cancel", sync_to_thread=True)
def confirm_cancellation(request: WebRequest, number: FromPath[str]) -> Response[str]:
    """Explain the consequences of a cancellation."""
    snapshot = get_context(request).community.read()
    period, document = _find_document(snapshot, number)
    is_cancelled = any(
        item.cancels == number for bill in snapshot.plans[period] for item in bill.documents
    )
    return render(
        request,
        "office/billing/cancellation.html",
        row=build_rows([document])[0],
        back=f"{PATH}/{period}",
        can_cancel=not (is_cancelled or document.cancels),
        warnings=_warn_of_bank_files(snapshot.dues, document),
    )


@post("/documents/{number:str}/cancel", sync_to_thread=True)
def cancel_document(request: WebRequest, number: FromPath[str]) -> Redirect:
    """Cancel a document."""
    context = get_context(request)
    (period, document), today = _find_document(context.community.read(), number), context.today

    def work(office: Office, key: SigningKey, _: Callable[[int, int], None]) -> JobResult:
        path, _period = cancel(office, number, key, today)
        summary = Message("{number} is cancelled by {other}.", number=number, other=path.stem)
        return JobResult(summary, _warn_of_bank_files(dues(office), document))

    title = Message("Cancelling {number}", number=number)
    context.community.jobs.begin(title, f"{PATH}/{period}", work)
    return to_job()


def _find_document(snapshot: Snapshot, number: str) -> tuple[str, Document]:
    """Return the billing period and the document with this number."""
    for period, bills in snapshot.plans.items():
        for bill in bills:
            for document in bill.documents:
                if document.number == number:
                    return period, document
    raise NotFoundException


def _warn_of_bank_files(open_amounts: Iterable[Due], document: Document) -> list[Message]:
    return [
        Message(
            "{amount} for this document is in the bank file {file}. If the bank does not have the "
            "file yet, withdraw it under Payments. Otherwise the difference is settled later.",
            amount=Money(abs(due.cents) * NANO_PER_CENT, document.currency),
            file=due.file,
        )
        for due in open_amounts
        if due.sent and document.number in due.item.documents
    ]
