"""Check codes, the last audit and overdue work, which several pages show."""

from datetime import date, datetime
from typing import Any, NamedTuple

from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.community.views.snapshot import Snapshot
from gridpact.node.duty_key import has_duties
from gridpact.operations.duty import OverdueWork
from gridpact.operations.overdue import report_overdue_work


class CheckCode(NamedTuple):
    """The check code that a period's invoices print."""

    first_day: date
    last_day: date
    code: str


def read_last_audit(context: RequestContext) -> dict[str, Any]:
    """Return the template variables for the last audit and its end; both are None without one."""
    last = context.folder.audits.last  # It is read once, because an audit can end at any moment.
    ended = None if last is None else datetime.fromtimestamp(last.ended_s, context.now.tzinfo)
    return {"last_audit": last, "audited_at": ended}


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
