"""The page "Records", which takes the place of the network and audit pages on one computer."""

from __future__ import annotations

from datetime import date, datetime
from typing import Any, NamedTuple

from litestar import Response

from gridpact.apps.web.rendering import render
from gridpact.apps.web.request_context import RequestContext, WebRequest, get_context
from gridpact.community.views.snapshot import Snapshot
from gridpact.node.duty_key import has_duties
from gridpact.operations.duty import OverdueWork
from gridpact.operations.overdue import report_overdue_work


class CheckCode(NamedTuple):
    """The check code that a period's invoices print."""

    first_day: date
    last_day: date
    code: str


def render_records(
    request: WebRequest, *, is_auditor: bool, is_stopped: bool = False
) -> Response[Any]:
    """Render the page. Visitors learn nothing about readings and invoices from it."""
    context = get_context(request)
    folder, is_signed_in = context.folder, context.account is not None
    span = folder.history.find_span() if is_signed_in else None
    is_running = is_auditor and folder.audits.is_running
    response = render(
        request,
        "network/records.html",
        last_day=span and span[1],
        codes=list_check_codes(context.community.read()) if is_signed_in else None,
        audited_at=get_audit_time(context),
        is_auditor=is_auditor,
        is_running=is_running,
        is_stopped=is_stopped,
        overdue=list_overdue_work(context) if is_auditor else None,
    )
    if is_running:
        response.headers["refresh"] = "2"
    return response


def get_audit_time(context: RequestContext) -> datetime | None:
    """Return when the last audit ended, by the wall clock; None if there was none."""
    last = context.folder.audits.last
    return None if last is None else datetime.fromtimestamp(last.ended_s, context.now.tzinfo)


def list_overdue_work(context: RequestContext) -> list[tuple[OverdueWork, datetime]] | None:
    """Return a market's late work, which can name members and files; None without duties."""
    if not has_duties(context.folder.path):
        return None
    items = report_overdue_work(context.folder.path)
    return [(item, datetime.fromtimestamp(item.since_s, context.now.tzinfo)) for item in items]


def list_check_codes(snapshot: Snapshot) -> list[CheckCode]:
    """Return the check code of each issued period, the latest first."""
    # The invoices' own dates are used, because the configured periods may have changed.
    codes = {
        CheckCode(document.first_day, document.last_day, document.check_code)
        for bills in snapshot.closed_bills.values()
        for bill in bills
        for document in bill.documents
        if document.check_code
    }
    return sorted(codes, reverse=True)
