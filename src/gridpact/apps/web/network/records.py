"""Check codes, the time of the last audit and overdue work, which several pages show."""

from __future__ import annotations

from datetime import date, datetime
from typing import NamedTuple

from gridpact.apps.web.request_context import RequestContext
from gridpact.community.views.snapshot import Snapshot
from gridpact.node.duty_key import has_duties
from gridpact.operations.duty import OverdueWork
from gridpact.operations.overdue import report_overdue_work


class CheckCode(NamedTuple):
    """The check code that a period's invoices print."""

    first_day: date
    last_day: date
    code: str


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
