"""The preview of a period's documents, and their issue."""

from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING
from urllib.parse import urlencode

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.framework.actions import report, start
from gridpact.apps.web.framework.forms import PREVIEW_UPDATED, Form, build_form, get_form
from gridpact.apps.web.framework.rendering import download, redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.billing.amounts import (
    DocumentRow,
    build_rows,
    sum_amounts,
    sum_documents,
)
from gridpact.apps.web.office.billing.periods import PATH
from gridpact.apps.web.office.table_page import select_page
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.types import Plan
from gridpact.community.billing.design import read_design, read_logo
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.invoicing import Document, write_pdf
from gridpact.community.modes.lookup import get_mode
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import DayRange

if TYPE_CHECKING:
    from gridpact.community.views.snapshot import Snapshot

_latest_plans: dict[object, Plan[list[ClosedBill]]] = {}
"""Cache of the last preview, which would take seconds to draft for each request."""


@get("/closing/{name:str}/preview", sync_to_thread=True)
def preview_period(request: WebRequest, name: FromPath[str]) -> Response[str]:
    """Show the documents that billing a period would issue, or the reasons why it cannot."""
    context = get_context(request)
    snapshot, today = context.community.read(), context.today
    office = snapshot.office
    days = DayRange(*office.settings.days_of(name))
    form = Form({"date": today.isoformat()} | dict(request.query_params))
    issue_date, plan = form.read_date("date"), Plan[list[ClosedBill]]([])
    try:
        plan = _load_preview(snapshot, name, today, issue_date) if form.is_valid else plan
    except InputError as error:
        problems = [  # The page's title names the period.
            Problem("", problem.message_source, problem.code) if problem.where == name else problem
            for problem in error.problems
        ]
        form.add_problems(InputError(problems), {"--date": "date"})
    rows = build_rows(documents := _list_documents(plan))
    page = select_page(
        request, sorted(rows, key=lambda row: not row.corrected_days), DocumentRow.describe
    )
    return render(
        request,
        "office/billing/preview.html",
        status=200 if form.is_valid else 422,
        path=f"{PATH}/{name}",
        days=days,
        form=form,
        rows=rows,
        page=page,
        sums=sum_amounts(page.matches),
        totals=sum_documents(documents),
        plan=plan,
        has_no_contract=get_mode(office).is_before_start(name),
        is_closed=name in snapshot.closed_bills,
    )


@get("/closing/{name:str}/preview/{index:int}", sync_to_thread=True)
def download_draft(
    request: WebRequest, name: FromPath[str], index: FromPath[int]
) -> Response[bytes]:
    """Send one draft as a PDF that is marked as a preview."""
    context = get_context(request)
    snapshot = context.community.read()
    issue_date = build_form(request.query_params.multi_items()).read_date("date")
    documents = _list_documents(_load_preview(snapshot, name, context.today, issue_date))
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
    seen, action = form.values.get("seen", ""), ClosePeriod(name, form.read_date("date"))
    if not form.is_valid:
        raise InputError([Problem("", action.outdated)])
    context.community.read().office.settings.days_of(name)  # This rejects an invalid name.
    _latest_plans.clear()  # If a market has changed the drafts, the next preview must show it.
    path = f"{PATH}/{name}"
    back = f"{path}/preview" if seen else path
    return start(request, action, back, seen, lambda outcome: report(outcome, path))


def _load_preview(
    snapshot: Snapshot, period: str, today: date, issue_date: date | None
) -> Plan[list[ClosedBill]]:
    folder = snapshot.office.folder
    key = folder, snapshot.office_marks, read_design(folder), period, today, issue_date or today
    if (plan := _latest_plans.get(key)) is None:
        plan = ClosePeriod(period, issue_date).plan(snapshot.office, today)
        _latest_plans.clear()
        _latest_plans[key] = plan
    return plan


def _list_documents(plan: Plan[list[ClosedBill]]) -> list[Document]:
    return [document for bill in plan.preview for document in bill.documents]
