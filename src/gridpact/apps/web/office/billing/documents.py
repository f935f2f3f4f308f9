"""The issued documents of a period, one by one and in bulk."""

import io
import zipfile
from typing import TYPE_CHECKING

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromPath, FromQuery
from pypdf import PdfWriter

from gridpact.apps.web.framework.rendering import download, redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.billing.amounts import (
    DocumentRow,
    build_rows,
    list_corrections,
    sum_amounts,
    sum_documents,
)
from gridpact.apps.web.office.billing.mail import describe_delivery
from gridpact.apps.web.office.billing.periods import PATH, Period
from gridpact.apps.web.office.table_page import select_page
from gridpact.community.billing.issue_log import DOCUMENTS
from gridpact.community.billing.mail import by_hand, letters_of
from gridpact.community.views.backups.office_copy import require_copied
from gridpact.community.views.billing.periods import State, iterate_periods
from gridpact.community.views.payments.open_amounts import list_debts

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from gridpact.community.invoicing import Document


@get("/closing/{name:str}", sync_to_thread=True)
def show_period(request: WebRequest, name: FromPath[str]) -> Response[str]:
    """List a period's documents and their delivery."""
    context = get_context(request)
    snapshot = context.community.read()
    periods = {item.name: Period(*item) for item in iterate_periods(snapshot, context.today)}
    if name not in periods or not periods[name].bills:
        return redirect(request, PATH)
    period, documents = periods[name], periods[name].documents
    # While any period is interrupted, documents may be missing and nothing can be delivered.
    is_interrupted = any(other.state is State.INTERRUPTED for other in periods.values())
    rows, numbers = build_rows(documents), {document.number for document in documents}
    cancelled = {document.cancels: document.number for document in documents if document.cancels}
    delivery = None if is_interrupted or not rows else describe_delivery(snapshot, period)
    unanswered = delivery.unanswered if delivery else set()
    rows.sort(
        key=lambda row: (
            row.document.number not in unanswered,
            not (row.document.number in cancelled or row.document.cancels or row.document.replaces),
            not row.corrected_days,
        )
    )
    page = select_page(request, rows, DocumentRow.describe)
    return render(
        request,
        "office/billing/period.html",
        period=period,
        rows=rows,
        page=page,
        sums=sum_amounts(page.matches),
        totals=sum_documents(documents),
        cancelled=cancelled,
        delivery=delivery,
        unpaid_cents=sum(
            list_debts(due for due in snapshot.dues if not numbers.isdisjoint(due.item.documents))
        ),
        correcting=[other for other in periods.values() if _corrects(other, period)],
    )


@get("/closing/{name:str}/documents.zip", sync_to_thread=True)
def download_archive(request: WebRequest, name: FromPath[str]) -> Response[bytes]:
    """Send all PDFs of a period in one ZIP file."""
    snapshot = get_context(request).community.read()
    documents = (item for bill in snapshot.closed_bills.get(name, []) for item in bill.documents)
    stream = io.BytesIO()
    with zipfile.ZipFile(stream, "w") as archive:  # PDFs are compressed already
        for path in _list_files(snapshot.office.folder, name, documents):
            archive.write(path, path.name)
    return download(stream.getvalue(), f"{name}.zip", "application/zip")


@get("/closing/{name:str}/print.pdf", sync_to_thread=True)
def download_print_file(
    request: WebRequest, name: FromPath[str], paper: FromQuery[bool] = False
) -> Response[bytes]:
    """Send one PDF with all documents, or with those that cannot be sent by e-mail."""
    snapshot = get_context(request).community.read()
    office = snapshot.office
    documents = [item for bill in snapshot.closed_bills.get(name, []) for item in bill.documents]
    if paper and documents:
        letters = by_hand(office, letters_of(office, name))
        documents = [item for letter in letters for item in letter.documents]
    stream = io.BytesIO()
    with PdfWriter() as writer:
        for path in _list_files(office.folder, name, documents):
            writer.append(path, import_outline=False)
        writer.write(stream)
    return download(stream.getvalue(), f"{name}.pdf", "application/pdf")


def _list_files(folder: Path, period: str, documents: Iterable[Document]) -> list[Path]:
    paths = (folder / DOCUMENTS / period / f"{document.number}.pdf" for document in documents)
    if existing := [path for path in paths if path.exists()]:
        require_copied(folder, existing)
        return existing
    raise NotFoundException


def _corrects(later: Period, period: Period) -> bool:
    return later.first_day > period.first_day and any(
        line.first_day and period.first_day <= line.first_day <= period.last_day
        for document in later.documents
        for line in list_corrections(document)
    )
