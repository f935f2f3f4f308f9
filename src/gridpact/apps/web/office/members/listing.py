"""The member list, with search, filters and pages."""

from calendar import monthrange
from datetime import date, timedelta
from typing import Any
from urllib.parse import urlencode

from litestar import Response, get

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.office.launch.logins import list_logins
from gridpact.apps.web.office.members.lookup import PATH
from gridpact.apps.web.office.members.rows import MemberRow, list_rows
from gridpact.community.members.applications import list_pending
from gridpact.community.members.change_requests import list_pending_requests
from gridpact.community.views.energy.types import add_totals
from gridpact.core.text.translation import Message

PAGE_ROWS = 25
_FILTERS = {
    "": Message("All"),
    "overdue": Message("Overdue"),
    "silent": Message("Check reader"),
    "missing": Message("Readings missing"),
    "pending": Message("Awaiting consent"),
    "solar": Message("With a plant"),
    "former": Message("Former members"),
}


@get("/members", sync_to_thread=True)
def list_members(request: WebRequest) -> Response[Any]:
    """Show a page of the members. Unknown values in the address fall back to their defaults."""
    context, given = get_context(request), request.query_params
    months = _list_months(context)
    # The default is the last month that has ended, since the current one is incomplete.
    default = next((key for key in months if key < f"{context.today:%Y-%m}"), next(iter(months)))
    month = given["month"] if given.get("month") in months else default
    first = months[month]
    everyone = list_rows(context, first, first.replace(day=monthrange(first.year, first.month)[1]))
    words = given.get("q", "").casefold().split()
    matches = [row for row in everyone if all(word in row.standing.search_text for word in words)]
    chosen = given["filter"] if given.get("filter") in _FILTERS else ""
    rows = [row for row in matches if _passes(row, chosen)]
    pages = {str(n + 1): start for n, start in enumerate(range(0, len(rows), PAGE_ROWS))}
    start = pages.get(given.get("page", ""), 0)
    query = {"q": given.get("q", ""), "filter": chosen, "month": "" if month == default else month}
    page = start // PAGE_ROWS + 1
    folder = context.folder.path
    logins = {login.person.id: login for login in list_logins(context)}
    # A community that works on one computer is not told in every row that nobody is invited.
    has_logins = any(login.state != "uninvited" for login in logins.values())
    return render(
        request,
        "office/members/list.html",
        summary=_summarize(everyone),
        rows=rows[start : start + PAGE_ROWS],
        logins=logins if has_logins else {},
        start=start,
        count=len(rows),
        total=add_totals(row.energy for row in rows),
        total_cents=sum(row.standing.owed_cents for row in rows),
        query=query,
        month=first,
        months=months,
        tabs=list_tabs(matches, query),
        current=_link(query),
        previous=_link(query, page=str(page - 1)) if page > 1 else "",
        following=_link(query, page=str(page + 1)) if page < len(pages) else "",
        application_count=len(list_pending(folder)) + len(list_pending_requests(folder)),
    )


def list_tabs(rows: list[MemberRow], query: dict[str, str]) -> list[tuple[Message, str, int]]:
    """Return the label, address and count of each filter that has members or is chosen."""
    counts = {key: sum(_passes(row, key) for row in rows) for key in _FILTERS}
    return [
        (label, _link(query, filter=key), counts[key])
        for key, label in _FILTERS.items()
        if counts[key] or key in {"", query.get("filter")}
    ]


def _link(query: dict[str, str], **changes: str) -> str:
    given = {name: value for name, value in (query | changes).items() if value}
    return f"{PATH}?{urlencode(given)}" if given else PATH


def _passes(row: MemberRow, key: str) -> bool:
    return row.is_producer if key == "solar" else not key or key in row.standing.statuses


def _list_months(context: RequestContext) -> dict[str, date]:
    """Return the first day of each month with energy data, keyed by `YYYY-MM`, the latest first."""
    first, last = context.folder.history.find_span() or (context.today, context.today)
    months = [last.replace(day=1)]
    while months[-1] > first:
        months.append((months[-1] - timedelta(1)).replace(day=1))
    return {f"{month:%Y-%m}": month for month in months}


def _summarize(rows: list[MemberRow]) -> dict[str, int]:
    standings = [row.standing for row in rows]
    active = [row for row in rows if "active" in row.standing.statuses]
    return {
        "all": len(rows),
        "active": len(active),
        "producers": sum(row.is_producer for row in active),
        "debited": sum(row.standing.pays_by_debit for row in active),
        "owed_cents": sum(max(0, item.owed_cents) for item in standings),
        "credit_cents": sum(max(0, -item.owed_cents) for item in standings),
        "overdue": sum("overdue" in item.statuses for item in standings),
    }
