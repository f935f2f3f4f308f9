"""The preview of a period's documents, and their issue."""

from __future__ import annotations

from dataclasses import replace
from datetime import date, timedelta
from typing import TYPE_CHECKING
from urllib.parse import urlencode

import msgspec
from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.forms import PREVIEW_UPDATED, Form, build_form, get_form
from gridpact.apps.web.office.billing.amounts import (
    DocumentRow,
    build_rows,
    sum_amounts,
    sum_documents,
)
from gridpact.apps.web.office.billing.periods import PATH, precedes_contracts
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.office.table_page import select_page
from gridpact.apps.web.rendering import download, redirect, render
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.community.contracts.listing import check_vat_status
from gridpact.community.invoicing import Document, write_pdf
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.ledger_days import settled_day
from gridpact.community.office import LEDGER
from gridpact.community.periods.close import close, preview
from gridpact.community.periods.design import read_design, read_logo
from gridpact.community.periods.issue_log import read_bills
from gridpact.community.readings.completeness import assess_days
from gridpact.community.readings.quality import find_period_marks
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import DayRange, Message
from gridpact.node.client.submission import runs_by_itself

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey

_CHANGED = Message("The documents have changed since your preview. Look at the preview again.")
_BACK_UP = Message("Make a backup now: older ones lack invoices that the validators now have.")
_latest_drafts: dict[object, list[Document]] = {}
"""Cache of the last preview's documents, which would take seconds to draft for each request."""


@get("/closing/{name:str}/preview", sync_to_thread=True)
def preview_period(request: WebRequest, name: FromPath[str]) -> Response[str]:
    """Show the documents that billing a period would issue, or the reasons why it cannot."""
    context = get_context(request)
    snapshot, today = context.community.read(), context.today
    office = snapshot.office
    days = DayRange(*office.settings.days_of(name))
    form = Form({"date": today.isoformat()} | dict(request.query_params))
    issue_date, documents = form.read_date("date"), []
    try:
        documents = _load_preview(snapshot, name, today, issue_date) if form.is_valid else []
    except InputError as error:
        problems = [  # The page's title names the period.
            Problem("", problem.message_source) if problem.where == name else problem
            for problem in error.problems
        ]
        form.add_problems(InputError(problems), {"--date": "date"})
    rows = build_rows(documents)
    page = select_page(
        request, sorted(rows, key=lambda row: not row.corrected_days), DocumentRow.describe
    )
    coverage = assess_days(office, snapshot.members, *days, today)
    return render(
        request,
        "office/billing/preview.html",
        status=200 if form.is_valid else 422,
        path=f"{PATH}/{name}",
        days=days,
        has_contracts=office.settings.has_contracts,
        form=form,
        rows=rows,
        page=page,
        sums=sum_amounts(page.matches),
        totals=sum_documents(documents),
        digest=_hash_drafts(documents),
        has_no_contract=precedes_contracts(office, name),
        vat_warnings=_list_vat_warnings(snapshot, documents),
        is_closed=name in snapshot.plans,
        earlier_period=_find_unbilled_predecessor(snapshot, days.first_day),
        estimated_meters=len({meter for day in coverage for meter in day.estimated}),
        marks=list(find_period_marks(office, snapshot.members, name).describe()),
    )


@get("/closing/{name:str}/preview/{index:int}", sync_to_thread=True)
def download_draft(
    request: WebRequest, name: FromPath[str], index: FromPath[int]
) -> Response[bytes]:
    """Send one draft as a PDF that is marked as a preview."""
    context = get_context(request)
    snapshot = context.community.read()
    issue_date = build_form(request.query_params.multi_items()).read_date("date")
    documents = _load_preview(snapshot, name, context.today, issue_date)
    if not 0 <= index < len(documents):
        raise NotFoundException
    draft = replace(documents[index], number="", check_code="")
    data = write_pdf(draft, logo=read_logo(snapshot.office.folder, draft.logo or ""))
    return download(data, f"preview-{name}-{index + 1}.pdf", "application/pdf", inline=True)


@post("/closing/{name:str}", sync_to_thread=True)
def close_period(request: WebRequest, name: FromPath[str]) -> Redirect:
    """Issue a period's documents, or the remaining ones after an interruption."""
    context, form = get_context(request), get_form(request)
    if form.differs_from_preview("date"):
        query = urlencode({"date": form.values["date"]})
        return redirect(request, f"{PATH}/{name}/preview?{query}", PREVIEW_UPDATED)
    today, digest, issue_date = context.today, form.values.get("seen"), form.read_date("date")
    if not form.is_valid:
        raise InputError([Problem("", _CHANGED)])
    days = DayRange(*context.community.read().office.settings.days_of(name))

    def work(office: Office, key: SigningKey, report: Callable[[int, int], None]) -> JobResult:
        _latest_drafts.clear()  # If a market has changed them, the next preview must show it.
        if digest and digest != _hash_drafts(_draft(office, name, today, issue_date)):
            raise InputError([Problem("", _CHANGED)])
        before = sum(len(bill.documents) for bill in read_bills(office, name))
        paths = close(office, name, key, today, report, issue_date=issue_date)
        count = len(paths) - before or len(paths)  # none are new after an interruption
        summary = Message("{count} document issued.", "{count} documents issued.", count=count)
        warnings = [_BACK_UP] if runs_by_itself(office.folder / LEDGER) else []
        return JobResult(summary, warnings, f"{PATH}/{name}")

    back = f"{PATH}/{name}/preview" if digest else f"{PATH}/{name}"
    context.community.jobs.begin(Message("Billing {period}", period=days), back, work)
    return to_job()


def _load_preview(
    snapshot: Snapshot, period: str, today: date, issue_date: date | None
) -> list[Document]:
    folder = snapshot.office.folder
    key = folder, snapshot.office_marks, read_design(folder), period, today, issue_date or today
    if (documents := _latest_drafts.get(key)) is None:
        documents = _draft(snapshot.office, period, today, issue_date)
        _latest_drafts.clear()
        _latest_drafts[key] = documents
    return documents


def _draft(office: Office, period: str, today: date, issue_date: date | None) -> list[Document]:
    bills = preview(office, period, today, issue_date)
    return [document for bill in bills for document in bill.documents]


def _hash_drafts(documents: Sequence[Document]) -> str:
    """Hash draft invoices, ignoring their check code because it changes with every block."""
    return sha256(msgspec.json.encode([replace(item, check_code="") for item in documents])).hex()


def _list_vat_warnings(snapshot: Snapshot, documents: Sequence[Document]) -> list[Message]:
    sellers = {parse_issuer(item.number) for item in documents if not item.is_gift}
    people = (person for person in snapshot.members if person.id in sellers)
    return [text for person in people if (text := check_vat_status(snapshot.office, person))]


def _find_unbilled_predecessor(snapshot: Snapshot, first_day: date) -> DayRange | None:
    """Return the previous period if it has settled days and is not billed."""
    settings, day = snapshot.office.settings, first_day - timedelta(1)
    name = settings.period(day)
    is_unbilled = name not in snapshot.plans and settled_day(snapshot.office, day) is not None
    is_due = is_unbilled and not precedes_contracts(snapshot.office, name)
    return DayRange(*settings.days_of(name)) if is_due else None
